/*
 * Tests of commands that cannot be started. They do not work under valgrind or ThreadSanitizer,
 * where a vfork child does not share the memory through which it reports its error.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "unit/unit.h"

#include "net/loop.h"
#include "process/child_loop.h"
#include "process/child_run.h"

static void test_child_missing__a_synchronous_run_returns_the_exec_error(void **state)
{
	static char missing[] = "/there/is/none", dir[] = "/";
	struct child_result result;

	(void)state;
	assert_int_equal(
		child_run(&(struct child_run){ .command.argv = (char *[]){ missing, NULL } },
			  &result),
		-ENOENT);
	assert_int_equal(
		child_run(&(struct child_run){ .command.argv = (char *[]){ dir, NULL } }, &result),
		-EACCES);
}

static int error_of(const char *name)
{
	char *argv[] = { (char *)(uintptr_t)name, NULL };
	struct child_result result;

	return child_run(&(struct child_run){ .command.argv = argv }, &result);
}

static void test_child_missing__path_search_reports_the_right_error(void **state)
{
	char dir[] = "/tmp/holdfast-child.XXXXXX", path[64], dirs[128];
	char *before = strdup(getenv("PATH"));
	int fd;

	(void)state;
	assert_non_null(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/empty", dir);
	(void)snprintf(dirs, sizeof(dirs), "/there/is/none:%s:/bin", dir);
	assert_int_equal(setenv("PATH", dirs, 1), 0);
	fd = open(path, O_CREAT | O_WRONLY, 0600);
	assert_true(fd >= 0);
	assert_int_equal(error_of("empty"), -EACCES);
	assert_int_equal(fchmod(fd, 0700), 0);
	assert_int_equal(close(fd), 0);
	assert_int_equal(error_of("empty"), 0); /* a script without #!, as for a shell */
	assert_int_equal(error_of("nowhere"), -ENOENT);
	assert_int_equal(error_of("true"), 0);
	assert_int_equal(unlink(path), 0);
	assert_int_equal(rmdir(dir), 0);
	assert_int_equal(setenv("PATH", before, 1), 0);
	free(before);
}

static void test_child_missing__a_start_on_a_loop_returns_the_exec_error(void **state)
{
	static char missing[] = "/there/is/none";
	struct loop *loop = loop_new();
	struct child_loop *l = child_loop_new(loop);
	struct child_task *task;

	(void)state;
	assert_int_equal(
		child_loop_start(l, &(struct child_config){ .argv = (char *[]){ missing, NULL } },
				 &(struct child_callbacks){ .on_end = NULL }, &task),
		-ENOENT);
	child_loop_free(l);
	loop_free(loop);
}
