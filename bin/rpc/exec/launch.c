/*
 * Sets the user, working directory and environment with which `rpc serve` runs the command of a
 * method.
 *
 * This file also implements `rpc --launch`, an internal helper that applies these settings and then
 * executes the command. The helper has no privileges beyond those of the process that runs it.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/rpc/exec/launch.h"

#include <errno.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/exit.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/redact.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "process/shell.h"

#include "base/banned.h"

#define LAUNCH_SETTINGS "RPC_SETTINGS"
#define LAUNCH_STORE "HOLDFAST_STORE"

/* Every command inherits these, and the variables that begin with LC_. */
static const char standard_names[] = "PATH,HOME,USER,LOGNAME,SHELL,LANG,LANGUAGE,TZ";

/* The server sets these for each call. */
static const char *const call_names[] = { "RPC_METHOD", "RPC_CALLER", "RPC_KEY", "RPC_EVENT",
					  "RPC_DEADLINE" };

enum {
	CALL_NAMES = ARRAY_COUNT(call_names),
	USER_NAMES = 4
};

static bool is_listed(struct span name, const char *names)
{
	struct span rest = span_str(names), item;

	while (span_cut(&rest, ',', &item))
		if (item.len > 0 && span_equal(item, name))
			return true;
	return false;
}

static bool is_set(struct span name, const struct child_variable *set)
{
	while (set->name != NULL && !span_equal(name, span_str(set->name)))
		set++;
	return set->name != NULL;
}

bool launch_is_needed(const struct method *m)
{
	return m->user != NULL || m->directory != NULL || m->settings != NULL;
}

struct child_variable *launch_call_variables(const struct launch_call *call, struct arena *a)
{
	char *due = arena_zalloc(a, NUM_TEXT_BYTES, 1);
	const struct child_variable variables[] = {
		{ "RPC_METHOD", call->method }, { "RPC_CALLER", call->caller },
		{ "RPC_KEY", call->key },       { "RPC_EVENT", call->event },
		{ "RPC_DEADLINE", due },        { NULL, NULL },
	};

	if (call->due_ms > 0)
		(void)num_put(call->due_ms, due);
	return memcpy(arena_alloc(a, 1, sizeof(variables)), variables, sizeof(variables));
}

/*
 * Return the HOLDFAST_STORE of a command, or NULL. Without it, dlock and once would use another
 * store or none, so only its password is withheld, unless `names` lists the variable.
 */
static const char *store_of_command(const char *names, struct arena *a)
{
	const char *url = getenv(LAUNCH_STORE);
	char *copy;

	if (url == NULL)
		return NULL;
	copy = arena_copy(a, span_str(url));
	if (!is_listed(SPAN_LITERAL(LAUNCH_STORE), names) &&
	    !span_starts(span_str(url), SPAN_LITERAL("local:")))
		redact_remove_passwords(copy);
	return copy;
}

struct child_variable *launch_environment(const struct child_variable *set, const char *names,
					  struct arena *a)
{
	const char *store = store_of_command(names, a);
	size_t environ_count = 0, count = 0;
	struct child_variable *variables;

	while (environ != NULL && environ[environ_count] != NULL)
		environ_count++;
	while (set[count].name != NULL)
		count++;
	/* The two extra entries are for HOLDFAST_STORE and the terminator. */
	variables = arena_zalloc(a, environ_count + count + 2, sizeof(variables[0]));
	memcpy(variables, set, count * sizeof(variables[0]));
	if (store != NULL && !is_set(SPAN_LITERAL(LAUNCH_STORE), set))
		variables[count++] = (struct child_variable){ LAUNCH_STORE, store };
	/* Add those of the server's own variables that the command may inherit. */
	for (size_t i = 0; i < environ_count; i++) {
		struct span name = span_of(environ[i], strcspn(environ[i], "="));

		if (environ[i][name.len] != '=')
			continue; /* a malformed entry */
		if (is_set(name, set) || span_equal(name, SPAN_LITERAL(LAUNCH_STORE)))
			continue; /* it has been added above */
		if (is_listed(name, standard_names) || is_listed(name, names) ||
		    span_starts(name, SPAN_LITERAL("LC_")))
			variables[count++] = (struct child_variable){ arena_copy(a, name),
								      environ[i] + name.len + 1 };
	}
	return variables;
}

