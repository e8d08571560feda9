/*
 * Tests of a change to a counter that another client changes at the same time.
 */
#include "bin/dcount/counter/rule.h"

#include <time.h>

#include "base/array.h"
#include "client/backend.h"
#include "bin/dcount/counter/counter.h"
#include "unit/open_store.h"
#include "unit/unit.h"

enum {
	RIVAL_CHANGES = 20
};

static const struct counter_rule increment = { .is_sum = true, .amount = 1 };

/* The other client, which increments the counter after the first read and during every sleep. */
static struct {
	struct store *store;
	unsigned changes_left;
} rival;

static void run_rival(void)
{
	struct counter_change change;

	if (rival.changes_left == 0)
		return;
	rival.changes_left--;
	assert_int_equal(rule_apply(rival.store, "visits", &increment, &change), EXIT_YES);
}

/* This definition overrides the one in the C library. */
int clock_nanosleep(clockid_t clock, int flags, const struct timespec *time, struct timespec *left)
{
	(void)clock;
	(void)flags;
	(void)time;
	(void)left;
	run_rival();
	return 0;
}

static enum store_result contended_run(struct store *s, const struct kv_program *program,
				       struct kv_reply *reply, struct err *err)
{
	(void)s;
	if (program->compare_count > 0 && rival.changes_left == RIVAL_CHANGES)
		run_rival();
	return store_run(rival.store, program, reply, err);
}

static void test_rule__one_lost_race_does_not_starve_a_change(void **state)
{
	static const struct store_backend backend = { .run = contended_run };
	struct store contended = { .backend = &backend };
	struct unit_dir dir = unit_dir_make();
	char url[UNIT_PATH_BYTES + 16];
	struct counter_change change;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	rival.store = open_store(url);
	rival.changes_left = RIVAL_CHANGES;
	assert_int_equal(rule_apply(&contended, "visits", &increment, &change), EXIT_YES);
	rival.changes_left = 0;
	store_free(rival.store);
	unit_dir_remove(&dir);
	assert_int_equal(change.after, 2);
}

/* What the other client does just before the next conditional write. */
static struct kv_op interference;
static bool has_interference;

static enum store_result disturbed_run(struct store *s, const struct kv_program *program,
				       struct kv_reply *reply, struct err *err)
{
	(void)s;
	if (program->compare_count > 0 && has_interference) {
		assert_int_equal(store_run_op(rival.store, interference, reply, err), STORE_DONE);
		has_interference = false;
	}
	return store_run(rival.store, program, reply, err);
}

/* Return the operation that writes a value, or that deletes the key if value is NULL. */
static struct kv_op write_op(struct span key, const char *value)
{
	if (value == NULL)
		return (struct kv_op){ .type = KV_OP_DELETE, .del.keys.key = key };
	return (struct kv_op){ .type = KV_OP_PUT, .put = { .key = key, .value = span_str(value) } };
}

/* The counter is 2: its main key and a newer shard are both 1. */
static void test_rule__a_change_takes_a_write_after_its_read_into_account(void **state)
{
	static const struct store_backend backend = { .run = disturbed_run };
	enum {
		MAIN,
		SHARD,
		NEW_SHARD,
		CALL
	};
	const struct counter_rule with_id = { .is_sum = true, .amount = 1, .call = "id" };
	const struct counter_rule limit = {
		.is_sum = true, .amount = 1, .has_most = true, .most = 3
	};
	const struct counter_rule swap = { .amount = 9, .has_expected = true, .expected = 2 };
	const struct {
		const struct counter_rule *rule;
		const char *value;
		int key;
		enum exit_code code;
		int64_t after;
	} cases[] = {
		{ &increment, "5", MAIN, EXIT_YES, 7 },
		{ &limit, "1", NEW_SHARD, EXIT_NO, 0 },
		{ &swap, NULL, SHARD, EXIT_NO, 0 },
		{ &with_id, "8", CALL, EXIT_YES, 8 },
		{ &increment, "text", MAIN, EXIT_MALFORMED, 0 },
		{ &with_id, "text", CALL, EXIT_MALFORMED, 0 },
		{ &increment, "text", SHARD, EXIT_UNKNOWN, 0 }, /* applied, but without a sum */
	};
	struct buf keys[] = { BUF_INIT(100), BUF_INIT(100), BUF_INIT(100), BUF_INIT(100) };
	struct kv_reply reply;

	(void)state;
	kv_reply_init(&reply);
	for (unsigned key = MAIN; key < CALL; key++)
		counter_key(&keys[key], "c", key);
	buf_add(&keys[CALL], SPAN_LITERAL(COUNTER_CALL_PREFIX "c\0id"));
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		const struct kv_op op = write_op(buf_span(&keys[cases[i].key]), cases[i].value);
		struct store disturbed = { .backend = &backend };
		struct unit_dir dir = unit_dir_make();
		char url[UNIT_PATH_BYTES + 16];
		struct counter_change change;

		(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
		rival.store = open_store(url);
		for (int key = MAIN; key <= SHARD; key++)
			assert_int_equal(store_run_op(rival.store,
						      write_op(buf_span(&keys[key]), "1"), &reply,
						      NULL),
					 STORE_DONE);
		interference = op;
		has_interference = true;
		assert_int_equal(rule_apply(&disturbed, "c", cases[i].rule, &change),
				 cases[i].code);
		if (cases[i].code == EXIT_YES)
			assert_int_equal(change.after, cases[i].after);
		store_free(rival.store);
		unit_dir_remove(&dir);
	}
	for (size_t i = 0; i < ARRAY_COUNT(keys); i++)
		buf_release(&keys[i]);
	kv_reply_release(&reply);
}
