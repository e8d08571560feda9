/*
 * Optimistic changes: each attempt is one transaction, whose other branch brings what the next one
 * needs. The condition is the revision of the last change, which never comes again, so an attempt
 * whose answer was lost can do nothing once another one has gone through.
 *
 * A plain sum depends on its own key alone: those who add to another shard do not disturb it, and
 * the transaction reads the whole counter behind its write, so that the value is exact. All else
 * needs that no key of the counter has changed.
 *
 * Leases are granted once the rule has said yes, and given back where nothing was put with them.
 */
#include "rule.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "base/buf.h"
#include "base/err.h"
#include "client/open/options.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "counter.h"

#include "base/banned.h"

enum {
	UNKNOWN_MAX = 5, /* lost answers in a row */
	VALUE_BYTES = 48,
	PAUSE_SHIFT_MAX = 6
};

/* Where sums of several keys could pass 64 bits while nobody looks, every change looks at all. */
#define FREE_MAX ((int64_t)1 << 62)

/* One change on its way. */
struct change_context {
	struct store *store;
	const char *name;
	const struct rule *rule;
	struct buf key, call_key, all_ends, shard_ends, last_key;
	struct kv_keys all, shards; /* the counter; the same without its own key */
	uint64_t call_lease, new_lease; /* of the call's name, and for the counter; 0: none yet */
	uint64_t lease; /* that the counter has */
	uint64_t old_lease; /* without a key since the change */
	bool has_put; /* with the new leases; or it may have */
	uint64_t mark;
	int64_t now, own; /* of the whole counter, and of our key */
	int64_t own_after;
	uint64_t revision; /* of the last change of our key; 0: there is none */
	uint64_t last; /* the same of the whole counter, which changed last_key */
	uint64_t seen; /* the store's, when this was so */
	bool has_shards;
	bool is_unsure; /* an attempt may have happened, behind the revision below */
	uint64_t unsure_from;
	struct kv_reply reply;
	struct err err;
};

/* What a range over the counter has brought. */
static bool read_range(struct change_context *c, const struct kv_result *result)
{
	c->own = 0;
	c->revision = c->last = c->lease = 0;
	c->seen = c->reply.revision;
	c->has_shards = false;
	for (size_t i = 0; i < result->item_count; i++) {
		const struct kv_item *item = &c->reply.items[result->first_item + i];

		if (item->mod_revision > c->last) {
			c->last = item->mod_revision;
			buf_reset(&c->last_key);
			buf_add(&c->last_key, item->key);
		}
		c->has_shards = c->has_shards || item->key.len > c->all.key.len;
		if (!counter_is_temporary(c->name, item->key))
			c->lease = item->lease;
		if (!span_equal(item->key, buf_span(&c->key)))
			continue;
		c->revision = item->mod_revision;
		if (!counter_value(item->value, &c->own))
			return false;
	}
	return counter_sum(&c->reply, result, &c->now);
}

/* The counter as it is. */
static enum exit_code read_counter(struct change_context *c)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys = c->all };
	enum store_result result = store_run_op(c->store, op, &c->reply, &c->err);

	if (result != STORE_DONE)
		return store_report(result, &c->err);
	return read_range(c, &c->reply.results[0]) ? EXIT_YES : EXIT_MALFORMED;
}

/* The new value; EXIT_NO where the rule refuses it. */
static enum exit_code compute_new(struct change_context *c, int64_t *out)
{
	const struct rule *rule = c->rule;

	*out = c->own_after = rule->amount;
	if (rule->has_expected && c->now != rule->expected)
		return EXIT_NO;
	if (rule->is_sum && (__builtin_add_overflow(c->now, rule->amount, out) ||
			     __builtin_add_overflow(c->own, rule->amount, &c->own_after))) {
		log_error("%" PRId64 " + %" PRId64 ": 64-bit overflow", c->now, rule->amount);
		return EXIT_MALFORMED;
	}
	return rule->has_most && *out > rule->most ? EXIT_NO : EXIT_YES;
}

