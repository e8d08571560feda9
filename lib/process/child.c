/*
 * The command is not reaped until all work on it is done. Its process ID, which may also be its
 * process group ID, therefore cannot be reused while signals may still be sent to it.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "process/child.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	LOOK_MS = 5, /* first interval between checks during termination; then doubles */
	LOOK_MS_MAX = 100,
	STUCK_MS = 2000 /* give up on a process that survives SIGKILL this long */
};

/* --- Starting. */

static bool is_replaced(const char *entry, const struct child_variable *variables)
{
	size_t size = strcspn(entry, "=");

	for (; variables->name != NULL; variables++)
		if (span_equal(span_of(entry, size), span_str(variables->name)))
			return true;
	return false;
}

static char **environment_with(char *const *inherited, const struct child_variable *variables,
			       struct arena *a)
{
	size_t count = 0, added = 0, used = 0;
	char **all;

	while (inherited != NULL && inherited[count] != NULL)
		count++;
	while (variables[added].name != NULL)
		added++;
	all = arena_alloc(a, count + added + 1, sizeof(all[0]));
	for (size_t i = 0; inherited != NULL && i < count; i++)
		if (!is_replaced(inherited[i], variables))
			all[used++] = inherited[i];
	for (size_t i = 0; i < added; i++) {
		size_t name = strlen(variables[i].name), value;
		char *text;

		if (variables[i].value == NULL)
			continue;
		value = strlen(variables[i].value);
		text = arena_alloc(a, name + value + 2, 1);
		memcpy(text, variables[i].name, name);
		text[name] = '=';
		memcpy(text + name + 1, variables[i].value, value + 1);
		all[used++] = text;
	}
	all[used] = NULL;
	return all;
}

static int open_pipes(struct child *c, const struct child_config *config)
{
	int ends[2];

	for (int i = 0; i < 3; i++) {
		int ours = i == STDIN_FILENO ? 1 : 0;

		if (config->streams[i] != CHILD_PIPE)
			continue;
		if (pipe2(ends, O_CLOEXEC) < 0)
			return -errno;
		c->pipes[i] = ends[ours];
		c->child_fds[i] = ends[1 - ours];
		if (fcntl(c->pipes[i], F_SETFL, O_NONBLOCK) < 0)
			return -errno;
	}
	return 0;
}

/* State shared with the vfork child. */
struct spawn_context {
	const struct child_config *config;
	char *const *argv, *const *environment;
	const char *directories; /* the search path */
	const int *child_fds;
	volatile int error; /* errno, set by the child if it cannot exec */
};

/*
 * Reset the signal handlers, which must not run in a vfork child that shares our memory. Ignored
 * signals stay ignored, as nohup(1) requires, except for SIGPIPE, which this process ignores
 * itself.
 */
static void reset_signals(void)
{
	static const int caught[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGCHLD };
	struct sigaction standard = { .sa_handler = SIG_DFL }, before;
	sigset_t none;

	for (size_t i = 0; i < sizeof(caught) / sizeof(caught[0]); i++)
		if (sigaction(caught[i], &standard, &before) == 0 && before.sa_handler == SIG_IGN)
			(void)sigaction(caught[i], &before, NULL);
	(void)sigaction(SIGPIPE, &standard, NULL);
	sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
}

static int set_streams(const struct spawn_context *b)
{
	for (int i = 0; i < 3; i++) {
		int from = b->config->streams[i];

		if (from == CHILD_PIPE)
			from = b->child_fds[i];
		else if (from == CHILD_DEV_NULL)
			from = fd_open("/dev/null", O_RDWR, 0);
		if (from != CHILD_INHERIT && dup2(from, i) < 0)
			return from < 0 ? -from : errno;
	}
	return 0;
}

/* Like execvpe(3), but never run a file without #! as a shell script. Return a positive errno. */
static int execute(const struct spawn_context *b)
{
	const char *name = b->argv[0], *directory = b->directories;
	char path[PATH_MAX];
	int error = ENOENT;

	if (strchr(name, '/') != NULL) {
		(void)execve(name, b->argv, b->environment);
		return errno;
	}
	for (size_t size;; directory += size + 1) {
		size = strcspn(directory, ":");
		if (snprintf(path, sizeof(path), "%.*s%s%s", (int)size, directory,
			     size == 0 ? "" : "/", name) < (int)sizeof(path)) {
			(void)execve(path, b->argv, b->environment);
			if (errno != ENOENT && errno != ENOTDIR && errno != EACCES)
				return errno;
			error = errno == EACCES ? EACCES : error;
		}
		if (directory[size] == '\0')
			return error;
	}
}

static const char *search_path(void)
{
	const char *path = getenv("PATH");

	return path == NULL ? "/bin:/usr/bin" : path;
}

int child_exec(char *const *argv, const struct child_variable *variables)
{
	struct arena a = ARENA_INIT;
	int error = execute(
		&(struct spawn_context){ .argv = argv,
					 .environment = environment_with(NULL, variables, &a),
					 .directories = search_path() });

	arena_release(&a);
	return -error;
}

