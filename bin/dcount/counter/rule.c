/*
 * Applies a change to a counter at most once, and retries if another client has changed it first.
 *
 * Each attempt is one store transaction, which writes only if the key's modification revision is
 * unchanged, and otherwise reads the current state for the next attempt. Revisions never repeat, so
 * an attempt whose response was lost cannot take effect after another attempt has succeeded. The
 * exception is an attempt to create the counter, whose condition holds again after a deletion.
 *
 * After a conflict, the next attempt follows at once. During a backoff, the revision that was just
 * read would go stale, so newly arrived clients would starve the client that has waited longest.
 *
 * A counter is the sum of a main key and of optional further keys, its shards (counter.h). A plain
 * addition requires only that the main key is unchanged, so concurrent changes to shards do not
 * conflict with it. Its transaction reads all keys after the write, so the reported value is exact.
 * Every other change requires that no key of the counter has changed.
 *
 * If a change needs leases, they are requested only after the change's conditions, such as a limit,
 * have been checked. A lease that goes unused is revoked. Idempotency keys that are kept for long
 * share their leases.
 */
#include "bin/dcount/counter/rule.h"

#include <inttypes.h>
#include <stdckdint.h>
#include <stdio.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/shell_quote.h"
#include "client/open/options.h"
#include "client/recipes/shared_lease.h"
#include "client/step/binding.h"
#include "client/step/store_binding.h"
#include "client/store_loss.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/dcount/counter/counter.h"
#include "bin/dcount/counter/window.h"

#include "base/banned.h"

enum {
	UNKNOWN_MAX = 5, /* consecutive lost responses */
	SHARED_LEASE_MIN_S = 7 * 86400 /* from this retention on, an extra hour does not matter */
};

constexpr unsigned EXPIRIES_MAX = 5; /* leases that may expire before a change gives up */

/* Which lease an idempotency key gets. After each refusal, the change tries the next kind. */
enum call_lease_kind {
	CALL_LEASE_SHARED,
	CALL_LEASE_NEW_SHARED, /* the current one may be full */
	CALL_LEASE_OWN
};

/*
 * Beyond this magnitude, concurrent additions could overflow the sum unnoticed, so every change
 * checks all shards.
 */
#define UNCHECKED_SUM_MAX ((int64_t)1 << 62)

/* The state of one change in progress. */
struct change_context {
	struct store *store;
	const char *name;
	const struct counter_rule *rule;
	struct buf key, call_key, all_ends, shard_ends, last_key;
	struct kv_keys all, shards; /* all keys of the counter; all except the main key */
	/* For the idempotency key and the counter; 0: not granted. */
	uint64_t call_lease, new_lease;
	enum call_lease_kind call_lease_kind;
	struct window window; /* of a temporary change */
	unsigned expiries; /* leases that have expired before the change was complete */
	uint64_t lease; /* the counter's current lease */
	uint64_t old_lease; /* a lease that the change has left without keys */
	bool are_leases_used; /* the new leases have, or may have, keys attached */
	bool may_have_changed; /* an attempt has succeeded, or its response was lost */
	uint64_t mark; /* the random ID that this call writes into its values */
	int64_t total, key_value; /* value of the whole counter, and of this change's key */
	int64_t new_key_value;
	uint64_t key_revision; /* last modification of this change's key; 0: it does not exist */
	uint64_t last_revision; /* last modification of any key of the counter, namely last_key */
	uint64_t seen_revision; /* store revision at which these were read */
	bool has_shards;
	bool is_rate_limit; /* it has a temporary change */
	bool is_key_sequence; /* this change's key is marked as a sequence, and must stay marked */
	bool is_in_doubt; /* an attempt may have taken effect after revision doubt_revision */
	uint64_t doubt_revision;
	bool is_applied; /* an attempt is known to have taken effect */
	struct kv_reply reply;
	struct err err;
};

static bool is_sequence(struct span value)
{
	struct span number, word;

	return span_word(&value, &number) && span_word(&value, &word) &&
	       span_equal(word, SPAN_LITERAL("next"));
}

/*
 * Update the context from a read of all the counter's keys: their sum, the key that was modified
 * last, the main key's lease, and the key that this change writes (c->key). Return false if a value
 * is malformed or the sum overflows.
 */
