/*
 * Tests which files and directories the functions file_sync_* of os/fs/file make durable.
 */
#include "os/fs/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "os/fd.h"

#include "unit/unit.h"

static struct unit_dir dir;
static int inner_fd; /* of "outer/inner" */
static struct stat failing; /* a sync of this file fails */

int fsync(int fd)
{
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	errno = EIO;
	return st.st_dev == failing.st_dev && st.st_ino == failing.st_ino ? -1 : 0;
}

int fdatasync(int fd)
{
	return fsync(fd);
}

/* Assert that a call syncs path, and reports a failure of that sync. */
#define assert_syncs(call, path) \
	do { \
		assert_int_equal(stat((path), &failing), 0); \
		assert_int_equal((call), -EIO); \
	} while (0)

static int setup_all(void **state)
{
	(void)state;
	dir = unit_dir_make();
	if (chdir(dir.path) || mkdir("outer", 0700) || mkdir("outer/inner", 0700))
		return -1;
	inner_fd = fd_open("outer/inner", O_RDONLY | O_DIRECTORY, 0);
	return inner_fd < 0 ? -1 : 0;
}

static int teardown_all(void **state)
{
	(void)state;
	fd_release(inner_fd);
	return rmdir("outer/inner") || rmdir("outer") || rmdir(dir.path);
}

static void test_file_sync__each_function_syncs_the_directory_that_it_names(void **state)
{
	int parent_fd;

	(void)state;
	assert_syncs(fd_sync(inner_fd), "outer/inner");
	assert_syncs(fd_sync_data(inner_fd), "outer/inner");
	assert_syncs(file_sync_path("outer/inner"), "outer/inner");
	assert_syncs(file_sync_directory(inner_fd), "outer/inner");
	assert_syncs(file_sync_parent("outer/inner"), "outer");
	assert_syncs(file_sync_directory_name(inner_fd, &parent_fd), "outer");
}

static void test_file_sync__a_directory_is_synced_with_each_of_its_ancestors(void **state)
{
	static const char *const paths[] = { "outer/inner", "outer", "." };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
		assert_syncs(file_sync_ancestors(inner_fd), paths[i]);
		assert_syncs(file_sync_ancestors_of("outer/inner"), paths[i]);
	}
}