char **launch_argv(const char *rpc, const struct method *m, char *const *argv, struct arena *a)
{
	const char *const head[] = { rpc, LAUNCH_OPTION, m->user == NULL ? "" : m->user,
				     m->directory == NULL ? "" : m->directory, m->variables };
	size_t count = 0, size = ARRAY_COUNT(head);
	char **words;

	while (argv[count] != NULL)
		count++;
	words = arena_alloc(a, size + count + 1, sizeof(words[0]));
	memcpy(words, head, sizeof(head));
	memcpy(words + size, argv, (count + 1) * sizeof(words[0]));
	return words;
}

struct child_variable *launch_variables(const struct method *m, const struct child_variable *set,
					struct arena *a)
{
	struct child_variable *all;
	size_t count = 0;

	while (set[count].name != NULL)
		count++;
	all = arena_zalloc(a, count + 2, sizeof(all[0]));
	memcpy(all, set, count * sizeof(all[0]));
	all[count] =
		(struct child_variable){ LAUNCH_SETTINGS, m->settings == NULL ? "" : m->settings };
	return all;
}

/* Keep a relative path valid after the working directory has changed. */
static int make_absolute(char **name, struct arena *a)
{
	char dir[PATH_MAX], *path;

	if (**name == '/' || **name == '\0')
		return 0;
	if (getcwd(dir, sizeof(dir)) == NULL)
		return -errno;
	path = path_join(span_str(dir), span_str(*name));
	*name = arena_copy(a, span_str(path));
	mem_free(path);
	return 0;
}

/* Switch to the user and its groups. That clears the parent-death signal, so it is set again. */
static int change_credentials(const char *user, uid_t uid, gid_t gid)
{
	int death_signal = 0;

	if (geteuid() != 0 && geteuid() == uid)
		return 0; /* an unprivileged server already is that user */
	if (prctl(PR_GET_PDEATHSIG, &death_signal) < 0 || initgroups(user, gid) < 0 ||
	    setresgid(gid, gid, gid) < 0 || setresuid(uid, uid, uid) < 0 ||
	    prctl(PR_SET_PDEATHSIG, (unsigned long)death_signal) < 0)
		return -errno;
	return 0;
}

/*
 * Opening /dev/stdout and the like checks the permissions of the underlying file. Give the pipes to
 * the user, and let the user's group read a job's input, whose directory remains inaccessible. A
 * failure is ignored, because the descriptors themselves still work.
 */
static void share_streams(uid_t uid, gid_t gid)
{
	struct stat file;

	for (int fd = 0; fd <= STDERR_FILENO && geteuid() == 0 && fstat(fd, &file) == 0; fd++) {
		bool is_input = fd == STDIN_FILENO && S_ISREG(file.st_mode);

		if (is_input) {
			if (permissions_set_owner(fd, file.st_uid, gid) == 0)
				(void)fchmod(fd, 0640);
		} else if (S_ISFIFO(file.st_mode)) {
			(void)permissions_set_owner(fd, uid, gid);
		}
	}
}

/*
 * Become the user, and enter the user's home directory, or "/" if that fails. Store the user's
 * HOME, USER, LOGNAME and SHELL in `set`.
 */
static int become_user(const char *user, struct child_variable *set, struct arena *a)
{
	const struct passwd *entry = getpwnam(user);
	const char *home;
	int r;

	if (entry == NULL)
		return -ENOENT;
	home = arena_copy(a, span_str(entry->pw_dir));
	set[0] = (struct child_variable){ "HOME", home };
	set[1] = (struct child_variable){ "USER", user };
	set[2] = (struct child_variable){ "LOGNAME", user };
	set[3] = (struct child_variable){ "SHELL", arena_copy(a, span_str(entry->pw_shell)) };
	share_streams(entry->pw_uid, entry->pw_gid);
	r = change_credentials(user, entry->pw_uid, entry->pw_gid);
	if (r == 0 && chdir(home) < 0 && chdir("/") < 0)
		r = -errno;
	return r;
}

