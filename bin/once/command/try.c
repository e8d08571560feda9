/*
 * Implements `once try`, which retries a failed command and records nothing in a store.
 * bin/once/command/command runs the individual attempts.
 *
 * Without --output, no output needs to be saved, so the command inherits its standard streams
 * where possible. It thus keeps its terminal, and its messages stay in order. Input that a retry
 * must repeat is relayed, and so is standard output that is not a log (output_is_log), even
 * without retries. With --idle-limit or --retry-if-output, all output is relayed, because this
 * process must see it.
 */
#include "bin/once/command/try.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "process/relay/held_output.h"

#include "base/banned.h"

enum {
	GRACE_MS = 5000,
	LOCK_WAIT_MS = 1000,
	LOCK_PAUSE_MS = 5
};

struct keyless_call {
	struct once_command command;
	struct held_output held;
	const char *path; /* --output, or NULL */
	struct file_replace file; /* the output of the latest attempt, if path is set */
	struct stat old; /* the file before that attempt; zero if it was absent */
	int source_fd; /* the caller's standard input, even after --stdin; -1 without path */
	bool is_text;
};

static uint64_t on_wait(void *arg)
{
	struct keyless_call *k = arg;

	return k->command.is_running ? held_output_report(&k->held, k->command.name) : UINT64_MAX;
}

static enum exit_code hold_output(struct keyless_call *k)
{
	struct once_command *c = &k->command;
	int error = command_hold_output(c, &k->held);

	c->output.out_fd = k->held.fd < 0 ? STDOUT_FILENO : k->held.fd;
	c->output.holds_out = k->held.fd >= 0;
	return error < 0 ? command_report_errno(c->name, HELD_OUTPUT_FAILURE, error) : EXIT_YES;
}

static struct stat examine_file(const struct file_replace *f)
{
	struct stat st;

	return fstatat(f->dir_fd, f->name, &st, AT_SYMLINK_NOFOLLOW) < 0 ? (struct stat){ 0 } : st;
}

/* Return whether the path still leads to the directory entry that would be replaced. */
static bool is_same_place(const struct keyless_call *k)
{
	struct file_replace now = FILE_REPLACE_INIT;
	struct stat a, b;
	bool is_same = file_replace_open(&now, k->path, NULL) == 0 &&
		       strcmp(now.name, k->file.name) == 0 && fstat(now.dir_fd, &a) == 0 &&
		       fstat(k->file.dir_fd, &b) == 0 && a.st_dev == b.st_dev &&
		       a.st_ino == b.st_ino;

	file_replace_release(&now);
	return is_same;
}

/* Return whether the target of --output has changed since its state was saved in k->old. */
static bool has_file_changed(const struct keyless_call *k)
{
	struct stat now = examine_file(&k->file);

	if (!is_same_place(k))
		return true;
	if (now.st_nlink == 0)
		return false; /* the file is absent, so the rename overwrites nothing */
	return now.st_ino != k->old.st_ino || now.st_size != k->old.st_size ||
	       now.st_mode != k->old.st_mode || now.st_uid != k->old.st_uid ||
	       now.st_gid != k->old.st_gid || now.st_mtim.tv_sec != k->old.st_mtim.tv_sec ||
	       now.st_mtim.tv_nsec != k->old.st_mtim.tv_nsec;
}

/* Return the kernel's path for an open file, stored in `room`. It is empty after an error. */
static struct span path_of_fd(int fd, char room[static PATH_MAX])
{
	char link[32];
	ssize_t size;

	(void)snprintf(link, sizeof(link), "/proc/self/fd/%d", fd); /* always fits */
	size = readlink(link, room, PATH_MAX);
	return span_of(room, size < 0 ? 0 : (size_t)size);
}

/*
 * Return whether standard input was opened as the output file, which has been replaced since. The
 * shell opens <FILE before a wrapper such as dlock waits for its lock. The kernel then appends
 * " (deleted)" to the input's path (proc(5)), unless NFS has renamed the old file.
 */
