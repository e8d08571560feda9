/*
 * Tests what a decision log knows after restarts, compactions and failed writes.
 */
#include "bin/tpc-coord/log/decision_log.h"

#include <errno.h>
#include <ftw.h>

#include "base/mem.h"
#include "base/path.h"
#include "bin/tpc-coord/transaction/session.h"
#include "os/clock.h"
#include "os/fd.h"
#include "storage/data_directory.h"
#include "storage/wal.h"

#include "unit/full_disk.h"
#include "unit/unit.h"

static struct unit_dir dir;
static struct loop *loop;
static struct decision_log *decisions;

static void open_log(void)
{
	loop = loop_new();
	assert_int_equal(decision_log_open(&decisions, loop, dir.path, 7, NULL), 0);
}

static void close_log(void)
{
	decision_log_close(decisions);
	loop_free(loop);
}

static void reopen_log(void)
{
	close_log();
	open_log();
}

static void create_log(void)
{
	dir = unit_dir_make_fast();
	open_log();
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *walk)
{
	(void)st, (void)type, (void)walk;
	return remove(path);
}

static void remove_log(void)
{
	close_log();
	assert_int_equal(nftw(dir.path, remove_entry, 4, FTW_DEPTH | FTW_PHYS), 0);
}

static void write_record(uint16_t kind, uint64_t number, struct span body)
{
	const struct txn_log_record record = { .kind = kind, .number = number, .body = body };

	assert_int_equal(decision_log_write_blocking(decisions, &record), 0);
}

struct example {
	const char *gid;
	bool is_named, has_store, is_expired;
	uint16_t last, end; /* record kinds; an end of 0 leaves the transaction unfinished */
	enum txn_answer answer;
	enum branch_verdict verdict;
};

/* Log a transaction with one participant, and return its branch. */
static struct branch_id write_example(const struct example *e)
{
	const uint64_t number = decision_log_number(decisions);
	const struct txn_description d = { .gid = span_str(e->gid),
					   .is_named = e->is_named,
					   .epoch = number >> 32,
					   .begun_ms = e->is_expired ? 1000 : clock_wall_ms(),
					   .retain_ms = TXN_RETAIN_MS,
					   .store = span_str(e->has_store ? "local:/store" : ""),
					   .count = 1,
					   .parts = { { .name = SPAN_LITERAL("a"),
							.address = SPAN_LITERAL("exec:/a"),
							.capabilities = TXN_CAN_PREPARE } } };
	const struct txn ended = { .count = 1, .branches = { { .answer = e->answer } } };
	uint8_t room[256];
	struct wire_writer w = wire_writer(room, sizeof(room));

	txn_description_write(&w, &d);
	write_record(e->last, number, span_of(room, w.used));
	w = wire_writer(room, sizeof(room));
	txn_log_write_end(&w, d.begun_ms, &ended, 0);
	if (e->end != 0)
		write_record(e->end, number, span_of(room, w.used));
	if (e->end == TXN_RECORD_MIXED)
		write_record(TXN_LOG_FORGOTTEN, number, SPAN_LITERAL(""));
	return txn_description_branch(&d, decision_log_coordinator(decisions), 0);
}

static enum branch_verdict verdict_on(const struct branch_id *id)
{
	struct branch_origin origin;

	return decision_log_verdict(decisions, id, &origin);
}

static bool has_name(const char *gid)
{
	const struct txn_entry *t;

	assert_int_equal(decision_log_find(decisions, span_str(gid), &t, NULL), 0);
	return t != NULL;
}

/* Write enough records of an unknown transaction to cause a compaction. */
static void fill_log(void)
{
	static char filler[1 << 20];

	for (int i = 0; i < 5; i++)
		write_record(TXN_LOG_RESOLVED, 0, span_of(filler, sizeof(filler)));
}

static void count_entry(void *arg, const struct txn_entry *t)
{
	(void)t;
	++*(size_t *)arg;
}

static size_t count_commits(void)
{
	uint64_t cursor = 0;
	size_t count = 0;
	int r;

	do
		r = decision_log_scan_commits(decisions, &cursor, count_entry, &count);
	while (r == 1);
	assert_int_equal(r, 0);
	return count;
}