static bool read_range(struct change_context *c, const struct kv_result *result)
{
	c->key_value = 0;
	c->key_revision = c->last_revision = c->lease = 0;
	c->seen_revision = c->reply.revision;
	c->has_shards = c->is_rate_limit = c->is_key_sequence = false;
	for (size_t i = 0; i < result->item_count; i++) {
		const struct kv_item *item = &c->reply.items[result->first_item + i];

		if (item->mod_revision > c->last_revision) {
			c->last_revision = item->mod_revision;
			buf_reset(&c->last_key);
			buf_add(&c->last_key, item->key);
		}
		/* The range starts with the main key, and the key of a shard is longer. */
		if (item->key.len > c->all.key.len)
			c->has_shards = true;
		else
			c->lease = item->lease;
		c->is_rate_limit |= counter_is_temporary(item->value);
		if (!span_equal(item->key, buf_span(&c->key)))
			continue;
		c->key_revision = item->mod_revision;
		c->is_key_sequence = is_sequence(item->value);
		if (!counter_value(item->value, &c->key_value))
			return false;
	}
	/* With the time 0, every temporary change counts. */
	return counter_sum(&c->reply, result, 0, &c->total);
}

static enum exit_code read_counter(struct change_context *c)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys = c->all };
	enum store_result result = store_run_op(c->store, op, &c->reply, &c->err);

	if (result != STORE_DONE)
		return store_report(result, &c->err);
	return read_range(c, &c->reply.results[0]) ? EXIT_YES : EXIT_MALFORMED;
}

/*
 * Read the counter as `dcount get` shows it, after revoking the leases of temporary changes whose
 * window has ended. An election or a restart of a server prolongs all leases, which is right for
 * locks, but would keep a rate limit closed.
 */
static enum exit_code read_without_overdue(struct change_context *c)
{
	enum exit_code code = read_counter(c);
	enum store_result result = STORE_DONE;
	uint64_t now_s = counter_now_s(c->store), *leases = NULL;
	size_t count = 0, cap = 0;

	for (size_t i = 0; code == EXIT_YES && i < c->reply.item_count; i++) {
		if (c->reply.items[i].lease == 0 ||
		    !counter_is_overdue(c->reply.items[i].value, now_s))
			continue;
		leases = mem_room(leases, count, &cap, sizeof(leases[0]));
		leases[count++] = c->reply.items[i].lease;
	}
	for (size_t i = 0; result == STORE_DONE && i < count; i++) {
		result = store_lease_revoke(c->store, leases[i], &c->err);
		if (result == STORE_REFUSED) /* the lease is gone already */
			result = STORE_DONE;
	}
	mem_free(leases);
	if (result != STORE_DONE) /* the change itself has certainly not been applied */
		return store_report(result == STORE_UNKNOWN ? STORE_UNAVAILABLE : result, &c->err);
	/* A revocation deletes keys, so the first read is then out of date. */
	return count > 0 ? read_counter(c) : code;
}

/*
 * Return whether the change subtracts temporary changes for good. They expire all the same, so the
 * subtraction would raise the rate limit forever.
 */
static bool raises_rate_limit(const struct change_context *c)
{
	bool is_lasting_subtraction =
		c->rule->is_sum && c->rule->amount < 0 && !c->rule->is_temporary;

	return c->is_rate_limit && is_lasting_subtraction && c->new_key_value < 0;
}

/*
 * Compute the new value of the counter (*out), and that of the key that this change writes. The
 * rule either sets the counter to its amount, or adds that (is_sum). Return EXIT_NO if the old
 * value is not the expected one or the new one exceeds `most`, and EXIT_MALFORMED for an overflow.
 */
static enum exit_code compute_new(struct change_context *c, int64_t *out)
{
	const struct counter_rule *rule = c->rule;

	*out = c->new_key_value = rule->amount;
	if (rule->has_expected && c->total != rule->expected)
		return EXIT_NO;
	if (rule->is_sum && (ckd_add(out, c->total, rule->amount) ||
			     ckd_add(&c->new_key_value, c->key_value, rule->amount))) {
		log_error("%" PRId64 " + %" PRId64 ": 64-bit overflow", c->total, rule->amount);
		return EXIT_MALFORMED;
	}
	if (raises_rate_limit(c)) {
		log_error_hint(LOG_TEXT("%s: cannot subtract from a rate limit, because that would "
					"raise the limit forever",
					c->name),
			       "to start its window anew, run: dcount reset %s",
			       HINT_WORD(c->name));
		return EXIT_USAGE;
	}
	return rule->has_most && *out > rule->most ? EXIT_NO : EXIT_YES;
}

