/*
 * Recognizes, by their names, the keys that holdfast's tools keep in a store (locks, counters,
 * records of `once` and so on), so that `paxosctl copy` can treat each kind correctly.
 */
#include "bin/paxosctl/copy/layout.h"

#include "base/array.h"
#include "base/num.h"
#include "base/path.h"
#include "client/namespace.h"
#include "client/recipes/lock_queue.h"
#include "codec/hex.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

/* Return a key as the tools of its namespace see it. */
static struct span inner_key(struct span key)
{
	return span_from(key, namespace_prefix_of_key(key).len);
}

/*
 * Return whether item is a candidate in an election, or in a lock of etcd. Its key is NAME/LEASE,
 * where LEASE is its own lease in hexadecimal.
 */
static bool is_candidate(const struct kv_item *item)
{
	const struct span last = path_last(item->key);
	uint64_t lease;

	return item->lease != 0 && last.len < item->key.len && hex_number(last, &lease) == 0 &&
	       lease == item->lease;
}

/*
 * LAYOUT_ACTIVE is a key that shows work in progress, such as a lock, an election or an unfinished
 * transaction. LAYOUT_CACHE is not copied. inner_key removes the namespace prefix.
 */
enum layout_kind layout_kind_of(const struct kv_item *item)
{
	static const char *const active[] = { LOCK_PREFIX, "holdfast/lock-slot/",
					      "holdfast/once-run/", "holdfast/once-slot/",
					      "holdfast/tpc/begun/" };
	struct span key = inner_key(item->key);

	if (span_starts(key, SPAN_LITERAL(LOCK_PREFIX)) && item->lease == 0)
		return LAYOUT_DATA; /* a marker, since holders and waiters have leases */
	for (size_t i = 0; i < ARRAY_COUNT(active); i++)
		if (span_starts(key, span_str(active[i])))
			return LAYOUT_ACTIVE;
	if (span_starts(key, SPAN_LITERAL("holdfast/tpc/lease/")) ||
	    span_starts(key, SPAN_LITERAL("holdfast/count-lease/")))
		return LAYOUT_CACHE;
	return is_candidate(item) ? LAYOUT_ACTIVE : LAYOUT_DATA;
}

bool layout_is_identity(struct span key)
{
	key = inner_key(key);
	return span_equal(key, SPAN_LITERAL("holdfast/count-identity")) ||
	       span_equal(key, SPAN_LITERAL("holdfast/once-identity")) ||
	       span_equal(key, SPAN_LITERAL("holdfast/tpc/identity"));
}

struct span layout_counter_of(struct span key)
{
	bool is_counter = span_starts(inner_key(key), SPAN_LITERAL("holdfast/count/"));

	return span_of(key.data, is_counter ? span_find(key, '\0') : 0);
}

/* A request here is a command that `once` runs under an idempotency key (its name). */
const char *layout_request_of(struct span key, struct span *name)
{
	static const char *const prefixes[] = {
		"holdfast/once/",          "holdfast/once-out/",
		"holdfast/once-err/",      "holdfast/once-var/",
		"holdfast/once-step/",     "holdfast/once-step-value/",
		"holdfast/once-step-log/", "holdfast/once-step-binding/",
	};

	/*
	 * No tool writes a key with a NUL, or one too long for its holdfast/once-run/ counterpart.
	 */
	if (span_find(key, '\0') < key.len || key.len + sizeof("-run") > LIMIT_KV_KEY_BYTES)
		return NULL;
	key = inner_key(key);
	for (size_t i = 0; i < ARRAY_COUNT(prefixes); i++) {
		struct span prefix = span_str(prefixes[i]);

		if (span_starts(key, prefix)) {
			*name = span_from(key, prefix.len);
			/* In the key of a step, a tab and the step follow the name. */
			if (span_starts(key, SPAN_LITERAL("holdfast/once-step")))
				name->len = span_find(*name, '\t');
			return "once";
		}
	}
	return NULL;
}

struct layout_counter layout_counter_sum(const struct kv_reply *keys)
{
	bool is_sequence = false;
	uint64_t sum = 0; /* unsigned, because it may wrap around */

	/* Each value is a signed number, which in a sequence is followed by the word "next". */
	for (size_t i = 0; i < keys->item_count; i++) {
		struct span rest = keys->items[i].value, word;
		bool is_negative;
		uint64_t number;

		if (!span_word(&rest, &word))
			continue;
		is_negative = span_starts(word, SPAN_LITERAL("-"));
		if (num_parse(span_from(word, is_negative ? 1 : 0), 0, UINT64_MAX, &number) == 0)
			sum += is_negative ? 0 - number : number;
		if (span_word(&rest, &word) && span_equal(word, SPAN_LITERAL("next")))
			is_sequence = true;
	}
	return (struct layout_counter){ (int64_t)sum, is_sequence };
}
