/*
 * Model-checks the coordinator on small transactions. It explores every order of events: each
 * possible answer from each participant, each record reaching the disk or not, an abort by the
 * user, an operator who decides for a silent last agent, and a coordinator crash followed by
 * recovery from the log, with or without a compaction. While a commit is unfinished, a deployment
 * may replace a directory that has confirmed it, and a failover may undo a database's commit.
 *
 * The invariants are:
 *
 * - A transaction commits only if every vote was yes or read-only. Without a crash or an abort, it
 *   then always commits.
 * - Groups work in order, and no group has more calls for work or votes than allowed.
 * - Every participant eventually carries out the decision.
 * - Only a branch that was prepared receives a commit.
 * - A directory receives no call once its confirmation of the commit is in the log.
 * - A dry run commits nothing, even through recovery.
 * - An outcome that was reported to the user never changes.
 */
#include "collections/map.h"
#include "core/txn/txn_table.h"

#include "unit/unit.h"

enum {
	BRANCHES = 5,
	PREPARES = TXN_CAN_PREPARE | TXN_CAN_LIST,
	HIDES = TXN_CAN_PREPARE, /* cannot list its prepared transactions */
	AGENT = TXN_CAN_COMMIT_ALONE,
	BOTH = PREPARES | AGENT
};

/* The actual state of a participant. */
enum truth {
	NOTHING,
	WORK, /* uncommitted work, which is lost if the coordinator crashes */
	PREPARED,
	DONE
};

struct world {
	struct txn t;
	uint8_t count, truth[BRANCHES];
	bool has_call[BRANCHES];
	bool is_replaced[BRANCHES]; /* a directory that would refuse every call */
	uint8_t verb[BRANCHES];
	bool is_writing[TXN_RECORDS]; /* forced writes in progress */
	/*
	 * The log: records known to be durable, and written records that a crash may keep or lose.
	 */
	uint8_t durable, written;
	bool is_out[TXN_RECORD_ABORT + 1][BRANCHES]; /* what each of the records says */
	uint32_t agent;
	bool has_no_vote; /* a participant did not vote yes */
	bool is_disturbed; /* by an abort, a crash or another host's recovery */
	uint8_t told; /* outcome reported to the user: 1 committed, 2 aborted */
	uint8_t crashes, crashes_max;
	bool is_named, is_dry_run;
	/* The decision is a key in a store, which another host may write first. */
	bool has_key;
	uint8_t key;
};

enum {
	NO_RECORD = 255
};

static struct map seen;
static size_t ends[2];

/* For start: one bit for each branch that joins the group before it, and the limit of a group. */
static uint32_t joins, jobs;

/* A random walk first counts the possible next states, then picks one of them. */
static bool is_random;
static size_t choices, chosen;
static struct world next;

static void explore(const struct world *w);

static void visit(const struct world *w)
{
	if (!is_random)
		explore(w);
	else if (choices++ == chosen)
		next = *w;
}

/* A participant that is not a database server is a directory or a hook. */
static bool is_server(const struct world *w, uint32_t i)
{
	return w->has_key || w->t.branches[i].capabilities == BOTH;
}

/* --- The coordinator's turn */

static void check_parallel_calls(const struct world *w, const struct txn_effect *e)
{
	uint32_t groups[BRANCHES] = { 0 }, others = 0;

	for (uint32_t i = 1; i < w->count; i++)
		groups[i] = groups[i - 1] + !w->t.branches[i].joins_previous;
	for (uint32_t i = 0; i < w->count; i++) {
		if (!w->has_call[i])
			continue;
		others += groups[i] == groups[e->branch];
		if (e->verb == TXN_WORK && w->verb[i] == TXN_WORK)
			assert_int_equal(groups[i], groups[e->branch]);
	}
	assert_true(others == 0 || others < w->t.jobs);
}

static void begin_call(struct world *w, const struct txn_effect *e)
{
	uint32_t i = e->branch;

	assert_false(w->is_replaced[i]);
	if (e->verb <= TXN_PREPARE)
		check_parallel_calls(w, e);
	if (w->has_call[i]) { /* the superseded call's answer must be ignored */
		assert_int_equal(e->verb, TXN_ROLLBACK);
		txn_answer(&w->t, i, (enum txn_verb)w->verb[i], TXN_DONE);
	}
	/*
	 * No participant commits before the commit decision is durable, or rolls back after that.
	 */
	if (e->verb == TXN_COMMIT)
		assert_true(w->durable == TXN_RECORD_COMMIT ||
			    w->truth[w->t.agent % BRANCHES] == DONE);
	if (e->verb == TXN_COMMIT)
		assert_int_not_equal(w->truth[i], NOTHING);
	if (w->is_dry_run)
		assert_true(e->verb == TXN_WORK || e->verb == TXN_ROLLBACK ||
			    e->verb == TXN_PREPARE);
	if (e->verb == TXN_ROLLBACK)
		assert_true(w->durable != TXN_RECORD_COMMIT);
	/* A call can take effect even if an abort or a crash keeps its answer from arriving. */
	if (e->verb == TXN_PREPARE)
		w->truth[i] = PREPARED;
	w->has_call[i] = true;
	w->verb[i] = (uint8_t)e->verb;
}

