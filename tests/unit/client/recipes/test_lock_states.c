/*
 * Tests the states of several clients of a lock, on a local store with injected faults and a fake
 * clock. A wait returns at once, and only records how long it would have taken.
 */
#include "client/recipes/lock.h"

#include <poll.h>

#include "client/backend.h"

#include "unit/fake_clock.h"
#include "unit/open_store.h"
#include "unit/unit.h"

static struct {
	struct unit_dir dir;
	struct store *store;
	const struct store_backend *real;
	struct store_backend faulty;
	unsigned losses; /* number of conditional writes that will lose their response */
	unsigned programs; /* number of programs that have run */
	enum store_result watch_result;
	uint64_t paused_ms, watched_ms;
	struct lock *rival; /* for run_before_rival */
} world;

int poll(struct pollfd *fds, nfds_t count, int timeout_ms)
{
	world.paused_ms += (uint64_t)timeout_ms;
	return ppoll(fds, count, &(struct timespec){ 0 }, NULL);
}

static enum store_result faulty_run(struct store *s, const struct kv_program *program,
				    struct kv_reply *reply, struct err *err)
{
	enum store_result result = world.real->run(s, program, reply, err);

	world.programs++;
	if (world.losses == 0 || program->compare_count == 0)
		return result;
	world.losses--;
	err_set(err, 0, "injected");
	return STORE_UNKNOWN;
}

static enum store_result faulty_watch(struct store_watch *w, uint64_t timeout_ms,
				      struct store_events *out, struct err *err)
{
	world.watched_ms += timeout_ms;
	if (world.watch_result == STORE_DONE)
		return world.real->watch_next(w, 0, out, err);
	err_set(err, 0, "injected");
	return world.watch_result;
}

static void begin(void)
{
	char url[UNIT_PATH_BYTES + 16];

	fake_clock_start();
	world.dir = unit_dir_make_fast();
	(void)snprintf(url, sizeof(url), "local:%s/store.db", world.dir.path);
	world.store = open_store(url);
	world.real = world.store->backend;
	world.faulty = *world.real;
	world.faulty.run = faulty_run;
	world.faulty.watch_next = faulty_watch;
	world.store->backend = &world.faulty;
	world.watch_result = STORE_DONE;
	world.losses = 0;
}

static void end(void)
{
	store_free(world.store);
	unit_dir_remove(&world.dir);
}

static const struct lock_options exclusive = { .name = "a", .command = "", .ttl_s = 600 };
static const struct lock_options shared = {
	.name = "a", .command = "", .ttl_s = 600, .mode = LOCK_SHARED
};
static const struct lock_options two_slots = { .name = "a",
					       .command = "",
					       .ttl_s = 600,
					       .mode = LOCK_SLOTS,
					       .slots = 2,
					       .stops_on_failure = true };
static const struct lock_options both = {
	.name = "b", .also = &exclusive.name, .also_count = 1, .command = "", .ttl_s = 600
};

static enum lock_state enter(struct lock *l, const struct lock_options *options)
{
	assert_int_equal(lock_enter(l, world.store, options, NULL), STORE_DONE);
	return l->state;
}

static void leave(struct lock *l)
{
	assert_int_equal(lock_leave(l, NULL), STORE_DONE);
}

/* Advance the clock, reset the measurements, and wait once. */
static enum lock_state wait_after(struct lock *l, uint64_t ms)
{
	fake_clock_advance_ms(ms);
	world.paused_ms = world.watched_ms = world.programs = 0;
	lock_wait(l, UINT64_MAX, NULL);
	return l->state;
}

static void revoke_lease(const struct lock *l)
{
	assert_int_equal(store_lease_revoke(world.store, l->lease.id, NULL), STORE_DONE);
}

static void run_op(struct kv_op op)
{
	struct kv_reply reply;

	kv_reply_init(&reply);
	assert_int_equal(store_run_op(world.store, op, &reply, NULL), STORE_DONE);
	kv_reply_release(&reply);
}

static void delete_key(const struct buf *key)
{
	run_op((struct kv_op){ .type = KV_OP_DELETE, .del.keys.key = buf_span(key) });
}

