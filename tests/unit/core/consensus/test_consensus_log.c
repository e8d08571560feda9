/*
 * Tests for the log, follower progress and configuration encoding that the cores share.
 */
#include "core/consensus/log.h"
#include "core/consensus/progress.h"

#include "unit/unit.h"

enum {
	WINDOW = 8
};

static const struct core_blob body = { .data = (const uint8_t *)"x", .size = 1 };

static void append(struct log *log, uint64_t epoch, const struct core_blob *blob)
{
	struct core_entry entry = {
		.index = log->last + 1, .epoch = epoch, .kind = CORE_DATA, .blob = blob
	};

	log_append(log, &entry);
	assert_null(log_check_invariants(log));
}

static void test_log__a_full_ring_evicts_the_oldest_entry_and_keeps_the_base(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;
	uint64_t epoch;

	(void)state;
	log_init(&log, ring, WINDOW);
	for (unsigned i = 0; i < 3 * WINDOW; i++)
		append(&log, 1 + i / 5, &body);
	assert_int_equal(log.first, 2 * WINDOW + 1);
	assert_null(log_at(&log, log.first - 1));
	assert_false(log_epoch(&log, log.first - 1, &epoch));
	assert_true(log_epoch(&log, 0, &epoch));
	assert_int_equal(epoch, 0);
}

static void test_log__a_truncated_suffix_can_be_rewritten(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;

	(void)state;
	log_init(&log, ring, WINDOW);
	for (unsigned i = 0; i < 5; i++)
		append(&log, 1, &body);
	log_truncate(&log, 3);
	assert_int_equal(log.last, 2);
	append(&log, 4, &body);
	assert_int_equal(log_last_epoch(&log), 4);
	assert_int_equal(log_at(&log, 3)->epoch, 4);
}

static void test_log__a_snapshot_keeps_later_entries_only_if_its_epoch_matches(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;

	(void)state;
	log_init(&log, ring, WINDOW);
	for (unsigned i = 0; i < 6; i++)
		append(&log, 2, &body);
	log_rebase(&log, 4, 2);
	assert_int_equal(log.last, 6);
	assert_null(log_check_invariants(&log));
	log_rebase(&log, 5, 3);
	assert_int_equal(log.last, 5);
	assert_int_equal(log_last_epoch(&log), 3);
	assert_null(log_check_invariants(&log));
}

static void test_log__the_first_lost_body_is_tracked_until_it_is_repaired(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;

	(void)state;
	log_init(&log, ring, WINDOW);
	append(&log, 1, &body);
	append(&log, 1, NULL);
	append(&log, 1, NULL);
	assert_int_equal(log.damaged, 2);
	log_repair(&log, 2, &body);
	assert_int_equal(log.damaged, 3);
	log_repair(&log, 3, &body);
	assert_int_equal(log.damaged, UINT64_MAX);
}

static void test_log__a_lost_body_is_still_tracked_after_leaving_the_ring(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;

	(void)state;
	log_init(&log, ring, WINDOW);
	append(&log, 1, &body);
	append(&log, 1, NULL);
	append(&log, 1, &body);
	append(&log, 1, NULL);
	for (unsigned i = 0; i < WINDOW; i++)
		append(&log, 1, &body);
	assert_int_equal(log.damaged, 2);
	log_rebase(&log, 2, 1);
	assert_int_equal(log.damaged, 3);
	assert_int_equal(log.last, WINDOW + 4);
	log_rebase(&log, 4, 1);
	assert_int_equal(log.damaged, UINT64_MAX);
	assert_int_equal(log.last, WINDOW + 4);
	assert_null(log_check_invariants(&log));
}

static void test_progress__only_one_probe_is_in_flight(void **state)
{
	struct core_progress p = { .match = 0 };

	(void)state;
	core_progress_reset(&p, 10, 0, 4);
	assert_true(core_progress_may_send(&p));
	core_progress_sent(&p, 9, 1);
	assert_false(core_progress_may_send(&p));
	core_progress_rejected(&p, 5);
	assert_true(core_progress_may_send(&p));
	core_progress_sent(&p, 6, 1);
	assert_true(core_progress_matched(&p, 6));
	assert_int_equal(p.state, CORE_PROGRESS_REPLICATE);
	assert_int_equal(p.next, 7);
}