static void begin_record(struct world *w, const struct txn_effect *e)
{
	if (e->record == TXN_RECORD_AGENT)
		w->agent = e->branch;
	if (e->record <= TXN_RECORD_ABORT)
		w->written = (uint8_t)e->record;
	if (e->record > TXN_RECORD_BEGIN && e->record <= TXN_RECORD_ABORT)
		for (uint32_t i = 0; i < w->count; i++)
			w->is_out[e->record][i] = txn_is_out(&w->t, i);
	if (e->is_forced)
		w->is_writing[e->record] = true;
}

static bool has_nothing(const struct world *w)
{
	for (uint32_t i = 0; i < w->count; i++)
		if (w->truth[i] != NOTHING)
			return false;
	return true;
}

static void turn(struct world *w)
{
	struct txn_effect e;
	uint8_t outcome;

	for (uint32_t i = 0; i < w->count; i++)
		w->t.branches[i].keeps_commits = !is_server(w, i);
	while (txn_next(&w->t, &e)) {
		if (e.is_record)
			begin_record(w, &e);
		else
			begin_call(w, &e);
	}
	if (!txn_is_decided(&w->t))
		return;
	outcome = w->t.is_committed ? 1 : 2;
	/* An unnamed transaction that changed nothing may be forgotten. */
	assert_true(w->told == 0 || w->told == outcome || (!w->is_named && has_nothing(w)));
	w->told = outcome;
	if (outcome == 1)
		assert_false(w->has_no_vote);
	if (w->t.state != TXN_ENDED)
		return;
	for (uint32_t i = 0; i < w->count; i++) {
		if (outcome == 1)
			assert_true(w->truth[i] == DONE || w->truth[i] == NOTHING);
		else
			assert_int_equal(w->truth[i], NOTHING);
	}
	if (w->is_dry_run) {
		assert_int_equal(outcome, 2);
		assert_true(w->t.has_passed ? !w->has_no_vote : w->has_no_vote || w->is_disturbed);
	} else {
		assert_true(w->is_disturbed || outcome == (w->has_no_vote ? 2 : 1));
	}
}

/* --- Possible events */

static void answer(const struct world *from, uint32_t i, enum txn_answer a, enum truth truth)
{
	struct world w = *from;

	if (w.verb[i] <= TXN_PREPARE && a != TXN_DONE && a != TXN_READ_ONLY)
		w.has_no_vote = true;
	if ((w.verb[i] == TXN_COMMIT_ALONE || w.verb[i] == TXN_INQUIRE) && a == TXN_REFUSED)
		w.has_no_vote = true;
	w.has_call[i] = false;
	w.truth[i] = (uint8_t)truth;
	txn_answer(&w.t, i, (enum txn_verb)w.verb[i], a);
	turn(&w);
	visit(&w);
}

static void answer_prepare(const struct world *w, uint32_t i)
{
	answer(w, i, TXN_DONE, PREPARED);
	answer(w, i, TXN_READ_ONLY, NOTHING);
	answer(w, i, TXN_REFUSED, NOTHING);
	answer(w, i, TXN_UNKNOWN, PREPARED);
	answer(w, i, TXN_UNKNOWN, NOTHING);
}

