/*
 * Runs a command while a lock is held: the lock is there before the command starts, and nothing of
 * the command is left when another process may hold it. The command's time ends a little before
 * that of the lease, counted from the last renewal that the store has answered; process/supervisor
 * sees to it whatever happens to this process.
 *
 * The command finds in its environment
 *
 *	DLOCK_NAME, DLOCK_TOKEN		the lock, and a number that rises with each holder
 *	DLOCK_DEADLINE			when its time ends, in milliseconds since the host started
 *	DLOCK_LEASE			the lease of the lock: keys that are put with it end with it
 *	DLOCK_SLOT			of a lock with slots: its own, from 0 on
 *	DLOCK_LEASE_FD			a descriptor with a line for each new deadline; it ends with
 *					the lock
 *
 * In an election their names begin with ELECT instead, so that dlock --reentrant ignores them.
 */
#ifndef CLIENT_RECIPES_LOCKED_RUN_H
#define CLIENT_RECIPES_LOCKED_RUN_H

#include <stdint.h>

#include "base/err.h"
#include "base/exit.h"
#include "client/open/options.h"
#include "client/recipes/lock.h"
#include "process/supervisor.h"

/*
 * What happens to processes that outlive the command: wait, leave or kill. Without one of these,
 * daemons are left alone, and others are waited for.
 */
extern const char *const locked_run_leftovers[];

struct locked_run_options {
	const struct store_options *store;
	const char *standard; /* the store where none is named */
	struct lock_options lock; /* command: filled here */
	uint64_t wait_ms; /* for the lock and for the store; UINT64_MAX: forever for the lock */
	uint64_t grace_ms; /* between SIGTERM and SIGKILL */
	uint64_t least_ms; /* so long it stays locked, also where the command is faster */
	int leftovers; /* index into locked_run_leftovers, or -1 */
	char *const *argv;
};

enum locked_run_end {
	LOCKED_RUN_RAN, /* code is the command's */
	LOCKED_RUN_BUSY, /* not run: others held it all the time */
	LOCKED_RUN_STOPPED, /* not run: a signal came first; code is 128 and its number */
	LOCKED_RUN_FAILED, /* not run: the store did not do its part */
	LOCKED_RUN_NOT_RUN, /* error says why */
	LOCKED_RUN_LOST /* everything was ended before the lock expired; token 0: nothing ran */
};

struct locked_run_result {
	enum locked_run_end end;
	unsigned code;
	uint64_t token; /* 0: never held */
	unsigned left; /* as in supervisor_result */
	char names[SUPERVISOR_NAMES_BYTES];
	int error; /* a negative errno, of LOCKED_RUN_NOT_RUN and LOCKED_RUN_FAILED */
	enum store_result store; /* of LOCKED_RUN_FAILED */
	bool is_released; /* otherwise the lock is held until it expires, and kept_err says why */
	struct err kept_err;
	uint64_t expires_ms; /* in so much time */
	struct err err;
};

/*
 * The caller has no children. Its standard input and output are the command's, and /dev/null for
 * itself afterwards.
 */
void locked_run(const struct locked_run_options *options, struct locked_run_result *out);

/*
 * Says on standard error how it ended, where that needs a word, and returns the exit status: that
 * of the command, or one of ours.
 */
enum exit_code locked_run_report(const struct locked_run_options *options,
				 const struct locked_run_result *result);

#endif
