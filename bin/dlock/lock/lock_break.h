/*
 * Implements `dlock break`, which makes the holders of a lock terminate their commands, and clears
 * the failures that --stop-on-failure has recorded for the lock.
 */
#ifndef DLOCK_LOCK_LOCK_BREAK_H
#define DLOCK_LOCK_LOCK_BREAK_H

#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"

/*
 * Break the holder with this token, or all current holders if it is 0, and wait until they end.
 * timeout_ms is the store's request timeout. Errors are logged. Return:
 * - EXIT_YES if a holder was broken or a failure was cleared.
 * - The status of store_report_no_holder if there was neither.
 * - EXIT_DENIED if a holder is not permitted to terminate its command.
 * - EXIT_UNKNOWN if a holder's end cannot be confirmed, or if the store becomes unavailable after
 *   part of the work.
 * - The status of any other store error.
 */
enum exit_code lock_break(struct store *s, const char *name, uint64_t token, uint64_t timeout_ms);

#endif