static void answer_all(const struct world *w, uint32_t i)
{
	enum truth truth = (enum truth)w->truth[i];

	switch ((enum txn_verb)w->verb[i]) {
	case TXN_WORK:
		answer(w, i, TXN_DONE, WORK);
		answer(w, i, TXN_REFUSED, NOTHING);
		if (w->t.branches[i].capabilities == BOTH)
			answer(w, i, TXN_READ_ONLY, WORK);
		break;
	case TXN_PREPARE:
		answer_prepare(w, i);
		break;
	case TXN_COMMIT:
		answer(w, i, TXN_DONE, DONE);
		answer(w, i, TXN_UNKNOWN, truth);
		answer(w, i, TXN_UNKNOWN, DONE);
		break;
	case TXN_ROLLBACK:
		answer(w, i, TXN_DONE, NOTHING);
		answer(w, i, TXN_UNKNOWN, truth);
		break;
	case TXN_COMMIT_ALONE:
		answer(w, i, TXN_DONE, DONE);
		answer(w, i, TXN_REFUSED, NOTHING);
		answer(w, i, TXN_UNKNOWN, DONE);
		answer(w, i, TXN_UNKNOWN, NOTHING);
		break;
	case TXN_INQUIRE:
		answer(w, i, truth == DONE ? TXN_DONE : TXN_REFUSED, truth);
		answer(w, i, TXN_UNKNOWN, truth);
		break;
	case TXN_FORGET:
		fail();
	}
}

/* Complete a forced write, which also makes all earlier records durable. */
static void make_durable(const struct world *from, enum txn_record record)
{
	struct txn_effect e = { .is_record = true, .record = record, .branch = from->agent };
	struct world w = *from;

	w.is_writing[record] = false;
	w.durable = w.written;
	if (record == TXN_RECORD_COMMIT && w.key == NO_RECORD)
		w.key = TXN_RECORD_COMMIT;
	if (record == TXN_RECORD_COMMIT && w.key != TXN_RECORD_COMMIT)
		w.durable = TXN_RECORD_BEGIN; /* the key is written before the log */
	txn_recorded(&w.t, &e, record == TXN_RECORD_COMMIT && w.key != TXN_RECORD_COMMIT);
	turn(&w);
	visit(&w);
}

static void apply_record(void *table, const struct txn_log_record *record)
{
	assert_true(txn_table_apply(table, record));
}

static void replay_record(const struct world *w, enum txn_record record, struct txn_table *table)
{
	static struct txn_description d; /* too large for the stack of a deep search */
	struct txn_log_record r = { .kind = (uint16_t)record, .number = 1 };
	uint8_t room[256];
	struct wire_writer body = wire_writer(room, sizeof(room));

	d.gid = span_str("t");
	d.is_named = w->is_named;
	d.is_dry_run = w->is_dry_run;
	d.count = w->count;
	for (uint32_t i = 0; i < w->count; i++)
		d.parts[i] =
			(struct txn_participant){ .name = SPAN_LITERAL("p"),
						  .capabilities = w->t.branches[i].capabilities,
						  .is_out = w->is_out[record][i] };
	txn_description_write(&body, &d);
	if (record == TXN_RECORD_AGENT)
		r.kind = (uint16_t)(TXN_LOG_AGENT + w->agent);
	r.body = span_of(room, body.used);
	apply_record(table, &r);
}

/* Restore the coordinator from its durable records. A compaction must not change the result. */
static void restore(struct world *w)
{
	static struct txn from_copy;
	struct txn_table replayed, compacted;

	txn_table_init(&replayed);
	txn_table_init(&compacted);
	replay_record(w, TXN_RECORD_BEGIN, &replayed);
	if (w->agent != TXN_NO_BRANCH)
		replay_record(w, TXN_RECORD_AGENT, &replayed);
	if (w->durable > TXN_RECORD_AGENT)
		replay_record(w, (enum txn_record)w->durable, &replayed);
	txn_entry_copy(txn_table_first(&replayed), apply_record, &compacted);
	assert_true(txn_entry_restore(txn_table_first(&replayed), &w->t));
	assert_true(txn_entry_restore(txn_table_first(&compacted), &from_copy));
	assert_int_equal(from_copy.state, w->t.state);
	assert_int_equal(from_copy.agent, w->t.agent);
	for (uint32_t i = 0; i < w->count; i++)
		assert_int_equal(from_copy.branches[i].state, w->t.branches[i].state);
	txn_table_release(&replayed);
	txn_table_release(&compacted);
}