/* Return whether this change needs a new lease, for the counter or for a temporary key. */
static bool wants_lease(const struct change_context *c)
{
	/* An addition keeps an existing expiry, unless it is temporary and has its own key. */
	return c->rule->ttl_s != 0 && (c->lease == 0 || c->rule->is_temporary || !c->rule->is_sum);
}

/*
 * Return whether the counter's other keys may change while this change is made. That is so for a
 * plain addition to an existing key, if the values are far from an overflow.
 */
static bool allows_concurrent_changes(const struct change_context *c, int64_t value)
{
	int64_t key_value = c->new_key_value;

	if (!c->rule->is_sum || c->rule->has_most || c->rule->call != NULL)
		return false; /* not a plain addition */
	if (c->key_revision == 0 || wants_lease(c))
		return false; /* it creates the key, or gives it a lease */
	return value < UNCHECKED_SUM_MAX && value > -UNCHECKED_SUM_MAX &&
	       key_value < UNCHECKED_SUM_MAX && key_value > -UNCHECKED_SUM_MAX;
}

static void add_get(struct kv_program *p, struct kv_keys keys)
{
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys = keys });
}

/*
 * Add the conditions under which the change is written, and return their number. With
 * allows_concurrency, the counter's other keys may have changed since they were read.
 */
static uint32_t add_conditions(struct change_context *c, struct kv_program *p,
			       bool allows_concurrency)
{
	uint32_t count = 1;

	/* The key that this change writes is unchanged, or still absent. */
	kv_program_add_compare(p, (struct kv_compare){ .keys.key = buf_span(&c->key),
						       .target = KV_COMPARE_MOD,
						       .number = (int64_t)c->key_revision });
	/* No key of the counter has been written since the read. */
	if (!allows_concurrency) {
		kv_program_add_compare(p, store_not_written_after(c->all, c->seen_revision));
		count++;
	}
	/*
	 * The previous condition misses deletions, so also require that the newest key still
	 * exists. If that is this change's key, the first condition already covers it.
	 */
	if (!allows_concurrency && c->last_revision != c->key_revision) {
		kv_program_add_compare(p,
				       (struct kv_compare){ .keys.key = buf_span(&c->last_key),
							    .target = KV_COMPARE_MOD,
							    .number = (int64_t)c->last_revision });
		count++;
	}
	/* The idempotency key (--id) has not been used yet. */
	if (c->rule->call != NULL) {
		kv_program_add_compare(p, (struct kv_compare){ .keys.key = buf_span(&c->call_key),
							       .target = KV_COMPARE_CREATE });
		count++;
	}
	return count;
}

/* Format the new value of this change's key, as counter.h describes it. */
static void format_value(const struct change_context *c, char text[static COUNTER_VALUE_BYTES])
{
	if (c->rule->is_temporary)
		window_format(&c->window, text);
	else
		(void)snprintf(text, COUNTER_VALUE_BYTES, "%" PRId64 "%s %016" PRIx64,
			       c->new_key_value,
			       c->rule->is_sequence || c->is_key_sequence ? " next" : "", c->mark);
}

/*
 * Try once to give the counter this new value, in one transaction. If nothing has changed since the
 * last read, it writes the value and any idempotency key. Both branches then read the counter.
 */
static enum store_result attempt(struct change_context *c, int64_t value)
{
	bool has_call_id = c->rule->call != NULL;
	/* Unless the change is an addition (is_sum), it puts the whole value into the main key. */
	bool deletes_shards = !c->rule->is_sum && c->has_shards;
	struct kv_program p = { 0 };
	/*
	 * On success, there is a write and a read, and on failure a read. An idempotency key (call
	 * ID) adds one operation to each branch, and deleting the shards adds one on success.
	 */
	struct kv_txn txn = { .success_count = 2U + has_call_id + deletes_shards,
			      .failure_count = 1U + has_call_id };
	char text[COUNTER_VALUE_BYTES], call_result[COUNTER_VALUE_BYTES];
	enum store_result result;