/* Whether the counter gets a new lease, or its change has one of its own. */
static bool wants_lease(const struct change_context *c)
{
	return c->rule->ttl_s != 0 && (c->lease == 0 || c->rule->is_temporary || !c->rule->is_sum);
}

/*
 * Whether other keys of the counter may change in the meantime. Not for a new key: it needs the
 * lease that the others have.
 */
static bool is_free(const struct change_context *c, int64_t value)
{
	int64_t own = c->own_after;

	return c->rule->is_sum && !c->rule->has_most && c->rule->call == NULL && c->revision != 0 &&
	       !wants_lease(c) && value < FREE_MAX && value > -FREE_MAX && own < FREE_MAX &&
	       own > -FREE_MAX;
}

static void add_get(struct kv_program *p, struct kv_keys keys)
{
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys = keys });
}

/* The conditions, and how many they are. */
static uint32_t add_conditions(struct change_context *c, struct kv_program *p, bool is_free_now)
{
	uint32_t count = 1;

	kv_program_add_compare(p, (struct kv_compare){ .keys.key = buf_span(&c->key),
						       .target = KV_COMPARE_MOD,
						       .number = (int64_t)c->revision });
	if (!is_free_now) {
		kv_program_add_compare(p, (struct kv_compare){ .keys = c->all,
							       .target = KV_COMPARE_MOD,
							       .result = KV_COMPARE_LESS,
							       .number = (int64_t)c->seen + 1 });
		count++;
	}
	if (!is_free_now && c->last != c->revision) { /* it was not deleted */
		kv_program_add_compare(p, (struct kv_compare){ .keys.key = buf_span(&c->last_key),
							       .target = KV_COMPARE_MOD,
							       .number = (int64_t)c->last });
		count++;
	}
	if (c->rule->call != NULL) {
		kv_program_add_compare(p, (struct kv_compare){ .keys.key = buf_span(&c->call_key),
							       .target = KV_COMPARE_CREATE });
		count++;
	}
	return count;
}

/* If nothing came between: put the value, and remember the call. In the end, get the counter. */
static enum store_result attempt(struct change_context *c, int64_t value)
{
	bool is_named = c->rule->call != NULL, gathers = !c->rule->is_sum && c->has_shards;
	struct kv_program p = { 0 };
	struct kv_txn txn = { .success_count = 2U + is_named + gathers,
			      .failure_count = 1U + is_named };
	char text[VALUE_BYTES], total[VALUE_BYTES];
	enum store_result result;

	(void)snprintf(text, sizeof(text), "%" PRId64 "%s %016" PRIx64, c->own_after,
		       c->rule->is_sequence ? " next" : "", c->mark);
	(void)snprintf(total, sizeof(total), "%" PRId64 " %016" PRIx64, value, c->mark);
	txn.compare_count = add_conditions(c, &p, is_free(c, value));
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = txn });
	kv_program_add_op(
		&p, (struct kv_op){ .type = KV_OP_PUT,
				    .put = { .key = buf_span(&c->key),
					     .value = span_str(text),
					     .lease = wants_lease(c) ? c->new_lease : c->lease } });
	if (is_named)
		kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
						      .put = { .key = buf_span(&c->call_key),
							       .value = span_str(total),
							       .lease = c->call_lease } });
	if (gathers)
		kv_program_add_op(&p,
				  (struct kv_op){ .type = KV_OP_DELETE, .del.keys = c->shards });
	add_get(&p, c->all);
	add_get(&p, c->all);
	if (is_named)
		add_get(&p, (struct kv_keys){ .key = buf_span(&c->call_key) });
	result = store_run(c->store, &p, &c->reply, &c->err);
	kv_program_release(&p);
	return result;
}

static bool has_own_mark(const struct change_context *c, struct span value)
{
	char mark[VALUE_BYTES];

	(void)snprintf(mark, sizeof(mark), " %016" PRIx64, c->mark);
	return span_ends(value, span_str(mark));
}