static void test_decision_log__verdicts_survive_restarts_and_compactions(void **state)
{
	static const struct example examples[] = {
		{ "open", .is_named = true, .last = TXN_RECORD_COMMIT,
		  .verdict = VERDICT_UNFINISHED },
		{ "commit", .last = TXN_RECORD_COMMIT, .end = TXN_RECORD_END,
		  .verdict = VERDICT_COMMITTED },
		{ "abort", .is_named = true, .last = TXN_RECORD_ABORT, .end = TXN_RECORD_END,
		  .verdict = VERDICT_ABORTED },
		{ "undecided", .is_named = true, .last = TXN_RECORD_BEGIN, .end = TXN_LOG_FORGOTTEN,
		  .verdict = VERDICT_ABORTED },
		{ "unnamed", .last = TXN_RECORD_BEGIN, .end = TXN_RECORD_END,
		  .verdict = VERDICT_PRESUMED_ABORT },
		{ "expired", .is_expired = true, .last = TXN_RECORD_ABORT, .end = TXN_RECORD_END,
		  .verdict = VERDICT_UNKNOWN },
		{ "abandoned", .last = TXN_RECORD_COMMIT, .end = TXN_LOG_FORGOTTEN,
		  .verdict = VERDICT_UNKNOWN },
		{ "in-store", .has_store = true, .last = TXN_RECORD_BEGIN, .end = TXN_LOG_FORGOTTEN,
		  .verdict = VERDICT_UNKNOWN },
		{ "heuristic", .is_named = true, .last = TXN_RECORD_ABORT, .end = TXN_RECORD_MIXED,
		  .answer = TXN_HEURISTIC_COMMIT, .verdict = VERDICT_UNKNOWN },
	};
	struct branch_id ids[ARRAY_COUNT(examples)];
	const size_t count = ARRAY_COUNT(ids);

	(void)state;
	create_log();
	for (size_t i = 0; i < count; i++)
		ids[i] = write_example(&examples[i]);
	for (int round = 0; round < 5; round++) {
		struct decision_log_health health;

		if (round % 2 == 0)
			reopen_log();
		else
			fill_log();
		for (size_t i = 0; i < count; i++) {
			assert_int_equal(verdict_on(&ids[i]), examples[i].verdict);
			assert_true(!examples[i].is_named || has_name(examples[i].gid));
		}
		assert_false(has_name("other"));
		assert_int_equal(count_commits(), 2);
		decision_log_health(decisions, &health);
		assert_int_equal(health.damaged, 0);
	}
	remove_log();
}

static void test_decision_log__only_a_transaction_consumes_an_epoch(void **state)
{
	(void)state;
	create_log();
	assert_int_equal(decision_log_coordinator(decisions) >> 32, 7);
	assert_int_equal(decision_log_number(decisions), 1ULL << 32 | 1);
	decision_log_leave_epoch(decisions, 0);
	assert_int_equal(decision_log_number(decisions), 1ULL << 32 | 2);
	assert_int_equal(decision_log_last_number(decisions), 1ULL << 32 | 2);
	reopen_log();
	reopen_log();
	assert_int_equal(decision_log_epoch(decisions), 2);
	assert_int_equal(decision_log_number(decisions), 2ULL << 32 | 1);
	decision_log_leave_epoch(decisions, 2);
	assert_int_equal(decision_log_number(decisions), 3ULL << 32 | 1);
	remove_log();
}

static void test_decision_log__a_stale_or_damaged_log_presumes_no_abort(void **state)
{
	struct branch_id id = { .epoch = 1,
				.begun_s = clock_wall_ms() / 1000,
				.expires_s = UINT32_MAX,
				.gid = SPAN_LITERAL("t") };
	uint64_t number;

	(void)state;
	create_log();
	number = decision_log_number(decisions);
	write_record(TXN_RECORD_COMMIT, number, SPAN_LITERAL("damaged"));
	assert_int_equal(verdict_on(&id), VERDICT_UNKNOWN);
	write_record(TXN_LOG_FORGOTTEN, number, SPAN_LITERAL(""));
	assert_int_equal(verdict_on(&id), VERDICT_UNKNOWN);
	id.epoch = 2;
	assert_int_equal(verdict_on(&id), VERDICT_PRESUMED_ABORT);
	decision_log_set_stale(decisions, true);
	reopen_log();
	assert_int_equal(verdict_on(&id), VERDICT_UNKNOWN);
	decision_log_set_stale(decisions, false);
	reopen_log();
	assert_int_equal(verdict_on(&id), VERDICT_UNKNOWN);
	id.begun_s = clock_wall_ms() / 1000 + 1;
	assert_int_equal(verdict_on(&id), VERDICT_PRESUMED_ABORT);
	remove_log();
}