	format_value(c, text);
	(void)snprintf(call_result, sizeof(call_result), "%" PRId64 " %" PRId64 " %016" PRIx64,
		       value, c->rule->amount, c->mark);
	txn.compare_count = add_conditions(c, &p, allows_concurrent_changes(c, value));
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN, .txn = txn });
	/* The operations for success. */
	kv_program_add_op(
		&p, (struct kv_op){ .type = KV_OP_PUT,
				    .put = { .key = buf_span(&c->key),
					     .value = span_str(text),
					     .lease = wants_lease(c) ? c->new_lease : c->lease } });
	if (has_call_id)
		kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_PUT,
						      .put = { .key = buf_span(&c->call_key),
							       .value = span_str(call_result),
							       .lease = c->call_lease } });
	if (deletes_shards)
		kv_program_add_op(&p,
				  (struct kv_op){ .type = KV_OP_DELETE, .del.keys = c->shards });
	add_get(&p, c->all);
	/* The operations for failure, whose results catch_up reads. */
	add_get(&p, c->all);
	if (has_call_id)
		add_get(&p, (struct kv_keys){ .key = buf_span(&c->call_key) });
	result = store_run(c->store, &p, &c->reply, &c->err);
	kv_program_release(&p);
	return result;
}

static bool has_own_mark(const struct change_context *c, struct span value)
{
	char mark[COUNTER_VALUE_BYTES];

	(void)snprintf(mark, sizeof(mark), " %016" PRIx64, c->mark);
	return span_ends(value, span_str(mark));
}

/* Return the result that an idempotency key holds, unless the key was used for another amount. */
static enum exit_code replay(const struct change_context *c, struct span value, int64_t *out)
{
	struct span rest = value, result, amount, mark;
	int64_t first_amount;

	/* The value is "RESULT AMOUNT MARK". One without an AMOUNT matches any amount. */
	if (span_word(&rest, &result) && span_word(&rest, &amount) && span_word(&rest, &mark) &&
	    num_parse_signed(amount, &first_amount) == 0 && first_amount != c->rule->amount) {
		log_error_hint(LOG_TEXT("%s: --id %s was used to add %" PRId64 ", not %" PRId64,
					c->name, c->rule->call, first_amount, c->rule->amount),
			       "give each change its own ID, as in order-17 and refund-17");
		return EXIT_KEY_REUSED;
	}
	return counter_value(value, out) ? EXIT_YES : EXIT_MALFORMED;
}

/* Read the idempotency key, if the call has one. If it exists, set *is_done and replay it. */
static enum exit_code replay_if_done(struct change_context *c, struct counter_change *out,
				     bool *is_done)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = buf_span(&c->call_key) };
	enum store_result result;

	if (c->rule->call == NULL)
		return EXIT_YES;
	result = store_run_op(c->store, op, &c->reply, &c->err);
	if (result != STORE_DONE)
		return store_report(result, &c->err);
	*is_done = c->reply.item_count > 0;
	return *is_done ? replay(c, c->reply.items[0].value, &out->after) : EXIT_YES;
}

/*
 * Return EXIT_NO for a change that its rule refuses, unless its idempotency key has a result by
 * now. A call with the same key may have used up the limit just before the counter was read.
 */
static enum exit_code confirm_refusal(struct change_context *c, struct counter_change *out)
{
	bool is_done = false;
	enum exit_code code = replay_if_done(c, out, &is_done);

	return code == EXIT_YES && !is_done ? EXIT_NO : code;
}

/*
 * Find out whether an attempt whose response was lost has taken effect. This searches the counter's
 * history, from before that attempt to its last modification, for this call's random ID (its mark).
 * On success, *revision_out is the revision at which the attempt took effect, or 0 if it did not.
 * Return EXIT_UNKNOWN if the history cannot tell.
 */
