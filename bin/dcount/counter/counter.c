/*
 * Builds the store keys of dcount's counters, parses their stored values, and reads, lists and
 * deletes counters.
 */
#include "bin/dcount/counter/counter.h"

#include <inttypes.h>
#include <stdckdint.h>

#include "base/err.h"
#include "base/limit.h"
#include "base/num.h"
#include "client/open/options.h"
#include "client/pages.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	OVERDUE_S = 60, /* by how much the clocks of the clients may differ */
	GRANTS_MAX = 5, /* attempts to get a lease */
	CALLS_PER_BATCH = 1000 /* every store can delete this many idempotency keys at once */
};

enum exit_code counter_open_store(const struct store_options *options, const char *name,
				  struct store **out)
{
	if (name[0] == '\0' || strlen(name) > LIMIT_NAME_BYTES) {
		log_error("invalid counter name: must be 1 to %d bytes", LIMIT_NAME_BYTES);
		return EXIT_USAGE;
	}
	return store_open_or_log(out, options);
}

/* Retrying is safe, because a lease whose response was lost simply expires. */
enum store_result counter_grant(struct store *s, uint64_t *ttl_s, uint64_t *lease_out,
				struct err *err)
{
	enum store_result result = STORE_UNKNOWN;

	for (unsigned i = 0; i < GRANTS_MAX && result == STORE_UNKNOWN; i++)
		result = store_lease_grant(s, STORE_KEYS, ttl_s, lease_out, err);
	return result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result;
}

void counter_key(struct buf *key, const char *name, uint64_t shard)
{
	buf_addf(key, "%s%s", COUNTER_PREFIX, name);
	if (shard == 0)
		return;
	buf_add_char(key, '\0');
	buf_addf(key, "%06" PRIu64, shard);
}

/*
 * Return the key range from the counter's main key followed by `first`, to its main key followed by
 * `last`. Both ends are built in the buffer `ends`.
 */
static struct kv_keys keys_between(struct buf *ends, const char *name, struct span first, char last)
{
	struct kv_keys keys;
	size_t first_size;

	buf_reset(ends);
	/* Reserve the space first, so that the buffer cannot move. */
	(void)buf_room(ends, 2 * (sizeof(COUNTER_PREFIX) + LIMIT_NAME_BYTES + 1));
	counter_key(ends, name, 0);
	buf_add(ends, first);
	first_size = ends->size;
	counter_key(ends, name, 0);
	buf_add_char(ends, last);
	keys.key = span_of(ends->data, first_size);
	keys.end = span_of(ends->data + first_size, ends->size - first_size);
	return keys;
}

struct kv_keys counter_keys(struct buf *ends, const char *name)
{
	return keys_between(ends, name, SPAN_LITERAL(""), '\x01');
}

struct kv_keys counter_shards(struct buf *ends, const char *name)
{
	return keys_between(ends, name, SPAN_LITERAL("\0"), '\x01');
}

bool counter_value(struct span value, int64_t *out)
{
	if (num_parse_signed(span_of(value.data, span_find(value, ' ')), out) == 0)
		return true;
	log_error("malformed counter value in the store: %.*s",
		  (int)(value.len < 40 ? value.len : 40), value.data);
	return false;
}

/* A local store never prolongs a lease, and its clock is more reliable than the wall clock. */
uint64_t counter_now_s(const struct store *s)
{
	return store_is_local(s) ? 0 : clock_wall_ms() / 1000;
}

/* Parse the END of a temporary change, which is stored as "VALUE until END MARK". */
static bool read_window_end(struct span value, uint64_t *end_s_out)
{
	struct span amount, word, end;

	return span_word(&value, &amount) && span_word(&value, &word) &&
	       span_equal(word, SPAN_LITERAL("until")) && span_word(&value, &end) &&
	       num_parse(end, 0, INT64_MAX, end_s_out) == 0;
}

