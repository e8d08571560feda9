/*
 * Tests how the table interprets log records, and that a compaction preserves its contents.
 */
#include "codec/wire_buf.h"
#include "core/txn/txn_table.h"
#include "unit/unit.h"

static const struct txn_description described = {
	.is_named = true,
	.epoch = 3,
	.begun_ms = 7,
	.count = 2,
	.parts = { { .capabilities = TXN_CAN_PREPARE }, { .capabilities = TXN_CAN_COMMIT_ALONE } }
};

static void apply(struct txn_table *j, uint16_t kind, uint64_t number, struct span body)
{
	const struct txn_log_record r = { .kind = kind, .number = number, .body = body };

	assert_true(txn_table_apply(j, &r));
}

static void begin(struct txn_table *j, uint16_t kind, uint64_t number, const char *gid)
{
	struct txn_description d = described;
	struct buf body = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct wire_writer w = wire_buf(&body);

	d.gid = span_str(gid);
	d.parts[0].name = span_str("a");
	d.parts[0].address = span_str("exec:/a");
	d.parts[1].name = span_str("b");
	d.parts[1].address = span_str("sqlite:/b");
	txn_description_write(&w, &d);
	assert_int_equal(wire_end(&w), 0);
	apply(j, kind, number, buf_span(&body));
	buf_release(&body);
}

static void end(struct txn_table *j, uint16_t kind, uint64_t number, enum txn_answer answer)
{
	const unsigned capabilities[] = { TXN_CAN_PREPARE, TXN_CAN_COMMIT_ALONE };
	uint8_t room[100];
	struct wire_writer w = wire_writer(room, sizeof(room));
	struct txn t;

	txn_init(&t, capabilities, 2, true);
	t.branches[1].answer = answer;
	txn_log_write_end(&w, 1000 + number, &t, number % 2 == 0);
	apply(j, kind, number, span_of(room, w.used));
}

static void copy(void *arg, const struct txn_log_record *record)
{
	assert_true(txn_table_apply(arg, record));
}

static void expect_same(const struct txn_entry *a, const struct txn_entry *b)
{
	assert_non_null(b);
	assert_memory_equal(a->bytes.data, b->bytes.data, a->bytes.len);
	assert_int_equal(a->last, b->last);
	assert_int_equal(a->agent, b->agent);
	assert_int_equal(a->is_ended, b->is_ended);
	assert_int_equal(a->is_mixed, b->is_mixed);
	assert_int_equal(a->is_abandoned, b->is_abandoned);
	assert_int_equal(a->is_late, b->is_late);
	assert_int_equal(a->ended_ms, b->ended_ms);
	assert_memory_equal(a->answers, b->answers, sizeof(a->answers));
	assert_string_equal(a->reason == NULL ? "-" : a->reason,
			    b->reason == NULL ? "-" : b->reason);
}

static void test_txn_table__a_copy_preserves_every_entry(void **state)
{
	uint8_t room[TXN_LOG_TIME_BYTES];
	struct txn_table j, again;
	struct txn_log_record seen;

	(void)state;
	txn_table_init(&j);
	txn_table_init(&again);
	apply(&j, TXN_LOG_PARTICIPANT, 0,
	      span_str("\x05"
		       "exec:/a"));
	begin(&j, TXN_RECORD_BEGIN, 1, "open");
	begin(&j, TXN_LOG_AGENT + 1, 2, "agent");
	apply(&j, TXN_LOG_RESOLVED, 2, span_str("the disk is gone"));
	begin(&j, TXN_RECORD_COMMIT, 3, "mixed");
	end(&j, TXN_RECORD_MIXED, 3, TXN_HEURISTIC_ROLLBACK);
	begin(&j, TXN_RECORD_ABORT, 4, "late");
	end(&j, TXN_RECORD_END, 4, TXN_DONE);
	begin(&j, TXN_RECORD_COMMIT, 5, "given-up");
	seen = txn_log_forgotten(5, 1005, room);
	assert_true(txn_table_apply(&j, &seen));
	assert_int_equal(txn_table_find(&j, 5)->ended_ms, 1005);
	begin(&j, TXN_RECORD_COMMIT, 6, "mixed-and-seen");
	end(&j, TXN_RECORD_MIXED, 6, TXN_HEURISTIC_ROLLBACK);
	seen = txn_log_forgotten(6, 2000, room);
	assert_true(txn_table_apply(&j, &seen));
	txn_table_copy_participants(&j, copy, &again);
	assert_int_equal(txn_table_capabilities(&again, span_str("exec:/a")), 5);
	for (struct txn_entry *t = txn_table_first(&j); t != NULL; t = txn_table_next(t)) {
		txn_entry_copy(t, copy, &again);
		expect_same(t, txn_table_find(&again, t->number));
	}
	txn_table_release(&again);
	txn_table_release(&j);
}

