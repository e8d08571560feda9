/*
 * Tests the checks of owners and modes. The effective user is simulated, so that the rules for root
 * are tested without privileges. tests/e2e/common/trust.bats uses real users.
 */
#include "os/fs/trust.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/resource.h>

#include "os/fd.h"

#include "unit/unit.h"

static struct unit_dir dir;
static uid_t effective_user;

uid_t geteuid(void)
{
	return effective_user;
}

static void enter_directory(void)
{
	effective_user = getuid();
	dir = unit_dir_make_in("/tmp");
	assert_int_equal(chdir(dir.path), 0);
}

static void make_file(const char *path, mode_t mode)
{
	int fd = fd_open(path, O_WRONLY | O_CREAT, 0600);

	assert_int_equal(fd_write(fd, SPAN_LITERAL("text")), 0);
	assert_int_equal(fchmod(fd, mode), 0);
	fd_release(fd);
}

static int try_open(const char *path, enum trust_use use)
{
	int fd = trust_open(path, use, NULL, NULL);

	return fd < 0 ? fd : fd_close(fd);
}

static void test_trust__only_root_and_the_effective_user_are_trusted_owners(void **state)
{
	(void)state;
	effective_user = 7;
	assert_true(trust_has_owner(&(struct stat){ .st_uid = 0 }));
	assert_true(trust_has_owner(&(struct stat){ .st_uid = 7 }));
	assert_false(trust_has_owner(&(struct stat){ .st_uid = 8 }));
}

static void test_trust__each_use_has_its_rule_for_modes(void **state)
{
	(void)state;
	enter_directory();
	for (mode_t mode = 0600; mode <= 0677; mode++) {
		int expected = mode & 022 ? -EACCES : 0;

		make_file("file", mode);
		assert_int_equal(trust_check_path("file", NULL), expected);
		assert_int_equal(try_open("file", TRUST_CONFIG), expected);
		assert_int_equal(try_open("file", TRUST_CLIENT_CONFIG),
				 getuid() == 0 ? expected : 0);
		assert_int_equal(try_open("file", TRUST_SECRET), mode & 026 ? -EPERM : 0);
		assert_int_equal(try_open("file", TRUST_INPUT), 0);
	}
	unit_dir_remove(&dir);
}

static void test_trust__the_hint_for_a_writable_file_fits_its_kind(void **state)
{
	struct err err;

	(void)state;
	enter_directory();
	make_file("file", 0666);
	assert_int_equal(trust_open("file", TRUST_CONFIG, NULL, &err), -EACCES);
	assert_string_equal(err.hint, "chmod go-w file");
	assert_int_equal(chmod(".", 0777), 0);
	assert_int_equal(trust_open(".", TRUST_CONFIG_DIRECTORY, NULL, &err), -EACCES);
	assert_non_null(strstr(err.hint, "only if no other user needs to write to this one"));
	assert_int_equal(chmod(".", 01777), 0);
	assert_int_equal(trust_open(".", TRUST_CONFIG_DIRECTORY, NULL, &err), -EACCES);
	assert_string_equal(err.hint, "use a directory of your own");
	unit_dir_remove(&dir);
}

static void test_trust__each_use_has_its_rule_for_file_types(void **state)
{
	(void)state;
	enter_directory();
	assert_int_equal(mkfifo("pipe", 0600), 0);
	assert_int_equal(try_open("pipe", TRUST_INPUT), -ESPIPE);
	assert_int_equal(try_open("pipe", TRUST_SECRET), -ESPIPE);
	assert_int_equal(try_open("pipe", TRUST_CONFIG), -EINVAL);
	assert_int_equal(try_open("pipe", TRUST_CONFIG_DIRECTORY), -ENOTDIR);
	assert_int_equal(try_open(".", TRUST_CONFIG_DIRECTORY), 0);
	assert_int_equal(try_open("/dev/null", TRUST_CONFIG), 0);
	assert_int_equal(try_open("/dev/zero", TRUST_CONFIG), -EINVAL);
	assert_int_equal(try_open("-", TRUST_CONFIG), -ENOENT);
	unit_dir_remove(&dir);
}

