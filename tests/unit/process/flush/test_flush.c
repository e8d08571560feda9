/*
 * Tests how a flush reports its outcome. flush_mounts and sync(2) are replaced, so that the test
 * decides when and how the flush ends. tests/e2e/once/flush.bats uses real file systems.
 */
#include "process/flush/flush.h"

#include <fcntl.h>

#include "os/fd.h"
#include "process/flush/flush_mounts.h"

#include "unit/fake_clock.h"
#include "unit/unit.h"

static enum outcome {
	COMPLETE,
	PARTIAL,
	FAILED,
	HUNG
} outcome;

void flush_mounts_retry_dead(void)
{
	/* The host may have a dead disk, which this test leaves alone. */
}

bool flush_mounts(const struct flush_baseline *baseline, struct buf *report)
{
	(void)baseline;
	/* An open standard stream would keep the caller's pipeline waiting. */
	for (int fd = 0; fd <= 2; fd++)
		if (fcntl(fd, F_GETFD) >= 0)
			return false;
	if (outcome == PARTIAL)
		buf_addf(report, "skipped /mnt");
	if (outcome == HUNG)
		pause();
	return outcome != FAILED;
}

void sync(void)
{
	abort();
}

/* Exit with 0 if the flush is confirmed, 1 if it is not, or 2 if its child was not reaped. */
static void run_flush(void *arg)
{
	bool is_confirmed = flush_run("--no-sync");

	(void)arg;
	_exit(wait(NULL) >= 0 ? 2 : !is_confirmed);
}

static void test_flush__only_a_finished_flush_is_confirmed_and_a_partial_one_warns(void **state)
{
	struct unit_child child;

	(void)state;
	fake_clock_start();
	for (outcome = COMPLETE; outcome <= FAILED; outcome++) {
		unit_fork(&child, run_flush, NULL);
		assert_int_equal(unit_exit_code(&child), outcome == FAILED);
		assert_int_equal(child.size > 0, outcome == PARTIAL);
	}
}

static void test_flush__a_warning_is_due_once_after_ten_seconds(void **state)
{
	uint64_t due_ms[2];
	struct flush f;

	(void)state;
	fake_clock_start();
	outcome = HUNG;
	flush_start(&f, &(struct flush_baseline){}, "--no-sync");
	assert_true(f.child > 0);
	for (size_t i = 0; i < 2; i++) {
		fake_clock_advance_ms(5000);
		due_ms[i] = flush_check(&f) == FLUSH_RUNNING ? flush_due_ms(&f) : 0;
	}
	assert_int_equal(kill(f.child, SIGKILL), 0);
	assert_int_equal(waitpid(f.child, NULL, 0), f.child);
	assert_int_equal(flush_check(&f), FLUSH_UNCONFIRMED);
	assert_int_equal(due_ms[0], 5000);
	assert_int_equal(due_ms[1], UINT64_MAX);
}
