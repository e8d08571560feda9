/*
 * Tests of the backoff and the URLs of a mirror.
 */
#include "net/http/mirror.h"

#include "base/mem.h"
#include "os/clock.h"
#include "unit/fake_clock.h"
#include "unit/unit.h"

int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left)
{
	(void)clock, (void)flags, (void)left;
	fake_clock_advance_ms((uint64_t)time->tv_sec * 1000 + (uint64_t)time->tv_nsec / 1000000);
	return 0;
}

static void add_failure(struct mirror_health *h, uint64_t round, uint64_t retry_after_ms)
{
	const struct mirror_outcome outcome = { .round = round,
						.is_failure = true,
						.retry_after_ms = retry_after_ms };

	mirror_health_record(h, outcome, 5);
}

static void test_mirror__only_three_failures_in_a_row_drop_it(void **state)
{
	const struct mirror_outcome success = { .is_failure = false };
	struct mirror_health h = { .failures = 0 };

	(void)state;
	add_failure(&h, h.round, 0);
	assert_int_equal(h.ready_ms, 1005);
	add_failure(&h, h.round, 0);
	assert_int_equal(h.ready_ms, 2005);
	mirror_health_record(&h, success, 5);
	for (int i = 0; i < 3; i++) {
		assert_false(mirror_health_is_dropped(h));
		add_failure(&h, h.round, 0);
	}
	mirror_health_record(&h, success, 5);
	assert_true(mirror_health_is_dropped(h));
}

static void test_mirror__concurrent_failures_count_once_and_retry_after_is_limited(void **state)
{
	struct mirror_health h = { .failures = 0 };

	(void)state;
	add_failure(&h, 0, 7000);
	add_failure(&h, 0, 0);
	assert_int_equal(h.ready_ms, 7005);
	add_failure(&h, 0, UINT64_MAX);
	assert_int_equal(h.ready_ms, 60005);
	assert_int_equal(h.failures, 1);
}

/* Fail until the run stops, or for `limit_ms`. Return the time that has passed. */
static uint64_t keep_failing(struct mirror_patience *p, uint64_t limit_ms)
{
	const uint64_t start_ms = clock_now_ms();
	struct mirror_health h = { .is_patient = true };

	do {
		const struct mirror_outcome failure = { .round = h.round, .is_failure = true };

		mirror_health_record(&h, failure, clock_now_ms());
		assert_false(mirror_health_is_dropped(h));
		assert_in_range(h.round, 1, 20);
	} while (clock_now_ms() - start_ms < limit_ms && mirror_patience_wait(p, h.ready_ms));
	return clock_now_ms() - start_ms;
}

static void test_mirror__all_mirrors_share_a_minute_that_only_progress_renews(void **state)
{
	struct mirror_patience p = { .end_ms = 0 };

	(void)state;
	fake_clock_start();
	fake_clock_advance_ms(3600000); /* time before the first wait does not count */
	assert_int_equal(keep_failing(&p, 31000), 31000);
	assert_in_range(keep_failing(&p, UINT64_MAX), 29000, 29000 + MIRROR_PAUSE_MAX_MS);
	assert_int_equal(keep_failing(&p, UINT64_MAX), 0);
	mirror_patience_renew(&p);
	assert_in_range(keep_failing(&p, UINT64_MAX), 60000, 60000 + MIRROR_PAUSE_MAX_MS);
	fake_clock_end();
}

static void test_mirror__final_failures_drop_a_patient_mirror_without_a_pause(void **state)
{
	const struct http_get_result no_host = { .is_unreachable = true };
	struct mirror_health h = { .is_patient = true };

	(void)state;
	for (int i = 0; i < MIRROR_FAILURES_MAX; i++)
		mirror_health_record(&h, mirror_outcome_of(&no_host, h.round), 5);
	assert_true(mirror_health_is_dropped(h));
	assert_int_equal(h.ready_ms, 0);
}

static void test_mirror__only_retry_after_outlasts_a_success_or_delays_another_file(void **state)
{
	const struct http_get_result error = { .is_temporary = true,
					       .may_serve_others = true,
					       .retry_after_ms = 300 };
	struct mirror_health h = { .is_patient = true };

	(void)state;
	mirror_health_record(&h, mirror_outcome_of(&error, 0), 5);
	assert_int_equal(mirror_health_due_ms(h, true), 1005);
	assert_int_equal(mirror_health_due_ms(h, false), 305);
	mirror_health_record(&h, (struct mirror_outcome){ .is_failure = false }, 5);
	assert_int_equal(mirror_health_due_ms(h, true), 305);
}

static void test_mirror__the_query_is_kept_apart_and_follows_the_name(void **state)
{
	struct mirror m;
	char *url;

	(void)state;
	mirror_init(&m, "http://host/d?sig=a/b#part");
	assert_string_equal(m.directory, "http://host/d");
	url = mirror_add_query(&m, "http://host/d/f");
	assert_string_equal(url, "http://host/d/f?sig=a/b");
	mem_free(url);
	mirror_release(&m);
}