/*
 * Looks for the mark among the changes since the attempt that nobody answered. EXIT_YES: it
 * happened, and this is the value; EXIT_NO: it did not, and no longer can.
 */
static enum exit_code find_own_change(struct change_context *c, int64_t *value_out)
{
	struct store_watch_options options = { .keys = c->all,
					       .from_revision = c->unsure_from + 1 };
	uint64_t until = c->last, seen = 0, found = 0;
	struct store_watch *w = NULL;
	struct store_events events;
	enum store_result result = store_watch_open(c->store, &options, &w, &c->err);

	while (result == STORE_DONE && found == 0 && seen < until && until > c->unsure_from) {
		result = store_watch_next(w, UINT64_MAX, &events, &c->err);
		for (size_t i = 0; result == STORE_DONE && i < events.count; i++) {
			const struct kv_item *item = &events.items[i].item;

			seen = item->mod_revision;
			if (has_own_mark(c, item->value))
				found = seen;
		}
	}
	store_watch_free(w);
	if (found > 0)
		return counter_read(c->store, c->name, found, value_out, &seen);
	if (result == STORE_DONE && until > c->unsure_from)
		return EXIT_NO;
	if (until <= c->unsure_from)
		err_set(&c->err, 0, "the counter was deleted concurrently");
	return store_report(STORE_UNKNOWN, &c->err);
}

/* Random, and longer after each failure, so that many who count at once get out of step. */
static void pause_between(unsigned failures, uint64_t mark)
{
	unsigned shift = failures < PAUSE_SHIFT_MAX ? failures : PAUSE_SHIFT_MAX;

	clock_pause((mark ^ clock_now_us()) % ((uint64_t)1 << shift));
}

/* Another change came first, or one of ours: takes over where the counter stands now. */
static enum exit_code catch_up(struct change_context *c, struct change *out, bool *is_done)
{
	const struct kv_result *results = c->reply.results;
	bool is_searched = c->is_unsure && c->rule->call == NULL;
	enum exit_code code = EXIT_YES;

	*is_done = false;
	if (c->rule->call != NULL && results[2].item_count > 0) {
		*is_done = true;
		c->has_put = has_own_mark(c, c->reply.items[results[2].first_item].value);
		return counter_value(c->reply.items[results[2].first_item].value, &out->after)
			       ? EXIT_YES
			       : EXIT_MALFORMED;
	}
	if (!read_range(c, &results[1]))
		return EXIT_MALFORMED;
	if (is_searched) {
		code = find_own_change(c, &out->after);
		*is_done = code == EXIT_YES;
	}
	/* What was not seen did not happen, and its condition never holds again. */
	c->is_unsure = false;
	c->has_put = code != EXIT_NO && is_searched;
	return code == EXIT_NO ? EXIT_YES : code;
}

/* The last result is the counter as the change has left it. */
static enum exit_code read_final_value(struct change_context *c, struct change *out)
{
	if (!c->rule->is_temporary)
		c->old_lease = wants_lease(c) ? c->lease : c->new_lease;
	return counter_sum(&c->reply, &c->reply.results[c->reply.result_count - 1], &out->after)
		       ? EXIT_YES
		       : EXIT_MALFORMED;
}

/* A lease whose grant got lost ends by itself. */
static enum store_result grant(struct change_context *c, uint64_t ttl_s, uint64_t *lease)
{
	enum store_result result = STORE_UNKNOWN;

	for (unsigned i = 0; i < UNKNOWN_MAX && result == STORE_UNKNOWN; i++)
		result = store_lease_grant(c->store, &ttl_s, lease, &c->err);
	return result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result;
}

/* Once it is known that something is put with them. */
static enum store_result grant_leases(struct change_context *c)
{
	enum store_result result = STORE_DONE;

	if (c->rule->call != NULL && c->rule->kept_s != 0 && c->call_lease == 0)
		result = grant(c, c->rule->kept_s, &c->call_lease);
	if (result == STORE_DONE && wants_lease(c) && c->new_lease == 0)
		result = grant(c, c->rule->ttl_s, &c->new_lease);
	return result;
}