static void skip_record(void *arg, const struct wal_record *record)
{
	(void)arg, (void)record;
}

/* Append the shorter state record of 1.0.0-rc.12 to the log, which must be closed. */
static void write_old_state(uint64_t horizon_s)
{
	char *path = path_join(span_str(dir.path), SPAN_LITERAL("log"));
	struct wal_config config = { .dir = path,
				     .segment_bytes = 1 << 20,
				     .was_begun = true,
				     .is_resumed = true,
				     .replay = skip_record };
	uint8_t room[49] = {};
	struct wire_writer w = wire_writer(room + 33, 8);
	struct wal_record record = { .type = WAL_STATE, .body = span_of(room, sizeof(room)) };
	struct data_directory directory = { .lock_fd = -1 };
	struct wal_report report;
	struct wal *wal;

	wire_put_u64(&w, horizon_s);
	assert_int_equal(data_directory_peek(&directory, dir.path, NULL), 0);
	config.seed = directory.secret;
	assert_int_equal(wal_open(&wal, &config, &report, NULL), 0);
	assert_int_equal(wal_append(wal, &record, 1), 0);
	wal_close(wal);
	data_directory_release(&directory);
	mem_free(path);
}

static void test_decision_log__a_gap_that_an_older_release_has_noted_counts(void **state)
{
	const uint64_t gap_s = clock_wall_ms() / 1000 - 86400;
	struct branch_id id = { .epoch = 1, .expires_s = UINT32_MAX, .gid = SPAN_LITERAL("t") };

	(void)state;
	create_log();
	close_log();
	write_old_state(gap_s + TXN_RETAIN_MS / 1000);
	open_log();
	reopen_log();
	id.begun_s = gap_s;
	assert_int_equal(verdict_on(&id), VERDICT_UNKNOWN);
	id.begun_s++;
	assert_int_equal(verdict_on(&id), VERDICT_PRESUMED_ABORT);
	remove_log();
}

/* This happens if the earlier records of the transaction were lost. */
static void test_decision_log__the_end_of_an_unknown_transaction_is_ignored(void **state)
{
	(void)state;
	create_log();
	write_record(TXN_RECORD_END, decision_log_number(decisions), SPAN_LITERAL(""));
	write_record(TXN_RECORD_MIXED, decision_log_number(decisions), SPAN_LITERAL(""));
	reopen_log();
	assert_null(txn_table_first(decision_log_table(decisions)));
	assert_int_equal(count_commits(), 0);
	remove_log();
}

static void store_result(void *arg, enum decision_log_result result)
{
	*(enum decision_log_result *)arg = result;
	loop_stop(loop);
}

static enum decision_log_result try_write(void)
{
	const struct txn_log_record record = { .kind = TXN_LOG_FORGOTTEN };
	enum decision_log_result result;

	decision_log_write(decisions, &record, store_result, &result);
	loop_run(loop);
	return result;
}

static void test_decision_log__a_failed_write_or_sync_is_never_reported_as_durable(void **state)
{
	(void)state;
	/* Fail the record, the copy of its header, and the sync. */
	for (uint64_t failing = 1; failing <= 3; failing++) {
		create_log();
		assert_int_equal(try_write(), DECISION_LOG_DURABLE);
		full_disk_at_call(failing);
		assert_int_equal(try_write(), DECISION_LOG_UNKNOWN);
		full_disk_at_call(0);
		assert_int_equal(try_write(), DECISION_LOG_NOT_WRITTEN);
		assert_int_equal(decision_log_error(decisions), -ENOSPC);
		remove_log();
	}
}

