/*
 * Tests of liveness locks, which show other processes whether their owner is still running.
 */
#include "storage/liveness_lock.h"

#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"

#include "unit/unit.h"

static struct liveness_lock open_lock(const char *path)
{
	struct liveness_lock l;

	liveness_lock_init(&l, open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	assert_true(l.fd >= 0);
	return l;
}

static void test_liveness_lock__is_released_when_the_last_descriptor_is_closed(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "liveness");
	struct liveness_lock ours = open_lock(path), theirs = open_lock(path);
	int wake[2];
	pid_t pid;
	char c;

	(void)state;
	assert_int_equal(liveness_lock_hold(&ours, 7), 0);
	assert_false(liveness_lock_is_free(&ours, ours.file, 7)); /* even for the holder */
	assert_false(liveness_lock_is_free(&theirs, ours.file, 7));
	assert_true(liveness_lock_is_free(&theirs, ours.file, 8));
	assert_int_equal(pipe(wake), 0);
	fflush(NULL);
	pid = fork();
	if (pid == 0) {
		close(wake[1]);
		_exit(read(wake[0], &c, 1) != 0);
	}
	liveness_lock_release(&ours);
	assert_false(liveness_lock_is_free(&theirs, theirs.file, 7));
	close(wake[1]);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	assert_true(liveness_lock_is_free(&theirs, theirs.file, 7));
	close(wake[0]);
	liveness_lock_release(&theirs);
	mem_free(path);
	unit_dir_remove(&dir);
}

/* The lock file has been deleted and recreated. */
static void test_liveness_lock__a_lock_in_a_replaced_file_is_never_reported_free(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "liveness");
	struct liveness_lock ours = open_lock(path), theirs;

	(void)state;
	assert_int_equal(unlink(path), 0);
	theirs = open_lock(path);
	assert_false(liveness_lock_is_free(&theirs, ours.file, 7));
	liveness_lock_release(&theirs);
	assert_false(liveness_lock_is_free(&theirs, theirs.file, 7));
	liveness_lock_release(&ours);
	mem_free(path);
	unit_dir_remove(&dir);
}
