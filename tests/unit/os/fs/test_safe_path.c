/*
 * Tests which symbolic links are followed. The caller and the owners of files are simulated, so no
 * privileges are needed. tests/e2e/common/shared-directories.bats uses real users.
 */
#include "os/fs/safe_path.h"

#include <errno.h>
#include <fcntl.h>

#include "os/fd.h"
#include "os/fs/trust.h"

#include "unit/unit.h"

enum {
	ROOT = 0,
	ALICE = 70001,
	BOB = 70002
};

static struct unit_dir dir;
static uid_t caller;

/* The simulated owners of some files. All other files belong to root. */
static struct owner {
	const char *path;
	uid_t user;
	gid_t group;
} owners[3];

static ssize_t (*fake_readlink)(char *target, size_t size);

uid_t geteuid(void)
{
	return caller;
}

gid_t getegid(void)
{
	return caller;
}

int __real_fd_stat(int fd, struct stat *st);
int __wrap_fd_stat(int fd, struct stat *st);
ssize_t __real_readlinkat(int dir_fd, const char *name, char *target, size_t size);
ssize_t __wrap_readlinkat(int dir_fd, const char *name, char *target, size_t size);

int __wrap_fd_stat(int fd, struct stat *st)
{
	int r = __real_fd_stat(fd, st);
	struct stat owned;

	st->st_uid = st->st_gid = ROOT;
	for (size_t i = 0; r == 0 && i < ARRAY_COUNT(owners); i++)
		if (owners[i].path != NULL && lstat(owners[i].path, &owned) == 0 &&
		    owned.st_dev == st->st_dev && owned.st_ino == st->st_ino) {
			st->st_uid = owners[i].user;
			st->st_gid = owners[i].group;
		}
	return r;
}

ssize_t __wrap_readlinkat(int dir_fd, const char *name, char *target, size_t size)
{
	return fake_readlink != NULL ? fake_readlink(target, size)
				     : __real_readlinkat(dir_fd, name, target, size);
}

static int setup_all(void **state)
{
	(void)state;
	dir = unit_dir_make();
	return chdir(dir.path) || mkdir("dir", 0700) || mkdir("target", 0700) ||
	       symlink("../target/file", "dir/link");
}

static int teardown_all(void **state)
{
	(void)state;
	if (unlink("dir/link") || rmdir("dir") || rmdir("target"))
		return -1;
	unit_dir_remove(&dir);
	return 0;
}

static int try_resolve(const char *path)
{
	struct safe_path at;
	int r = safe_path_resolve(&at, path, NULL);

	fd_release(at.dir_fd);
	return r;
}

static int try_strict(const char *path, bool follows_last)
{
	struct safe_path at;
	int r = safe_path_resolve_strict(&at, path, follows_last);

	fd_release(at.dir_fd);
	return r;
}

static void test_safe_path__an_untrusted_link_leads_only_to_a_directory_of_its_owner(void **state)
{
	static const struct {
		uid_t caller, link, directory;
		mode_t mode;
		uid_t target;
		int expected;
	} cases[] = {
		{ ROOT, ROOT, ROOT, 0755, BOB, 0 },
		{ ROOT, BOB, ROOT, 0755, BOB, 0 },
		{ ROOT, BOB, ROOT, 0755, ROOT, -EACCES },
		/* The owner of a directory can rename root's link. */
		{ ROOT, ROOT, BOB, 0755, BOB, 0 },
		{ ROOT, ROOT, BOB, 0755, ROOT, -EACCES },
		/* Other callers distrust links only in a world-writable directory. */
		{ ALICE, BOB, BOB, 0775, ALICE, 0 },
		{ ALICE, BOB, BOB, 0777, ALICE, -EACCES },
		{ ALICE, BOB, BOB, 0777, BOB, 0 },
		{ ALICE, ALICE, BOB, 0777, BOB, 0 },
		{ ALICE, ROOT, BOB, 0777, ALICE, 0 },
		/* In a sticky directory, the owner of the target does not matter. */
		{ ALICE, BOB, ROOT, 01777, BOB, -EACCES },
		{ ALICE, BOB, BOB, 01777, BOB, 0 },
		{ ALICE, ROOT, BOB, 01777, BOB, 0 },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		caller = cases[i].caller;
		owners[0] = (struct owner){ "dir", cases[i].directory, ROOT };
		owners[1] = (struct owner){ "dir/link", cases[i].link, ROOT };
		owners[2] = (struct owner){ "target", cases[i].target, ROOT };
		assert_int_equal(chmod("dir", cases[i].mode), 0);
		if (try_resolve("dir/link") != cases[i].expected)
			fail_msg("case %zu: %d", i, try_resolve("dir/link"));
	}
}