static enum exit_code find_own_change(struct change_context *c, uint64_t *revision_out)
{
	struct store_watch_options options = { .keys = c->all,
					       .from_revision = c->doubt_revision + 1 };
	uint64_t end_revision = c->last_revision, reached_revision = 0, own_revision = 0;
	/*
	 * These changes have already happened, so a watch that stays silent has stalled. Even with
	 * a short timeout, it needs time to move on from a server that hangs.
	 */
	uint64_t stall_ms = num_max(c->rule->timeout_ms, STORE_WATCH_CHECK_MS);
	uint64_t silence_ms = store_watch_can_stall(c->store) ? stall_ms : UINT64_MAX;
	struct store_watch *w = NULL;
	struct store_events events;
	enum store_result result = store_watch_open(c->store, &options, &w, &c->err);

	/*
	 * The attempt can only have taken effect after doubt_revision, and by end_revision. Read
	 * those changes until one has the mark; reached_revision is the latest one read.
	 */
	while (result == STORE_DONE && own_revision == 0 && reached_revision < end_revision &&
	       end_revision > c->doubt_revision) {
		result = store_watch_next(w, silence_ms, &events, &c->err);
		if (result == STORE_DONE && events.count == 0) {
			err_set(&c->err, 0, "the store did not send the counter's history");
			result = STORE_UNKNOWN;
		}
		for (size_t i = 0; result == STORE_DONE && i < events.count; i++) {
			const struct kv_item *item = &events.items[i].item;

			reached_revision = item->mod_revision;
			if (has_own_mark(c, item->value))
				own_revision = reached_revision;
		}
	}
	store_watch_free(w);
	/* The answer is certain if the mark was found, or if the history was read to its end. */
	if (own_revision > 0 || (result == STORE_DONE && end_revision > c->doubt_revision)) {
		*revision_out = own_revision;
		return EXIT_YES;
	}
	/* The comparison failed although no key is newer than the attempt, so a key is gone. */
	if (end_revision <= c->doubt_revision)
		err_set(&c->err, 0, "the counter was deleted concurrently");
	return store_report(STORE_UNKNOWN, &c->err);
}

/*
 * Return whether the absence of the idempotency key, which has just been observed, proves that no
 * attempt has taken effect. It does unless the key may have expired. The store is asked about the
 * lease, because this host's clock does not tell when the store ends a lease.
 */
static bool is_missing_key_conclusive(struct change_context *c)
{
	uint64_t ttl_s, left_s;

	if (c->rule->call == NULL)
		return false;
	if (c->call_lease == 0)
		return true; /* the key is kept forever */
	return store_lease_remaining(c->store, c->call_lease, &ttl_s, &left_s, &c->err) ==
		       STORE_DONE &&
	       left_s > 0;
}

/*
 * Handle an attempt whose conditions have failed. Set *is_done if an earlier attempt or call has
 * already made this change; otherwise adopt the counter's current state for the next attempt.
 * results[1] of the reply is the counter, and results[2] is any idempotency key.
 */
static enum exit_code catch_up(struct change_context *c, struct counter_change *out, bool *is_done)
{
	const struct kv_result *results = c->reply.results;
	uint64_t own_revision = 0, now_revision;
	enum exit_code code;

	*is_done = false;
	if (c->rule->call != NULL && results[2].item_count > 0) {
		/* The idempotency key exists. It has this call's mark if this call wrote it. */
		*is_done = true;
		c->is_in_doubt = false;
		c->are_leases_used = has_own_mark(c, c->reply.items[results[2].first_item].value);
		return replay(c, c->reply.items[results[2].first_item].value, &out->after);
	}
	if (!read_range(c, &results[1]))
		return EXIT_MALFORMED;
	/* A response was lost. If no idempotency key shows its outcome, the history may. */
	if (c->is_in_doubt && !is_missing_key_conclusive(c)) {
		code = find_own_change(c, &own_revision);
		if (code != EXIT_YES)
			return code;
	}
	/* An attempt that has not taken effect by now would fail the same comparison. */
	c->is_in_doubt = false;
	/* own_revision is set only if the history has shown this call's change. */
	*is_done = c->are_leases_used = c->is_applied = own_revision != 0;
	if (!c->is_applied)
		return EXIT_YES;
	/* Report the value that the counter had directly after this call's change. */
	return counter_read(c->store, c->name, own_revision, 0, &out->after, &now_revision);
}