static void set_kind(const struct lock *l, enum lock_kind kind)
{
	struct lock_entry entry = { .kind = kind,
				    .host = SPAN_LITERAL("h"),
				    .command = SPAN_LITERAL("c") };
	struct buf value = BUF_INIT(100);

	lock_entry_write(&entry, &value);
	run_op((struct kv_op){ .type = KV_OP_PUT,
			       .put = { .key = buf_span(&l->parts[0].key),
					.value = buf_span(&value),
					.lease = l->lease.id } });
	buf_release(&value);
}

/* Return the number of entries and failures of a lock that have this kind. */
static size_t count_entries(const char *name, enum lock_kind kind)
{
	struct lock_entry *entries;
	size_t count, matches = 0;
	struct kv_reply reply;

	kv_reply_init(&reply);
	assert_int_equal(lock_queue_read(world.store, name, &reply, &entries, &count, NULL),
			 STORE_DONE);
	for (size_t i = 0; i < count; i++)
		matches += entries[i].kind == kind;
	free(entries);
	kv_reply_release(&reply);
	return matches;
}

static void test_lock_states__readers_and_writers_proceed_in_order(void **state)
{
	struct lock first, readers[2], last;

	(void)state;
	begin();
	assert_int_equal(enter(&first, &exclusive), LOCK_HELD);
	assert_int_equal(enter(&readers[0], &shared), LOCK_WAITING);
	assert_int_equal(enter(&readers[1], &shared), LOCK_WAITING);
	assert_int_equal(enter(&last, &exclusive), LOCK_WAITING);
	leave(&first);
	assert_int_equal(wait_after(&readers[1], 0), LOCK_HELD);
	assert_int_equal(wait_after(&last, 0), LOCK_WAITING);
	assert_int_equal(world.programs, 0);
	leave(&readers[1]);
	assert_int_equal(wait_after(&last, 0), LOCK_WAITING);
	leave(&readers[0]);
	assert_int_equal(wait_after(&last, 0), LOCK_HELD);
	leave(&last);
	end();
}

static void test_lock_states__a_holder_notices_a_break_and_a_deletion(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	assert_int_equal(wait_after(&l, 400), LOCK_HELD);
	assert_int_equal(world.paused_ms, 600);
	set_kind(&l, LOCK_STUCK);
	assert_int_equal(wait_after(&l, 600), LOCK_HELD);
	assert_int_equal(world.watched_ms, lease_due_ms(&l.lease) + 1);
	assert_int_equal(world.paused_ms, 0);
	set_kind(&l, LOCK_BROKEN);
	assert_int_equal(wait_after(&l, 0), LOCK_RELEASE_REQUESTED);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_RELEASE_REQUESTED);
	revoke_lease(&l);
	assert_int_equal(wait_after(&l, 0), LOCK_ENDED);
	leave(&l);
	end();
}

static void test_lock_states__losing_one_of_several_locks_releases_all(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &both), LOCK_HELD);
	assert_int_equal(wait_after(&l, 1000), LOCK_HELD);
	delete_key(&l.parts[1].key);
	assert_int_equal(wait_after(&l, 400), LOCK_HELD);
	assert_int_equal(world.watched_ms, 600);
	assert_int_equal(wait_after(&l, 600), LOCK_ENDED);
	leave(&l);
	assert_int_equal(count_entries("b", LOCK_RUNS), 0);
	end();
}

static void test_lock_states__an_outage_is_reported_and_a_lost_store_ends_the_lock(void **state)
{
	struct err err = { 0 };
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	world.watch_result = STORE_UNAVAILABLE;
	assert_int_equal(wait_after(&l, 1000), LOCK_HELD);
	assert_int_equal(world.paused_ms, 100);
	lock_wait(&l, 0, &err);
	assert_non_null(strstr(err.text, "injected"));
	world.watch_result = STORE_LOST;
	assert_int_equal(wait_after(&l, 0), LOCK_ENDED);
	leave(&l);
	end();
}

