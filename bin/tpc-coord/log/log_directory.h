/*
 * Manages the directory that holds the decision logs of tpc-coord (--log).
 *
 * Each process that runs transactions needs exclusive use of a decision log. The directory holds up
 * to LOG_DIRECTORY_LOGS_MAX logs, DIR/0, DIR/1 and so on, and a process takes the first free one.
 * It inherits any transactions that a dead process left in that log.
 *
 * A transaction name that the user has chosen can be used by only one process at a time, across all
 * logs. To reserve a name, a process locks one byte of the file DIR/names.
 */
#ifndef TPC_COORD_LOG_LOG_DIRECTORY_H
#define TPC_COORD_LOG_LOG_DIRECTORY_H

#include "base/exit.h"
#include "storage/liveness_lock.h"
#include "bin/tpc-coord/log/decision_log.h"

enum {
	LOG_DIRECTORY_LOGS_MAX = 64,
	LOG_DIRECTORY_ANY = LOG_DIRECTORY_LOGS_MAX
};

struct log_directory {
	char *dir;
	struct liveness_lock names; /* private */
};

/*
 * Check that no other user can change the directory, because its logs name the hooks to run. Return
 * 0 or an error of trust_check_state.
 */
[[nodiscard]] int log_directory_check(const char *dir, struct err *err);

/*
 * Check and open the directory, creating it but not its parents. If dir is NULL, use the user's
 * default directory, and create its parents too. Return 0 or a negative errno. Call
 * log_directory_release in either case.
 */
[[nodiscard]] int log_directory_init(struct log_directory *d, const char *dir, struct err *err);

/*
 * Like log_directory_init, but create nothing. Return -ENOENT if the directory or DIR/names does
 * not exist. Names cannot be reserved through the result.
 */
[[nodiscard]] int log_directory_init_existing(struct log_directory *d, const char *dir,
					      struct err *err);

/*
 * Like log_directory_init_existing, but without log_directory_check. The caller must neither write
 * to the directory nor contact the participants that it names.
 */
[[nodiscard]] int log_directory_init_untrusted(struct log_directory *d, const char *dir,
					       struct err *err);

/*
 * Return the path of the socket of tpc-coord serve, which the caller frees. A NULL dir selects the
 * default directory.
 */
char *log_directory_socket_path(const char *dir);

/* Map a negative errno from a log operation to an exit status; -EBUSY gives EXIT_RETRY. */
enum exit_code log_directory_exit_code(int error);

/* Log the failure of a log operation, and return its exit status. */
enum exit_code log_directory_fail(int error, const struct err *err);

/* Free d and unlock its names. A zeroed structure is accepted. */
void log_directory_release(struct log_directory *d);

/*
 * Reserve a name until log_directory_unlock_gid or log_directory_release. Return 0, -EBUSY if
 * another process still holds it after timeout_ms, or another negative errno. This blocks while it
 * waits.
 */
[[nodiscard]] int log_directory_lock_gid(const struct log_directory *d, const char *gid,
					 uint64_t timeout_ms);
void log_directory_unlock_gid(const struct log_directory *d, const char *gid);

/*
 * Read a log that may be in use; see decision_log_peek. Return -ENOENT if it does not exist, in
 * which case logs with higher numbers may still exist.
 */
[[nodiscard]] int log_directory_peek(const struct log_directory *d, unsigned number,
				     struct decision_log **out, struct err *err);

/* Return the upper half of the coordinator ID of any log that was created under this number. */
uint32_t log_directory_location_id(const struct log_directory *d, unsigned number);

/* Return the path of a log, which the caller frees. */
char *log_directory_path(const struct log_directory *d, unsigned number);

/* Return whether a process has this log open for writing. */
bool log_directory_is_used(const struct log_directory *d, unsigned number);

/* Return 1 if the directory of a log exists, 0 if not, or a negative errno. */
[[nodiscard]] int log_directory_has_log(const struct log_directory *d, unsigned number,
					struct err *err);

/*
 * Announce the time of this process's next recovery pass, in milliseconds since 1970. Errors are
 * ignored.
 */
void log_directory_set_next_recovery(const struct log_directory *d, uint64_t at_ms);

/* Return the announced time, or 0 if no recovery service is running. */
uint64_t log_directory_next_recovery(const struct log_directory *d);

/* The warning that log_directory_find logs if a name is free and a log has corrupt records. */
#define LOG_DIRECTORY_DAMAGE_WARNING \
	"a log has corrupt records, which may hide an earlier use of this name"

/* The transaction that answers for a name; see txn_entry_rank. */
struct log_match {
	unsigned number; /* of its log; LOG_DIRECTORY_ANY if no log has the name */
	struct decision_log *log; /* a snapshot that the caller closes, or NULL */
	const struct txn_entry *entry; /* in that snapshot, or NULL */
};

/*
 * Search all logs except `excluded` (LOG_DIRECTORY_ANY excludes none) for a transaction name.
 * Return 0, or a negative errno if the name seems free but some log could not be read or has lost
 * records. *out is set in either case.
 */
[[nodiscard]] int log_directory_find(const struct log_directory *d, const char *gid,
				     unsigned excluded, struct log_match *out, struct err *err);

struct log_choice {
	unsigned number; /* LOG_DIRECTORY_ANY is replaced by the number of the opened log */
	uint64_t timeout_ms; /* how long to block for a free log; 0 tries once */
	struct loop *loop;
};

/*
 * Open the chosen log, or the first free one, for writing, and create it if necessary. Return 0,
 * -EBUSY if no log became free within choice->timeout_ms, or an error of decision_log_open.
 */
[[nodiscard]] int log_directory_open(const struct log_directory *d, struct log_choice *choice,
				     struct decision_log **out, struct err *err);

#endif