static bool has_file(const char *name)
{
	char *path = unit_path(&dir, name);
	bool exists = access(path, F_OK) == 0;

	free(path);
	return exists;
}

static void test_decision_log__a_compaction_archives_commits_and_deletes_old_files(void **state)
{
	(void)state;
	create_log();
	write_example(&(struct example){ "t", .last = TXN_RECORD_COMMIT, .end = TXN_RECORD_END });
	reopen_log();
	assert_int_equal(try_write(), DECISION_LOG_DURABLE);
	assert_false(has_file("archive.0"));
	assert_true(has_file("log/0000000000000001.wal"));
	fill_log();
	reopen_log();
	assert_true(has_file("archive.0"));
	assert_false(has_file("log/0000000000000001.wal"));
	remove_log();
}

static void test_decision_log__a_damaged_transaction_prevents_compaction(void **state)
{
	(void)state;
	create_log();
	write_record(TXN_RECORD_COMMIT, decision_log_number(decisions), SPAN_LITERAL("damaged"));
	fill_log();
	reopen_log();
	assert_true(has_file("log/0000000000000001.wal"));
	remove_log();
}

/* Wait for any sync in progress, and return the number of syncs since the log was opened. */
static uint64_t count_syncs(void)
{
	loop_stop(loop);
	loop_run(loop);
	return metrics_histogram_count(decision_log_syncs(decisions));
}

static void test_decision_log__an_unforced_record_is_synced_only_in_a_new_file(void **state)
{
	static char large[(1 << 20) - 500]; /* fills a file, but starts no compaction */
	struct txn_log_record record = { .kind = TXN_LOG_RESOLVED };

	(void)state;
	create_log();
	decision_log_write(decisions, &record, NULL, NULL);
	assert_int_equal(count_syncs(), 0);
	record.body = span_of(large, sizeof(large));
	decision_log_write(decisions, &record, NULL, NULL);
	assert_int_equal(count_syncs(), 1);
	remove_log();
}

static void test_decision_log__opening_syncs_only_if_a_transaction_is_unfinished(void **state)
{
	(void)state;
	create_log();
	write_example(&(struct example){ "a", .last = TXN_RECORD_COMMIT, .end = TXN_RECORD_END });
	reopen_log();
	assert_int_equal(count_syncs(), 0);
	write_example(&(struct example){ "b", .last = TXN_RECORD_COMMIT });
	reopen_log();
	assert_int_equal(count_syncs(), 1);
	remove_log();
}

/* --- A model of names that are used for several attempts. */

enum {
	NAMES = 6,
	HISTORY_STEPS = 80,
	FILLER_BYTES = 700 << 10 /* two fillers often cause a compaction, and start a segment */
};

/* The latest attempt with one name. */
struct attempt {
	char gid[2];
	uint64_t number; /* 0 if there has been none */
	bool is_running, is_committed;
};

static void write_unforced(uint16_t kind, uint64_t number, struct span body)
{
	const struct txn_log_record record = { .kind = kind, .number = number, .body = body };

	decision_log_write(decisions, &record, NULL, NULL);
}

static void write_description(const struct attempt *a, enum txn_record kind)
{
	const struct txn_description d = { .gid = span_str(a->gid),
					   .is_named = true,
					   .is_repeatable = true,
					   .epoch = a->number >> 32,
					   .begun_ms = clock_wall_ms(),
					   .retain_ms = TXN_RETAIN_MS,
					   .count = 1,
					   .parts = { { .name = SPAN_LITERAL("a"),
							.address = SPAN_LITERAL("exec:/a"),
							.capabilities = TXN_CAN_PREPARE } } };
	uint8_t room[256];
	struct wire_writer w = wire_writer(room, sizeof(room));

	txn_description_write(&w, &d);
	write_unforced((uint16_t)kind, a->number, span_of(room, w.used));
}