static void test_lock_states__entering_survives_four_lost_responses(void **state)
{
	struct lock l;

	(void)state;
	begin();
	world.losses = 5;
	assert_int_equal(lock_enter(&l, world.store, &exclusive, NULL), STORE_UNKNOWN);
	world.losses = 4;
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	leave(&l);
	end();
}

static void test_lock_states__a_lost_lock_is_reclaimed_only_if_it_is_free(void **state)
{
	struct lock l, other;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	revoke_lease(&l);
	assert_int_equal(wait_after(&l, 200000), LOCK_ENDED);
	assert_int_equal(enter(&other, &exclusive), LOCK_HELD);
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_ENDED);
	leave(&other);
	world.losses = 5;
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_UNKNOWN);
	assert_int_equal(world.paused_ms, 500);
	assert_int_equal(count_entries("a", LOCK_RUNS), 1);
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_HELD);
	assert_true(l.token > other.token);
	leave(&l);
	end();
}

static void test_lock_states__a_broken_lock_is_reclaimed_only_on_request(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	set_kind(&l, LOCK_OUTLASTS);
	revoke_lease(&l);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_ENDED);
	assert_int_equal(lock_reclaim(&l, LOCK_EVEN_IF_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_HELD);
	leave(&l);
	end();
}

/* Run a program, unless it reads the history. */
static enum store_result run_without_history(struct store *s, const struct kv_program *program,
					     struct kv_reply *reply, struct err *err)
{
	if (program->ops[0].type != KV_OP_RANGE || program->ops[0].range.revision == 0)
		return world.real->run(s, program, reply, err);
	err_set(err, 0, "injected");
	return STORE_UNAVAILABLE;
}

/* Make a revision that does not concern any lock. */
static void write_other_key(void)
{
	run_op((struct kv_op){ .type = KV_OP_PUT, .put.key = SPAN_LITERAL("other") });
}

static void test_lock_states__a_reclaim_waits_until_the_history_can_be_read(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	set_kind(&l, LOCK_OUTLASTS);
	revoke_lease(&l);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	world.faulty.run = run_without_history;
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_UNAVAILABLE);
	world.faulty.run = faulty_run;
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_ENDED);
	leave(&l);
	end();
}

static void test_lock_states__a_break_that_was_read_prevents_a_reclaim(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	set_kind(&l, LOCK_OUTLASTS);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	revoke_lease(&l);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_ENDED);
	leave(&l);
	end();
}

static void test_lock_states__one_revision_with_the_request_prevents_a_reclaim(void **state)
{
	(void)state;
	for (unsigned writes = 0; writes < 8; writes++) {
		struct lock l;

		begin();
		assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
		set_kind(&l, LOCK_OUTLASTS);
		for (unsigned i = 0; i < writes; i++)
			write_other_key();
		revoke_lease(&l);
		for (unsigned i = 0; i < 5; i++)
			write_other_key();
		assert_int_equal(store_compact(world.store, l.token + 1 + writes, NULL),
				 STORE_DONE);
		assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
		assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
		assert_int_equal(l.state, LOCK_ENDED);
		leave(&l);
		end();
	}
}

static void test_lock_states__a_lock_is_reclaimed_if_its_history_is_discarded(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	revoke_lease(&l);
	write_other_key();
	assert_int_equal(store_compact(world.store, l.token + 2, NULL), STORE_DONE);
	assert_int_equal(lock_refresh(&l, NULL), STORE_DONE);
	assert_int_equal(lock_reclaim(&l, LOCK_UNLESS_BROKEN, NULL), STORE_DONE);
	assert_int_equal(l.state, LOCK_HELD);
	leave(&l);
	end();
}

static void test_lock_states__only_a_held_lock_can_be_detached(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &both), LOCK_HELD);
	assert_int_equal(lock_report_stuck(&l, "sudo", NULL), STORE_DONE);
	assert_int_equal(count_entries("a", LOCK_STUCK), 1);
	delete_key(&l.parts[1].key);
	assert_int_equal(lock_detach(&l, 600, NULL), STORE_REFUSED);
	assert_int_equal(enter(&l, &both), LOCK_HELD);
	assert_int_equal(lock_detach(&l, 600, NULL), STORE_DONE);
	assert_int_equal(count_entries("a", LOCK_KEPT), 1);
	end();
}