static void test_safe_path__a_strict_walk_follows_no_link_that_others_can_place(void **state)
{
	static const struct {
		uid_t caller, link, directory;
		gid_t group;
		mode_t parent_mode, mode;
		int expected;
	} cases[] = {
		{ ROOT, ROOT, ROOT, ROOT, 0755, 0755, 0 },
		{ ROOT, BOB, ROOT, ROOT, 0755, 0755, -EXDEV },
		{ ROOT, ROOT, BOB, ROOT, 0755, 0755, -EXDEV },
		{ ROOT, ROOT, ROOT, ROOT, 0755, 0775, -EXDEV },
		{ ROOT, ROOT, ROOT, ROOT, 0755, 0757, -EXDEV },
		/* The sticky bit protects a directory on the way, but not the link. */
		{ ROOT, ROOT, ROOT, ROOT, 0755, 01777, -EXDEV },
		{ ROOT, ROOT, ROOT, ROOT, 01777, 0755, 0 },
		{ ROOT, ROOT, ROOT, ROOT, 0777, 0755, -EXDEV },
		/* A user's private group has no other members. */
		{ ALICE, ALICE, ALICE, ALICE, 0755, 0775, 0 },
		{ ALICE, ALICE, ALICE, ALICE, 0755, 0777, -EXDEV },
		{ ALICE, ALICE, ALICE, BOB, 0755, 0775, -EXDEV },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		caller = cases[i].caller;
		owners[0] = (struct owner){ "dir", cases[i].directory, cases[i].group };
		owners[1] = (struct owner){ "dir/link", cases[i].link, ROOT };
		assert_int_equal(chmod(".", cases[i].parent_mode), 0);
		assert_int_equal(chmod("dir", cases[i].mode), 0);
		if (try_strict("dir/link", true) != cases[i].expected)
			fail_msg("case %zu: %d", i, try_strict("dir/link", true));
		assert_int_equal(try_strict("dir/link", false), 0);
	}
	assert_int_equal(chmod(".", 0700), 0);
}

/* In a user namespace, /dev/stdin belongs to an unmapped user. */
static void test_safe_path__standard_input_is_opened_even_if_its_link_is_untrusted(void **state)
{
	int fd;

	(void)state;
	assert_non_null(freopen("/dev/null", "r", stdin));
	caller = ROOT;
	owners[0] = (struct owner){ "/dev/stdin", BOB, BOB };
	assert_int_equal(try_resolve("/dev/stdin"), -EACCES);
	fd = trust_open("/dev/stdin", TRUST_INPUT, NULL, NULL);
	assert_true(fd >= 0);
	fd_release(fd);
}

/* Return `start`, followed by repetitions of `filler`, in a static buffer. */
static const char *padded(const char *start, const char *filler, size_t size)
{
	static char text[PATH_MAX + 1];
	const size_t start_size = strlen(start);

	for (size_t i = 0; i < size; i++)
		text[i] = i < start_size ? start[i] : filler[(i - start_size) % strlen(filler)];
	text[size] = '\0';
	return text;
}

static void test_safe_path__an_empty_or_overlong_path_or_name_is_refused(void **state)
{
	(void)state;
	assert_int_equal(try_resolve(""), -ENOENT);
	assert_int_equal(try_resolve(padded("", "/", PATH_MAX - 1)), 0);
	assert_int_equal(try_resolve(padded("", "/", PATH_MAX)), -ENAMETOOLONG);
	assert_int_equal(try_strict(padded("", "a", NAME_MAX), false), 0);
	assert_int_equal(try_strict(padded("", "a", NAME_MAX + 1), false), -ENAMETOOLONG);
}

static void test_safe_path__links_cannot_expand_without_limit(void **state)
{
	(void)state;
	assert_int_equal(symlink("loop", "loop"), 0);
	assert_int_equal(try_resolve("loop"), -ELOOP);
	/* The path of the directory grows with each link. XFS limits a target to 1023 bytes. */
	assert_int_equal(symlink(padded("", "./", 1000), "deep"), 0);
	assert_int_equal(try_resolve("deep/deep/deep/deep/file"), 0);
	assert_int_equal(try_resolve("deep/deep/deep/deep/deep/file"), -ENAMETOOLONG);
	/* The remaining components grow, and fill the buffer before the loop is detected. */
	assert_int_equal(symlink(padded("wide", "/", 1000), "wide"), 0);
	assert_int_equal(try_resolve("wide"), -ENAMETOOLONG);
}

static ssize_t read_with_error(char *target, size_t size)
{
	(void)target, (void)size;
	errno = EIO;
	return -1;
}

static ssize_t read_nothing(char *target, size_t size)
{
	(void)target, (void)size;
	return 0;
}

static ssize_t read_truncated(char *target, size_t size)
{
	memset(target, '/', size);
	return (ssize_t)size;
}

static void test_safe_path__a_link_whose_target_cannot_be_read_is_not_followed(void **state)
{
	(void)state;
	memset(owners, 0, sizeof(owners));
	fake_readlink = read_with_error;
	assert_int_equal(try_resolve("dir/link"), -EIO);
	fake_readlink = read_nothing;
	assert_int_equal(try_resolve("dir/link"), -ENOENT);
	fake_readlink = read_truncated;
	assert_int_equal(try_resolve("dir/link"), -ENAMETOOLONG);
	fake_readlink = NULL;
}
