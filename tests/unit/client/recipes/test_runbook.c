/*
 * Tests of the steps of a run when responses are lost, and when another call takes the run over.
 */
#include "client/recipes/runbook.h"

#include <limits.h>

#include "client/open/store_open.h"
#include "unit/client/recipes/lossy_store.h"
#include "unit/unit.h"

struct world {
	struct unit_dir dir;
	struct lossy lossy;
	struct runbook own, other;
	struct lease lease;
};

static void claim(struct world *w, struct runbook *b)
{
	bool is_ours = false;

	assert_int_equal(lease_grant(&w->lease, w->lossy.file, 3600, NULL), STORE_DONE);
	assert_int_equal(request_record_read(&b->run, false), STORE_DONE);
	assert_int_equal(request_record_start(&b->run, 1, &w->lease, &is_ours), STORE_DONE);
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
	runbook_init(&w->own, &w->lossy.store, "key");
	runbook_init(&w->other, w->lossy.file, "key");
	claim(w, &w->own);
}

static void close_world(struct world *w)
{
	runbook_release(&w->own);
	runbook_release(&w->other);
	store_free(w->lossy.file);
	unit_dir_remove(&w->dir);
}

static struct runbook_step *begin(struct world *w, const char *path)
{
	struct runbook_step *step = runbook_add(&w->own, span_str(path));

	runbook_begin_event(&w->own, step, STEP_EVENT_ATTEMPT, 1);
	return step;
}

static enum runbook_outcome save(struct world *w, struct runbook_step *step)
{
	enum runbook_outcome outcome;

	assert_int_equal(runbook_write(&w->own, step, (struct runbook_change){ 0 }, &outcome),
			 STORE_DONE);
	return outcome;
}

static void end(struct world *w, struct runbook_step *step, enum step_state state)
{
	runbook_end_event(&w->own, step, state, state != STEP_DONE);
	assert_int_equal(save(w, step), RUNBOOK_WRITTEN);
}

/* Return the state of a step as another client would see it. */
static enum step_state state_of(struct world *w, const char *path)
{
	assert_int_equal(request_record_read(&w->other.run, false), STORE_DONE);
	assert_int_equal(runbook_load(&w->other), STORE_DONE);
	return runbook_add(&w->other, span_str(path))->record.state;
}

static void test_runbook__a_write_with_an_unknown_outcome_can_be_repeated(void **state)
{
	(void)state;
	for (int is_late = 0; is_late < 2; is_late++) {
		enum runbook_outcome outcome;
		struct runbook_step *step;
		struct world w;

		open_world(&w);
		step = begin(&w, "a");
		w.lossy.is_late = is_late;
		w.lossy.losses = UINT_MAX;
		assert_int_equal(
			runbook_write(&w.own, step, (struct runbook_change){ 0 }, &outcome),
			STORE_UNKNOWN);
		w.lossy.losses = 0;
		assert_int_equal(save(&w, step), RUNBOOK_WRITTEN);
		end(&w, step, STEP_DONE);
		assert_int_equal(state_of(&w, "a"), STEP_DONE);
		close_world(&w);
	}
}

static void test_runbook__a_step_runs_only_as_long_as_the_call_that_started_it(void **state)
{
	struct world w;

	(void)state;
	open_world(&w);
	assert_int_equal(save(&w, begin(&w, "a")), RUNBOOK_WRITTEN);
	assert_int_equal(state_of(&w, "a"), STEP_RUNNING);
	assert_int_equal(store_lease_revoke(w.lossy.file, w.lease.id, NULL), STORE_DONE);
	assert_int_equal(state_of(&w, "a"), STEP_CRASHED);
	claim(&w, &w.other);
	assert_int_equal(state_of(&w, "a"), STEP_CRASHED);
	assert_int_equal(save(&w, begin(&w, "b")), RUNBOOK_RUN_CHANGED);
	assert_int_equal(state_of(&w, "b"), STEP_NONE);
	close_world(&w);
}

static void test_runbook__a_rollback_reverses_the_order_of_completion(void **state)
{
	struct runbook_step *slow, *fast;
	bool is_ours;
	struct world w;

	(void)state;
	open_world(&w);
	end(&w, begin(&w, "kept"), STEP_DONE);
	slow = begin(&w, "slow");
	end(&w, begin(&w, "slow/inner"), STEP_DONE);
	fast = begin(&w, "fast");
	end(&w, fast, STEP_DONE);
	end(&w, slow, STEP_DONE);
	end(&w, begin(&w, "bad"), STEP_FAILED);
	assert_null(runbook_next_undo(&w.own));
	fast->record.state = STEP_UNDOING;
	assert_ptr_equal(runbook_next_undo(&w.own), slow);
	assert_int_equal(runbook_finish_undo(&w.own, slow, &is_ours), STORE_DONE);
	assert_ptr_equal(runbook_next_undo(&w.own), fast);
	assert_int_equal(runbook_finish_undo(&w.own, fast, &is_ours), STORE_DONE);
	assert_int_equal(state_of(&w, "slow/inner"), STEP_UNDONE);
	assert_int_equal(state_of(&w, "kept"), STEP_DONE);
	assert_null(runbook_current(&w.other));
	close_world(&w);
}
