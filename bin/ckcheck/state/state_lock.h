/*
 * Keeps two processes from changing the same archive at once.
 *
 * The lock is flock(2) on a separate lock file, because the manifest and the state file are
 * replaced during a run and so cannot be locked themselves. The lock file exists only while the
 * lock is held, or after its holder was killed, except on SMB, where it is never removed.
 *
 * The lock file has mode 0600, because any process that can open a file can lock it. When ckcheck
 * runs as root, it gives the lock file to the owner of the directory that contains it.
 */
#ifndef CKCHECK_STATE_STATE_LOCK_H
#define CKCHECK_STATE_STATE_LOCK_H

#include "base/exit.h"

/* A zeroed struct holds no lock. */
struct state_lock {
	char *path; /* NULL unless the lock is held */
	int fd;
};

/*
 * Lock the file `path`, and take ownership of that string. Wait for up to 12 hours. Return
 * EXIT_YES, or log the error and return its exit status, which is EXIT_RETRY for a timeout.
 *
 * If the file does not exist and its directory is unwritable or full, or if the file system
 * has no locks, succeed without a lock.
 */
enum exit_code state_lock_acquire(struct state_lock *lock, char *path);

/* Return whether another process holds the lock on the file `path`. Never wait. */
bool state_lock_is_held(const char *path);

/* Remove the lock file and release the lock, if it is held. */
void state_lock_release(struct state_lock *lock);

#endif
