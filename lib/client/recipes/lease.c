/*
 * Obtains and renews a lease, and tracks how long its owner may rely on it.
 *
 * A lease is renewed after a third of its TTL, which leaves time to retry. A short lease is renewed
 * sooner, so that the remaining time still covers an election in the store.
 */
#include "client/recipes/lease.h"

#include "os/clock.h"

#include "base/banned.h"

enum {
	RENEWALS = 3, /* per TTL */
	SHORT_MS = 2000,
	SHORT_RENEWALS = 8, /* per TTL of at most SHORT_MS */
	JITTER_PART = 4, /* on a database, the interval is shortened by up to this fraction */
	AGAIN_MS = 100 /* retry delay after a failure */
};

static uint64_t ms_until(uint64_t point_ms)
{
	uint64_t now = clock_now_ms();

	return point_ms > now ? point_ms - now : 0;
}

/* Set the deadline and the next renewal from the time at which the request was sent. */
static void count_from(struct lease *l, uint64_t sent_ms)
{
	uint64_t time_ms = l->ttl_s > l->margin_s ? (l->ttl_s - l->margin_s) * 1000 : 0;

	l->deadline_ms = sent_ms + time_ms;
	l->renewal_ms = sent_ms + time_ms / (time_ms <= SHORT_MS ? SHORT_RENEWALS : RENEWALS);
	/*
	 * Waiters on a database connect for each renewal. Its lease IDs are random, so this keeps
	 * clients that started together from connecting in bursts.
	 */
	if (store_has_failover_wait(l->store))
		l->renewal_ms -= l->id % ((l->renewal_ms - sent_ms) / JITTER_PART + 1);
}

void lease_set_margin(struct lease *l, uint64_t margin_s)
{
	uint64_t sent_ms = l->deadline_ms - (l->ttl_s - l->margin_s) * 1000;

	l->margin_s = margin_s;
	count_from(l, sent_ms);
}

enum store_result lease_grant(struct lease *l, struct store *s, enum store_owner owner,
			      uint64_t ttl_s, struct err *err)
{
	uint64_t sent_ms = clock_now_ms();
	enum store_result result;

	*l = (struct lease){ .store = s, .ttl_s = ttl_s };
	result = store_lease_grant(s, owner, &l->ttl_s, &l->id, err);
	if (result == STORE_DONE)
		count_from(l, sent_ms);
	return result;
}

/*
 * Renew the lease, and move its deadline. Return STORE_REFUSED if the lease no longer exists. After
 * any other failure, the deadline stays, and a retry is scheduled.
 */
static enum store_result renew(struct lease *l, struct err *err)
{
	uint64_t sent_ms = clock_now_ms(), ttl_s;
	enum store_result result = store_lease_renew(l->store, l->id, &ttl_s, err);

	if (result == STORE_DONE && ttl_s == 0) { /* the store does not have the lease */
		l->deadline_ms = 0;
		err_set(err, 0, "the lease has expired or was revoked");
		return STORE_REFUSED;
	}
	if (result == STORE_DONE) {
		l->ttl_s = ttl_s;
		count_from(l, sent_ms);
	} else {
		l->renewal_ms = clock_now_ms() + AGAIN_MS;
	}
	return result;
}

enum store_result lease_adopt(struct lease *l, struct store *s, uint64_t id, struct err *err)
{
	*l = (struct lease){ .store = s, .id = id };
	return renew(l, err);
}

uint64_t lease_due_ms(const struct lease *l)
{
	return ms_until(l->renewal_ms);
}

uint64_t lease_left_ms(const struct lease *l)
{
	return ms_until(l->deadline_ms);
}

enum store_result lease_renew_if_due(struct lease *l, struct err *err)
{
	return lease_due_ms(l) > 0 ? STORE_DONE : renew(l, err);
}
