/*
 * Tests for the transaction coordinator. test_txn_model.c checks all event orders in small models.
 */
#include "core/txn/txn.h"

#include "core/txn/branch_id.h"
#include "unit/unit.h"

enum {
	DATABASE = TXN_CAN_PREPARE | TXN_CAN_LIST,
	AGENT = TXN_CAN_COMMIT_ALONE
};

/* Drain the pending effects and format them as "begin 0:work". A forced record ends with "!". */
static const char *wants(struct txn *t)
{
	static const char *const records[] = {
		"begin", "agent", "commit", "abort", "mixed", "end"
	};
	static char text[1024];
	struct txn_effect e;
	size_t size = 0;

	text[0] = '\0';
	while (txn_next(t, &e)) {
		if (size > 0)
			text[size++] = ' ';
		if (e.is_record)
			size += (size_t)snprintf(text + size, sizeof(text) - size, "%s%s",
						 records[e.record], e.is_forced ? "!" : "");
		else
			size += (size_t)snprintf(text + size, sizeof(text) - size, "%u:%s",
						 e.branch, txn_verb_names[e.verb]);
	}
	return text;
}

static void recorded(struct txn *t, enum txn_record record, uint32_t branch)
{
	struct txn_effect e = { .is_record = true, .record = record, .branch = branch };

	txn_recorded(t, &e, false);
}

static void start(struct txn *t, const unsigned *capabilities, uint32_t count, bool is_named)
{
	txn_init(t, capabilities, count, is_named);
	for (uint32_t i = 0; i < count; i++)
		assert_true(txn_work(t, i));
	txn_commit(t);
}

static void test_txn__a_group_works_in_parallel_before_the_next_starts(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE, DATABASE, DATABASE };
	struct txn t;

	(void)state;
	txn_init(&t, capabilities, 4, false);
	txn_join(&t, 1, 2);
	txn_join(&t, 2, 2);
	for (uint32_t i = 0; i < 4; i++)
		assert_true(txn_work(&t, i));
	txn_commit(&t);
	assert_string_equal(wants(&t), "begin 0:work 1:work");
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "2:work");
	txn_answer(&t, 2, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:prepare");
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "3:work 0:prepare");
}

static void test_txn__commits_after_all_votes_and_a_durable_decision(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE };
	struct txn t;

	(void)state;
	start(&t, capabilities, 2, false);
	assert_string_equal(wants(&t), "begin 0:work");
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:work 0:prepare"); /* locks are taken in plan order */
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	txn_answer(&t, 0, TXN_PREPARE, TXN_DONE);
	assert_string_equal(wants(&t), "1:prepare");
	txn_answer(&t, 1, TXN_PREPARE, TXN_DONE);
	assert_string_equal(wants(&t), "commit!");
	assert_false(txn_is_decided(&t));
	assert_false(txn_abort(&t));
	recorded(&t, TXN_RECORD_COMMIT, 0);
	assert_true(txn_is_decided(&t));
	assert_string_equal(wants(&t), "0:commit 1:commit");
	txn_answer(&t, 0, TXN_COMMIT, TXN_UNKNOWN);
	txn_answer(&t, 1, TXN_COMMIT, TXN_DONE);
	assert_string_equal(wants(&t), "");
	txn_retry(&t, 0);
	assert_string_equal(wants(&t), "0:commit");
	txn_answer(&t, 0, TXN_COMMIT, TXN_DONE);
	assert_string_equal(wants(&t), "end");
	assert_true(t.is_committed && t.state == TXN_ENDED);
}

static void test_txn__a_branch_does_not_vote_before_its_last_work(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE };
	struct txn t;

	(void)state;
	txn_init(&t, capabilities, 2, false);
	assert_true(txn_work(&t, 1));
	assert_string_equal(wants(&t), "begin 1:work");
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_true(txn_work(&t, 0));
	assert_true(txn_work(&t, 1));
	txn_commit(&t);
	assert_string_equal(wants(&t), "0:work");
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:work 0:prepare");
}

static void test_txn__two_writers_vote_although_each_could_commit_alone(void **state)
{
	const unsigned capabilities[] = { DATABASE | AGENT, DATABASE | AGENT };
	struct txn t;

	(void)state;
	start(&t, capabilities, 2, false);
	assert_string_equal(wants(&t), "begin 0:work");
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:work 0:prepare");
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:prepare");
}

