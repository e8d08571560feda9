/*
 * Keeps two calls of a hook program for the same branch (a participant's part of a transaction)
 * from running at once, even if the coordinator that started the first call has crashed.
 *
 * While a call runs, a lock file DIRECTORY/ID exists, where ID is the branch ID. The hook's process
 * inherits a lock on that file, and records its own identity and deadline there before it executes
 * the program. If a crashed coordinator has left such a file, the next call is delayed as follows:
 *
 * - While the recorded process is alive, the next call waits. After the deadline, that process and
 *   its descendants are terminated. This works even for programs such as ssh, which close the
 *   inherited descriptor of the lock.
 * - A process that a termination was not permitted to signal (a survivor), such as a command under
 *   sudo, is added to the file. The next call waits for it without a time limit.
 * - If the process has exited but other descendants hold the lock, the next call waits until the
 *   deadline. The descendants are then assumed to be daemons, and are left running.
 * - If the lock is held and nothing is recorded, the program is about to start, so the next call
 *   waits.
 */
#ifndef TPC_COORD_PARTICIPANT_HOOK_HOOK_LOCK_H
#define TPC_COORD_PARTICIPANT_HOOK_HOOK_LOCK_H

#include "base/arena.h"
#include "base/err.h"
#include "process/descendants.h"

enum {
	HOOK_GRACE_MS = 1000, /* from SIGTERM to SIGKILL */
	HOOK_LOCK_BOOT_ID_BYTES = 36
};

struct hook_lock {
	uint64_t kill_at_ms; /* nonzero while an earlier call is being terminated */
	/* private */
	const char *directory;
	int fd;
	struct hook_lock_name *names;
	struct arena arena;
	char boot_id[HOOK_LOCK_BOOT_ID_BYTES];
	pid_t earlier_pid;
	struct descendant_tree earlier_tree;
};

/* Initialize a lock. The directory must outlive it, and is created when it is first needed. */
void hook_lock_init(struct hook_lock *l, const char *directory);

/*
 * Take the lock for a branch without blocking. Return 0, or set err and return:
 * - -EBUSY if an earlier call may still be running, so the caller should try again shortly;
 * - -ENOLCK if no earlier call is running, but the lock cannot be created.
 */
[[nodiscard]] int hook_lock_acquire(struct hook_lock *l, const char *id, struct err *err);

/*
 * Take the lock for one of the branches of a batch. Return false if that fails for any reason. An
 * earlier call is never terminated.
 */
[[nodiscard]] bool hook_lock_add(struct hook_lock *l, const char *id);

/*
 * Record the calling process as the holder, and keep the lock across exec. Call this in the child
 * after vfork. deadline_ms is on the clock of clock_now_ms. Return 0 or a negative errno.
 */
[[nodiscard]] int hook_lock_inherit(const struct hook_lock *l, uint64_t deadline_ms);

/* Add the processes of this call that may not be signaled to the lock file. Ignore errors. */
void hook_lock_record_survivors(const struct hook_lock *l, const struct descendant_tree *signaled);

/* Close this process's copy of the lock, once the child has its own. */
void hook_lock_close(struct hook_lock *l);

/*
 * Free the lock, and remove its files. Unless is_finished says that the call has ended, they are
 * kept if it may still be running.
 */
void hook_lock_release(struct hook_lock *l, bool is_finished);

#endif
