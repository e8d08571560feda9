/*
 * Tests of the backoff and the URLs of a mirror.
 */
#include "net/http/mirror.h"

#include "base/mem.h"
#include "unit/unit.h"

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