static _Noreturn void become_command(struct spawn_context *b)
{
	const struct child_config *config = b->config;

	if (config->has_session)
		(void)setsid();
	else if (config->has_group)
		(void)setpgid(0, 0);
	if (config->pid_out != NULL)
		*config->pid_out = getpid();
	if (config->parent_death_signal != 0 &&
	    prctl(PR_SET_PDEATHSIG, (unsigned long)config->parent_death_signal) < 0)
		b->error = errno;
	else
		b->error = set_streams(b);
	if (config->has_only_streams) /* the fallback of fd_keep_all_private would allocate */
		(void)close_range(3, ~0U, CLOSE_RANGE_CLOEXEC);
	if (b->error == 0 && config->before_exec != NULL)
		b->error = -config->before_exec(config->arg);
	reset_signals();
	if (b->error == 0)
		b->error = execute(b);
	_exit(1);
}

/*
 * Use vfork directly. posix_spawn(3) queries all 64 signal dispositions in each child, which costs
 * a tenth of the run time of a short command.
 */
static int spawn(struct child *c, const struct child_config *config)
{
	struct arena a = ARENA_INIT;
	char shell[] = "/bin/sh", flag[] = "-c", *words[] = { shell, flag, NULL, NULL };
	struct spawn_context b = { .config = config,
				   .argv = config->argv,
				   .environment = environ,
				   .directories = search_path(),
				   .child_fds = c->child_fds };
	sigset_t all, before;

	if (config->shell != NULL) {
		words[2] = arena_copy(&a, span_str(config->shell));
		b.argv = words;
	}
	if (config->variables != NULL)
		b.environment = environment_with(config->has_only_variables ? NULL : environ,
						 config->variables, &a);
	sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &before); /* cannot fail */
	c->pid = vfork();
	if (c->pid == 0)
		become_command(&b);
	if (c->pid < 0)
		b.error = errno;
	else if (b.error != 0)
		(void)waitpid(c->pid, NULL, 0); /* the child has already exited */
	(void)sigprocmask(SIG_SETMASK, &before, NULL);
	arena_release(&a);
	return -b.error;
}

/* If SIGCHLD was inherited as ignored, the kernel would discard the command's exit status. */
static void restore_sigchld(void)
{
	struct sigaction now;

	if (sigaction(SIGCHLD, NULL, &now) == 0 && now.sa_handler == SIG_IGN)
		(void)sigaction(SIGCHLD, &(struct sigaction){ .sa_handler = SIG_DFL }, NULL);
}

int child_start(struct child *c, const struct child_config *config)
{
	int r;

	*c = (struct child){ .pipes = { -1, -1, -1 },
			     .child_fds = { -1, -1, -1 },
			     .timeout_at_ms = config->timeout_ms == 0
						      ? UINT64_MAX
						      : clock_now_ms() + config->timeout_ms,
			     .grace_ms = config->grace_ms,
			     .awaits_output = config->awaits_output,
			     .pause_ms = LOOK_MS };
	restore_sigchld();
	r = open_pipes(c, config);
	if (r == 0 && config->on_input_pipe != NULL && c->pipes[STDIN_FILENO] >= 0)
		config->on_input_pipe(config->arg, c->pipes[STDIN_FILENO]);
	if (r == 0)
		r = spawn(c, config);
	/* Keep the child's output ends open, or each would cause an extra wakeup before SIGCHLD. */
	(void)fd_close(c->child_fds[STDIN_FILENO]); /* the child has its own copy */
	c->child_fds[STDIN_FILENO] = -1;
	if (r < 0) {
		c->is_over = true;
		child_release(c);
	}
	return r;
}

/* --- Exit and termination. */

void child_signal(const struct child *c, int number)
{
	if (!c->has_ended)
		(void)kill(c->pid, number); /* it may have just exited */
}

void child_stop(struct child *c)
{
	if (!c->is_terminating)
		c->timeout_at_ms = 0;
}

/* Record the amount of buffered output. Later output is not read. */
static void measure_output(struct child *c)
{
	int size;

	for (int i = 1; i < 3; i++)
		if (c->pipes[i] >= 0 && ioctl(c->pipes[i], FIONREAD, &size) == 0)
			c->unread[i] = (size_t)size;
}

static bool has_writer(int pipe_fd)
{
	struct pollfd p = { .fd = pipe_fd };

	return pipe_fd >= 0 && poll(&p, 1, 0) == 0;
}

static void begin_lingering(struct child *c)
{
	uint64_t until_ms = clock_now_ms() + CHILD_LINGER_MS;

	for (int i = 1; i < 3; i++) {
		(void)fd_close(c->child_fds[i]); /* nothing was written */
		c->child_fds[i] = -1;
	}
	c->is_lingering = true;
	if (until_ms < c->timeout_at_ms)
		c->timeout_at_ms = until_ms;
}

/* Return true while the output of a command that has exited is still worth waiting for. */
static bool linger(struct child *c, uint64_t now_ms)
{
	bool is_held = has_writer(c->pipes[STDOUT_FILENO]) || has_writer(c->pipes[STDERR_FILENO]);

	if (is_held && !c->is_terminating && now_ms < c->timeout_at_ms)
		return true;
	c->result.is_output_held = is_held;
	c->is_lingering = false;
	measure_output(c);
	return false;
}