bool counter_is_temporary(struct span value)
{
	uint64_t end_s;

	return read_window_end(value, &end_s);
}

bool counter_is_overdue(struct span value, uint64_t now_s)
{
	uint64_t end_s;

	return read_window_end(value, &end_s) && end_s + OVERDUE_S < now_s;
}

bool counter_sum(const struct kv_reply *reply, const struct kv_result *result, uint64_t now_s,
		 int64_t *out)
{
	int64_t sum = 0, value;

	for (size_t i = 0; i < result->item_count; i++) {
		struct span text = reply->items[result->first_item + i].value;

		if (counter_is_overdue(text, now_s))
			continue;
		if (!counter_value(text, &value))
			return false;
		if (ckd_add(&sum, sum, value)) {
			log_error("cannot sum the shards of the counter: 64-bit overflow");
			return false;
		}
	}
	*out = sum;
	return true;
}

enum exit_code counter_read(struct store *s, const char *name, uint64_t revision, uint64_t now_s,
			    int64_t *value_out, uint64_t *revision_out)
{
	struct buf ends = BUF_INIT(2 * LIMIT_KV_KEY_BYTES);
	struct kv_op op = { .type = KV_OP_RANGE, .range.revision = revision };
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	op.range.keys = counter_keys(&ends, name);
	kv_reply_init(&reply);
	code = store_report(store_run_op(s, op, &reply, &err), &err);
	if (code == EXIT_YES && !counter_sum(&reply, &reply.results[0], now_s, value_out))
		code = EXIT_MALFORMED;
	if (code == EXIT_YES)
		*revision_out = reply.revision;
	kv_reply_release(&reply);
	buf_release(&ends);
	return code;
}

/* Return the counter name in a key, without any shard suffix. */
static struct span name_of(const struct kv_item *item)
{
	struct span name = span_from(item->key, sizeof(COUNTER_PREFIX) - 1);

	return span_of(name.data, span_find(name, '\0'));
}

/* Report each counter's sum. Shards sort directly after their counter's main key. */
static enum exit_code sum_each(const struct kv_reply *reply, uint64_t now_s, counter_fn *each,
			       void *arg)
{
	struct kv_result counter_items = { 0 };
	int64_t value;

	for (size_t i = 0; i < reply->item_count; i += counter_items.item_count) {
		struct span name = name_of(&reply->items[i]);

		counter_items.first_item = i;
		counter_items.item_count = 1;
		while (i + counter_items.item_count < reply->item_count &&
		       span_equal(name_of(&reply->items[i + counter_items.item_count]), name))
			counter_items.item_count++;
		if (!counter_sum(reply, &counter_items, now_s, &value))
			return EXIT_MALFORMED;
		each(arg, name, value);
	}
	return EXIT_YES;
}

enum exit_code counter_list(struct store *s, const char *prefix, counter_fn *each, void *arg)
{
	struct buf key = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct arena copies = ARENA_INIT;
	struct kv_keys keys;
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	if (strlen(prefix) > LIMIT_NAME_BYTES)
		return EXIT_YES; /* no name is that long */
	kv_reply_init(&reply);
	counter_key(&key, prefix, 0);
	keys = store_prefix(buf_span(&key), &end);
	code = store_report(pages_read_all(s, keys, &copies, &reply, &err), &err);
	if (code == EXIT_YES)
		code = sum_each(&reply, counter_now_s(s), each, arg);
	arena_release(&copies);
	kv_reply_release(&reply);
	buf_release(&key);
	buf_release(&end);
	return code;
}

/* The state of one deletion in progress. */
struct deletion {
	struct store *store;
	struct kv_keys keys, calls; /* those of the counter, and its idempotency keys */
	struct kv_reply reply; /* its items are the counter's keys */
	bool has_lost_response; /* an attempt may have taken effect unnoticed */
	bool has_deleted_calls; /* a batch of idempotency keys may be gone */
	/* What the last read has shown: */
	uint64_t seen_revision; /* of the store */
	bool has_main_key;
	bool can_expire; /* the counter has no main key without a lease */
	struct err err;
};

