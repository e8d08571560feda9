/*
 * Tests of the history behind the status page.
 */
#include <stdio.h>

#include "bin/hbmon/status/timeline.h"
#include "unit/unit.h"

#define START_MS UINT64_C(1798000000000)
#define MINUTE_MS UINT64_C(60000)

static const struct timeline_period hour = { START_MS, START_MS + 60 * MINUTE_MS };
static const struct timeline_period month = { START_MS, START_MS + TIMELINE_MS };

static void add(struct timeline *t, const char *name, enum peer_state state, uint64_t offset_ms)
{
	timeline_add(t, &(struct event){
				.name = name, .state = state, .time_ms = START_MS + offset_ms });
}

static void forget(struct timeline *t, const char *name)
{
	timeline_add(t, &(struct event){ .name = name, .reason = { .kind = CAUSE_FORGOTTEN } });
}

static struct timeline_summary summarize(const struct timeline *t, struct timeline_period period)
{
	return timeline_summarize(t, "a", SUBJECT_SENDER, period);
}

static void restore(void *arg, struct span line)
{
	assert_true(timeline_restore(arg, line));
}

static void count_fields(void *arg, struct span line)
{
	for (size_t i = 0; i < line.len; i++)
		*(size_t *)arg += line.data[i] == '\t';
}

static void test_timeline__time_without_the_monitor_is_no_data(void **state)
{
	struct timeline *t = timeline_new();
	struct timeline_summary s;

	(void)state;
	add(t, "a", PEER_UP, 10 * MINUTE_MS);
	timeline_add_gap(t, START_MS + 20 * MINUTE_MS + 1000, START_MS + 30 * MINUTE_MS + 1000);
	add(t, "a", PEER_DOWN, 40 * MINUTE_MS);
	add(t, "a", PEER_UP, 40 * MINUTE_MS + 5);
	s = summarize(t, hour);
	assert_int_equal(s.up_ms, 40 * MINUTE_MS - 5);
	assert_int_equal(s.down_ms, 5);
	assert_true(timeline_summary_percent(&s, 100) < 100);
	for (size_t i = 0; i < TIMELINE_CELLS; i++)
		assert_int_equal(s.cells[i], i < 10 || (i >= 20 && i < 30) ? HEALTH_UNKNOWN
					     : i == 40                     ? HEALTH_DOWN
									   : HEALTH_UP);
	assert_int_equal(timeline_summarize(t, "a", SUBJECT_JOB, hour).up_ms, 0);
	timeline_free(t);
}

static void test_timeline__merging_and_restoring_keep_totals_and_failures(void **state)
{
	struct timeline *t = timeline_new(), *copy = timeline_new();
	bool has_failed[TIMELINE_CELLS] = { false };
	struct timeline_summary s, restored;
	uint64_t down_ms = 0;
	size_t fields = 0;

	(void)state;
	add(t, "a", PEER_UP, 0);
	for (uint64_t i = 1, at_ms = 1; at_ms < TIMELINE_MS - MINUTE_MS; i++) {
		uint64_t for_ms = 1 + i * 7919 % 50000;

		add(t, "a", PEER_DOWN, at_ms);
		add(t, "a", PEER_UP, at_ms + for_ms);
		has_failed[at_ms / (TIMELINE_MS / TIMELINE_CELLS)] = true;
		down_ms += for_ms;
		at_ms += for_ms + 1 + i * 104729 % (i % 200 == 0 ? 200000000 : 500000);
	}
	s = summarize(t, month);
	assert_in_range(s.down_ms, down_ms - 1000, down_ms + 1000);
	assert_in_range(s.up_ms + s.down_ms, TIMELINE_MS - 1000, TIMELINE_MS + 1000);
	for (size_t i = 0; i < TIMELINE_CELLS; i++)
		assert_true(!has_failed[i] || s.cells[i] == HEALTH_DOWN);
	timeline_save(t, count_fields, &fields);
	assert_int_equal(fields, 1 + TIMELINE_SEGMENTS_MAX);
	timeline_add_gap(t, START_MS + 1000, START_MS + TIMELINE_MS / 2);
	add(copy, "a", PEER_LEFT, TIMELINE_MS);
	timeline_save(t, restore, copy);
	s = summarize(t, month);
	restored = summarize(copy, month);
	assert_int_equal(restored.down_ms, s.down_ms);
	assert_int_equal(restored.up_ms, s.up_ms);
	assert_memory_equal(restored.cells, s.cells, sizeof(s.cells));
	timeline_free(copy);
	timeline_free(t);
}

static void test_timeline__many_flapping_subjects_share_a_limit(void **state)
{
	const size_t count = 2 * TIMELINE_SEGMENTS_TOTAL / TIMELINE_SEGMENTS_MAX;
	struct timeline *t = timeline_new();
	size_t fields = 0;
	char name[24];

	(void)state;
	for (size_t i = 0; i < count; i++) {
		(void)snprintf(name, sizeof(name), "s%zu", i);
		for (size_t k = 0; k < TIMELINE_SEGMENTS_MAX; k++)
			add(t, name, k % 2 == 0 ? PEER_UP : PEER_DOWN, k);
	}
	timeline_save(t, count_fields, &fields);
	assert_true(fields <= TIMELINE_SEGMENTS_TOTAL + count * (1 + TIMELINE_SEGMENTS_MIN));
	timeline_free(t);
}

static void test_timeline__forgetting_a_subject_keeps_the_others(void **state)
{
	struct timeline *t = timeline_new();
	size_t fields = 0;
	char name[16];

	(void)state;
	add(t, "first", PEER_UP, 0);
	add(t, "a", PEER_DOWN, 0);
	forget(t, "first");
	for (int i = 0; i < 100; i++) {
		(void)snprintf(name, sizeof(name), "s%d", i);
		add(t, name, PEER_UP, 0);
		forget(t, name);
	}
	timeline_save(t, count_fields, &fields);
	assert_int_equal(fields, 2);
	assert_int_equal(summarize(t, hour).down_ms, 60 * MINUTE_MS);
	timeline_free(t);
}

static void test_timeline__the_latest_event_counts_after_the_clock_is_set_back(void **state)
{
	struct timeline *t = timeline_new();

	(void)state;
	add(t, "a", PEER_DOWN, 0);
	add(t, "a", PEER_UP, 50 * MINUTE_MS);
	add(t, "a", PEER_DOWN, 10 * MINUTE_MS);
	assert_int_equal(summarize(t, hour).down_ms, 60 * MINUTE_MS);
	timeline_free(t);
}
