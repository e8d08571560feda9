/*
 * Tests of listing and removing directories.
 */
#include "os/fs/directory.h"

#include <errno.h>
#include <sys/stat.h>

#include "unit/unit.h"

static void test_directory__a_listing_omits_the_dots_and_keeps_its_error(void **state)
{
	struct unit_dir top = unit_dir_make();
	int fd = open(top.path, O_RDONLY);
	struct directory d = directory_open(fd, "sub");

	(void)state;
	assert_false(directory_next(&d));
	assert_int_equal(directory_close(&d), -ENOENT);
	assert_int_equal(symlinkat("x", fd, ".link"), 0);
	d = directory_of_fd(fd);
	assert_true(directory_next(&d));
	assert_string_equal(d.name, ".link");
	assert_false(directory_next(&d));
	assert_int_equal(directory_close(&d), 0);
	unit_dir_remove(&top);
}

static void test_directory__a_removal_follows_no_link(void **state)
{
	struct unit_dir top = unit_dir_make();
	int fd = open(top.path, O_RDONLY);

	(void)state;
	assert_int_equal(mkdirat(fd, "kept", 0700), 0);
	assert_int_equal(mkdirat(fd, "kept/sub", 0700), 0);
	assert_int_equal(mkdirat(fd, "tree", 0700), 0);
	assert_int_equal(mkdirat(fd, "tree/closed", 0), 0);
	assert_int_equal(symlinkat("../kept", fd, "tree/link"), 0);
	assert_int_equal(directory_remove(fd, "tree"), 0);
	assert_int_equal(faccessat(fd, "tree", F_OK, 0), -1);
	assert_int_equal(faccessat(fd, "kept/sub", F_OK, 0), 0);
	assert_int_equal(directory_remove(fd, "tree"), 0);
	close(fd);
	assert_int_equal(directory_remove(AT_FDCWD, top.path), 0);
}
