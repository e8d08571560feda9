/*
 * Tests of the clock of a local store. tests/e2e/stores/local-clock.bats has whole scenarios.
 */
#include "core/kv/store_clock.h"

#include "unit/unit.h"

#define TODAY_MS UINT64_C(1800000000000)

/* Return a clock whose last commit was in boot "a", at 5000 on its own scale. */
static struct store_clock committed_at(uint64_t wall_ms)
{
	struct host_time host = { 70000, wall_ms, "a" };
	struct store_clock c = { .commit_ms = 0 };

	assert_true(store_clock_resume(&c, &host, false));
	host.uptime_ms += 5000;
	store_clock_record(&c, &host);
	return c;
}

static void test_store_clock__only_a_possible_reboot_consults_the_wall_clock(void **state)
{
	static const struct {
		uint64_t commit_wall_ms;
		struct host_time host;
		bool has_live_owner, resumes;
		uint64_t now_ms;
	} cases[] = {
		{ TODAY_MS, { 76000, TODAY_MS * 2, "a" }, false, false, 6000 },
		{ TODAY_MS, { 76000, 0, "a" }, false, false, 6000 },
		{ TODAY_MS, { 76000, TODAY_MS * 2, "b" }, true, false, 6000 },
		{ TODAY_MS, { 10, TODAY_MS + 300, "b" }, false, true, 5300 },
		{ TODAY_MS, { 900000000, TODAY_MS + 300, "b" }, false, true, 5300 },
		{ TODAY_MS, { 10, TODAY_MS - 1, "b" }, false, true, 5000 },
		{ 1599999999999, { 10, TODAY_MS, "b" }, false, true, 5000 },
		{ 1600000000000, { 10, 1600000000001, "b" }, false, true, 5001 },
		{ TODAY_MS, { 10, TODAY_MS, "a" }, false, false, 0 },
		{ TODAY_MS, { 10, INT64_MAX, "b" }, false, true, UINT64_C(1) << 62 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct store_clock c = committed_at(cases[i].commit_wall_ms);

		assert_int_equal(store_clock_resume(&c, &cases[i].host, cases[i].has_live_owner),
				 cases[i].resumes);
		assert_int_equal(store_clock_now_ms(&c, &cases[i].host), cases[i].now_ms);
		assert_false(store_clock_resume(&c, &cases[i].host, cases[i].has_live_owner));
	}
}

static void test_store_clock__reboots_neither_add_nor_lose_time(void **state)
{
	struct host_time host = { 75000, TODAY_MS, "a" };
	struct store_clock c = committed_at(TODAY_MS);

	(void)state;
	for (uint64_t i = 1; i <= 1000; i++) {
		host.wall_ms += i * 7919 % 100000;
		host.uptime_ms += i * 7919 % 100000;
		if (i % 3 == 0) {
			host.boot_id[0] ^= 1;
			host.uptime_ms = i * i * i % 999999937;
		}
		if (store_clock_resume(&c, &host, false) || i % 5 == 0)
			store_clock_record(&c, &host);
		assert_int_equal(store_clock_now_ms(&c, &host), 5000 + host.wall_ms - TODAY_MS);
	}
}