static void test_lock_states__a_stuck_holder_does_not_recreate_a_deleted_entry(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	delete_key(&l.parts[0].key);
	assert_int_equal(lock_report_stuck(&l, "sudo", NULL), STORE_DONE);
	assert_int_equal(count_entries("a", LOCK_STUCK), 0);
	leave(&l);
	end();
}

static uint64_t acquire_slot(struct lock *l)
{
	uint64_t slot;

	assert_int_equal(lock_acquire_slot(l, &slot, NULL), STORE_DONE);
	return slot;
}

static void test_lock_states__a_slot_is_reused_and_only_a_failure_leaves_a_marker(void **state)
{
	struct lock l[3];

	(void)state;
	begin();
	for (size_t i = 0; i < 2; i++) {
		assert_int_equal(enter(&l[i], &two_slots), LOCK_HELD);
		assert_int_equal(acquire_slot(&l[i]), i);
	}
	assert_int_equal(enter(&l[2], &two_slots), LOCK_WAITING);
	assert_int_equal(l[2].queue_revision, l[0].token + 1);
	world.losses = 5;
	assert_int_equal(lock_remove_marker(&l[0], NULL), STORE_UNKNOWN);
	world.losses = 4;
	assert_int_equal(lock_remove_marker(&l[0], NULL), STORE_DONE);
	leave(&l[0]);
	assert_int_equal(wait_after(&l[2], 0), LOCK_HELD);
	assert_int_equal(acquire_slot(&l[2]), 0);
	set_kind(&l[1], LOCK_BROKEN);
	assert_int_equal(lock_remove_marker(&l[1], NULL), STORE_REFUSED);
	delete_key(&l[2].marker_key);
	assert_int_equal(lock_confirm_marker(&l[2], NULL), STORE_DONE);
	leave(&l[1]);
	leave(&l[2]);
	assert_int_equal(count_entries("a", LOCK_RUNS), 2);
	end();
}

/* Run a program, and then let world.rival take the first slot. */
static enum store_result run_before_rival(struct store *s, const struct kv_program *program,
					  struct kv_reply *reply, struct err *err)
{
	enum store_result result = world.real->run(s, program, reply, err);

	world.faulty.run = faulty_run;
	assert_int_equal(acquire_slot(world.rival), 0);
	return result;
}

static void test_lock_states__holders_that_find_the_same_slot_free_get_different_ones(void **state)
{
	struct lock l, rival;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &two_slots), LOCK_HELD);
	assert_int_equal(enter(&rival, &two_slots), LOCK_HELD);
	world.rival = &rival;
	world.faulty.run = run_before_rival;
	assert_int_equal(acquire_slot(&l), 1);
	leave(&l);
	leave(&rival);
	end();
}

static void test_lock_states__a_marker_can_be_removed_after_an_unconfirmed_claim(void **state)
{
	struct lock l;
	uint64_t slot;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &two_slots), LOCK_HELD);
	world.losses = 1;
	assert_int_equal(lock_acquire_slot(&l, &slot, NULL), STORE_UNKNOWN);
	assert_int_equal(lock_remove_marker(&l, NULL), STORE_DONE);
	leave(&l);
	assert_int_equal(count_entries("a", LOCK_RUNS), 0);
	end();
}

static void test_lock_states__an_unconfirmed_detach_is_not_a_success(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	world.losses = 1;
	assert_int_equal(lock_detach(&l, 600, NULL), STORE_UNKNOWN);
	end();
}

/* Otherwise `dlock break` would wait for a holder that has never seen its request. */
static void test_lock_states__a_detach_does_not_overwrite_a_break(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	set_kind(&l, LOCK_BROKEN);
	assert_int_equal(lock_detach(&l, 600, NULL), STORE_REFUSED);
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	leave(&l);
	end();
}

static enum store_result revoke_too_slowly(struct store *s, uint64_t lease, struct err *err)
{
	(void)s;
	(void)lease;
	fake_clock_advance_ms(5000);
	err_set(err, 0, "injected");
	return STORE_UNAVAILABLE;
}

