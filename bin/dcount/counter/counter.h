/*
 * Defines how the counters of dcount are laid out in a store, and reads and deletes them.
 *
 * The key holdfast/count/NAME holds "VALUE MARK", where MARK is a random ID of the call that wrote
 * it. A sequence holds "VALUE next MARK". A counter becomes a sequence with its first
 * `dcount next`, and stays one through every change, until it is deleted or expires.
 *
 * A counter may also have additional keys, called shards, and its value is the sum of all its keys.
 * A shard's key is the counter's key, a NUL and a shard number. Names cannot contain a NUL, so one
 * key range covers exactly one counter.
 *
 * Each shard holds one temporary change, made by `dcount limit --per`, which counts only during a
 * time window. The shard has its own lease, and a shard number of at least COUNTER_TEMPORARY. It
 * holds "VALUE until END MARK", where END is the end of the window in seconds since the epoch, by
 * the writer's clock. A shard without an END counts until its lease expires.
 */
#ifndef DCOUNT_COUNTER_COUNTER_H
#define DCOUNT_COUNTER_COUNTER_H

#include <stdint.h>

#include "base/buf.h"
#include "base/exit.h"
#include "base/span.h"
#include "client/open/options.h"
#include "client/store.h"

#define COUNTER_PREFIX "holdfast/count/"
#define COUNTER_IDENTITY_KEY "holdfast/count-identity" /* see client/store_identity.h */
#define COUNTER_LEASE_PREFIX "holdfast/count-lease/" /* see client/recipes/shared_lease.h */

enum {
	COUNTER_TEMPORARY = 1000000,
	COUNTER_VALUE_BYTES = 80 /* enough for any stored value and a NUL */
};

/*
 * Prefix of idempotency keys. It is followed by NAME, a NUL and the value of --id. Such a key holds
 * "RESULT AMOUNT MARK". A key without an AMOUNT matches any amount.
 */
#define COUNTER_CALL_PREFIX "holdfast/count-call/"

/*
 * Validate the counter name and open the configured store, which the caller frees with store_free.
 * On failure, log the reason and return the exit status.
 */
enum exit_code counter_open_store(const struct store_options *options, const char *name,
				  struct store **out);

/* Like store_lease_grant, but retry after a lost response, and never return STORE_UNKNOWN. */
enum store_result counter_grant(struct store *s, uint64_t *ttl_s, uint64_t *lease_out,
				struct err *err);

/* Append the key of a shard to key. Shard 0 is the counter's main key. */
void counter_key(struct buf *key, const char *name, uint64_t shard);

/*
 * Return the range of all keys of a counter. ends is an initialized scratch buffer: its contents
 * are replaced, and the result points into it.
 */
struct kv_keys counter_keys(struct buf *ends, const char *name);

/* Like counter_keys, but exclude the main key. */
struct kv_keys counter_shards(struct buf *ends, const char *name);

/* Parse the number in a stored value. Log an error and return false if it is malformed. */
bool counter_value(struct span value, int64_t *out);

/* Return the time by which to judge the temporary changes in s. At 0, none is overdue. */
uint64_t counter_now_s(const struct store *s);

/* Return whether a stored value is a temporary change. */
bool counter_is_temporary(struct span value);

/* Return whether a stored value is a temporary change whose window ended well before now_s. */
bool counter_is_overdue(struct span value, uint64_t now_s);

/*
 * Sum the items of result that are not overdue at now_s; no items give 0. Log an error and return
 * false if a value is malformed or the sum overflows.
 */
bool counter_sum(const struct kv_reply *reply, const struct kv_result *result, uint64_t now_s,
		 int64_t *out);

/*
 * Read a counter at revision, or its current value if revision is 0. A missing counter reads as 0.
 * now_s is as for counter_sum, and *revision_out is the store's current revision. On failure, log
 * the reason and return the exit status.
 */
enum exit_code counter_read(struct store *s, const char *name, uint64_t revision, uint64_t now_s,
			    int64_t *value_out, uint64_t *revision_out);

/* Receives a counter's value. name is valid only during the call. */
typedef void counter_fn(void *arg, struct span name, int64_t value);

/* Call each for every counter whose name starts with prefix, in order. Failures are logged. */
enum exit_code counter_list(struct store *s, const char *prefix, counter_fn *each, void *arg);

/*
 * Delete a counter and its idempotency keys. Return EXIT_NO if the counter does not exist, unless a
 * lost response forced a retry, which then returns EXIT_YES. Log any other failure. A retried or
 * late request never deletes a later counter of the same name.
 */
enum exit_code counter_delete(struct store *s, const char *name);

#endif
