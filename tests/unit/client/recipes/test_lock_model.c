/*
 * A model of dlock's uses of a store, which runs the real recipes and verbs on a local store.
 *
 * Each history is run once for every request that can fail, every way in which it can fail, and
 * every later step at which a delayed request can arrive. The history then compares the results
 * that the client got with the contents of the store.
 */
#include "base/mem.h"
#include "client/recipes/lock_attempt.h"
#include "bin/dlock/lock/detached.h"
#include "bin/dlock/lock/lock_break.h"

#include "unit/client/recipes/late_store.h"
#include "unit/fake_clock.h"
#include "unit/open_store.h"
#include "unit/unit.h"

enum {
	TTL_S = 600,
	RETRY_STEPS = 3 /* a fault can add this many steps to a history */
};

struct world {
	struct late_store late;
	char name[32]; /* of the lock; each run has its own */
};

/* What the store says about the lock. */
struct truth {
	uint64_t kept_token; /* the holder that `dlock acquire` has left, or 0 */
	size_t failures;
};

typedef void history_fn(struct world *w);

static void require(const struct world *w, bool is_true, const char *promise)
{
	if (!is_true)
		fail_msg("broken promise: %s (fault %d in step %u, delivery before step %u)",
			 promise, (int)w->late.fault, w->late.fault_step, w->late.delivery_step);
}

static struct truth read_truth(const struct world *w)
{
	struct truth truth = { 0 };
	struct lock_entry *entries;
	struct kv_reply reply;
	size_t count;

	kv_reply_init(&reply);
	assert_int_equal(lock_queue_read(w->late.real, w->name, &reply, &entries, &count, NULL),
			 STORE_DONE);
	for (size_t i = 0; i < count; i++) {
		if (entries[i].has_failed)
			truth.failures++;
		else if (entries[i].kind == LOCK_KEPT)
			truth.kept_token = entries[i].token;
	}
	mem_free(entries);
	kv_reply_release(&reply);
	return truth;
}

static struct lock_attempt attempt_of(const struct world *w, struct store *s)
{
	return (struct lock_attempt){ .store = s,
				      .options = { .name = w->name, .command = "", .ttl_s = TTL_S },
				      .kept_s = TTL_S };
}

static struct lock_attempt slot_attempt_of(const struct world *w, struct store *s)
{
	struct lock_attempt attempt = attempt_of(w, s);

	attempt.options.mode = LOCK_SLOTS;
	attempt.options.slots = 1;
	attempt.options.stops_on_failure = true;
	return attempt;
}

static bool take(struct lock_attempt attempt, struct lock *l)
{
	struct err err;

	return lock_attempt_step(&attempt, l, &err) == LOCK_ATTEMPT_HELD;
}

/* Leave the lock, and let the lease expire in case its revocation has failed. */
static void leave(struct world *w, struct lock *l)
{
	uint64_t lease = l->lease.id;

	(void)lock_leave(l, NULL);
	if (lease != 0)
		(void)store_lease_revoke(w->late.real, lease, NULL);
}

static uint64_t acquire_without_faults(struct world *w)
{
	struct lock_attempt attempt = attempt_of(w, w->late.real);
	uint64_t token;

	assert_int_equal(detached_acquire(&attempt, &token), EXIT_YES);
	return token;
}

static enum exit_code break_lock(struct world *w)
{
	return lock_break(&w->late.store, w->name, 0, TIMEOUT_MS);
}

/* --- Histories. */

static void acquire(struct world *w)
{
	struct lock_attempt attempt = attempt_of(w, &w->late.store);
	uint64_t token = 0;
	enum exit_code code = detached_acquire(&attempt, &token);

	late_deliver(&w->late);
	if (code == EXIT_YES)
		require(w, read_truth(w).kept_token == token, "the printed token holds the lock");
	else if (code != EXIT_UNKNOWN)
		require(w, read_truth(w).kept_token == 0, "a failed acquire keeps no lock");
}

static void check_removal(struct world *w, enum exit_code code)
{
	uint64_t successor = 0;

	if (code == EXIT_YES) {
		require(w, read_truth(w).kept_token == 0, "a success has freed the lock");
		successor = acquire_without_faults(w);
	}
	late_deliver(&w->late);
	if (code == EXIT_YES)
		require(w, read_truth(w).kept_token == successor, "the successor keeps the lock");
	else if (code != EXIT_UNKNOWN)
		require(w, read_truth(w).kept_token != 0, "a failure has changed nothing");
}

static void release(struct world *w)
{
	check_removal(w, detached_release(&w->late.store, w->name, acquire_without_faults(w)));
}

static void break_kept_lock(struct world *w)
{
	(void)acquire_without_faults(w);
	check_removal(w, break_lock(w));
}

static void succeed_in_slot(struct world *w)
{
	bool is_warned = false;
	struct lock l;

	if (take(slot_attempt_of(w, &w->late.store), &l))
		is_warned = lock_remove_marker(&l, NULL) != STORE_DONE;
	leave(w, &l);
	late_deliver(&w->late);
	if (!is_warned)
		require(w, read_truth(w).failures == 0, "only a failed command halts the lock");
}

static void fail_in_slot_and_clear(struct world *w)
{
	enum exit_code code;
	struct lock l;

	assert_true(take(slot_attempt_of(w, w->late.real), &l));
	l.store = &w->late.store;
	(void)lock_confirm_marker(&l, NULL);
	leave(w, &l);
	require(w, read_truth(w).failures == 1, "a failed command halts the lock");
	code = break_lock(w);
	late_deliver(&w->late);
	if (code == EXIT_YES)
		require(w, read_truth(w).failures == 0, "a failure stays cleared");
	else if (code != EXIT_UNKNOWN)
		require(w, read_truth(w).failures == 1, "a failed break has changed nothing");
}

/* --- The search. */

/* Run a history with the fault that `plan` describes, and return the number of its steps. */
static unsigned run_once(history_fn *history, struct late_store plan)
{
	static unsigned runs;
	struct world w = { .late = plan };

	(void)snprintf(w.name, sizeof(w.name), "lock%u", runs++);
	history(&w);
	return w.late.step;
}

static void search(history_fn *history)
{
	struct unit_dir dir = unit_dir_make_fast();
	char url[UNIT_PATH_BYTES + 16];
	struct late_store plan;
	unsigned steps;

	fake_clock_start();
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	plan = late_store_of(open_store(url));
	steps = run_once(history, plan);
	for (plan.fault_step = 1; plan.fault_step <= steps; plan.fault_step++) {
		plan.fault = LATE_REFUSED;
		(void)run_once(history, plan);
		plan.fault = LATE_UNANSWERED;
		(void)run_once(history, plan);
		plan.fault = LATE_DELAYED;
		for (plan.delivery_step = plan.fault_step + 1;
		     plan.delivery_step <= steps + RETRY_STEPS; plan.delivery_step++)
			(void)run_once(history, plan);
	}
	store_free(plan.real);
	unit_dir_remove(&dir);
}

static void test_lock_model__the_status_of_acquire_is_true(void **state)
{
	(void)state;
	search(acquire);
}

static void test_lock_model__the_status_of_release_is_true(void **state)
{
	(void)state;
	search(release);
}

static void test_lock_model__the_status_of_break_is_true(void **state)
{
	(void)state;
	search(break_kept_lock);
}

static void test_lock_model__only_a_failed_command_halts_a_lock(void **state)
{
	(void)state;
	search(succeed_in_slot);
}

static void test_lock_model__a_cleared_failure_does_not_return(void **state)
{
	(void)state;
	search(fail_in_slot_and_clear);
}