static size_t count_settings(void)
{
	size_t count = 1;

	for (const char *at = getenv(LAUNCH_SETTINGS); at != NULL && *at != '\0'; at++)
		count += *at == '\n' ? 1 : 0;
	return count;
}

/* Add the settings to `set`. Each replaces an earlier value, unless it is one of call_names. */
static void add_settings(struct child_variable *set, struct arena *a)
{
	const char *text = getenv(LAUNCH_SETTINGS);
	struct span rest = span_str(text == NULL ? "" : text), line, name;

	while (span_cut(&rest, '\n', &line) && line.len > 0 && span_cut(&line, '=', &name)) {
		size_t i = 0;

		while (set[i].name != NULL && !span_equal(name, span_str(set[i].name)))
			i++;
		if (i >= CALL_NAMES)
			set[i] =
				(struct child_variable){ arena_copy(a, name), arena_copy(a, line) };
	}
}

/*
 * Change the user and then the directory, so that the user's permissions apply to it. Either may be
 * empty. Store the user's variables in `set`, and log any error.
 */
static int enter_user_and_directory(const char *user, char *directory, char **program,
				    struct child_variable *set, struct arena *a)
{
	/* Resolve relative paths first, because becoming a user also enters that user's home. */
	bool changes_directory = user[0] != '\0' || directory[0] != '\0';
	int r = make_absolute(&directory, a);
	struct err err;

	if (r == 0 && changes_directory && strchr(*program, '/') != NULL)
		r = make_absolute(program, a);
	if (r == 0 && user[0] != '\0')
		r = become_user(user, set, a);
	if (r < 0) {
		(void)err_set_errno(&err, r);
		log_error_cause(&err, "cannot run %s%s%s", shell_redact_program(*program).text,
				user[0] == '\0' ? "" : " as user ", user);
	} else if (directory[0] != '\0' && chdir(directory) < 0) {
		r = err_set_errno(&err, -errno);
		log_error_cause(&err, "cannot run %s in %s", shell_redact_program(*program).text,
				directory);
	}
	return r;
}

/*
 * Apply the user, directory and environment, and execute the command. args is USER DIRECTORY NAMES
 * COMMAND [ARG...]. Return only on failure, with the exit status.
 */
static int launch(char **args, struct arena *a)
{
	struct child_variable *set =
		arena_zalloc(a, CALL_NAMES + USER_NAMES + count_settings() + 1, sizeof(set[0]));
	const char *names = args[2];
	char **argv = args + 3;
	struct err err;
	int r;

	/* `set` gets the call's RPC_* variables, the user's, and then the method's settings. */
	for (size_t i = 0; i < CALL_NAMES; i++) {
		const char *value = getenv(call_names[i]);

		set[i] = (struct child_variable){ call_names[i], value == NULL ? "" : value };
	}
	if (enter_user_and_directory(args[0], args[1], &argv[0], set + CALL_NAMES, a) < 0)
		return EXIT_NOT_RUNNABLE;
	add_settings(set, a);
	fd_close_others(NULL, 0); /* keep only the standard streams */
	r = child_exec(argv, launch_environment(set, names, a));
	(void)child_explain(argv[0], r, &err);
	log_error_cause(&err, "cannot run %s", shell_redact_program(argv[0]).text);
	return (int)exit_not_run(r);
}

int launch_main(int count, char **args)
{
	struct arena a = ARENA_INIT;
	int code;

	log_open("rpc");
	if (count < 4) {
		log_error("%s is for internal use by rpc serve", LAUNCH_OPTION);
		return EXIT_USAGE;
	}
	(void)prctl(PR_SET_NAME, "rpc"); /* the kernel has named it after /proc/self/exe */
	code = launch(args, &a);
	arena_release(&a);
	return code;
}
