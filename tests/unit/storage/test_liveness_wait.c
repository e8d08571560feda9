/* Tests of waiting for a liveness lock to be released. */
#include "storage/liveness_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/mem.h"

#include "unit/unit.h"

enum {
	LONG_MS = 60000
};

static struct liveness_lock open_lock(const char *path)
{
	struct liveness_lock l;

	liveness_lock_init(&l, open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
	assert_true(l.fd >= 0);
	return l;
}

/* Fork a process that holds lock number until *wake_out is closed. */
static pid_t hold_elsewhere(const char *path, uint64_t number, int *wake_out)
{
	int wake[2], ready[2];
	struct liveness_lock l;
	pid_t pid;
	char c;

	assert_int_equal(pipe(wake), 0);
	assert_int_equal(pipe(ready), 0);
	fflush(NULL);
	pid = fork();
	if (pid == 0) {
		close(wake[1]);
		l = open_lock(path);
		if (liveness_lock_hold(&l, number) < 0 || write(ready[1], "", 1) != 1)
			_exit(1);
		_exit(read(wake[0], &c, 1) != 0);
	}
	close(wake[0]);
	close(ready[1]);
	assert_int_equal(read(ready[0], &c, 1), 1);
	close(ready[0]);
	*wake_out = wake[1];
	return pid;
}

static void test_liveness_wait__a_wait_ends_on_release_timeout_or_wakeup(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "liveness");
	struct liveness_lock l = open_lock(path);
	int wake, ready[2];
	pid_t pid = hold_elsewhere(path, 7, &wake);

	(void)state;
	assert_int_equal(pipe(ready), 0);
	assert_false(liveness_lock_wait(&l, 7, 1, ready[0]));
	assert_false(liveness_lock_is_free(&l, l.file, 7)); /* waiting does not take the lock */
	assert_int_equal(write(ready[1], "", 1), 1);
	assert_true(liveness_lock_wait(&l, 7, LONG_MS, ready[0]));
	close(wake);
	assert_false(liveness_lock_wait(&l, 7, LONG_MS, -1));
	assert_true(liveness_lock_is_free(&l, l.file, 7));
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	close(ready[0]);
	close(ready[1]);
	liveness_lock_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}

static void test_liveness_wait__acquisition_waits_up_to_its_timeout(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "liveness");
	struct liveness_lock l = open_lock(path);
	int wake;
	pid_t pid = hold_elsewhere(path, 0, &wake);

	(void)state;
	assert_int_equal(liveness_lock_hold_within(&l, 0, 1), -EBUSY);
	close(wake);
	assert_int_equal(liveness_lock_hold_within(&l, 0, LONG_MS), 0);
	assert_int_equal(liveness_lock_hold_within(&l, 0, 0), 0); /* already held */
	liveness_lock_drop(&l, 0);
	assert_true(liveness_lock_is_free(&l, l.file, 0));
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	liveness_lock_release(&l);
	mem_free(path);
	unit_dir_remove(&dir);
}