static void test_progress__messages_in_flight_are_limited(void **state)
{
	struct core_progress p = { .match = 0 };

	(void)state;
	core_progress_reset(&p, 1, 0, 3);
	core_progress_sent(&p, 0, 1);
	(void)core_progress_matched(&p, 0);
	for (uint64_t last = 1; last <= 3; last++) {
		assert_true(core_progress_may_send(&p));
		core_progress_sent(&p, last, 1);
	}
	assert_false(core_progress_may_send(&p));
	assert_true(core_progress_matched(&p, 2));
	assert_int_equal(p.inflight_count, 1);
	assert_true(core_progress_may_send(&p));
	assert_null(core_progress_check_invariants(&p, 3));
}

static void test_progress__a_full_message_takes_a_quarter_of_the_window(void **state)
{
	struct core_config config = { .inflight_max = 24, .batch_bytes = 1000 };
	struct core_progress p = { .match = 0 };
	uint64_t last = 0;

	(void)state;
	core_progress_reset(&p, 1, 0, config.inflight_max);
	(void)core_progress_matched(&p, 0);
	assert_int_equal(core_progress_slots(&config, 0), 1);
	assert_int_equal(core_progress_slots(&config, 100), 1);
	while (core_progress_may_send(&p))
		core_progress_sent(&p, ++last, core_progress_slots(&config, 5000));
	assert_int_equal(last, 4);
	assert_null(core_progress_check_invariants(&p, last));
	assert_true(core_progress_matched(&p, 1));
	assert_true(core_progress_may_send(&p));
}

static void test_progress__nothing_else_is_sent_during_a_snapshot_transfer(void **state)
{
	struct core_progress p = { .match = 0 };

	(void)state;
	core_progress_reset(&p, 1, 0, 3);
	core_progress_snapshot(&p);
	assert_false(core_progress_may_send(&p));
	assert_true(core_progress_matched(&p, 50));
	assert_int_equal(p.next, 51);
	assert_true(core_progress_may_send(&p));
}

static void test_members__encoding_round_trips_and_truncation_is_rejected(void **state)
{
	struct core_members members = {
		.count = 3, .all = { { 1, CORE_VOTER }, { 5, CORE_LEARNER }, { 9, CORE_VOTER } }
	};
	uint8_t bytes[CORE_HEAD_BYTES_MAX];
	size_t size = core_members_encode(&members, bytes);
	struct core_members back;

	(void)state;
	assert_true(core_members_decode(bytes, size, &back));
	assert_int_equal(back.count, 3);
	assert_int_equal(back.all[1].id, 5);
	assert_int_equal(back.all[1].role, CORE_LEARNER);
	assert_false(core_members_decode(bytes, size - 1, &back));
	/* Extra bytes belong to the host. */
	assert_true(core_members_decode(bytes, size + 1, &back));
	assert_false(core_members_decode(bytes, 0, &back));
}

static void test_log__a_snapshot_clears_the_lost_bodies_that_it_covers(void **state)
{
	struct core_entry ring[WINDOW];
	struct log log;

	(void)state;
	log_init(&log, ring, WINDOW);
	append(&log, 1, &body);
	append(&log, 1, NULL);
	append(&log, 1, NULL);
	for (unsigned i = 0; i < 2 * WINDOW; i++)
		append(&log, 1, &body);
	assert_int_equal(log.damaged, 2);
	assert_int_equal(log.lost, 3);
	log_rebase(&log, 2, 1);
	assert_int_equal(log.damaged, 3);
	log_rebase(&log, 3, 1);
	assert_int_equal(log.damaged, UINT64_MAX);
}

static void test_progress__a_waiting_follower_is_sent_nothing_until_a_retry(void **state)
{
	struct core_progress p = { .match = 0 };

	(void)state;
	core_progress_reset(&p, 5, 0, 3);
	core_progress_wait(&p);
	assert_false(core_progress_may_send(&p));
	core_progress_rejected(&p, 5);
	assert_true(core_progress_may_send(&p));
}
