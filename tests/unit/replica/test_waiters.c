/*
 * Tests of the lists of requests that wait for the replica: which calls a cancellation drops, and
 * what it costs.
 */
#include "replica/waiters.h"

#include <time.h>

#include "unit/unit.h"

enum {
	CALLS = 1 << 16
};

static void count_call(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)result;
	(void)reply;
	++*(int *)arg;
}

static void test_waiters__canceling_drops_all_pending_calls_with_the_arg_and_no_others(void **state)
{
	struct replica_waiters list = { 0 };
	int calls[3] = { 0 };

	(void)state;
	for (size_t i = 0; i < 9; i++)
		replica_waiters_add(&list, count_call, &calls[i % 3], 0);
	replica_waiters_cancel(&list, &calls[1]);
	assert_int_equal(list.pending, 6);
	replica_waiters_complete(&list, 0, REPLICA_DONE, NULL);
	replica_waiters_add(&list, count_call, &calls[0], 0);
	replica_waiters_add(&list, count_call, &calls[1], 0); /* the arg is used again */
	replica_waiters_cancel(&list, &calls[0]);
	assert_int_equal(list.pending, 4);
	replica_waiters_complete_all(&list, REPLICA_DONE);
	assert_int_equal(calls[0], 1);
	assert_int_equal(calls[1], 1);
	assert_int_equal(calls[2], 3);
	replica_waiters_release(&list);
}

/* Return the CPU time that it takes to cancel CALLS calls, in lists of the given length. */
static clock_t time_to_cancel(size_t length)
{
	static int args[CALLS];
	clock_t started = clock();

	for (size_t done = 0; done < CALLS; done += length) {
		struct replica_waiters list = { 0 };

		for (size_t i = 0; i < length; i++)
			replica_waiters_add(&list, count_call, &args[i], 0);
		for (size_t i = 0; i < length; i++)
			replica_waiters_cancel(&list, &args[i]);
		assert_int_equal(list.pending, 0);
		replica_waiters_release(&list);
	}
	return clock() - started;
}

static void test_waiters__canceling_a_call_does_not_scan_the_list(void **state)
{
	(void)state;
	/* With scans, the long list would take 256 times as long. */
	assert_true(time_to_cancel(CALLS) < 32 * time_to_cancel(CALLS / 256));
}
