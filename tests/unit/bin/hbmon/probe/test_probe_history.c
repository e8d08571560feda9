/*
 * Tests of the buckets of a probe's checks, and of their journal lines.
 */
#include "bin/hbmon/probe/probe_history.h"

#include "unit/unit.h"

static const uint64_t hour_ms = 3600000, now_ms = 1798000000000;

static void restore(void *arg, struct span line)
{
	struct probe_record record;

	assert_true(probe_history_parse(line, &record));
	probe_history_restore(arg, &record);
}

static uint64_t count_checks(const struct probe_history *h, uint64_t range_ms)
{
	struct probe_bucket all[PROBE_HISTORY_BUCKETS];
	uint64_t sum = 0;

	probe_history_read(h, range_ms, now_ms, all);
	for (size_t i = 0; i < PROBE_HISTORY_BUCKETS; i++)
		sum += all[i].checks;
	return sum;
}

static void test_probe_history__a_checkpoint_counts_each_check_once(void **state)
{
	static const uint64_t ages_ms[] = { 2400000000, 48 * 3600000, 2 * 3600000, 1, 0 };
	struct probe_history h = { .unsaved.checks = 0 }, copy = h;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(ages_ms); i++)
		probe_history_add(&h, &(struct probe_bucket){ .start_ms = now_ms - ages_ms[i],
							      .total_us = 7,
							      .max_us = 7,
							      .checks = 1,
							      .lost_ms = -5 });
	assert_int_equal(count_checks(&h, hour_ms), 2);
	assert_int_equal(count_checks(&h, 24 * hour_ms), 3);
	assert_int_equal(count_checks(&h, 720 * hour_ms), 5);
	probe_history_save(&h, "web", true, restore, &copy);
	assert_memory_equal(&h, &copy, sizeof(h));
}