/* Crash the coordinator, keeping or losing the records that were not durable, and recover. */
static void crash(const struct world *from, bool keeps_all)
{
	struct world w = *from;
	unsigned capabilities[BRANCHES];

	w.crashes++;
	w.is_disturbed = true;
	if (keeps_all)
		w.durable = w.written;
	w.written = w.durable;
	memset(w.is_writing, 0, sizeof(w.is_writing));
	for (uint32_t i = 0; i < w.count; i++) {
		capabilities[i] = w.t.branches[i].capabilities;
		w.has_call[i] = false;
		if (w.truth[i] == WORK)
			w.truth[i] = NOTHING;
	}
	if (w.durable == NO_RECORD) {
		/*
		 * The log has no record of the transaction. Any prepared participant must be able
		 * to list it, so that it is rolled back (presumed abort). An agent may have
		 * committed alone.
		 */
		for (uint32_t i = 0; i < w.count; i++) {
			assert_true(w.truth[i] != DONE || w.truth[1 - i] == NOTHING);
			assert_true(w.truth[i] != PREPARED ||
				    (capabilities[i] & PREPARES) == PREPARES);
		}
		assert_true(w.told != 1 || !w.is_named);
		return;
	}
	if (w.has_key) { /* the key overrides the log */
		if (w.key == NO_RECORD)
			w.key = TXN_RECORD_ABORT;
		w.durable = w.written = w.key;
	}
	if (w.durable < TXN_RECORD_AGENT)
		w.agent = TXN_NO_BRANCH;
	restore(&w);
	turn(&w);
	visit(&w);
}

static bool is_new(const struct world *w)
{
	struct world key = *w;
	size_t used = offsetof(struct txn, branches) + w->count * sizeof(struct txn_branch);
	char bytes[sizeof(struct world)];
	size_t size = 0;

	memcpy(bytes, &key.t, used);
	size = used;
	memcpy(bytes + size, key.t.records, sizeof(key.t.records));
	size += sizeof(key.t.records);
	memcpy(bytes + size, &key.count, sizeof(key) - offsetof(struct world, count));
	size += sizeof(key) - offsetof(struct world, count);
	return map_add(&seen, span_of(bytes, size), 0);
}

/*
 * Another host presumes the coordinator dead, and resolves the transaction by the write-once key.
 */
static void recover_elsewhere(const struct world *from)
{
	struct world w = *from;

	if (w.key == NO_RECORD)
		w.key = TXN_RECORD_ABORT;
	w.is_disturbed = true;
	for (uint32_t i = 0; i < w.count; i++)
		if (w.truth[i] == PREPARED)
			w.truth[i] = w.key == TXN_RECORD_COMMIT ? DONE : NOTHING;
	visit(&w);
}

/* An operator finds out whether the last agent has committed, and decides accordingly. */
static void resolve(const struct world *from)
{
	const uint32_t agent = from->t.agent;
	struct world w = *from;

	if (!txn_resolve(&w.t, w.truth[agent] == DONE))
		return;
	w.has_call[agent] = false;
	w.is_disturbed = true;
	turn(&w);
	visit(&w);
}

/* The commit record is repeated, and then the directories that have confirmed are replaced. */
static void log_progress_and_deploy(const struct world *from)
{
	struct world w = *from;

	begin_record(&w, &(struct txn_effect){ .is_record = true, .record = TXN_RECORD_COMMIT });
	w.durable = w.written;
	for (uint32_t i = 0; i < w.count; i++)
		if (w.t.branches[i].state == TXN_COMMITTED && !is_server(&w, i))
			w.is_replaced[i] = true;
	visit(&w);
}

/* The coordinator crashes, and failovers leave the databases' committed branches prepared. */
static void crash_and_fail_over(const struct world *from)
{
	struct world w = *from;

	for (uint32_t i = 0; i < w.count; i++)
		if (w.t.branches[i].state == TXN_COMMITTED && is_server(&w, i) && i != w.t.agent)
			w.truth[i] = PREPARED;
	crash(&w, true);
}

static void visit_all(const struct world *w)
{
	struct world other;

	for (uint32_t i = 0; i < w->count; i++) {
		if (w->has_call[i])
			answer_all(w, i);
		if (w->t.branches[i].is_paused) {
			other = *w;
			txn_retry(&other.t, i);
			turn(&other);
			visit(&other);
		}
	}
	for (enum txn_record r = TXN_RECORD_BEGIN; r < TXN_RECORDS; r++)
		if (w->is_writing[r])
			make_durable(w, r);
	if (w->has_key)
		recover_elsewhere(w);
	if (w->has_key && w->is_writing[TXN_RECORD_COMMIT] && w->key == NO_RECORD) {
		other = *w; /* the key is written, but the response is still pending */
		other.key = TXN_RECORD_COMMIT;
		visit(&other);
	}
	if (w->t.agent != TXN_NO_BRANCH)
		resolve(w);
	if (w->crashes < w->crashes_max) {
		crash(w, false);
		crash(w, true);
	}
	if (w->t.state == TXN_COMMITTING)
		log_progress_and_deploy(w);
	if (w->t.state == TXN_COMMITTING && w->crashes < w->crashes_max)
		crash_and_fail_over(w);
	other = *w;
	other.is_disturbed = true;
	if (w->t.state < TXN_DECIDING && txn_abort(&other.t)) {
		turn(&other);
		visit(&other);
	}
}

