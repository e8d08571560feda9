/*
 * Tests of the lock recipe within one process. tests/e2e/dlock/dlock.bats covers contention between
 * processes.
 */
#include "client/recipes/lock.h"

#include <unistd.h>

#include "client/backend.h"

#include "unit/open_store.h"
#include "unit/unit.h"

/* Otherwise a signal or the command's exit would go unnoticed until the next lease renewal. */
static void test_lock__a_failed_try_lock_preserves_the_wake_descriptor(void **state)
{
	struct lock_options options = { .name = "a", .command = "", .ttl_s = 60, .is_try = true };
	struct unit_dir dir = unit_dir_make();
	char url[UNIT_PATH_BYTES + 16];
	struct store *first, *second;
	struct lock held, tried;
	int ends[2];

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	first = open_store(url);
	second = open_store(url);
	assert_int_equal(pipe(ends), 0);
	store_wake_on(second, ends[0]);
	assert_int_equal(lock_enter(&held, first, &options, NULL), STORE_DONE);
	assert_int_equal(held.state, LOCK_HELD);
	assert_int_equal(lock_enter(&tried, second, &options, NULL), STORE_DONE);
	assert_int_equal(tried.state, LOCK_BUSY);
	assert_int_equal(second->wake_fd, ends[0]);
	assert_int_equal(lock_leave(&held, NULL), STORE_DONE);
	store_free(first);
	store_free(second);
	close(ends[0]);
	close(ends[1]);
	unit_dir_remove(&dir);
}

static void test_lock__rereading_the_queue_keeps_the_acquisition_time(void **state)
{
	struct lock_options options = { .name = "a", .command = "", .ttl_s = 60 };
	struct kv_op put = { .type = KV_OP_PUT, .put = { .key = SPAN_LITERAL("other") } };
	struct unit_dir dir = unit_dir_make();
	char url[UNIT_PATH_BYTES + 16];
	struct kv_reply reply;
	uint64_t held_ms;
	struct store *s;
	struct lock l;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	s = open_store(url);
	kv_reply_init(&reply);
	assert_int_equal(lock_enter(&l, s, &options, NULL), STORE_DONE);
	held_ms = l.held_since_ms -= 5000;
	/* Compact the revisions after its last read, which forces it to reread the queue. */
	for (int i = 0; i < 3; i++)
		assert_int_equal(store_run_op(s, put, &reply, NULL), STORE_DONE);
	assert_int_equal(store_compact(s, reply.revision, NULL), STORE_DONE);
	lock_wait(&l, 0, NULL);
	assert_int_equal(l.state, LOCK_HELD);
	assert_int_equal(l.revision, reply.revision);
	assert_int_equal(l.held_since_ms, held_ms);
	assert_int_equal(lock_leave(&l, NULL), STORE_DONE);
	kv_reply_release(&reply);
	store_free(s);
	unit_dir_remove(&dir);
}

/* After a failover that undid its predecessor's release, a holder finds itself second in line. */
static void test_lock__a_holder_ignores_a_predecessor_that_reappears(void **state)
{
	struct lock_options options = { .name = "a", .command = "", .ttl_s = 600 };
	struct kv_op put = { .type = KV_OP_PUT, .put = { .key = SPAN_LITERAL("other") } };
	struct unit_dir dir = unit_dir_make();
	char url[UNIT_PATH_BYTES + 16];
	struct lock predecessor, holder;
	struct store *first, *second;
	struct kv_reply reply;

	(void)state;
	(void)snprintf(url, sizeof(url), "local:%s/store.db", dir.path);
	first = open_store(url);
	second = open_store(url);
	kv_reply_init(&reply);
	assert_int_equal(lock_enter(&predecessor, first, &options, NULL), STORE_DONE);
	assert_int_equal(lock_enter(&holder, second, &options, NULL), STORE_DONE);
	holder.state = LOCK_HELD;
	holder.held_since_ms = predecessor.held_since_ms - 5000;
	for (int i = 0; i < 3; i++)
		assert_int_equal(store_run_op(first, put, &reply, NULL), STORE_DONE);
	assert_int_equal(store_compact(first, reply.revision, NULL), STORE_DONE);
	lock_wait(&holder, 0, NULL);
	assert_int_equal(holder.revision, reply.revision);
	assert_int_equal(holder.state, LOCK_HELD);
	assert_int_equal(lock_leave(&holder, NULL), STORE_DONE);
	assert_int_equal(lock_leave(&predecessor, NULL), STORE_DONE);
	kv_reply_release(&reply);
	store_free(first);
	store_free(second);
	unit_dir_remove(&dir);
}