static void test_trust__a_secret_can_come_from_an_anonymous_pipe(void **state)
{
	static const char *const names[] = { "-", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(names); i++) {
		struct buf text = BUF_INIT(100);
		mode_t mode = 0;
		int ends[2];

		assert_int_equal(pipe(ends), 0);
		assert_int_equal(dup2(ends[0], STDIN_FILENO), 0);
		assert_int_equal(fd_write(ends[1], SPAN_LITERAL("key")), 0);
		fd_release(ends[0]);
		fd_release(ends[1]);
		assert_int_equal(trust_read(names[i], TRUST_SECRET, &text, &mode, NULL), 0);
		assert_span(buf_span(&text), "key");
		assert_true(S_ISFIFO(mode));
		buf_release(&text);
	}
}

static void test_trust__modes_in_a_state_directory_matter_if_others_can_reach_them(void **state)
{
	(void)state;
	enter_directory();
	assert_int_equal(mkdir("sub", 0700), 0);
	assert_int_equal(chmod("sub", 0755), 0);
	make_file("sub/file", 0666);
	assert_int_equal(trust_check_state(".", TRUST_REFUSE_LINKS, NULL), 0);
	assert_int_equal(chmod(".", 0755), 0);
	assert_int_equal(trust_check_state(".", TRUST_REFUSE_LINKS, NULL), -EACCES);
	assert_int_equal(unlink("sub/file"), 0);
	assert_int_equal(rmdir("sub"), 0);
	assert_int_equal(symlink("/", "link"), 0);
	assert_int_equal(trust_check_state(".", TRUST_REFUSE_LINKS, NULL), -EACCES);
	assert_int_equal(trust_check_state(".", TRUST_ALLOW_LINKS, NULL), 0);
	unit_dir_remove(&dir);
}

static void test_trust__the_state_must_be_an_existing_directory(void **state)
{
	(void)state;
	enter_directory();
	make_file("file", 0600);
	effective_user = 7; /* for root, the check of the path comes first */
	assert_int_equal(trust_check_state("none", TRUST_REFUSE_LINKS, NULL), -ENOENT);
	assert_int_equal(trust_check_state("file", TRUST_REFUSE_LINKS, NULL), -ENOTDIR);
	unit_dir_remove(&dir);
}

static void test_trust__root_uses_no_state_directory_that_others_can_replace(void **state)
{
	(void)state;
	enter_directory();
	assert_int_equal(mkdir("state", 0700), 0);
	assert_int_equal(chmod(".", 0777), 0);
	effective_user = 0;
	assert_int_equal(trust_check_state("state", TRUST_REFUSE_LINKS, NULL), -EACCES);
	assert_int_equal(rmdir("state"), 0);
	unit_dir_remove(&dir);
}

static void test_trust__root_runs_no_program_that_others_can_replace(void **state)
{
	static const struct {
		mode_t directory;
		int existing, missing;
	} cases[] = { { 0755, 0, -ENOENT },
		      { 01755, 0, -ENOENT },
		      { 01777, 0, -EACCES },
		      { 0777, -EACCES, -EACCES } };

	(void)state;
	enter_directory();
	make_file("hook", 0755);
	effective_user = 0;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		assert_int_equal(chmod(".", cases[i].directory), 0);
		assert_int_equal(trust_check_program_path("hook", getuid(), NULL),
				 cases[i].existing);
		assert_int_equal(trust_check_program_path("none", getuid(), NULL),
				 cases[i].missing);
	}
	assert_int_equal(chdir("/"), 0);
	assert_int_equal(setenv("PATH", dir.path, 1), 0);
	assert_int_equal(trust_check_command("hook a", "/", NULL), -EACCES);
	assert_int_equal(trust_check_command("none a", dir.path, NULL), 0);
	assert_int_equal(trust_check_command("./hook a", dir.path, NULL), -EACCES);
	assert_int_equal(trust_check_command("./hook a", NULL, NULL), 0);
	effective_user = 7;
	assert_int_equal(trust_check_command("./hook a", dir.path, NULL), 0);
	unit_dir_remove(&dir);
}

static void test_trust__root_runs_no_program_whose_absolute_path_is_unknown(void **state)
{
	(void)state;
	enter_directory();
	unit_dir_remove(&dir);
	effective_user = 0;
	assert_int_equal(trust_check_program_path("hook", getuid(), NULL), -EACCES);
}

static void test_trust__the_search_finds_only_executable_files(void **state)
{
	(void)state;
	enter_directory();
	make_file("data", 0644);
	assert_int_equal(setenv("PATH", dir.path, 1), 0);
	assert_null(trust_find_program("data"));
	assert_null(trust_find_program("."));
	unit_dir_remove(&dir);
}