static void explore(const struct world *w)
{
	if (!is_new(w))
		return;
	if (w->t.state == TXN_ENDED)
		ends[w->t.is_committed]++;
	visit_all(w);
}

static void start(struct world *w, const unsigned *capabilities, uint8_t count, bool is_named)
{
	memset(w, 0, sizeof(*w)); /* the padding is part of the map key */
	w->count = count;
	w->crashes_max = 2;
	w->agent = TXN_NO_BRANCH;
	w->is_named = is_named;
	w->durable = w->written = w->key = NO_RECORD;
	txn_init(&w->t, capabilities, count, is_named);
	for (uint32_t i = 1; i < count; i++)
		if ((joins >> i & 1) != 0)
			txn_join(&w->t, i, jobs);
	for (uint32_t i = 0; i < count; i++)
		(void)txn_work(&w->t, i);
	txn_commit(&w->t);
}

static void check_all(const unsigned *capabilities, uint8_t count, bool has_key)
{
	struct world w;

	is_random = false;
	for (int mode = 0; mode < 3; mode++) { /* unnamed, named, dry run */
		map_init(&seen, 1);
		ends[0] = ends[1] = 0;
		start(&w, capabilities, count, mode == 1);
		w.is_dry_run = w.t.is_dry_run = mode == 2;
		w.has_key = has_key;
		turn(&w);
		explore(&w);
		print_message("# %zu states\n", seen.count);
		assert_true(ends[0] > 0);
		assert_int_equal(ends[1] > 0, !w.is_dry_run);
		map_release(&seen);
	}
}

static void test_txn_model__invariants_hold_for_participants_that_prepare(void **state)
{
	const unsigned capabilities[] = { PREPARES, HIDES };

	(void)state;
	check_all(capabilities, 2, false);
	check_all(capabilities, 2, true);
}

static void test_txn_model__invariants_hold_with_a_last_agent(void **state)
{
	const unsigned capabilities[] = { PREPARES, AGENT };

	(void)state;
	check_all(capabilities, 2, false);
	check_all(capabilities + 1, 1, false);
}

static void test_txn_model__invariants_hold_when_one_phase_commit_is_optional(void **state)
{
	const unsigned capabilities[] = { BOTH, BOTH, AGENT, BOTH, HIDES };

	(void)state;
	check_all(capabilities, 1, false);
	check_all(capabilities, 2, false);
	check_all(capabilities + 1, 2, false);
	check_all(capabilities + 3, 2, false);
}

static void test_txn_model__invariants_hold_for_parallel_work(void **state)
{
	const unsigned capabilities[] = { BOTH, BOTH, HIDES };

	(void)state;
	joins = 1 << 1;
	for (jobs = 1; jobs <= 2; jobs++) {
		check_all(capabilities, 2, false);
		check_all(capabilities + 1, 2, false);
	}
	joins = 0;
}

/* Random walks cover transactions with too many participants for an exhaustive search. */
static void test_txn_model__invariants_hold_on_random_walks(void **state)
{
	static const unsigned kinds[] = { PREPARES, HIDES, BOTH };
	uint64_t random = unit_seed(17);

	(void)state;
	for (size_t walk = 0; walk < unit_cases(5000); walk++) {
		uint8_t count = (uint8_t)(1 + unit_below(&random, BRANCHES));
		unsigned capabilities[BRANCHES];
		bool has_key = walk % 3 == 0;
		struct world w;

		/*
		 * With a store, all participants prepare and the begin record is forced, as for
		 * HIDES.
		 */
		for (uint8_t i = 0; i < count; i++)
			capabilities[i] = has_key ? HIDES : kinds[unit_below(&random, 3)];
		if (!has_key && unit_below(&random, 4) == 0)
			capabilities[unit_below(&random, count)] = AGENT;
		joins = (uint32_t)unit_below(&random, 1 << BRANCHES);
		jobs = 1 + (uint32_t)unit_below(&random, 3);
		start(&w, capabilities, count, unit_below(&random, 2) == 0);
		w.has_key = has_key;
		turn(&w);
		is_random = true;
		for (int step = 0; step < 200 && w.t.state != TXN_ENDED; step++) {
			choices = 0;
			chosen = SIZE_MAX;
			visit_all(&w);
			if (choices == 0)
				break;
			chosen = unit_below(&random, choices);
			choices = 0;
			visit_all(&w);
			w = next;
		}
	}
}