/* Make the next attempt depend on the keys in d->reply. */
static void adopt_reply(struct deletion *d)
{
	const struct kv_item *first = d->reply.items;

	d->seen_revision = d->reply.revision;
	d->has_main_key = d->reply.item_count > 0 && span_equal(first->key, d->keys.key);
	d->can_expire = !d->has_main_key || first->lease != 0;
}

/* Return the condition that none of these keys was created after the revision. */
static struct kv_compare not_created_after(struct kv_keys keys, uint64_t revision)
{
	return (struct kv_compare){ .keys = keys,
				    .target = KV_COMPARE_CREATE,
				    .result = KV_COMPARE_LESS,
				    .number = (int64_t)revision + 1 };
}

/*
 * Delete the counter if it is still the one that was read, so that neither a retry nor a request
 * that arrives late can delete a new counter of the same name. Both branches read the counter.
 */
static enum store_result try_deletion(struct deletion *d)
{
	const struct kv_op read_keys = { .type = KV_OP_RANGE, .range.keys = d->keys };
	const struct kv_keys main_key = { .key = d->keys.key };
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 2,
						       .success_count = 3,
						       .failure_count = 1 } });
	if (d->has_main_key) {
		/*
		 * The main key must exist, and must be the one that was read. It identifies the
		 * counter, so concurrent changes cause no conflict.
		 */
		kv_program_add_compare(&p, (struct kv_compare){ .keys = main_key,
								.target = KV_COMPARE_CREATE,
								.result = KV_COMPARE_GREATER });
		kv_program_add_compare(&p, not_created_after(main_key, d->seen_revision));
	} else {
		/* Without a main key, any new shard or idempotency key may be a new counter's. */
		kv_program_add_compare(&p, not_created_after(d->keys, d->seen_revision));
		kv_program_add_compare(&p, not_created_after(d->calls, d->seen_revision));
	}
	/* If the conditions hold, read the counter, and delete it with its idempotency keys. */
	kv_program_add_op(&p, read_keys);
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_DELETE, .del.keys = d->keys });
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_DELETE, .del.keys = d->calls });
	/* Otherwise, only read it. */
	kv_program_add_op(&p, read_keys);
	result = store_run_idempotent(d->store, &p, &d->reply, &d->has_lost_response, &d->err);
	kv_program_release(&p);
	return result;
}

/* Delete idempotency keys that have just been read, unless their range has a newer key. */
static enum store_result delete_batch(struct deletion *d, struct kv_keys batch)
{
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 1, .success_count = 1 } });
	kv_program_add_compare(&p, not_created_after(batch, d->reply.revision));
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_DELETE, .del.keys = batch });
	d->has_deleted_calls = true;
	result = store_run_idempotent(d->store, &p, &d->reply, NULL, &d->err);
	kv_program_release(&p);
	return result;
}

/*
 * Delete all but the last batch of the idempotency keys, after the store has refused to delete so
 * many at once. They go before the counter, so that a new counter never finds an old key. Return
 * STORE_REFUSED if there is no more than one batch, because the refusal then has another cause.
 */
static enum store_result delete_most_idempotency_keys(struct deletion *d)
{
	struct buf from = BUF_INIT(LIMIT_KV_KEY_BYTES + 1), end = BUF_INIT(LIMIT_KV_KEY_BYTES + 1);
	struct kv_op list = {
		.type = KV_OP_RANGE,
		.range = { .keys = d->calls, .limit = CALLS_PER_BATCH, .is_keys_only = true }
	};
	enum store_result result = store_run_op(d->store, list, &d->reply, &d->err);