static void test_txn_table__only_an_abort_that_frees_its_name_has_a_lower_rank(void **state)
{
	struct txn_entry t = { .last = TXN_RECORD_ABORT, .description.begun_ms = 1000 };
	uint64_t older;

	(void)state;
	assert_int_equal(txn_entry_rank(&t), TXN_RANK_FINAL);
	t.description.is_repeatable = true;
	assert_int_equal(txn_entry_rank(&t), TXN_RANK_FINAL - 1);
	t.last = TXN_RECORD_COMMIT;
	assert_int_equal(txn_entry_rank(&t), TXN_RANK_FINAL);
	t.description.is_retryable = true;
	assert_int_equal(txn_entry_rank(&t), TXN_RANK_FINAL - 1);
	t.is_released = true;
	older = txn_entry_rank(&t);
	t.description.begun_ms = 2000;
	assert_in_range(txn_entry_rank(&t), older + 1, TXN_RANK_FINAL - 2);
}

static void test_txn_table__only_a_valid_last_agent_is_restored(void **state)
{
	struct txn_table j;
	struct txn t;

	(void)state;
	txn_table_init(&j);
	begin(&j, TXN_LOG_AGENT + TXN_BRANCHES_MAX, 1, "unknown-kind");
	assert_null(txn_table_find(&j, 1));
	begin(&j, TXN_LOG_AGENT + 1, 1, "agent");
	assert_non_null(txn_table_find(&j, 1));
	assert_true(txn_entry_restore(txn_table_find(&j, 1), &t));
	assert_int_equal(t.agent, 1);
	for (uint16_t kind = TXN_LOG_AGENT; kind <= TXN_LOG_AGENT + 2; kind += 2) {
		assert_false(
			txn_table_apply(&j, &(struct txn_log_record){ .kind = kind, .number = 1 }));
		assert_false(txn_entry_restore(txn_table_find(&j, 1), &t));
	}
	txn_table_release(&j);
}

static void test_txn_table__the_largest_transaction_is_restored(void **state)
{
	struct txn_entry entry = { .last = TXN_RECORD_COMMIT,
				   .agent = TXN_NO_BRANCH,
				   .description.count = TXN_BRANCHES_MAX };
	struct txn t;

	(void)state;
	for (size_t i = 0; i < TXN_BRANCHES_MAX; i++)
		entry.description.parts[i].capabilities = TXN_CAN_PREPARE;
	assert_true(txn_entry_restore(&entry, &t));
	assert_int_equal(t.branches[TXN_BRANCHES_MAX - 1].state, TXN_PREPARED);
}

static void test_txn_table__only_a_certain_and_complete_abort_releases_its_name(void **state)
{
	static const struct {
		bool is_released, is_committed, is_resolved, is_repeatable, has_agent;
		enum txn_answer answer;
	} cases[] = {
		{ .is_released = true },
		{ .is_released = true, .is_resolved = true, .is_repeatable = true },
		{ .is_resolved = true, .is_repeatable = true, .has_agent = true },
		{ .is_resolved = true },
		{ .is_committed = true },
		{ .answer = TXN_HEURISTIC_COMMIT },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		const uint8_t body[] = { [TXN_LOG_TIME_BYTES] = TXN_DONE,
					 (uint8_t)cases[i].answer,
					 TXN_END_RELEASED };
		struct txn_table j;

		txn_table_init(&j);
		if (cases[i].has_agent)
			begin(&j, TXN_LOG_AGENT + 1, 1, "t");
		begin(&j, cases[i].is_committed ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT, 1, "t");
		txn_table_find(&j, 1)->description.is_repeatable = cases[i].is_repeatable;
		if (cases[i].is_resolved)
			apply(&j, TXN_LOG_RESOLVED, 1, span_str("reason"));
		apply(&j, TXN_RECORD_END, 1, span_of(body, sizeof(body)));
		assert_int_equal(txn_table_find(&j, 1)->is_released, cases[i].is_released);
		txn_table_release(&j);
	}
}

static void test_txn_table__only_an_operator_can_commit_after_an_abort(void **state)
{
	struct txn_table j;

	(void)state;
	txn_table_init(&j);
	begin(&j, TXN_RECORD_ABORT, 1, "t");
	begin(&j, TXN_RECORD_COMMIT, 1, "t");
	assert_true(txn_entry_is_presumed_aborted(txn_table_find(&j, 1)));
	apply(&j, TXN_LOG_RESOLVED, 1, span_str("reason"));
	begin(&j, TXN_RECORD_COMMIT, 1, "t");
	assert_int_equal(txn_table_find(&j, 1)->last, TXN_RECORD_COMMIT);
	assert_false(txn_entry_is_presumed_aborted(txn_table_find(&j, 1)));
	txn_table_release(&j);
}
