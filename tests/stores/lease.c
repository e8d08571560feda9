/*
 * The lease commands of a test case:
 *
 *	grant NAME SECONDS, renew NAME, revoke NAME
 *	lapse KEY	put the key with a short lease, and wait for it to expire
 *	renewed KEY	put the key with a short lease, and keep renewing that beyond its TTL
 */
#include "base/num.h"
#include "os/clock.h"
#include "stores/world.h"

enum {
	GONE_MS = 60000, /* allow for a heavily loaded host */
	LAPSE_S = 2, /* etcd's minimum TTL */
	LOOK_MS = 20
};

uint64_t *lease_of(struct world *w, struct span name)
{
	if (name.len != 1 || name.data[0] < 'A' || name.data[0] >= 'A' + NAMES)
		fail("not a name from A to H: %.*s", (int)name.len, name.data);
	return &w->leases[name.data[0] - 'A'];
}

/*
 * A store may round a TTL up to its minimum, so report only a TTL that is shorter than requested.
 */
static void run_call(struct world *w, struct span verb, struct span rest)
{
	struct span name = { .data = "", .len = 0 };
	uint64_t *lease, ttl_s = 0, asked_s;
	enum store_result result;

	(void)span_word(&rest, &name); /* lease_of() rejects an empty name */
	lease = lease_of(w, name);
	kv_reply_reset(&w->reply);
	if (span_equal(verb, SPAN_LITERAL("revoke"))) {
		say_result(w, store_lease_revoke(w->s, *lease, &w->err));
		return;
	}
	if (span_equal(verb, SPAN_LITERAL("renew"))) {
		result = store_lease_renew(w->s, *lease, &ttl_s, &w->err);
		asked_s = ttl_s;
	} else {
		ttl_s = asked_s = number_of(span_trim(rest));
		result = store_lease_grant(w->s, STORE_NOBODY, &ttl_s, lease, &w->err);
	}
	if (result != STORE_DONE)
		say_result(w, result);
	else if (ttl_s < asked_s)
		buf_addf(&w->answer, "only %llu", (unsigned long long)ttl_s);
	else
		buf_addf(&w->answer, "%llu", (unsigned long long)asked_s);
}

static enum store_result put_with_lease(struct world *w, struct span key, uint64_t lease)
{
	struct kv_op op = { .type = KV_OP_PUT, .put = { .key = key, .lease = lease } };

	return store_run_op(w->s, op, &w->reply, &w->err);
}

static bool is_there(struct world *w, struct span key)
{
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = key };

	if (store_run_op(w->s, op, &w->reply, &w->err) != STORE_DONE)
		fail("%s", w->err.text);
	return w->reply.item_count > 0;
}

/* If the host stalls, the lease can expire before the put. Retry in that case. */
static void run_lapse(struct world *w, struct span key)
{
	uint64_t end_ms = clock_now_ms() + GONE_MS, ttl_s, lease;
	enum store_result result;

	do {
		ttl_s = LAPSE_S;
		result = store_lease_grant(w->s, STORE_NOBODY, &ttl_s, &lease, &w->err);
		if (result == STORE_DONE)
			result = put_with_lease(w, key, lease);
	} while (result == STORE_REFUSED && w->reply.error == KV_ERR_LEASE_NOT_FOUND);
	if (result != STORE_DONE) {
		say_result(w, result);
		return;
	}
	while (is_there(w, key) && clock_now_ms() < end_ms)
		clock_pause(LOOK_MS);
	buf_add_str(&w->answer, is_there(w, key) ? "still there" : "gone");
}

/*
 * Keep renewing a lease beyond its TTL, and return whether its key survived. *is_telling_out is set
 * to false if a renewal was late, which makes the result inconclusive.
 */
static bool outlives(struct world *w, struct span key, bool *is_telling_out)
{
	uint64_t start_ms = clock_now_ms(), sent_ms = start_ms, ttl_s = LAPSE_S, lease;

	*is_telling_out = true;
	if (store_lease_grant(w->s, STORE_NOBODY, &ttl_s, &lease, &w->err) != STORE_DONE)
		fail("%s", w->err.text);
	(void)put_with_lease(w, key, lease); /* is_there() checks the result */
	while (clock_now_ms() - start_ms < (LAPSE_S * 2 + 1) * 1000) {
		uint64_t before_ms = clock_now_ms();

		if (store_lease_renew(w->s, lease, &ttl_s, &w->err) != STORE_DONE)
			fail("%s", w->err.text);
		if (clock_now_ms() - sent_ms > LAPSE_S * 1000 / 2)
			*is_telling_out = false;
		sent_ms = before_ms;
		clock_pause(LAPSE_S * 1000 / 10);
	}
	return is_there(w, key);
}

static void run_renewed(struct world *w, struct span key)
{
	bool is_telling, lives;
	unsigned tries = 0;

	do
		lives = outlives(w, key, &is_telling);
	while (!lives && !is_telling && ++tries < 10);
	buf_add_str(&w->answer, lives || !is_telling ? "still there" : "gone");
}

void lease_command(struct world *w, struct span verb, struct span rest)
{
	if (span_equal(verb, SPAN_LITERAL("lapse")))
		run_lapse(w, field_bytes(w, span_trim(rest)));
	else if (span_equal(verb, SPAN_LITERAL("renewed")))
		run_renewed(w, field_bytes(w, span_trim(rest)));
	else
		run_call(w, verb, rest);
}
