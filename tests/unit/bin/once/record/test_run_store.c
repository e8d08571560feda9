/*
 * Tests of the steps of a run when responses are lost, and when another call takes the run over.
 */
#include "bin/once/record/run_store.h"

#include <limits.h>

#include "client/open/store_open.h"
#include "bin/once/record/repair.h"
#include "unit/client/recipes/lossy_store.h"
#include "unit/unit.h"

struct world {
	struct unit_dir dir;
	struct lossy lossy;
	struct once_run own, other;
	struct lease lease;
};

static void claim(struct world *w, struct once_run *run)
{
	bool is_ours = false;

	assert_int_equal(lease_grant(&w->lease, w->lossy.file, STORE_NOBODY, 3600, NULL),
			 STORE_DONE);
	assert_int_equal(request_record_read(&run->record, false), STORE_DONE);
	assert_int_equal(request_record_start(&run->record, 1, &w->lease, &is_ours), STORE_DONE);
	assert_true(is_ours);
}

static void open_world(struct world *w)
{
	char url[UNIT_PATH_BYTES + 16];
	struct err err;

	*w = (struct world){ .dir = unit_dir_make(), .lossy.store.backend = &lossy_backend };
	(void)snprintf(url, sizeof(url), "local:%s/store.db", w->dir.path);
	if (store_open(&w->lossy.file, url, 60000, &err) < 0)
		fail_msg("%s", err.text);
	once_run_init(&w->own, NULL, &w->lossy.store, "key");
	once_run_init(&w->other, NULL, w->lossy.file, "key");
	claim(w, &w->own);
}

static void close_world(struct world *w)
{
	once_run_release(&w->own);
	once_run_release(&w->other);
	store_free(w->lossy.file);
	unit_dir_remove(&w->dir);
}

static uint32_t arrive(struct world *w, const char *path, bool is_manual)
{
	const struct step_arrival arrival = { .definition.group = 2, .is_manual = is_manual };
	uint32_t step = once_run_add(&w->own, span_str(path));

	assert_int_not_equal(runbook_arrive(&w->own.rules, step, &arrival).action, RUNBOOK_STOP);
	runbook_written(&w->own.rules);
	once_run_begin_event(&w->own, step, STEP_EVENT_ATTEMPT, 1);
	return step;
}

static enum write_outcome save(struct world *w, uint32_t step)
{
	enum write_outcome outcome;

	assert_int_equal(run_store_write(&w->own, step, (struct step_change){ 0 }, &outcome),
			 STORE_DONE);
	return outcome;
}

/* Return the state of a step as another client would see it. */
static enum step_state state_of(struct world *w, const char *path)
{
	assert_int_equal(request_record_read(&w->other.record, false), STORE_DONE);
	assert_int_equal(run_store_load(&w->other), STORE_DONE);
	return once_run_record(&w->other, once_run_find(&w->other, span_str(path)))->state;
}

static void test_run_store__a_write_with_an_unknown_outcome_can_be_repeated(void **state)
{
	(void)state;
	for (int is_late = 0; is_late < 2; is_late++) {
		enum write_outcome outcome;
		uint32_t step;
		struct world w;

		open_world(&w);
		step = arrive(&w, "a", false);
		w.lossy.is_late = is_late;
		w.lossy.losses = UINT_MAX;
		assert_int_equal(run_store_write(&w.own, step, (struct step_change){ 0 }, &outcome),
				 STORE_UNKNOWN);
		w.lossy.losses = 0;
		assert_int_equal(save(&w, step), WRITE_DONE);
		(void)runbook_end(&w.own.rules, step, STEP_SUCCEEDED, 0);
		assert_int_equal(save(&w, step), WRITE_DONE);
		assert_int_equal(state_of(&w, "a"), STEP_DONE);
		close_world(&w);
	}
}

static void test_run_store__a_step_that_a_failover_has_lost_can_be_written(void **state)
{
	const struct kv_op loss = { .type = KV_OP_DELETE,
				    .del.keys.key = span_str(ONCE_STEP_PREFIX "key\ta") };

	(void)state;
	for (int is_manual = 0; is_manual < 2; is_manual++) {
		uint32_t step;
		struct world w;

		open_world(&w);
		step = arrive(&w, "a", is_manual);
		assert_int_equal(save(&w, step), WRITE_DONE);
		assert_int_equal(store_run_op(w.lossy.file, loss, &w.other.reply, NULL),
				 STORE_DONE);
		assert_int_equal(save(&w, step), WRITE_DONE);
		assert_int_equal(state_of(&w, "a"), is_manual ? STEP_WAITING : STEP_RUNNING);
		close_world(&w);
	}
}

static void test_run_store__a_step_runs_only_as_long_as_the_call_that_started_it(void **state)
{
	struct world w;

	(void)state;
	open_world(&w);
	assert_int_equal(save(&w, arrive(&w, "a", false)), WRITE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_RUNNING);
	assert_int_equal(store_lease_revoke(w.lossy.file, w.lease.id, NULL), STORE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_CRASHED);
	claim(&w, &w.other);
	assert_int_equal(state_of(&w, "a"), STEP_CRASHED);
	assert_int_equal(save(&w, arrive(&w, "b", false)), WRITE_RUN_CHANGED);
	assert_int_equal(state_of(&w, "b"), STEP_NEW);
	close_world(&w);
}

static void test_run_store__a_call_does_not_overwrite_the_mark_of_a_waiting_step(void **state)
{
	struct world w;
	uint32_t step;

	(void)state;
	open_world(&w);
	step = arrive(&w, "a", true);
	assert_int_equal(save(&w, step), WRITE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_WAITING);
	assert_int_equal(runbook_mark(&w.other.rules, step, true).action, RUNBOOK_PROCEED);
	assert_int_equal(run_repair_mark(&w.other, step, "approved", NULL), EXIT_YES);
	assert_int_equal(save(&w, step), WRITE_STEP_CHANGED);
	assert_int_equal(state_of(&w, "a"), STEP_DONE);
	close_world(&w);
}

static void test_run_store__a_mark_takes_the_run_from_a_call_that_seems_dead(void **state)
{
	struct world w;
	uint32_t step;

	(void)state;
	open_world(&w);
	step = arrive(&w, "a", false);
	assert_int_equal(save(&w, step), WRITE_DONE);
	assert_int_equal(store_lease_revoke(w.lossy.file, w.lease.id, NULL), STORE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_CRASHED);
	assert_int_equal(runbook_mark(&w.other.rules, step, false).action, RUNBOOK_PROCEED);
	assert_int_equal(run_repair_mark(&w.other, step, "checked", NULL), EXIT_YES);
	assert_int_equal(save(&w, step), WRITE_RUN_CHANGED);
	close_world(&w);
}

static void test_run_store__a_mark_does_not_overwrite_a_step_that_has_changed(void **state)
{
	struct world w;
	uint32_t step;

	(void)state;
	open_world(&w);
	step = arrive(&w, "a", true);
	assert_int_equal(save(&w, step), WRITE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_WAITING);
	once_run_begin_event(&w.own, step, STEP_EVENT_ATTEMPT, 2);
	assert_int_equal(save(&w, step), WRITE_DONE);
	assert_int_equal(runbook_mark(&w.other.rules, step, true).action, RUNBOOK_PROCEED);
	assert_int_equal(run_repair_mark(&w.other, step, "approved", NULL), EXIT_RETRY);
	close_world(&w);
}