static bool is_input_replaced(const struct keyless_call *k)
{
	char input_room[PATH_MAX], dir_room[PATH_MAX], deleted[2 * PATH_MAX];
	const struct span dir = path_of_fd(k->file.dir_fd, dir_room);
	const char *separator = span_ends(dir, SPAN_LITERAL("/")) ? "" : "/";

	if (k->old.st_nlink == 0)
		return false; /* the file was only removed, so there is no newer version to lose */
	(void)snprintf(deleted, sizeof(deleted), "%.*s%s%s (deleted)", (int)dir.len, dir.data,
		       separator, k->file.name); /* always fits */
	return span_equal(path_of_fd(k->source_fd, input_room), span_str(deleted));
}

/* Return whether the output may depend on standard input, which is a file. */
static bool may_have_read_input(const struct keyless_call *k)
{
	struct stat input;

	if (k->command.options->reads_input || input_relay_has_read(&k->command.input))
		return true;
	/* Reading an empty file leaves no trace. */
	return fd_stat(k->source_fd, &input) < 0 || input.st_size == 0;
}

/* Find the reasons for which the final rename would fail, before the command runs. */
static int check_replaceable(const struct file_replace *f, struct err *err)
{
	struct statx file;
	struct stat dir;

	if (mount_point_is_at(f->dir_fd, f->name))
		return err_set_hinted(err, -EBUSY, "it is a mount point",
				      "mount its directory instead");
	if (statx(f->dir_fd, f->name, AT_SYMLINK_NOFOLLOW, STATX_UID, &file) < 0 ||
	    fstat(f->dir_fd, &dir) < 0)
		return 0; /* the file does not exist, or cannot be examined */
	if (file.stx_attributes & (STATX_ATTR_IMMUTABLE | STATX_ATTR_APPEND))
		return err_set(err, -EPERM, "it is immutable or append-only");
	/*
	 * In a sticky directory, only root and the owner of the file or directory can replace it.
	 */
	if ((dir.st_mode & S_ISVTX) != 0 && geteuid() != 0 && geteuid() != file.stx_uid &&
	    geteuid() != dir.st_uid)
		return err_set(err, -EPERM, "it belongs to another user, in a sticky directory");
	return 0;
}

/* Return whether a retry may get the file's earlier contents as its input, as with <FILE. */
static bool repeats_old_contents(const struct keyless_call *k)
{
	struct stat input;

	return k->command.options->reads_input ||
	       (fd_stat(STDIN_FILENO, &input) == 0 && input.st_dev == k->old.st_dev &&
		input.st_ino == k->old.st_ino);
}

/*
 * Create the new file of --output for the next attempt, and remember the state of the old one. The
 * output is relayed into it, because a command may ignore a failed write, or leave a writer behind.
 */
static enum exit_code open_file(struct keyless_call *k)
{
	struct err err;
	int r;

	file_replace_release(&k->file); /* discard the output of the previous attempt */
	r = file_replace_open(&k->file, k->path, &err);
	if (r == 0)
		r = check_replaceable(&k->file, &err);
	if (r == 0 && k->file.lost_access != NULL) /* the old owner or group would lose access */
		r = err_copy(&err, -EPERM, k->file.lost_access);
	/*
	 * Save the file's current state in k->old, to detect a concurrent change before the rename.
	 * A retry whose input is still the earlier contents, as with <FILE, keeps the earlier
	 * state.
	 */
	if (r < 0)
		log_error_cause(&err, "cannot replace %s", k->path);
	else if (k->command.retry == 0 || !repeats_old_contents(k))
		k->old = examine_file(&k->file);
	k->command.output.out_fd = k->file.fd;
	return r < 0 ? EXIT_IO : EXIT_YES;
}

/*
 * Exclude other calls that replace a file in this directory. Contrary to os/fs/file_lock.h, this
 * locks the directory itself, because SIGKILL would leave a lock file behind. Any reader of the
 * directory can hold that lock, so continue without it after a short wait.
 */
