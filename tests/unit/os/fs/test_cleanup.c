/*
 * Tests that a fatal signal removes the registered temporary files and still kills the process.
 */
#include "os/fs/cleanup.h"

#include <signal.h>
#include <sys/stat.h>

#include "base/mem.h"

#include "unit/unit.h"

static const int ending[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGXFSZ };

struct plan {
	const char *path, *other; /* or NULL */
	int number;
	bool is_cleared, is_ignored;
};

/* Set the disposition explicitly: the test runner may ignore signals, as background jobs do. */
static void set_and_raise(void *arg)
{
	const struct plan *plan = arg;
	struct sigaction action = { .sa_handler = plan->is_ignored ? SIG_IGN : SIG_DFL };

	sigaction(plan->number, &action, NULL);
	cleanup_set(plan->path);
	if (plan->other != NULL)
		cleanup_set(plan->other);
	if (plan->is_cleared)
		cleanup_clear(plan->path);
	raise(plan->number);
}

static void make_file(const char *path)
{
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	fclose(file);
}

static bool is_there(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0;
}

static void test_cleanup__each_signal_removes_the_file_and_ends_the_process(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "half-made");
	struct unit_child child;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(ending); i++) {
		struct plan plan = { .path = path, .number = ending[i] };

		make_file(path);
		unit_fork(&child, set_and_raise, &plan);
		assert_true(WIFSIGNALED(child.status));
		assert_int_equal(WTERMSIG(child.status), ending[i]);
		assert_false(is_there(path));
	}
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_cleanup__an_unregistered_file_is_kept(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "whole");
	struct plan plan = { .path = path, .number = SIGTERM, .is_cleared = true };
	struct unit_child child;

	(void)state;
	make_file(path);
	unit_fork(&child, set_and_raise, &plan);
	assert_true(WIFSIGNALED(child.status));
	assert_true(is_there(path));
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_cleanup__all_files_still_registered_are_removed(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "whole"), *other = unit_path(&dir, "half-made");
	struct plan plan = { .path = path, .other = other, .number = SIGINT };
	struct unit_child child;

	(void)state;
	for (unsigned i = 0; i < 2; i++) {
		plan.is_cleared = i > 0;
		make_file(path);
		make_file(other);
		unit_fork(&child, set_and_raise, &plan);
		assert_true(WIFSIGNALED(child.status));
		assert_int_equal(is_there(path), plan.is_cleared);
		assert_false(is_there(other));
	}
	mem_free(path);
	mem_free(other);
	unit_dir_remove(&dir);
}

static void test_cleanup__an_ignored_signal_stays_ignored(void **state)
{
	struct unit_dir dir = unit_dir_make();
	char *path = unit_path(&dir, "f");
	struct plan plan = { .path = path, .number = SIGHUP, .is_ignored = true };
	struct unit_child child;

	(void)state;
	make_file(path);
	unit_fork(&child, set_and_raise, &plan);
	assert_true(WIFEXITED(child.status));
	assert_true(is_there(path));
	mem_free(path);
	unit_dir_remove(&dir);
}

static void exit_with_7(int number)
{
	(void)number;
	_exit(7);
}

static void handle_and_raise(void *arg)
{
	sigaction(SIGHUP, &(struct sigaction){ .sa_handler = exit_with_7 }, NULL);
	cleanup_set(arg);
	cleanup_clear(arg);
	raise(SIGHUP);
}

static void test_cleanup__a_daemon_keeps_its_handlers(void **state)
{
	struct unit_child child;
	char path[] = "unused";

	(void)state;
	unit_fork(&child, handle_and_raise, path);
	assert_true(WIFEXITED(child.status));
	assert_int_equal(WEXITSTATUS(child.status), 7);
}