static void test_lock_states__a_failed_cleanup_matters_only_if_it_outlasts_the_lock(void **state)
{
	struct lock l;

	(void)state;
	begin();
	world.faulty.lease_revoke = revoke_too_slowly;
	assert_int_equal(enter(&l, &shared), LOCK_HELD);
	assert_int_equal(lock_detach(&l, 6, NULL), STORE_DONE);
	assert_int_equal(enter(&l, &shared), LOCK_HELD);
	assert_int_equal(lock_detach(&l, 5, NULL), STORE_UNKNOWN);
	end();
}

static enum store_result grant_to_host(struct store *s, enum store_owner owner, uint64_t *ttl_s,
				       uint64_t *lease_out, struct err *err)
{
	assert_int_equal(owner, STORE_HOST);
	return world.real->lease_grant(s, owner, ttl_s, lease_out, err);
}

static void test_lock_states__a_delay_keeps_the_lease_beyond_the_process(void **state)
{
	struct lock_options options = exclusive;
	struct lock l;

	(void)state;
	begin();
	world.faulty.lease_grant = grant_to_host;
	options.delay_s = 30;
	assert_int_equal(enter(&l, &options), LOCK_HELD);
	assert_int_equal(l.lease.ttl_s, 630);
	assert_int_equal(lease_left_ms(&l.lease), 600000);
	leave(&l);
	end();
}

/* Renew a lease, and deliver the response only after its old deadline. */
static enum store_result slow_renew(struct store *s, uint64_t lease, uint64_t *ttl_s_out,
				    struct err *err)
{
	enum store_result result = world.real->lease_renew(s, lease, ttl_s_out, err);

	fake_clock_advance_ms(200000);
	return result;
}

static enum store_result accept_wait(struct store *, uint64_t, struct err *)
{
	return STORE_DONE;
}

/* A failover can bring back an expired lease after another client has taken the lock. */
static void test_lock_states__a_late_renewal_does_not_count_if_the_store_fails_over(void **state)
{
	struct lock l;

	(void)state;
	begin();
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	world.faulty.lease_renew = slow_renew;
	assert_int_equal(wait_after(&l, 500000), LOCK_HELD);
	world.faulty.set_failover_wait = accept_wait;
	assert_int_equal(wait_after(&l, 100000), LOCK_HELD);
	assert_int_equal(wait_after(&l, 300000), LOCK_ENDED);
	leave(&l);
	end();
}

static enum store_result renewal_result;

static enum store_result failing_renew(struct store *, uint64_t, uint64_t *, struct err *err)
{
	err_set(err, 0, "injected");
	return renewal_result;
}

static void test_lock_states__failed_renewals_end_a_lock_at_its_deadline_or_a_loss(void **state)
{
	struct lock l;

	(void)state;
	begin();
	world.faulty.lease_renew = failing_renew;
	renewal_result = world.watch_result = STORE_UNAVAILABLE;
	assert_int_equal(enter(&l, &exclusive), LOCK_HELD);
	assert_int_equal(wait_after(&l, 599000), LOCK_HELD);
	assert_int_equal(wait_after(&l, 1000), LOCK_ENDED);
	leave(&l);
	renewal_result = STORE_LOST;
	assert_int_equal(enter(&l, &shared), LOCK_HELD);
	assert_int_equal(wait_after(&l, 300000), LOCK_ENDED);
	leave(&l);
	end();
}

/* A failover can lose the key of a slot, and keep its holder's entry and lease. */
static void test_lock_states__a_renewal_ends_a_lock_whose_slot_was_lost(void **state)
{
	struct lock l;

	(void)state;
	begin();
	world.faulty.set_failover_wait = accept_wait;
	assert_int_equal(enter(&l, &two_slots), LOCK_HELD);
	(void)acquire_slot(&l);
	assert_int_equal(wait_after(&l, 300000), LOCK_HELD);
	delete_key(&l.slot_key);
	world.watch_result = STORE_UNAVAILABLE; /* a watch reports no lost write */
	assert_int_equal(wait_after(&l, 300000), LOCK_ENDED);
	leave(&l);
	end();
}
