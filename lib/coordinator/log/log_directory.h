/*
 * The folder that --log names. Each process that runs transactions needs a log of its own at that
 * time: the folder has up to LOG_DIRECTORY_LOGS_MAX of them, DIR/0, DIR/1 and so on, and a process
 * takes the first that is free. What a dead process left in its log is there for the next one.
 *
 * A name that the user gave to a transaction belongs to one process at a time, whatever its log:
 * each name is a byte of DIR/names that is locked.
 */
#ifndef COORDINATOR_LOG_LOG_DIRECTORY_H
#define COORDINATOR_LOG_LOG_DIRECTORY_H

#include "base/exit.h"
#include "coordinator/log/decision_log.h"
#include "storage/liveness_lock.h"

enum {
	LOG_DIRECTORY_LOGS_MAX = 64,
	LOG_DIRECTORY_ANY = LOG_DIRECTORY_LOGS_MAX
};

struct log_directory {
	char *dir;
	struct liveness_lock names; /* private */
};

/*
 * Makes the folder, but not its parents. dir NULL: that of this user, which is made with its
 * parents.
 */
int log_directory_init(struct log_directory *d, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* The same without making anything. -ENOENT: there is no folder. */
int log_directory_init_existing(struct log_directory *d, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* Where tpc-coord serve listens that works with this folder: to be freed. dir as above. */
char *log_directory_socket_path(const char *dir);

/* The status of a tool that could not use a log. */
enum exit_code log_directory_exit_code(int error);

/* Gives the names free. One that is zeroed is fine. */
void log_directory_release(struct log_directory *d);

/* The name is ours until log_directory_unlock_gid or the end. -EBUSY: another process uses it. */
int log_directory_lock_gid(const struct log_directory *d, const char *gid, uint64_t timeout_ms)
	__attribute__((warn_unused_result));
void log_directory_unlock_gid(const struct log_directory *d, const char *gid);

/*
 * Reads a log while others may use it: see decision_log_peek. -ENOENT: there is no such log; then
 * there may still be others with a higher number.
 */
int log_directory_peek(const struct log_directory *d, unsigned number, struct decision_log **out,
		       struct err *err) __attribute__((warn_unused_result));

/* What the ids of all coordinators begin with whose logs were made there. */
uint32_t log_directory_location_id(const struct log_directory *d, unsigned number);

/* Where a log lies: to be freed. */
char *log_directory_path(const struct log_directory *d, unsigned number);

/* A process works in this log. */
bool log_directory_is_used(const struct log_directory *d, unsigned number);

bool log_directory_has_log(const struct log_directory *d, unsigned number);

/*
 * A process finishes what others leave, and will look again then, in milliseconds since 1970;
 * log_directory_next_recovery is 0 where none does.
 */
void log_directory_set_next_recovery(const struct log_directory *d, uint64_t at_ms);
uint64_t log_directory_next_recovery(const struct log_directory *d);

/*
 * The log that knows a transaction by this name, but for one; LOG_DIRECTORY_ANY: none. Fails where
 * none of those that can be read does, and another one cannot be read.
 */
int log_directory_find(const struct log_directory *d, const char *gid, unsigned excluded,
		       unsigned *number_out, struct err *err) __attribute__((warn_unused_result));

/*
 * Opens a log, or the first one that is free. id_out is this coordinator's part of branch ids.
 * -EBUSY: in use for longer than timeout_ms.
 */
struct log_choice {
	unsigned number; /* or LOG_DIRECTORY_ANY, which becomes the one that was opened */
	uint64_t timeout_ms;
	struct loop *loop;
};
int log_directory_open(const struct log_directory *d, struct log_choice *choice,
		       struct decision_log **out, uint64_t *id_out, struct err *err)
	__attribute__((warn_unused_result));

#endif