/* Read the new value from the last result of a successful transaction. */
static enum exit_code read_final_value(struct change_context *c, struct counter_change *out)
{
	/* Note the lease that is left without keys: the replaced one, or an unneeded new one. */
	if (!c->rule->is_temporary)
		c->old_lease = wants_lease(c) ? c->lease : c->new_lease;
	if (!counter_sum(&c->reply, &c->reply.results[c->reply.result_count - 1], 0, &out->after))
		return EXIT_MALFORMED;
	return EXIT_YES;
}

static enum call_lease_kind first_call_lease_kind(const struct counter_rule *rule)
{
	const uint64_t most_s = LIMIT_LEASE_S - SHARED_LEASE_PERIOD_S - SHARED_LEASE_MARGIN_S;

	if (rule->call == NULL || rule->kept_s < SHARED_LEASE_MIN_S || rule->kept_s > most_s)
		return CALL_LEASE_OWN;
	return CALL_LEASE_SHARED;
}

/* Find the lease with which the idempotency key expires. */
static enum store_result find_call_lease(struct change_context *c)
{
	uint64_t kept_s = c->rule->kept_s, lease = 0;
	const struct shared_lease_request request = {
		.prefix = COUNTER_LEASE_PREFIX,
		.retain_s = kept_s,
		.needs_new = c->call_lease_kind == CALL_LEASE_NEW_SHARED,
	};
	enum store_result result;

	if (c->call_lease_kind == CALL_LEASE_OWN)
		return counter_grant(c->store, &kept_s, &c->call_lease, &c->err);
	result = shared_lease_find(c->store, request, &lease, &c->err);
	if (result == STORE_DONE)
		c->call_lease = lease;
	if (result == STORE_DONE || result == STORE_UNAVAILABLE)
		return result;
	/* A response was lost, or the user may not access the key that publishes the lease. */
	c->call_lease_kind = CALL_LEASE_OWN;
	return counter_grant(c->store, &kept_s, &c->call_lease, &c->err);
}

/*
 * Prepare another attempt if the store may have rejected this one because of a lease, and return
 * whether to make it. A shared lease may be full, or hold the keys of another user.
 */
static bool replace_leases(struct change_context *c, enum store_result result)
{
	bool has_expired = result == STORE_REFUSED && c->reply.error == KV_ERR_LEASE_NOT_FOUND;
	bool may_be_unusable = c->call_lease_kind != CALL_LEASE_OWN && c->call_lease != 0 &&
			       (result == STORE_REFUSED || result == STORE_DENIED);

	if (c->is_in_doubt || (!has_expired && !may_be_unusable))
		return false;
	if (c->call_lease_kind == CALL_LEASE_SHARED && result == STORE_REFUSED)
		c->call_lease_kind = CALL_LEASE_NEW_SHARED;
	else
		c->call_lease_kind = CALL_LEASE_OWN;
	c->call_lease = c->new_lease = 0;
	c->expiries += has_expired;
	return true;
}

/*
 * Grant the leases that the next attempt needs, unless an earlier attempt has them already: one
 * with which the idempotency key expires, and one for the counter or a temporary change.
 */
static enum store_result grant_leases(struct change_context *c)
{
	const uint64_t wanted_s = c->rule->is_temporary ? window_ttl_s(&c->window) : c->rule->ttl_s;
	enum store_result result = STORE_DONE;
	uint64_t ttl_s = wanted_s;

	if (c->rule->call != NULL && c->rule->kept_s != 0 && c->call_lease == 0)
		result = find_call_lease(c);
	if (result == STORE_DONE && wants_lease(c) && c->new_lease == 0) {
		c->window.start_ms = clock_now_ms();
		result = counter_grant(c->store, &ttl_s, &c->new_lease, &c->err);
	}
	/* The store may grant a longer TTL than requested, which lengthens the window of --per. */
	if (result == STORE_DONE && c->rule->is_temporary && ttl_s > wanted_s)
		log_warning_hint(LOG_TEXT("--per: this store's shortest window is %" PRIu64
					  "s, which lowers the rate",
					  ttl_s),
				 "use --per %" PRIu64 "s, and raise the limit in proportion",
				 ttl_s);
	return result;
}