/* Begin or end an attempt. An operator makes half of the decisions, as `tpc-coord resolve` does. */
static void advance_attempt(struct attempt *a, uint64_t *random)
{
	static const struct txn ended = { .count = 1 };
	uint8_t room[32];
	struct wire_writer w = wire_writer(room, sizeof(room));

	if (a->is_committed)
		return;
	if (!a->is_running) {
		a->is_running = true;
		a->number = decision_log_number(decisions);
		write_description(a, TXN_RECORD_BEGIN);
		return;
	}
	a->is_running = false;
	a->is_committed = unit_below(random, 3) == 0;
	if (unit_below(random, 2) == 0)
		write_unforced(TXN_LOG_RESOLVED, a->number, SPAN_LITERAL("reason"));
	write_description(a, a->is_committed ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT);
	txn_log_write_end(&w, clock_wall_ms(), &ended, a->is_committed ? 0 : TXN_END_RELEASED);
	write_unforced(TXN_RECORD_END, a->number, span_of(room, w.used));
}

static void check_owner(const struct attempt *a)
{
	const struct txn_entry *t;

	assert_int_equal(decision_log_find(decisions, span_str(a->gid), &t, NULL), 0);
	assert_int_equal(t == NULL ? 0 : t->number, a->number);
	if (t == NULL)
		return;
	assert_int_equal(t->is_ended, !a->is_running);
	assert_int_equal(t->is_released, !a->is_running && !a->is_committed);
}

/* Fillers of random sizes move the boundaries of the segments between the attempts. */
static void check_history(uint64_t *random)
{
	static char filler[FILLER_BYTES];
	struct attempt attempts[NAMES];

	for (size_t i = 0; i < NAMES; i++)
		attempts[i] = (struct attempt){ .gid = { (char)('a' + i) } };
	create_log();
	for (int step = 0; step < HISTORY_STEPS; step++) {
		const uint64_t event = unit_below(random, 8);

		if (event < 2)
			write_record(TXN_LOG_RESOLVED, 0,
				     span_of(filler, unit_below(random, sizeof(filler))));
		else if (event == 2)
			reopen_log();
		else
			advance_attempt(&attempts[unit_below(random, NAMES)], random);
		(void)count_syncs(); /* lets a compaction finish */
		for (size_t i = 0; i < NAMES; i++)
			check_owner(&attempts[i]);
	}
	remove_log();
}

static void test_decision_log__the_latest_attempt_owns_a_name_in_random_histories(void **state)
{
	uint64_t random = unit_seed(6);

	(void)state;
	for (size_t i = 0; i < unit_cases(20); i++)
		check_history(&random);
}

/* The abort record of "first" starts a compaction, which frees the entry that follows it. */
static void test_decision_log__a_compaction_does_not_disturb_a_session_that_is_opening(void **state)
{
	static const struct example examples[] = {
		{ "first", .last = TXN_RECORD_BEGIN },
		{ "expired", .is_expired = true, .last = TXN_RECORD_ABORT, .end = TXN_RECORD_MIXED,
		  .answer = TXN_HEURISTIC_COMMIT },
		{ "last", .last = TXN_RECORD_BEGIN },
	};
	static char filler[1 << 20];
	char path[sizeof(dir.path) + 2];
	struct session *session;

	(void)state;
	dir = unit_dir_make_fast();
	(void)snprintf(path, sizeof(path), "%s/0", dir.path);
	memset(filler, 'x', sizeof(filler));
	loop = loop_new();
	assert_int_equal(decision_log_open(&decisions, loop, path, 7, NULL), 0);
	(void)write_example(&examples[0]);
	/* This record survives its compaction, which postpones the next one until a restart. */
	write_record(TXN_LOG_RESOLVED, decision_log_last_number(decisions),
		     span_of(filler, sizeof(filler)));
	(void)write_example(&examples[1]);
	(void)write_example(&examples[2]);
	write_record(TXN_LOG_RESOLVED, 0, span_of(filler, sizeof(filler)));
	decision_log_close(decisions);
	decisions = NULL;
	assert_int_equal(session_open(&session, &(struct session_options){ .log = dir.path }), 0);
	assert_non_null(session_find_restored(session, "last"));
	session_close(session);
	remove_log();
}

static void test_decision_log__closing_syncs_an_epoch_that_no_other_sync_has_covered(void **state)
{
	(void)state;
	create_log();
	(void)decision_log_number(decisions);
	full_disk_at_call(1);
	close_log();
	assert_int_equal(full_disk_calls_left, 0);
	open_log();
	remove_log();
}
