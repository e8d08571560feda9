/*
 * Tests of the data directory. Only one process can use it at a time, and only with the cluster,
 * member and protocol that created it.
 */
#include "storage/data_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "os/fd.h"

#include "unit/unit.h"

static const struct data_directory_identity identity = { .cluster = 1,
							 .member = 2,
							 .protocol = "raft" };

static int open_as(const struct unit_dir *dir, uint64_t cluster, uint64_t member,
		   const char *protocol, struct err *err)
{
	struct data_directory_identity other = { .cluster = cluster,
						 .member = member,
						 .protocol = protocol };
	struct data_directory f;
	int r = data_directory_open(&f, dir->path, &other, err);

	if (r == 0)
		data_directory_release(&f);
	return r;
}

static void test_data_directory__boots_are_counted_and_boot_ids_are_unique(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	uint64_t boots[3], secret = 0;
	struct data_directory f;

	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_int_equal(data_directory_open(&f, dir.path, &identity, NULL), 0);
		assert_int_equal(f.boots, i + 1);
		assert_int_equal(f.is_new, i == 0);
		assert_true(i == 0 || f.secret == secret);
		secret = f.secret;
		boots[i] = f.boot;
		data_directory_release(&f);
	}
	assert_true(boots[0] != boots[1] && boots[1] != boots[2] && boots[0] != boots[2]);
	/* A recreated directory has a new boot ID and secret. */
	(void)unit_dir_entries(&dir, true);
	assert_int_equal(data_directory_open(&f, dir.path, &identity, NULL), 0);
	assert_true(f.boot != boots[0] && f.secret != secret);
	data_directory_release(&f);
	unit_dir_remove(&dir);
}

static void test_data_directory__has_own_count_disables_the_boot_counter(void **state)
{
	const struct data_directory_identity own = {
		.cluster = 1, .member = 2, .protocol = "tpc", .has_own_count = true
	};
	struct unit_dir dir = unit_dir_make_fast();
	struct data_directory f;

	(void)state;
	for (int i = 0; i < 3; i++) {
		assert_int_equal(data_directory_open(&f, dir.path, &own, NULL), 0);
		assert_int_equal(f.boots, 1);
		data_directory_release(&f);
	}
	unit_dir_remove(&dir);
}

static void test_data_directory__concurrent_use_or_a_wrong_identity_is_rejected(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	struct data_directory f, second;
	struct err err;

	(void)state;
	assert_int_equal(data_directory_inspect(&f, dir.path, &err), -ENOENT);
	assert_int_equal(data_directory_open(&f, dir.path, &identity, NULL), 0);
	assert_int_equal(data_directory_open(&second, dir.path, &identity, &err), -EBUSY);
	assert_non_null(strstr(err.text, "in use by another process"));
	assert_int_equal(data_directory_inspect(&second, dir.path, &err), -EBUSY);
	data_directory_release(&f);
	assert_int_equal(open_as(&dir, 3, 2, "raft", &err), -EINVAL);
	assert_non_null(strstr(err.text, "to cluster 0000000000000001, not 0000000000000003"));
	assert_int_equal(open_as(&dir, 1, 4, "raft", &err), -EINVAL);
	assert_non_null(strstr(err.text, "to member 0000000000000002, not 0000000000000004"));
	assert_int_equal(open_as(&dir, 1, 2, "paxos", &err), -EINVAL);
	assert_non_null(strstr(err.text, "created for protocol raft, not paxos"));
	assert_int_equal(data_directory_inspect(&f, dir.path, NULL), 0);
	assert_string_equal(f.protocol, "raft");
	data_directory_release(&f);
	unit_dir_remove(&dir);
}

static void test_data_directory__any_single_corrupt_byte_is_tolerated(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *path = unit_path(&dir, "meta"), bytes[9000];
	int64_t size;
	int fd;

	(void)state;
	assert_int_equal(open_as(&dir, 1, 2, "raft", NULL), 0);
	fd = fd_open(path, O_RDWR, 0);
	size = fd_read_full(fd, bytes, sizeof(bytes));
	for (int64_t at = 0; at < size; at++) {
		struct data_directory f;
		char bad = (char)(bytes[at] ^ 0x55);

		assert_int_equal(fd_write_at(fd, span_of(&bad, 1), (uint64_t)at), 0);
		assert_int_equal(data_directory_inspect(&f, dir.path, NULL), 0);
		assert_true(f.cluster == 1 && f.member == 2 && f.boots == 1);
		data_directory_release(&f);
		assert_int_equal(fd_write_at(fd, span_of(&bytes[at], 1), (uint64_t)at), 0);
	}
	fd_release(fd);
	free(path);
	unit_dir_remove(&dir);
}

static void test_data_directory__a_deleted_lock_file_is_harmless(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *lock = unit_path(&dir, "lock");
	struct data_directory f;

	(void)state;
	assert_int_equal(open_as(&dir, 1, 2, "raft", NULL), 0);
	assert_int_equal(unlink(lock), 0);
	assert_int_equal(data_directory_inspect(&f, dir.path, NULL), 0);
	assert_int_equal(f.cluster, 1);
	data_directory_release(&f);
	assert_int_equal(open_as(&dir, 1, 2, "raft", NULL), 0);
	free(lock);
	unit_dir_remove(&dir);
}

static void test_data_directory__a_log_without_a_meta_file_is_corrupt_not_new(void **state)
{
	struct unit_dir dir = unit_dir_make_fast();
	char *log = unit_path(&dir, "log");
	struct data_directory f;
	struct err err;

	(void)state;
	assert_int_equal(mkdir(log, 0700), 0);
	assert_int_equal(open_as(&dir, 1, 2, "raft", &err), -EBADMSG);
	assert_non_null(strstr(err.text, "the meta file is missing"));
	assert_int_equal(data_directory_inspect(&f, dir.path, NULL), -EBADMSG);
	assert_int_equal(rmdir(log), 0);
	assert_int_equal(data_directory_inspect(&f, dir.path, NULL), -ENOENT);
	free(log);
	unit_dir_remove(&dir);
}
