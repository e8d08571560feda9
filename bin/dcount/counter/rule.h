/*
 * Applies a change to a counter with optimistic concurrency control: a read, followed by a write
 * that succeeds only if nothing changed in between.
 *
 * Each write includes a random ID (its mark). If the response is lost, the client looks for that ID
 * in the key's history to learn whether the write took effect, so a change is never applied twice.
 */
#ifndef DCOUNT_COUNTER_RULE_H
#define DCOUNT_COUNTER_RULE_H

#include <stdint.h>

#include "base/exit.h"
#include "client/store.h"

struct counter_rule {
	bool is_sum; /* add amount; otherwise amount is the new value */
	int64_t amount;
	bool has_expected; /* apply only if the value equals expected; not with is_sum */
	bool has_most; /* apply only if the new value does not exceed most */
	int64_t expected, most;
	const char *call; /* idempotency key, or NULL; a repeat returns the first result */
	uint64_t kept_s; /* retention of the idempotency key; 0: forever */
	uint64_t ttl_s; /* time to live; 0: unchanged. An addition keeps an existing expiry. */
	bool is_sequence; /* the counter issues unique numbers, so a restore must raise it */
	bool is_temporary; /* ttl_s applies only to this addition, which gets its own key */
	uint64_t timeout_ms; /* the store's timeout for each request */
};

/* The counter's value before and after a change. */
struct counter_change {
	int64_t before, after;
};

/*
 * Apply rule to the named counter, treating a missing counter as 0. Return:
 * - EXIT_YES if the change was applied. out->after is exact. out->before is unreliable if the
 *   result is replayed for an idempotency key, or if other shards changed concurrently.
 *   For a temporary change that is not replayed, the invariant of window.h holds.
 * - EXIT_NO if has_expected or has_most prevents the change. out->before is the current value.
 * - EXIT_UNKNOWN if the change may have been applied, or was applied but its result is unavailable.
 * - EXIT_KEY_REUSED if the idempotency key was used for another amount.
 * - EXIT_USAGE for a subtraction from a rate limit.
 * - EXIT_MALFORMED for an overflow or a malformed stored value, or the status of a store error.
 *
 * Failures other than EXIT_NO are logged.
 */
enum exit_code rule_apply(struct store *s, const char *name, const struct counter_rule *rule,
			  struct counter_change *out);

#endif