/* Revoke the leases that have no keys. Any that cannot be revoked will expire. */
static void revoke_leases(struct change_context *c)
{
	bool keeps_call_lease = c->are_leases_used || c->call_lease_kind != CALL_LEASE_OWN;
	uint64_t leases[] = { c->old_lease, keeps_call_lease ? 0 : c->call_lease,
			      c->are_leases_used ? 0 : c->new_lease };

	for (size_t i = 0; i < ARRAY_COUNT(leases); i++)
		if (leases[i] != 0)
			(void)store_lease_revoke(c->store, leases[i], &c->err);
}

/* Return whether a sequence could issue a number twice, because the store has lost writes. */
static bool may_repeat_number(const struct change_context *c)
{
	return c->rule->is_sequence && store_loss_is_pending(c->store);
}

/* Return whether the attempt that has just ended with this result may have taken effect. */
static bool may_have_applied(const struct change_context *c, enum store_result result)
{
	return result == STORE_UNKNOWN || (result == STORE_DONE && c->reply.results[0].succeeded);
}

/* Read the counter for another attempt with new leases, unless they keep expiring. */
static enum exit_code read_for_new_leases(struct change_context *c)
{
	if (c->expiries < EXPIRIES_MAX)
		return read_without_overdue(c);
	log_error_hint(
		LOG_TEXT("%s: the store responds too slowly: the change has expired %u times "
			 "before it was complete",
			 c->name, c->expiries),
		"check the store, or use a longer time for --per, --ttl or --keep-for");
	return EXIT_UNAVAILABLE;
}

/*
 * Attempt the change until it is applied, its rule refuses it, or the store fails. The counter has
 * been read. An attempt is repeated after a conflict, a lost response, or the expiry of a lease.
 */
static enum exit_code run(struct change_context *c, struct counter_change *out)
{
	unsigned lost_responses = 0;
	enum store_result result;
	enum exit_code code;
	bool is_done = false;

	for (;;) {
		/* A sequence must issue no number from a store that has lost writes. */
		if (may_repeat_number(c))
			return store_loss_report(c->store, c->name);
		out->before = c->total;
		code = compute_new(c, &out->after);
		if (code == EXIT_NO)
			return confirm_refusal(c, out);
		if (code != EXIT_YES)
			return code;
		result = grant_leases(c);
		if (result == STORE_DONE)
			result = attempt(c, out->after);
		c->may_have_changed |= may_have_applied(c, result);
		if (result == STORE_UNKNOWN && ++lost_responses < UNKNOWN_MAX) {
			/*
			 * The response was lost. Repeat the attempt; at most one copy can succeed.
			 * If this is the first doubt, note where catch_up must start its search.
			 */
			c->doubt_revision = c->is_in_doubt ? c->doubt_revision : c->seen_revision;
			c->is_in_doubt = true;
			continue;
		}
		if (replace_leases(c, result)) {
			code = read_for_new_leases(c);
			if (code != EXIT_YES)
				return code;
			continue;
		}
		/* Do not revoke the new leases if a write may have attached keys to them. */
		c->are_leases_used = result == STORE_DONE || c->is_in_doubt;
		if (result != STORE_DONE)
			return store_report(c->is_in_doubt ? STORE_UNKNOWN : result, &c->err);
		c->is_applied = c->reply.results[0].succeeded;
		if (c->is_applied) {
			/* The reply may have revealed that the store has lost writes. */
			if (may_repeat_number(c))
				return store_loss_report(c->store, c->name);
			return read_final_value(c, out);
		}
		/* The conditions failed: another client, or an earlier attempt, was first. */
		lost_responses = 0;
		code = catch_up(c, out, &is_done);
		if (code != EXIT_YES || is_done)
			return code;
	}
}

/* Delete the idempotency key if this call has written it. A late request deletes no newer key. */
static enum store_result forget_call(struct change_context *c)
{
	const struct kv_keys call = { .key = buf_span(&c->call_key) };
	const struct kv_op get = { .type = KV_OP_RANGE, .range.keys = call };
	enum store_result result = store_run_op(c->store, get, &c->reply, &c->err);
	struct kv_program p = {};

	if (result != STORE_DONE || c->reply.item_count == 0 ||
	    !has_own_mark(c, c->reply.items[0].value))
		return result;
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 1, .success_count = 1 } });
	kv_program_add_compare(&p, store_not_written_after(call, c->reply.items[0].mod_revision));
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_DELETE, .del.keys = call });
	result = store_run_idempotent(c->store, &p, &c->reply, nullptr, &c->err);
	kv_program_release(&p);
	return result;
}