static void try_lock_directory(int dir_fd)
{
	const uint64_t deadline_ms = clock_now_ms() + LOCK_WAIT_MS;

	while (flock(dir_fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK &&
	       clock_now_ms() < deadline_ms)
		clock_pause(LOCK_PAUSE_MS);
}

/*
 * Rename the new file over the target, unless that would lose a concurrent change, or the output is
 * empty. Log any refusal, and return the exit status.
 */
static enum exit_code rename_unless_changed(struct keyless_call *k)
{
	struct err err;
	const bool may_overwrite = true;

	if (has_file_changed(k)) {
		log_error_hint(LOG_TEXT("%s: not replaced: it has changed meanwhile", k->path),
			       "the command must print the contents, and not write the file; "
			       "if runs overlap, use dlock");
		return EXIT_RETRY;
	}
	if (is_input_replaced(k) && may_have_read_input(k)) {
		log_error_hint(
			LOG_TEXT("%s: not replaced: the input is an older version of it", k->path),
			"the shell opens <FILE before dlock takes its lock; pass the file's "
			"name to the command, or move the redirection into -c");
		return EXIT_RETRY;
	}
	if (k->command.out.total == 0) {
		log_error("%s: not replaced: %s printed nothing", k->path, k->command.name);
		return EXIT_MALFORMED;
	}
	if (file_replace_rename(&k->file, may_overwrite, &err) == 0)
		return EXIT_YES;
	log_error_cause(&err, "cannot replace %s", k->path);
	return EXIT_IO;
}

/* Sync the new file, rename it over the target under a lock, and sync the directory. */
static enum exit_code replace_file(struct keyless_call *k)
{
	const int error = fd_sync(k->file.fd); /* may take minutes, so it precedes the lock */
	enum exit_code code;
	struct err err;

	if (error < 0)
		return command_report_errno(k->path, "not replaced", error);
	try_lock_directory(k->file.dir_fd);
	code = rename_unless_changed(k);
	(void)flock(k->file.dir_fd, LOCK_UN); /* if this fails, closing the directory unlocks it */
	if (code != EXIT_YES || file_replace_finish(&k->file, &err) == 0)
		return code;
	log_error_cause(&err, "cannot replace %s", k->path);
	return EXIT_IO;
}

/* Replace the file if the last attempt has succeeded, and its output is complete. */
static enum exit_code commit_file(struct keyless_call *k)
{
	const struct once_command *c = &k->command;

	if (c->result.code != 0) {
		log_error("%s: not replaced: %s exited with status %u", k->path, c->name,
			  c->result.code);
		return (enum exit_code)c->result.code;
	}
	if (c->result.end_signal != 0) { /* it may have ended a writer in the background */
		log_error("%s: not replaced: %s was interrupted", k->path, c->name);
		return (enum exit_code)(128 + c->result.end_signal);
	}
	if (c->output_error != 0)
		return command_report_errno(k->path, "not replaced", c->output_error);
	if (c->relay.pipes.is_stdout_held) { /* a background process may still write */
		log_error("%s: not replaced: the output may be incomplete", k->path);
		return EXIT_IO;
	}
	if (input_relay_has_read_stream(&c->input)) {
		log_error_hint(LOG_TEXT("%s: not replaced: the input came from a pipe, which may "
					"be incomplete",
					k->path),
			       "for a pipeline, write: -c 'PRODUCER | COMMAND'; for a "
			       "here-document, add --stdin; in a loop, add </dev/null");
		return EXIT_USAGE;
	}
	return replace_file(k);
}

/* Run one attempt. Return EXIT_YES if it was started, and its input was intact. */
static enum exit_code attempt(struct keyless_call *k)
{
	struct once_command *c = &k->command;
	enum exit_code code = k->path == NULL ? hold_output(k) : open_file(k);
	bool is_started;

	if (code != EXIT_YES)
		return code;
	is_started = command_attempt(c);
	if (c->input_error < 0)
		return EXIT_IO;
	if (!is_started && !k->is_text) /* without -c, it may be a shell function */
		command_suggest_export(c, "once try --retries N");
	if (c->result.was_idle)
		log_error_hint(
			LOG_TEXT("%s: terminated at its idle limit", c->name),
			"if it was still working, make it report its progress, as with "
			"git clone --progress, or stop it from buffering its output, as with "
			"stdbuf -oL or python3 -u");
	else if (c->result.end == RECORDED_TIMED_OUT)
		log_error("%s: terminated at its time limit", c->name);
	return is_started ? EXIT_YES : (enum exit_code)c->result.code;
}

/* Return whether a retry is wanted and safe. Explain a refusal that the user may not expect. */
static bool may_retry(struct once_command *c)
{
	const enum attempt_verdict verdict = command_judge(c, ATTEMPT_OF_TRY);
	const unsigned code = c->result.code;

	if (c->relay.is_broken)
		return false; /* the reader has exited */
	if (verdict == ATTEMPT_RETRY)
		return command_has_same_input(c);
	if (verdict == ATTEMPT_UNSAFE)
		log_error_hint(LOG_TEXT("%s: not retried: its outcome is unknown after status %u",
					c->name, code),
			       "if running it twice is harmless, add --retry-on 1-255");
	else if (code != 0 && c->retry > 0 && c->result.end_signal == 0)
		log_error("%s: exited with status %u; giving up after %" PRIu64 " attempts",
			  c->name, code, c->retry + 1);
	return false;
}

/* Keep the caller's standard input for is_input_replaced, and then let --stdin replace it. */
static enum exit_code prepare_input(struct keyless_call *k, const struct command_options *options)
{
	if (k->path != NULL) {
		k->source_fd = fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
		if (k->source_fd < 0)
			return command_report_errno(k->path, "not replaced", -errno);
	}
	return command_save_input(options);
}

/* Decide which of the command's output streams pass through this process. */
static void choose_streams(struct keyless_call *k)
{
	struct output_relay_config *output = &k->command.output;

	output->passes_broken_pipe = true;
	if (k->command.options->idle_limit_ms == 0 && output->ends == NULL) {
		output->inherits_out = k->path == NULL && output_is_log();
		output->inherits_err = true;
		return;
	}
	/* If both streams go to one terminal or log, a single pipe keeps them in order. */
	output->merges = k->path == NULL && output_relay_is_same_file(STDOUT_FILENO, STDERR_FILENO);
}

enum exit_code once_try(const struct command_options *options, const char *name, char *const *argv,
			bool is_text, const char *path)
{
	struct keyless_call call = { .held = HELD_OUTPUT_INIT,
				     .path = path,
				     .file = FILE_REPLACE_INIT,
				     .source_fd = -1,
				     .is_text = is_text };
	struct once_command *command = &call.command;
	enum exit_code code = prepare_input(&call, options);

	if (code != EXIT_YES) {
		fd_release(call.source_fd);
		return code;
	}
	command_init(command, options, name);
	if (path != NULL && options->retries == 0)
		input_relay_init(&command->input); /* to learn whether the command reads a pipe */
	command->run = (struct recorded_run){ .argv = argv,
					      .idle_limit_ms = options->idle_limit_ms,
					      .grace_ms = GRACE_MS,
					      .liveness_fd = -1,
					      .skips_flush = true,
					      .on_wait = on_wait,
					      .arg = &call };
	choose_streams(&call);
	command_block_signals(NULL);
	do
		code = attempt(&call);
	while (code == EXIT_YES && may_retry(command) && command_pause(command));
	/* EXIT_YES means that the last attempt was started, whatever its exit status. */
	if (code == EXIT_YES && path != NULL)
		code = commit_file(&call);
	else if (path != NULL)
		log_error("%s: not replaced", path);
	else if (code == EXIT_YES)
		code = command_deliver_output(command, &call.held,
					      (enum exit_code)command->result.code);
	file_replace_release(&call.file);
	fd_release(call.source_fd);
	held_output_release(&call.held);
	command_release(command);
	return code;
}