	if (result == STORE_DONE && !d->reply.results[0].has_more) {
		err_set(&d->err, 0, "the counter has more keys than the store can delete at once");
		return STORE_REFUSED;
	}
	while (result == STORE_DONE && d->reply.results[0].has_more) {
		struct span last = d->reply.items[d->reply.item_count - 1].key;
		struct kv_keys batch = { list.range.keys.key, store_key_after(last, &end) };

		result = delete_batch(d, batch);
		buf_reset(&from);
		buf_add(&from, batch.end);
		list.range.keys.key = buf_span(&from);
		if (result == STORE_DONE)
			result = store_run_op(d->store, list, &d->reply, &d->err);
	}
	buf_release(&from);
	buf_release(&end);
	return result;
}

/* Return whether d->reply still has a key of the counter that the last attempt was to delete. */
static bool has_old_key(const struct deletion *d)
{
	for (size_t i = 0; i < d->reply.item_count; i++)
		if (d->reply.items[i].create_revision <= d->seen_revision)
			return true;
	return false;
}

/* Finish a deletion whose comparisons have held. */
static enum exit_code finish_deletion(struct deletion *d)
{
	bool had_keys = d->reply.item_count > 0;

	if (had_keys && d->reply.items[0].lease != 0) /* no keys are attached to it any more */
		(void)store_lease_revoke(d->store, d->reply.items[0].lease, &d->err);
	return had_keys || d->has_lost_response ? EXIT_YES : EXIT_NO;
}

/*
 * Read the counter and delete it, and try again if another client has changed it in between. Return
 * EXIT_UNKNOWN if a response was lost and the counter's keys do not show whether that attempt
 * deleted it, or if a failure leaves the counter with only some of its idempotency keys.
 */
static enum exit_code run_deletion(struct deletion *d)
{
	const struct kv_op read_keys = { .type = KV_OP_RANGE, .range.keys = d->keys };
	enum store_result result = store_run_op(d->store, read_keys, &d->reply, &d->err);

	while (result == STORE_DONE) {
		adopt_reply(d);
		result = try_deletion(d);
		if (result == STORE_REFUSED && d->reply.error == KV_ERR_WORK_LIMIT &&
		    !d->has_lost_response) {
			/* There are too many keys for one request. Delete most, and start over. */
			result = delete_most_idempotency_keys(d);
			if (result == STORE_DONE)
				result = store_run_op(d->store, read_keys, &d->reply, &d->err);
			continue;
		}
		if (result != STORE_DONE)
			break;
		if (d->reply.results[0].succeeded)
			return finish_deletion(d);
		/* The conditions failed, and the reply has the counter's current keys. */
		if (!d->has_lost_response || has_old_key(d))
			continue; /* no attempt has taken effect */
		/*
		 * A response was lost, and the old keys are gone. Unless they could expire with a
		 * lease, only a deletion can have removed them.
		 */
		if (!d->can_expire)
			return EXIT_YES; /* any current keys belong to a new counter */
		if (d->reply.item_count == 0)
			continue; /* try again, because an expiry leaves the idempotency keys */
		/* There are new keys, and the old ones may have been deleted or have expired. */
		err_set(&d->err, 0, "the counter was changed concurrently");
		break;
	}
	if (d->has_lost_response || d->has_deleted_calls)
		result = STORE_UNKNOWN;
	return store_report(result, &d->err);
}

enum exit_code counter_delete(struct store *s, const char *name)
{
	struct buf ends = BUF_INIT(2 * LIMIT_KV_KEY_BYTES), call = BUF_INIT(LIMIT_KV_KEY_BYTES),
		   call_end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct deletion d = { .store = s, .keys = counter_keys(&ends, name) };
	enum exit_code code;

	buf_addf(&call, COUNTER_CALL_PREFIX "%s%c", name, '\0');
	d.calls = store_prefix(buf_span(&call), &call_end);
	kv_reply_init(&d.reply);
	code = run_deletion(&d);
	kv_reply_release(&d.reply);
	buf_release(&ends);
	buf_release(&call);
	buf_release(&call_end);
	return code;
}