/* Leave a pipe to a reader that outlives this process. The shell exits at once, orphaning it. */
static void discard_rest(int pipe_fd)
{
	static const struct child_variable variables[] = { { "PATH", "/usr/bin:/bin" },
							   { NULL, NULL } };
	struct child shell = { .pid = 0 };

	if (fcntl(pipe_fd, F_SETFL, 0) == 0 &&
	    spawn(&shell,
		  &(struct child_config){ .shell = "cd /; exec 3<&0; cat <&3 &",
					  .variables = variables,
					  .has_only_variables = true,
					  .streams = { pipe_fd, CHILD_DEV_NULL, CHILD_DEV_NULL },
					  .has_session = true }) == 0)
		(void)waitpid(shell.pid, NULL, 0); /* a failure cannot be remedied */
}

/* Record the exit status, if the command has exited. */
static void check_exit(struct child *c)
{
	siginfo_t info = { .si_pid = 0 };

	if (c->has_ended || waitid(P_PID, (id_t)c->pid, &info, WEXITED | WNOHANG | WNOWAIT) < 0 ||
	    info.si_pid != c->pid)
		return;
	c->has_ended = true;
	c->result.killed_by = info.si_code == CLD_EXITED ? 0 : info.si_status;
	c->result.code = (unsigned)info.si_status + (info.si_code == CLD_EXITED ? 0 : 128);
	if (c->awaits_output && !c->is_terminating)
		begin_lingering(c);
	else
		measure_output(c);
}

/* Send SIGTERM or SIGKILL when due. Return true while there are processes to wait for. */
static bool terminate_remaining(struct child *c, uint64_t now_ms)
{
	size_t alive;
	int number = 0;

	if (!c->is_terminating) {
		c->is_terminating = true;
		c->kill_at_ms = now_ms + c->grace_ms;
		number = SIGTERM;
	}
	if (now_ms >= c->kill_at_ms)
		number = SIGKILL;
	alive = descendants_signal_tree(&c->tree, c->pid, number);
	if (number == SIGKILL && alive > c->result.killed_count)
		c->result.killed_count = alive;
	if (alive == 0 && c->has_ended)
		return false;
	return now_ms < c->kill_at_ms + STUCK_MS;
}

/* Reap the command. One that is stuck in the kernel is abandoned, and later becomes a zombie. */
static void finish(struct child *c)
{
	c->is_over = true;
	if (!c->has_ended)
		c->result.code = 128U + (unsigned)(c->result.killed_by = SIGKILL);
	(void)waitpid(c->pid, NULL, WNOHANG); /* the status is already recorded */
}

uint64_t child_poll(struct child *c)
{
	uint64_t now_ms = clock_now_ms(), again_ms;

	if (c->is_over)
		return UINT64_MAX;
	check_exit(c);
	if (c->is_lingering && linger(c, now_ms))
		return now_ms + LOOK_MS;
	if (!c->is_terminating && !c->has_ended && now_ms < c->timeout_at_ms)
		return c->timeout_at_ms;
	c->result.is_late = c->is_terminating || !c->has_ended;
	if (!c->result.is_late || !terminate_remaining(c, now_ms)) {
		finish(c);
		return UINT64_MAX;
	}
	again_ms = now_ms + c->pause_ms;
	c->pause_ms = c->pause_ms < LOOK_MS_MAX ? 2 * c->pause_ms : LOOK_MS_MAX;
	return now_ms < c->kill_at_ms && c->kill_at_ms < again_ms ? c->kill_at_ms : again_ms;
}

void child_release(struct child *c)
{
	if (!c->is_over) {
		c->is_terminating = true;
		c->kill_at_ms = clock_now_ms();
	}
	while (child_poll(c) != UINT64_MAX)
		clock_pause(1);
	for (int i = 0; i < 3; i++)
		child_close(c, i);
	mem_free(c->tree.items);
	c->tree = (struct descendant_tree){ 0 };
}

int64_t child_read(struct child *c, int stream, void *bytes, size_t size)
{
	bool is_bounded = c->has_ended && !c->is_lingering;
	int64_t n = 0;

	if (c->pipes[stream] < 0)
		return 0;
	if (is_bounded && c->unread[stream] < size)
		size = c->unread[stream];
	if (size > 0)
		n = fd_read(c->pipes[stream], bytes, size);
	if (n == -EAGAIN && !is_bounded)
		return n;
	if (n > 0 && is_bounded)
		c->unread[stream] -= (size_t)n;
	return n > 0 ? n : 0;
}

void child_close(struct child *c, int stream)
{
	if (c->result.is_output_held && stream != STDIN_FILENO && has_writer(c->pipes[stream]))
		discard_rest(c->pipes[stream]);
	(void)fd_close(c->pipes[stream]); /* unread data is discarded */
	(void)fd_close(c->child_fds[stream]);
	c->pipes[stream] = c->child_fds[stream] = -1;
}