static void test_trust__only_a_literal_first_word_names_a_program(void **state)
{
	static const char *const cases[][2] = {
		{ "a", "a" },    { " a b", "a" }, { "'a b' c", "a b" }, { "\"a b\";", "a b" },
		{ "a>b", "a" },  { "2 a", "2" },  { "2>b a", "" },      { "0<b a", "" },
		{ "a=b c", "" }, { "a$b", "" },   { "a'b'", "" },       { "\"a$\"", "" },
		{ "a ()", "" },  { "~/a", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_span(trust_first_word(cases[i][0]), cases[i][1]);
}

static void test_trust__a_link_of_another_user_is_not_followed(void **state)
{
	char below_descriptor[32];
	int fd;

	(void)state;
	enter_directory();
	assert_int_equal(symlink("/dev/null", "link"), 0);
	assert_int_equal(try_open("link", TRUST_INPUT), 0);
	if (getuid() == 0 && lchown("link", 7, 7) < 0)
		skip(); /* a user namespace may have no other user */
	effective_user = 0;
	assert_int_equal(try_open("link", TRUST_INPUT), -EACCES);
	fd = fd_open(".", O_RDONLY, 0);
	(void)snprintf(below_descriptor, sizeof(below_descriptor), "/dev/fd/%d/link", fd);
	assert_int_equal(try_open(below_descriptor, TRUST_INPUT), -EACCES);
	fd_release(fd);
	unit_dir_remove(&dir);
}

static void test_trust__an_unreadable_subdirectory_of_the_state_is_accepted(void **state)
{
	struct rlimit limit;
	int r;

	(void)state;
	enter_directory();
	assert_int_equal(mkdir("lost+found", 0), 0);
	assert_int_equal(trust_check_state(".", TRUST_REFUSE_LINKS, NULL), 0);
	assert_int_equal(rmdir("lost+found"), 0);
	/* Any other failure to list a directory is an error. Root would fail at the path first. */
	effective_user = getuid() == 0 ? 7 : getuid();
	assert_int_equal(getrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 0, limit.rlim_max }), 0);
	r = trust_check_state(".", TRUST_REFUSE_LINKS, NULL);
	assert_int_equal(setrlimit(RLIMIT_NOFILE, &limit), 0);
	assert_int_equal(r, -EMFILE);
	unit_dir_remove(&dir);
}

static void test_trust__a_file_can_be_opened_as_descriptor_0(void **state)
{
	int null = fd_open("/dev/null", O_RDONLY, 0);
	char path[32];

	(void)state;
	(void)snprintf(path, sizeof(path), "/dev/fd/%d", null);
	close(STDIN_FILENO);
	assert_int_equal(trust_open(path, TRUST_CONFIG_DIRECTORY, NULL, NULL), -ENOTDIR);
	assert_int_equal(trust_open("/dev/zero", TRUST_CONFIG, NULL, NULL), -EINVAL);
	assert_int_equal(trust_open(path, TRUST_INPUT, NULL, NULL), 0);
	fd_release(null);
}

/* The test cannot change its own file, so a copy of it in a shared directory makes the checks. */
__attribute__((constructor)) static void check_as_copy(void)
{
	const char *path = getenv("TEST_TRUST_PROGRAM");

	if (path != NULL)
		_exit(-trust_check_program_path(path, getuid(), NULL));
}

static void run_copy(void *arg)
{
	execl("/bin/sh", "sh", "-c",
	      "PATH=/usr/bin:/bin; cp /proc/$PPID/exe copy && chmod 755 copy && "
	      "TEST_TRUST_PROGRAM=sibling ./copy",
	      NULL);
	(void)arg;
	abort();
}

static void test_trust__root_runs_a_program_that_is_installed_like_its_own(void **state)
{
	struct unit_child child;

	(void)state;
	enter_directory();
	assert_int_equal(chmod(".", 0770), 0);
	make_file("sibling", 0755);
	unit_fork(&child, run_copy, NULL);
	assert_int_equal(unit_exit_code(&child), 0);
	make_file("sibling", 0775);
	unit_fork(&child, run_copy, NULL);
	assert_int_equal(unit_exit_code(&child), EACCES);
	unit_dir_remove(&dir);
}