/* Whatever was refused leaves nothing behind. What cannot be given back ends by itself. */
static void revoke_leases(struct change_context *c)
{
	uint64_t leases[] = { c->old_lease, c->has_put ? 0 : c->call_lease,
			      c->has_put ? 0 : c->new_lease };

	for (size_t i = 0; i < sizeof(leases) / sizeof(leases[0]); i++)
		if (leases[i] != 0)
			(void)store_lease_revoke(c->store, leases[i], &c->err);
}

static enum exit_code run(struct change_context *c, struct change *out)
{
	unsigned failures = 0, unknown = 0;
	enum store_result result;
	enum exit_code code;
	bool is_done = false;

	for (;;) {
		out->before = c->now;
		code = compute_new(c, &out->after);
		if (code != EXIT_YES)
			return code;
		result = grant_leases(c);
		if (result == STORE_DONE)
			result = attempt(c, out->after);
		if (result == STORE_UNKNOWN && ++unknown < UNKNOWN_MAX) {
			c->unsure_from = c->is_unsure ? c->unsure_from : c->seen;
			c->is_unsure = true;
			continue;
		}
		if (result == STORE_REFUSED && c->reply.error == KV_ERR_LEASE_NOT_FOUND &&
		    !c->is_unsure) {
			/* The counter has ended in between, or our time. */
			c->call_lease = c->new_lease = 0;
			code = read_counter(c);
			if (code != EXIT_YES)
				return code;
			continue;
		}
		c->has_put = result == STORE_DONE || c->is_unsure;
		if (result != STORE_DONE)
			return store_report(c->is_unsure ? STORE_UNKNOWN : result, &c->err);
		if (c->reply.results[0].succeeded)
			return read_final_value(c, out);
		unknown = 0;
		code = catch_up(c, out, &is_done);
		if (code != EXIT_YES || is_done)
			return code;
		pause_between(failures++, c->mark);
	}
}

/* The answer that the call got before, or the counter as it is. */
static enum exit_code prepare(struct change_context *c, struct change *out, bool *is_done)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = buf_span(&c->call_key) };
	enum store_result result;

	if (c->rule->call == NULL)
		return read_counter(c);
	result = store_run_op(c->store, op, &c->reply, &c->err);
	if (result != STORE_DONE)
		return store_report(result, &c->err);
	*is_done = c->reply.item_count > 0;
	if (!*is_done)
		return read_counter(c);
	return counter_value(c->reply.items[0].value, &out->after) ? EXIT_YES : EXIT_MALFORMED;
}

enum exit_code rule_apply(struct store *s, const char *name, const struct rule *rule,
			  struct change *out)
{
	struct change_context c = { .store = s,
				    .name = name,
				    .rule = rule,
				    .key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .call_key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .all_ends = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .shard_ends = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .last_key = BUF_INIT(LIMIT_KV_KEY_BYTES) };
	bool is_done = false;
	enum exit_code code;

	random_fill(&c.mark, sizeof(c.mark));
	counter_key(&c.key, name,
		    rule->is_temporary ? COUNTER_TEMPORARY + c.mark / 2
		    : rule->shards > 1 ? c.mark % rule->shards
				       : 0);
	c.all = counter_keys(&c.all_ends, name);
	c.shards = counter_shards(&c.shard_ends, name);
	if (rule->call != NULL)
		buf_addf(&c.call_key, COUNTER_CALL_PREFIX "%s%c%s", name, '\0', rule->call);
	kv_reply_init(&c.reply);
	code = prepare(&c, out, &is_done);
	if (code == EXIT_YES && !is_done)
		code = run(&c, out);
	revoke_leases(&c);
	kv_reply_release(&c.reply);
	buf_release(&c.key);
	buf_release(&c.call_key);
	buf_release(&c.all_ends);
	buf_release(&c.shard_ends);
	buf_release(&c.last_key);
	return code;
}
