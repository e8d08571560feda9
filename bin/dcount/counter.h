/*
 * Counters in a store. The key holdfast/count/NAME has a number, a blank, and the mark of the call
 * that wrote it; "next" stands between them where that gave the number out. A counter that many
 * change at once may have shards beside it, keys with the same name, a NUL and a number behind it;
 * its value is the sum. No name has a NUL in it: one range holds a counter and nothing else.
 * A change that counts for a time only is a shard of its
 * own, with a lease and a number of COUNTER_TEMPORARY or more. All other keys of a counter have one
 * lease, if any: the counter ends as a whole.
 */
#ifndef DCOUNT_COUNTER_H
#define DCOUNT_COUNTER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/exit.h"
#include "base/span.h"
#include "client/store.h"

#define COUNTER_PREFIX "holdfast/count/"

enum {
	COUNTER_TEMPORARY = 1000000
};

/* Under which the names of changes are remembered: NAME, a NUL and the name of the change. */
#define COUNTER_CALL_PREFIX "holdfast/count-call/"

/* The key of a shard, 0 being the counter's own; and the range that has all, or all but that. */
void counter_key(struct buf *key, const char *name, uint64_t shard);
struct kv_keys counter_keys(struct buf *ends, const char *name);
struct kv_keys counter_shards(struct buf *ends, const char *name);

/* Whether a key of the counter is a change that counts for a time only. */
bool counter_is_temporary(const char *name, struct span key);

/* A whole number of 64 bits with an optional minus; false for all else. */
bool counter_parse(struct span text, int64_t *out);

/* The number in the value of a key; false, and a line on stderr, where there is none. */
bool counter_value(struct span value, int64_t *out);

/* The same for the sum of the items of a result; 0 where there are none. */
bool counter_sum(const struct kv_reply *reply, const struct kv_result *result, int64_t *out);

/* Reads a counter, as it was at a revision, or is (0). */
enum exit_code counter_read(struct store *s, const char *name, uint64_t revision,
			    int64_t *value_out, uint64_t *revision_out);

/* EXIT_NO where there is no such counter. */
enum exit_code counter_delete(struct store *s, const char *name);

#endif