static void test_txn__a_no_vote_also_rolls_back_branches_still_preparing(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE, DATABASE };
	struct txn t;

	(void)state;
	start(&t, capabilities, 3, true);
	(void)wants(&t);
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	(void)wants(&t);
	txn_answer(&t, 0, TXN_PREPARE, TXN_DONE);
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "2:work 1:prepare");
	txn_answer(&t, 2, TXN_WORK, TXN_REFUSED);
	assert_string_equal(wants(&t), "abort! 1:rollback 0:rollback");
	assert_false(txn_is_decided(&t));
	txn_answer(&t, 1, TXN_PREPARE, TXN_DONE); /* superseded by the rollback */
	recorded(&t, TXN_RECORD_ABORT, 0);
	txn_answer(&t, 0, TXN_ROLLBACK, TXN_DONE);
	assert_string_equal(wants(&t), "");
	txn_answer(&t, 1, TXN_ROLLBACK, TXN_DONE);
	assert_string_equal(wants(&t), "end");
	assert_false(t.is_committed);
}

static void test_txn__the_last_agent_decides(void **state)
{
	const unsigned capabilities[] = { AGENT, DATABASE };
	struct txn t;

	(void)state;
	start(&t, capabilities, 2, false);
	(void)wants(&t);
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:work");
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:prepare");
	txn_answer(&t, 1, TXN_PREPARE, TXN_DONE);
	assert_string_equal(wants(&t), "agent!");
	recorded(&t, TXN_RECORD_AGENT, 0);
	assert_string_equal(wants(&t), "0:commit-alone");
	txn_answer(&t, 0, TXN_COMMIT_ALONE, TXN_UNKNOWN);
	assert_string_equal(wants(&t), "0:inquire");
	txn_answer(&t, 0, TXN_INQUIRE, TXN_UNKNOWN);
	assert_string_equal(wants(&t), "");
	assert_false(txn_is_decided(&t));
	txn_retry(&t, 0);
	assert_string_equal(wants(&t), "0:inquire");
	txn_answer(&t, 0, TXN_INQUIRE, TXN_DONE);
	assert_string_equal(wants(&t), "commit 1:commit");
}

static void test_txn__a_sole_writer_skips_prepare_and_readers_need_no_decision(void **state)
{
	const unsigned capabilities[] = { DATABASE | AGENT, DATABASE | AGENT };
	struct txn t;

	(void)state;
	start(&t, capabilities, 1, false);
	assert_string_equal(wants(&t), "begin 0:work");
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "agent!");
	recorded(&t, TXN_RECORD_AGENT, 0);
	assert_string_equal(wants(&t), "0:commit-alone");
	txn_answer(&t, 0, TXN_COMMIT_ALONE, TXN_DONE);
	assert_string_equal(wants(&t), "commit end");

	start(&t, capabilities, 2, false);
	(void)wants(&t);
	txn_answer(&t, 0, TXN_WORK, TXN_READ_ONLY);
	assert_string_equal(wants(&t), "1:work 0:prepare");
	txn_answer(&t, 1, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "");
	txn_answer(&t, 0, TXN_PREPARE, TXN_READ_ONLY);
	assert_string_equal(wants(&t), "agent!");

	start(&t, capabilities, 2, false);
	(void)wants(&t);
	for (uint32_t i = 0; i < 2; i++) {
		txn_answer(&t, i, TXN_WORK, TXN_READ_ONLY);
		(void)wants(&t);
		txn_answer(&t, i, TXN_PREPARE, TXN_READ_ONLY);
	}
	assert_string_equal(wants(&t), "commit end");
}

