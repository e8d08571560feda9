/*
 * Tests of detecting that an open file has been deleted or replaced.
 */
#include "storage/unlink_check.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/mem.h"

#include "unit/unit.h"

static void touch(const char *path)
{
	FILE *file = fopen(path, "w");

	assert_non_null(file);
	fclose(file);
}

static void test_unlink_check__a_removed_or_replaced_file_is_detected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "a"), *other = unit_path(&dir, "b");
	struct unlink_check names;
	struct err err;

	(void)state;
	touch(path);
	touch(other);
	assert_int_equal(unlink_check_set(&names,
					  (char *const[]){ mem_copy(path, strlen(path)), NULL },
					  &err),
			 0);
	assert_int_equal(unlink_check_verify(&names, &err), 0);
	assert_int_equal(rename(other, path), 0);
	assert_int_equal(unlink_check_verify(&names, &err), -ESTALE);
	assert_non_null(strstr(err.text, "replaced"));
	assert_int_equal(remove(path), 0);
	assert_int_equal(unlink_check_verify(&names, &err), -ESTALE);
	assert_non_null(strstr(err.text, "removed"));
	unlink_check_release(&names);
	mem_free(path);
	mem_free(other);
	unit_dir_remove(&dir);
}

static void test_unlink_check__a_private_directory_in_tmp_is_exempt(void **state)
{
	char private[] = "/tmp/holdfast-unit-XXXXXX", path[64];

	(void)state;
	assert_string_equal(unlink_check_temporary_dir("/tmp/x"), "/tmp");
	assert_string_equal(unlink_check_temporary_dir("/var/tmp/x"), "/var/tmp");
	assert_null(unlink_check_temporary_dir("/tmpx"));
	assert_non_null(mkdtemp(private));
	(void)snprintf(path, sizeof(path), "%s/x", private);
	assert_null(unlink_check_temporary_dir(path));
	assert_int_equal(chmod(private, 0755), 0);
	assert_string_equal(unlink_check_temporary_dir(path), "/tmp");
	assert_int_equal(rmdir(private), 0);
}
