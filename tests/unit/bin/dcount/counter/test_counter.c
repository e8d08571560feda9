/*
 * Tests the deletion of a counter that has more idempotency keys than one request may delete.
 */
#include "bin/dcount/counter/counter.h"

#include "bin/dcount/counter/rule.h"

#include "unit/client/recipes/late_store.h"
#include "unit/open_store.h"
#include "unit/unit.h"

enum {
	IDS = 1001 /* more than one batch */
};

/* Refuse the first write as too large, and delay the deletion of the batch that follows. */
static enum store_result run_limited(struct store *s, const struct kv_program *program,
				     struct kv_reply *reply, struct err *err)
{
	struct late_store *late = (struct late_store *)s;

	if (late->fault_step != 0 || !late_is_write(program))
		return late_run(s, program, reply, err);
	late_delay(late, 1); /* the batch is read first */
	reply->error = KV_ERR_WORK_LIMIT;
	err_set(err, 0, "injected");
	return STORE_REFUSED;
}

/* Increment the counter with an idempotency key, and return the value that is reported. */
static int64_t increment(struct store *s, unsigned id)
{
	char call[16];
	const struct counter_rule rule = { .is_sum = true, .amount = 1, .call = call };
	struct counter_change change;

	(void)snprintf(call, sizeof(call), "%u", id);
	assert_int_equal(rule_apply(s, "orders", &rule, &change), EXIT_YES);
	return change.after;
}

static void test_counter__a_late_batch_does_not_delete_the_ids_of_a_new_counter(void **state)
{
	static const struct store_backend limited = { .run = run_limited };
	struct unit_dir dir = unit_dir_make_fast();
	char url[UNIT_PATH_BYTES + 16];
	struct late_store late;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	late = late_store_of(open_store(url));
	late.store.backend = &limited;
	for (unsigned id = 0; id < IDS; id++)
		assert_int_equal(increment(late.real, id), id + 1);
	assert_int_equal(counter_delete(&late.store, "orders"), EXIT_YES);
	assert_true(late.held_program.op_count > 0);
	assert_int_equal(increment(late.real, 1), 1);
	late_deliver(&late);
	assert_int_equal(increment(late.real, 1), 1);
	store_free(late.real);
	unit_dir_remove(&dir);
}

/*
 * What happens to each write in turn: t is too large, u is unavailable, l is lost before it is
 * applied, and a dot succeeds.
 */
static const char *write_faults;

static enum store_result run_faulty(struct store *s, const struct kv_program *program,
				    struct kv_reply *reply, struct err *err)
{
	char fault = '.';

	if (late_is_write(program) && write_faults[0] != '\0')
		fault = *write_faults++;
	if (fault == '.')
		return late_run(s, program, reply, err);
	err_set(err, 0, "injected");
	if (fault != 't')
		return fault == 'u' ? STORE_UNAVAILABLE : STORE_UNKNOWN;
	reply->error = KV_ERR_WORK_LIMIT;
	return STORE_REFUSED;
}

/* Fail the deletion of a counter. Return what a repeated call with its first ID then reports. */
static int64_t repeat_after_unknown_outcome(const char *faults)
{
	static const struct store_backend faulty = { .run = run_faulty };
	struct unit_dir dir = unit_dir_make_fast();
	char url[UNIT_PATH_BYTES + 16];
	struct late_store late;
	int64_t value;

	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	late = late_store_of(open_store(url));
	late.store.backend = &faulty;
	for (unsigned id = 0; id < IDS; id++)
		assert_int_equal(increment(late.real, id), id + 1);
	write_faults = faults;
	assert_int_equal(counter_delete(&late.store, "orders"), EXIT_UNKNOWN);
	value = increment(late.real, 0);
	store_free(late.real);
	unit_dir_remove(&dir);
	return value;
}

static void test_counter__a_failure_after_a_batch_is_an_unknown_outcome(void **state)
{
	(void)state;
	assert_int_equal(repeat_after_unknown_outcome("t.u"), IDS + 1);
}

static void test_counter__no_batch_is_deleted_after_a_lost_response(void **state)
{
	(void)state;
	assert_int_equal(repeat_after_unknown_outcome("lt"), 1);
}