static void test_txn__an_operator_can_decide_for_an_unreachable_agent(void **state)
{
	const unsigned capabilities[] = { DATABASE, AGENT, DATABASE };

	(void)state;
	for (int is_commit = 0; is_commit < 2; is_commit++) {
		struct txn t;

		txn_init(&t, capabilities, 3, false);
		txn_restore(&t, TXN_RECORD_AGENT, 1);
		assert_string_equal(wants(&t), "1:inquire");
		assert_true(txn_resolve(&t, is_commit != 0));
		/*
		 * No participant learns the decision before it is durable, and the agent's late
		 * answer is ignored.
		 */
		assert_string_equal(wants(&t), is_commit ? "commit!" : "abort!");
		txn_answer(&t, 1, TXN_INQUIRE, is_commit ? TXN_REFUSED : TXN_DONE);
		assert_string_equal(wants(&t), "");
		recorded(&t, is_commit ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT, 0);
		assert_string_equal(wants(&t),
				    is_commit ? "0:commit 2:commit" : "2:rollback 0:rollback");
		assert_false(txn_resolve(&t, is_commit == 0));
		txn_abandon(&t);
		txn_answer(&t, 0, is_commit ? TXN_COMMIT : TXN_ROLLBACK, TXN_UNKNOWN);
		assert_string_equal(wants(&t), "");
		assert_int_equal(t.state, TXN_ENDED);
	}
}

static void test_txn__recovery_resumes_from_the_last_record(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE, AGENT };
	struct txn t;

	(void)state;
	txn_init(&t, capabilities, 2, false);
	txn_restore(&t, TXN_RECORD_BEGIN, TXN_NO_BRANCH);
	assert_string_equal(wants(&t), "abort 1:rollback 0:rollback");
	txn_init(&t, capabilities, 3, false);
	txn_restore(&t, TXN_RECORD_BEGIN, TXN_NO_BRANCH);
	assert_string_equal(wants(&t), "2:inquire");
	txn_init(&t, capabilities, 3, false);
	txn_restore(&t, TXN_RECORD_ABORT, TXN_NO_BRANCH);
	assert_string_equal(wants(&t), "1:rollback 0:rollback");
	txn_init(&t, capabilities, 3, false);
	txn_restore(&t, TXN_RECORD_COMMIT, TXN_NO_BRANCH);
	assert_string_equal(wants(&t), "0:commit 1:commit");
	txn_init(&t, capabilities, 3, false);
	txn_restore(&t, TXN_RECORD_AGENT, 2);
	assert_string_equal(wants(&t), "2:inquire");
	txn_answer(&t, 2, TXN_INQUIRE, TXN_REFUSED);
	assert_string_equal(wants(&t), "abort 1:rollback 0:rollback");
}

static void test_txn__a_decision_that_replaces_a_presumed_abort_is_durable_first(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE };
	struct txn t;

	(void)state;
	txn_init(&t, capabilities, 2, false);
	txn_restore(&t, TXN_RECORD_ABORT, TXN_NO_BRANCH);
	txn_resolve_presumed(&t, true);
	assert_string_equal(wants(&t), "commit!");
	recorded(&t, TXN_RECORD_COMMIT, 0);
	assert_string_equal(wants(&t), "0:commit 1:commit");
	txn_init(&t, capabilities, 2, false);
	txn_restore(&t, TXN_RECORD_BEGIN, TXN_NO_BRANCH);
	txn_resolve_presumed(&t, false);
	assert_string_equal(wants(&t), "abort!");
	recorded(&t, TXN_RECORD_ABORT, 0);
	assert_string_equal(wants(&t), "1:rollback 0:rollback");
}

static void test_txn__only_a_conflicting_heuristic_outcome_is_retained(void **state)
{
	const unsigned capabilities[] = { DATABASE, DATABASE };
	struct txn t;

	(void)state;
	txn_init(&t, capabilities, 2, false);
	txn_restore(&t, TXN_RECORD_COMMIT, TXN_NO_BRANCH);
	(void)wants(&t);
	txn_answer(&t, 0, TXN_COMMIT, TXN_HEURISTIC_COMMIT);
	assert_string_equal(wants(&t), "0:forget");
	txn_answer(&t, 0, TXN_FORGET, TXN_DONE);
	assert_false(txn_is_mixed(&t));
	txn_answer(&t, 1, TXN_COMMIT, TXN_HEURISTIC_ROLLBACK);
	assert_true(txn_is_mixed(&t));
	assert_string_equal(wants(&t), "mixed");
}

