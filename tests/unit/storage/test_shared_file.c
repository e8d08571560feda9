/*
 * Tests that a store file has a single identity, whichever path is used to reach it.
 */
#include "storage/shared_file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "base/mem.h"

#include "unit/unit.h"

static void test_shared_file__sibling_paths_are_derived_from_the_symlink_target(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *file = unit_path(&dir, "file"), *near = unit_path(&dir, "near");
	char *far = unit_path(&dir, "far"), *beside;

	(void)state;
	assert_int_equal(symlink("file", near), 0);
	assert_int_equal(symlink(near, far), 0);
	for (int i = 0; i < 2; i++) { /* the first pass creates the file */
		beside = shared_file_sibling_path(far, "");
		assert_string_equal(beside, file);
		mem_free(beside);
		assert_int_equal(shared_file_find(far, false, NULL), 0);
		assert_int_equal(access(file, F_OK), 0);
	}
	mem_free(file);
	mem_free(near);
	mem_free(far);
	unit_dir_remove(&dir);
}

static void test_shared_file__a_hard_linked_file_is_rejected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *file = unit_path(&dir, "file"), *other = unit_path(&dir, "other");
	struct err err;

	(void)state;
	assert_int_equal(shared_file_find(file, false, NULL), 0);
	assert_int_equal(link(file, other), 0);
	assert_int_equal(shared_file_find(file, false, &err), -EMLINK);
	assert_int_equal(shared_file_find(other, false, &err), -EMLINK);
	assert_non_null(strstr(err.text, "hard links"));
	assert_int_equal(unlink(file), 0);
	assert_int_equal(shared_file_find(other, false, NULL), 0);
	mem_free(file);
	mem_free(other);
	unit_dir_remove(&dir);
}

static void test_shared_file__the_marker_file_has_the_same_permissions(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *file = unit_path(&dir, "file"), *note = unit_path(&dir, "file-made");
	struct stat info;

	(void)state;
	assert_int_equal(shared_file_find(file, false, NULL), 0);
	assert_int_equal(chmod(file, 0660), 0);
	assert_int_equal(shared_file_create_marker(file, NULL), 0);
	assert_int_equal(shared_file_create_marker(file, NULL), 0);
	assert_int_equal(stat(note, &info), 0);
	assert_int_equal(info.st_mode & 0777, 0660);
	mem_free(file);
	mem_free(note);
	unit_dir_remove(&dir);
}
