/*
 * Implements detached locks, for `dlock acquire`, `dlock renew` and `dlock release`. Such a lock
 * stays held after the process that acquired it has exited, and is identified by its fencing token.
 *
 * No supervisor terminates the user's script: the lock expires after its TTL even if the script is
 * still running. The protected resource must therefore check the fencing token.
 */
#ifndef DLOCK_LOCK_DETACHED_H
#define DLOCK_LOCK_DETACHED_H

#include <stdint.h>

#include "base/exit.h"
#include "client/recipes/lock_attempt.h"

/*
 * Acquire a lock, and leave it held for attempt->kept_s. *token_out is valid after EXIT_YES. Return
 * EXIT_RETRY if the lock stays busy. Errors are logged.
 *
 * If cancel_signal reports a signal during the wait, leave the queue, and return 128 plus its
 * number. The store's store_wake_on descriptor interrupts that wait, and is turned off afterwards.
 */
enum exit_code detached_acquire(struct lock_attempt *attempt, uint64_t *token_out);

/* Renew a lock for another TTL. Return EXIT_NO if token does not hold it. Errors are logged. */
enum exit_code detached_renew(struct store *s, const char *name, uint64_t token);

/*
 * Release a lock. Return EXIT_NO if token does not hold it, and EXIT_USAGE if it is not a detached
 * lock. Errors are logged.
 */
enum exit_code detached_release(struct store *s, const char *name, uint64_t token);

/* Release a lock whose token was not reported. Return false if the lock may still be held. */
bool detached_abandon(struct store *s, const char *name, uint64_t token);

/*
 * Confirm that a holder's lease is valid, and renew it if renews is set. Return EXIT_NO if it is
 * not, and EXIT_UNAVAILABLE if the store cannot tell because of a failover. Errors are logged.
 */
enum exit_code detached_confirm_lease(struct store *s, uint64_t lease, bool renews);

#endif
