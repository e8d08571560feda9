/*
 * Tests of a lease from its owner's side. The deadline is measured from when the renewal was sent,
 * and a lease that the store no longer has expires immediately.
 */
#include "client/recipes/lease.h"

#include "client/backend.h"
#include "os/clock.h"

#include "unit/fake_clock.h"
#include "unit/unit.h"

static int setup_all(void **state)
{
	(void)state;
	fake_clock_start();
	return 0;
}

/* A fake store that delays each response. */
static uint64_t answer_ttl_s;
static enum store_result answer_result;

static enum store_result slow_renew(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				    struct err *err)
{
	(void)s, (void)lease, (void)err;
	fake_clock_advance_ms(30);
	*ttl_s_out = answer_ttl_s;
	return answer_result;
}

static const struct store_backend backend = { .lease_renew = slow_renew };

static void test_lease__the_deadline_counts_from_when_the_renewal_was_sent(void **state)
{
	struct store s = { .backend = &backend };
	uint64_t before_ms = clock_now_ms();
	struct lease l;
	struct err err;

	(void)state;
	answer_ttl_s = 600;
	answer_result = STORE_DONE;
	assert_int_equal(lease_adopt(&l, &s, 1, &err), STORE_DONE);
	assert_int_equal(l.deadline_ms, before_ms + 600000);
	assert_int_equal(lease_due_ms(&l), 200000 - 30);
	assert_int_equal(lease_renew_if_due(&l, &err), STORE_DONE); /* not due, so no request */
}

static void test_lease__a_failed_renewal_keeps_the_deadline_and_a_rejection_expires_it(void **state)
{
	struct store s = { .backend = &backend };
	uint64_t deadline_ms;
	struct lease l;
	struct err err;

	(void)state;
	answer_ttl_s = 600;
	answer_result = STORE_DONE;
	assert_int_equal(lease_adopt(&l, &s, 1, &err), STORE_DONE);
	deadline_ms = l.deadline_ms;
	l.renewal_ms = 0;
	answer_result = STORE_UNAVAILABLE;
	assert_int_equal(lease_renew_if_due(&l, &err), STORE_UNAVAILABLE);
	assert_int_equal(l.deadline_ms, deadline_ms);
	l.renewal_ms = 0;
	answer_result = STORE_DONE;
	answer_ttl_s = 0;
	assert_int_equal(lease_renew_if_due(&l, &err), STORE_REFUSED);
	assert_int_equal(lease_left_ms(&l), 0);
}

static void test_lease__a_short_lease_is_renewed_early_enough_to_survive_an_election(void **state)
{
	struct store s = { .backend = &backend };
	struct lease l;
	struct err err;

	(void)state;
	answer_ttl_s = 2;
	answer_result = STORE_DONE;
	assert_int_equal(lease_adopt(&l, &s, 1, &err), STORE_DONE);
	assert_int_equal(l.deadline_ms - l.renewal_ms, 1750);
}

static enum store_result accept_wait(struct store *s, uint64_t wait_s, struct err *err)
{
	(void)s, (void)wait_s, (void)err;
	return STORE_DONE;
}

static void test_lease__renewals_on_a_database_are_spread_by_the_id(void **state)
{
	static const struct store_backend database = { .lease_renew = slow_renew,
						       .set_failover_wait = accept_wait };
	struct store s = { .backend = &database };
	struct lease l;

	(void)state;
	answer_ttl_s = 600;
	answer_result = STORE_DONE;
	assert_int_equal(lease_adopt(&l, &s, 30000, NULL), STORE_DONE);
	assert_int_equal(l.deadline_ms - l.renewal_ms, 430000);
}