static void test_branch_id__only_the_canonical_form_is_parsed(void **state)
{
	struct branch_id id = { .coordinator = 0x1a2b,
				.epoch = 12,
				.begun_s = 1700000000,
				.expires_s = 1800000000,
				.number = 3,
				.gid = SPAN_LITERAL("pay.4711") },
			 again;
	char text[BRANCH_ID_BYTES + 1], prefix[BRANCH_PREFIX_BYTES + 1];

	(void)state;
	branch_id_write(&id, text);
	assert_string_equal(text, "tpc.0000000000001a2b.12.1700000000.1800000000.3.pay.4711");
	branch_id_prefix(0x1a2b, prefix);
	assert_true(span_starts(span_str(text), span_str(prefix)));
	assert_true(branch_id_read(span_str(text), &again));
	assert_true(again.coordinator == 0x1a2b && again.epoch == 12 && again.number == 3);
	assert_true(again.begun_s == id.begun_s && again.expires_s == id.expires_s);
	assert_span(again.gid, "pay.4711");
	assert_false(branch_id_read(SPAN_LITERAL("tpc.0000000000001a2b.012.5.7.3.x"), &again));
	assert_false(branch_id_read(SPAN_LITERAL("tpc.0000000000001a2b.12.5.7.3."), &again));
	assert_false(branch_id_read(SPAN_LITERAL("tpc.0000000000001A2B.12.5.7.3.x"), &again));
	assert_false(branch_id_read(SPAN_LITERAL("xxx.0000000000001a2b.12.3.x"), &again));
}

static void test_txn__participants_are_limited_and_only_one_may_lack_prepare(void **state)
{
	unsigned capabilities[TXN_BRANCHES_MAX + 1] = { AGENT };

	(void)state;
	for (size_t i = 1; i <= TXN_BRANCHES_MAX; i++)
		capabilities[i] = DATABASE;
	assert_false(txn_can_combine(capabilities, 0));
	assert_true(txn_can_combine(capabilities, TXN_BRANCHES_MAX));
	assert_false(txn_can_combine(capabilities, TXN_BRANCHES_MAX + 1));
	capabilities[1] = AGENT;
	assert_false(txn_can_combine(capabilities, 2));
}

static void expect_progress(const struct txn *t, uint32_t worked, uint32_t voted, uint32_t finished)
{
	const struct txn_progress progress = txn_count_progress(t);

	assert_int_equal(progress.worked, worked);
	assert_int_equal(progress.voted, voted);
	assert_int_equal(progress.finished, finished);
}

static void test_txn__progress_counts_the_branches_past_each_phase(void **state)
{
	struct txn t;

	(void)state;
	start(&t, (const unsigned[]){ DATABASE, DATABASE }, 2, false);
	assert_string_equal(wants(&t), "begin 0:work");
	expect_progress(&t, 0, 0, 0);
	txn_answer(&t, 0, TXN_WORK, TXN_DONE);
	assert_string_equal(wants(&t), "1:work 0:prepare");
	expect_progress(&t, 1, 0, 0);
	txn_answer(&t, 0, TXN_PREPARE, TXN_DONE);
	txn_answer(&t, 1, TXN_WORK, TXN_REFUSED);
	expect_progress(&t, 2, 2, 1);
}

/* In a transaction of the maximum size, that entry would be outside the array. */
static void test_txn__the_entry_after_the_last_branch_is_never_used(void **state)
{
	(void)state;
	for (enum txn_branch_state unused = TXN_IDLE; unused <= TXN_HEURISTIC; unused++) {
		const struct txn_branch bait = { .state = unused,
						 .capabilities = TXN_CAN_PREPARE,
						 .joins_previous = true,
						 .has_work = true,
						 .is_busy = true };
		struct txn t;

		start(&t, (const unsigned[]){ DATABASE }, 1, false);
		t.branches[1] = bait;
		assert_string_equal(wants(&t), "begin 0:work");
		txn_answer(&t, 0, TXN_WORK, TXN_DONE);
		assert_string_equal(wants(&t), "0:prepare");
		txn_answer(&t, 0, TXN_PREPARE, TXN_READ_ONLY);
		assert_string_equal(wants(&t), "commit end");
		expect_progress(&t, 1, 1, 1);
		txn_abandon(&t);
		txn_restore(&t, TXN_RECORD_ABORT, TXN_NO_BRANCH);
		assert_true(t.branches[1].is_busy);
		assert_int_equal(t.branches[1].state, unused);
	}
}
