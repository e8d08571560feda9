/*
 * The folder that --log names. Each process that runs transactions needs a log of its own at that
 * time: the folder has up to LOG_FOLDER_LOGS of them, DIR/0, DIR/1 and so on, and a process takes
 * the first that is free. What a dead process left in its log is there for the next one.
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
	LOG_FOLDER_LOGS = 64,
	LOG_FOLDER_ANY = LOG_FOLDER_LOGS
};

struct log_folder {
	char *dir;
	struct liveness_lock names; /* private */
};

/*
 * Makes the folder, but not its parents. dir NULL: that of this user, which is made with its
 * parents.
 */
int log_folder_init(struct log_folder *f, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* The same without making anything. -ENOENT: there is no folder. */
int log_folder_look(struct log_folder *f, const char *dir, struct err *err)
	__attribute__((warn_unused_result));

/* Where tpc-coord serve listens that works with this folder: to be freed. dir as above. */
char *log_folder_socket(const char *dir);

/* The status of a tool that could not use a log. */
enum exit_code log_folder_status(int error);

/* Gives the names free. One that is zeroed is fine. */
void log_folder_release(struct log_folder *f);

/* The name is ours until log_folder_drop or the end. -EBUSY: another process uses it. */
int log_folder_claim(const struct log_folder *f, const char *gid, uint64_t timeout_ms)
	__attribute__((warn_unused_result));
void log_folder_drop(const struct log_folder *f, const char *gid);

/*
 * Reads a log while others may use it: see decision_log_peek. -ENOENT: there is no such log; then
 * there may still be others with a higher number.
 */
int log_folder_peek(const struct log_folder *f, unsigned number, struct decision_log **out,
		    struct err *err) __attribute__((warn_unused_result));

/* What the ids of all coordinators begin with whose logs were made there. */
uint32_t log_folder_place(const struct log_folder *f, unsigned number);

/* Where a log lies: to be freed. */
char *log_folder_path(const struct log_folder *f, unsigned number);

/* A process works in this log. */
bool log_folder_is_used(const struct log_folder *f, unsigned number);

bool log_folder_has(const struct log_folder *f, unsigned number);

/*
 * A process finishes what others leave, and will look again then, in milliseconds since 1970;
 * log_folder_next is 0 where none does.
 */
void log_folder_note_next(const struct log_folder *f, uint64_t at_ms);
uint64_t log_folder_next(const struct log_folder *f);

/*
 * The log that knows a transaction by this name, but for one; LOG_FOLDER_ANY: none. Fails where
 * none of those that can be read does, and another one cannot be read.
 */
int log_folder_find(const struct log_folder *f, const char *gid, unsigned but, unsigned *number_out,
		    struct err *err) __attribute__((warn_unused_result));

/*
 * Opens a log, or the first one that is free. id_out is this coordinator's part of branch ids.
 * -EBUSY: in use for longer than timeout_ms.
 */
struct log_choice {
	unsigned number; /* or LOG_FOLDER_ANY, which becomes the one that was opened */
	uint64_t timeout_ms;
	struct loop *loop;
};
int log_folder_open(const struct log_folder *f, struct log_choice *choice,
		    struct decision_log **out, uint64_t *id_out, struct err *err)
	__attribute__((warn_unused_result));

#endif