/* Undo a temporary change, with its idempotency key, and read the counter for a new attempt. */
static enum exit_code withdraw(struct change_context *c)
{
	enum store_result result = c->rule->call != NULL ? forget_call(c) : STORE_DONE;

	if (result != STORE_DONE)
		return store_report(result, &c->err);
	c->is_applied = c->are_leases_used = false;
	revoke_leases(c); /* the store may not have ended the shard's lease yet */
	c->call_lease = c->new_lease = 0;
	c->expiries++;
	return read_for_new_leases(c);
}

/*
 * Like run, but keep the invariant of window.h. If the window of a temporary change ends before the
 * caller can act, another caller may have been admitted in its place, so the change starts over.
 */
static enum exit_code run_within_window(struct change_context *c, struct counter_change *out)
{
	for (;;) {
		enum exit_code code = run(c, out);
		bool is_held = false;

		if (code != EXIT_YES || !c->rule->is_temporary)
			return code;
		if (!c->are_leases_used)
			return code; /* this is the result of another call with the same ID */
		c->is_applied = true;
		c->window.lease = c->new_lease;
		code = store_report(window_hold(&c->window, &is_held, &c->err), &c->err);
		c->new_lease = c->window.lease;
		if (code != EXIT_YES || is_held)
			return code;
		code = withdraw(c);
		if (code != EXIT_YES)
			return code;
	}
}

/* Return the status of a failed change. Any but EXIT_UNKNOWN promises that nothing has changed. */
static enum exit_code failure_status(const struct change_context *c, enum exit_code code)
{
	if (c->is_applied)
		log_error("%s: the change was applied, but its result is not available", c->name);
	return c->is_applied || c->is_in_doubt ? EXIT_UNKNOWN : code;
}

enum exit_code rule_apply(struct store *s, const char *name, const struct counter_rule *rule,
			  struct counter_change *out)
{
	struct change_context c = { .store = s,
				    .name = name,
				    .rule = rule,
				    .call_lease_kind = first_call_lease_kind(rule),
				    .key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .call_key = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .all_ends = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .shard_ends = BUF_INIT(LIMIT_KV_KEY_BYTES),
				    .last_key = BUF_INIT(LIMIT_KV_KEY_BYTES) };
	struct key_binding binding = { 0 };
	bool is_done = false;
	enum exit_code code;

	random_fill(&c.mark, sizeof(c.mark));
	/* A temporary change gets a shard of its own, with a random number. 0 is the main key. */
	counter_key(&c.key, name, rule->is_temporary ? COUNTER_TEMPORARY + c.mark / 2 : 0);
	c.window = (struct window){ .store = s,
				    .key = buf_span(&c.key),
				    .amount = rule->amount,
				    .mark = c.mark,
				    .length_s = rule->ttl_s };
	c.all = counter_keys(&c.all_ends, name);
	c.shards = counter_shards(&c.shard_ends, name);
	if (rule->call != NULL) /* the idempotency key of --id */
		buf_addf(&c.call_key, COUNTER_CALL_PREFIX "%s%c%s", name, '\0', rule->call);
	kv_reply_init(&c.reply);
	/* is_done is set if an earlier call with this idempotency key has made the change. */
	code = replay_if_done(&c, out, &is_done);
	if (code == EXIT_YES && !is_done)
		code = read_without_overdue(&c);
	/* Bind an idempotency key to this store, so that a retry cannot use another store. */
	if (code == EXIT_YES && !is_done &&
	    key_binding_init(&binding, rule->call, "dcount %s", name))
		code = key_binding_bind_store(&binding, s, COUNTER_IDENTITY_KEY,
					      rule->kept_s * 1000);
	if (code == EXIT_YES && !is_done)
		code = run_within_window(&c, out);
	if (code != EXIT_YES)
		code = failure_status(&c, code);
	if (code != EXIT_YES && !c.may_have_changed)
		key_binding_cancel(&binding);
	revoke_leases(&c);
	kv_reply_release(&c.reply);
	buf_release(&c.key);
	buf_release(&c.call_key);
	buf_release(&c.all_ends);
	buf_release(&c.shard_ends);
	buf_release(&c.last_key);
	return code;
}
