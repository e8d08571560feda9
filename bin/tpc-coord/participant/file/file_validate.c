/*
 * Builds a private copy of a directory with a transaction's changes applied, and runs the user's
 * validation commands in that copy before the changes are committed.
 *
 * Files are cloned where the file system supports it, and copied otherwise. Hard links would be
 * cheaper, but would let a validation command write to the original files.
 */
#include "bin/tpc-coord/participant/file/file_validate.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/ioctl.h>
#include <linux/fs.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/path.h"
#include "client/open/options.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/permissions.h"
#include "os/fs/trust.h"
#include "process/child.h"
#include "process/shell.h"
#include "bin/tpc-coord/participant/file/file_tree.h"

#include "base/banned.h"

enum {
	OUTPUT_BYTES = 300, /* how much of the command's output fits in an error */
	POLL_MS = 10,
	GRACE_MS = 200
};

/* --- The view. */

/* The directory of the view that is being filled. */
struct destination {
	const struct file_view *view;
	int fd;
	unsigned depth; /* 0 for the top of the view */
	struct err *err;
	bool *is_reported; /* err already names the entry that failed */
};

/*
 * Append the target of a link that lies to->depth levels below the participant's directory. If its
 * leading ".." components climb out of that directory, append the equivalent absolute path instead.
 */
static void add_resolved(const struct destination *to, const char *target, struct buf *out)
{
	struct span dir = span_str(to->view->dir);
	const char *rest = target;
	unsigned levels_up = 0;

	/* Skip the leading "." and ".." components, and count the latter. */
	while (strncmp(rest, "../", 3) == 0 || strcmp(rest, "..") == 0 ||
	       strncmp(rest, "./", 2) == 0) {
		if (rest[1] == '.')
			levels_up++;
		rest += strspn(rest, ".");
		rest += strspn(rest, "/");
	}
	if (levels_up <= to->depth) {
		buf_add_str(out, target);
		return;
	}
	/* Remove the last component of dir for each level that the link climbs above it. */
	for (; levels_up > to->depth; levels_up--)
		while (dir.len > 0 && dir.data[--dir.len] != '/')
			continue; /* shorten dir up to and including its last slash */
	buf_add(out, dir);
	buf_addf(out, "/%s", rest);
}

/*
 * Copy the symbolic link that is open as `from` to `name` in the view. If the link leads into the
 * participant's directory, its copy leads into the view; otherwise both lead to the same place.
 */
static int copy_link(const struct destination *to, int from, const char *name,
		     const struct stat *st)
{
	struct buf resolved = BUF_INIT(3 * PATH_MAX), target = BUF_INIT(4 * PATH_MAX);
	size_t dir_size = strlen(to->view->dir);
	char original[PATH_MAX] = "";
	bool leads_inside;
	int r;

	if (readlinkat(from, "", original, sizeof(original) - 1) < 0)
		return -errno;
	add_resolved(to, original, &resolved);
	leads_inside = span_starts(buf_span(&resolved), span_str(to->view->dir)) &&
		       (resolved.data[dir_size] == '/' || resolved.data[dir_size] == '\0');
	if (leads_inside) { /* climb to the top of the view, and descend from there */
		for (unsigned i = 0; i < to->depth; i++)
			buf_add_str(&target, "../");
		buf_addf(&target, ".%s", resolved.data + dir_size);
	} else {
		buf_move(&target, &resolved);
	}
	r = symlinkat(target.data, to->fd, name) < 0 ? -errno : 0;
	/*
	 * Programs trust root's links, so root gives the copy its original owner. No other user can
	 * reach the link before that.
	 */
	if (r == 0 && geteuid() == 0 && st->st_uid != 0 &&
	    fchownat(to->fd, name, st->st_uid, st->st_gid, AT_SYMLINK_NOFOLLOW) < 0)
		r = -errno;
	buf_release(&resolved);
	buf_release(&target);
	return r;
}

static void copy_status(int fd, const struct stat *st)
{
	const struct timespec times[] = { st->st_atim, st->st_mtim };

	(void)permissions_set_owner(fd, st->st_uid,
				    st->st_gid); /* only root can keep every owner */
	(void)fchmod(fd, st->st_mode & 0777);
	(void)futimens(fd, times);
}

/*
 * Copy the open file `from` to `name` in the view. `from` is negative if the file is unreadable;
 * its copy is then empty, with mode 000.
 */
static int copy_file(const struct destination *to, int from, const char *name,
		     const struct stat *st)
{
	int fd = fd_open_at(to->fd, name, O_WRONLY | O_CREAT | O_EXCL, 0), r = fd < 0 ? fd : 0;

	if (fd >= 0 && from >= 0) {
		if (ioctl(fd, FICLONE, from) < 0)
			r = file_copy_bytes(from, fd, to->view->cancel);
		copy_status(fd, st);
	}
	return fd_close(fd) < 0 && r == 0 ? -EIO : r;
}

static int copy_child(void *arg, int dir_fd, const char *name);

/*
 * Copy the open directory `from` recursively to `name` in the view. `from` is negative if the
 * directory is unreadable; its copy is then empty, with mode 000.
 */
static int copy_directory(const struct destination *to, int from, const char *name,
			  const struct stat *st)
{
	struct destination below = *to;
	int r;

	if (++below.depth > FILE_TREE_DEPTH_MAX)
		return -ELOOP;
	if (mkdirat(to->fd, name, from < 0 ? 0 : 0700) < 0)
		return -errno;
	if (from < 0)
		return 0;
	below.fd = file_tree_open(to->fd, name);
	if (below.fd < 0)
		return below.fd;
	r = file_tree_each(from, copy_child, &below);
	copy_status(below.fd, st);
	fd_release(below.fd); /* the view need not be durable */
	return r;
}

/* Copy the entry from_name of from_dir_fd to `name` in the view. Return 0 or a negative errno. */
static int copy_entry(const struct destination *to, int from_dir_fd, const char *from_name,
		      const char *name)
{
	struct stat st;
	int fd, r;

	if (to->view->cancel->is_requested(to->view->cancel->arg))
		return -ECANCELED;
	if (fstatat(from_dir_fd, from_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	if (!S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode) && !S_ISLNK(st.st_mode))
		return 0; /* devices, pipes and sockets are omitted */
	/* Use the status of the opened file, because another user may have replaced the entry. */
	fd = fd_open_at(
		from_dir_fd, from_name,
		O_NOFOLLOW | (S_ISLNK(st.st_mode) ? O_PATH : O_RDONLY | O_NONBLOCK | O_NOCTTY), 0);
	if (fd >= 0)
		r = fd_stat(fd, &st);
	else if (fd == -EACCES)
		r = 0; /* an unreadable entry is no error: its copy is empty */
	else
		r = fd;
	if (r == 0 && S_ISREG(st.st_mode))
		r = copy_file(to, fd, name, &st);
	else if (r == 0 && S_ISDIR(st.st_mode))
		r = copy_directory(to, fd, name, &st);
	else if (r == 0 && S_ISLNK(st.st_mode))
		r = copy_link(to, fd, name, &st);
	fd_release(fd);
	return r;
}

/*
 * Copy one entry of a directory to the view, unless its name begins with ".tpc", like those of
 * locks and staged files. After a failure, each level of the recursion adds its name to the error.
 */
static int copy_child(void *arg, int dir_fd, const char *name)
{
	const struct destination *to = arg;
	int r = strncmp(name, ".tpc", 4) == 0 ? 0 : copy_entry(to, dir_fd, name, name);

	if (r == 0 || r == -ENOENT) /* another process has just deleted the entry */
		return 0;
	if (!*to->is_reported)
		err_set_errno(to->err, r);
	*to->is_reported = true;
	return err_wrap(to->err, r, "%s", name);
}

int file_view_create(struct file_view *view, int parent_fd, const char *name, struct err *err)
{
	bool is_reported = false; /* set by copy_child once it has described an error in err */
	struct destination to = { .view = view, .err = err, .is_reported = &is_reported };
	/* The outer directory keeps other users out, whatever the mode of the copy is. */
	int outer = mkdirat(parent_fd, name, 0700) < 0 ? -errno : file_tree_open(parent_fd, name);
	struct stat st;
	int r;

	/* The view is the subdirectory "tree". After a failure, view->fd is a negative errno. */
	view->fd = outer;
	if (outer >= 0)
		view->fd =
			mkdirat(outer, "tree", 0700) < 0 ? -errno : file_tree_open(outer, "tree");
	fd_release(outer); /* the view need not be durable */
	to.fd = view->fd;
	r = view->fd < 0 ? view->fd : fd_stat(view->dir_fd, &st);
	if (r == 0)
		r = file_tree_each(view->dir_fd, copy_child, &to);
	if (r == 0)
		copy_status(view->fd, &st);
	return r < 0 && !is_reported ? err_set_errno(err, r) : r;
}

int file_view_replace(const struct file_view *view, const char *path, int from_fd, const char *from,
		      struct err *err)
{
	bool is_reported = false; /* set by copy_child once it has described an error in err */
	struct destination to = { .view = view,
				  .fd = file_tree_open_parent(view->fd, path),
				  .err = err,
				  .is_reported = &is_reported };
	int r = to.fd < 0 ? to.fd : directory_remove(to.fd, path_name(path));

	/* Copying a link needs the depth of its directory within the view. */
	for (const char *c = path; *c != '\0'; c++)
		to.depth += *c == '/' ? 1 : 0;
	if (r == 0 && from != NULL)
		r = copy_entry(&to, from_fd, from, path_name(path));
	fd_release(to.fd); /* the view need not be durable */
	if (r < 0 && !is_reported)
		err_set_errno(err, r);
	return r < 0 ? err_wrap(err, r, "%s", path) : 0;
}

void file_view_close(struct file_view *view)
{
	fd_release(view->fd); /* the view need not be durable */
	view->fd = -1;
}

/* --- The command. */

/*
 * In the child, mount the view over the participant's directory and enter it. Return -ENOTSUP if
 * that is not permitted. MS_SLAVE first ensures that the mount does not propagate to the host.
 */
static int mount_view(void *arg)
{
	const struct file_view *view = arg;

	if (fchdir(view->fd) < 0)
		return -errno;
	if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0 ||
	    mount(".", view->dir, NULL, MS_BIND, NULL) < 0)
		return -ENOTSUP;
	return chdir(view->dir) < 0 ? -errno : 0;
}

/* Runs in the child, if mount_view is not possible. */
static int enter_view(void *arg)
{
	const struct file_view *view = arg;

	return fchdir(view->fd) < 0 ? -errno : 0;
}

/*
 * Start the validator in a mount namespace, or without one if this process may not create one.
 *
 * A user namespace would allow the mount, but would change the result of validators that use sudo,
 * change the owner of a file, or read the files of other users as root.
 */
static int start_validator(struct child *child, struct child_config *config,
			   struct file_evidence *evidence, struct err *err)
{
	int r = child_start(child, config);

	if (r == -ENOTSUP) {
		evidence->lacks_namespace = true;
		config->before_exec = enter_view;
		r = child_start(child, config);
	}
	return r < 0 ? err_wrap(err, child_explain(NULL, r, err), "cannot run the validator") : 0;
}

/* The end of the command's output. */
struct output_tail {
	char text[OUTPUT_BYTES + PIPE_BUF];
	size_t size;
	bool is_cut;
};

/* Read one piece of output. Return false if none is available. */
static bool read_output(struct child *child, struct output_tail *tail)
{
	int64_t n =
		child_pipes_read(&child->pipes, STDOUT_FILENO, tail->text + tail->size, PIPE_BUF);

	if (n <= 0)
		return false;
	tail->size += (size_t)n;
	if (tail->size > OUTPUT_BYTES) {
		memmove(tail->text, tail->text + tail->size - OUTPUT_BYTES, OUTPUT_BYTES);
		tail->size = OUTPUT_BYTES;
		tail->is_cut = true;
	}
	return true;
}

/*
 * Wait until the validator has ended, while keeping the end of its output and recording which files
 * it opens. Terminate it if the prepare is canceled.
 */
static void wait_for_validator(struct child *child, const struct file_view *view,
			       struct output_tail *tail)
{
	while (!child->is_over) {
		struct pollfd output = { .fd = child->pipes.fds[STDOUT_FILENO], .events = POLLIN };

		if (!read_output(child, tail))
			(void)poll(&output, 1, POLL_MS); /* a worker thread receives no SIGCHLD */
		file_evidence_collect(view->evidence);
		if (view->cancel->is_requested(view->cancel->arg))
			child_stop(child);
		(void)child_poll(child);
	}
	while (read_output(child, tail))
		continue; /* collect the output that is left in the pipe */
}

/*
 * Describe a failed validator in err, with the end of its output, and return -EINVAL. An error is a
 * single line, so the lines of the output are joined.
 */
static int describe_failure(const char *command, const struct child_result *result,
			    const struct output_tail *tail, struct err *err)
{
	struct buf text = BUF_INIT(4 * OUTPUT_BYTES);
	struct span rest = span_of(tail->text, tail->size), line;
	const char *separator = tail->is_cut ? ": ..." : ": ";

	if (result->is_late)
		buf_add_str(&text, "did not finish in time");
	else
		buf_addf(&text, "failed with status %u", result->code);
	while (span_cut(&rest, '\n', &line)) {
		line = span_trim(line);
		if (line.len == 0)
			continue;
		buf_addf(&text, "%s%.*s", separator, (int)line.len, line.data);
		separator = " | ";
	}
	err_set(err, 0, "validator '%.60s' %s", command, text.data);
	buf_release(&text);
	return -EINVAL;
}

/*
 * Run a validation command in the view and wait for it. Return 0 if it exits with status 0, and
 * otherwise a negative errno, with the end of its output in err.
 */
static int run_validator(const struct file_view *view, const char *command, bool hides_credentials,
			 struct err *err)
{
	/* The NULL value removes the store's credentials from the environment. */
	const struct child_variable hidden[] = { { STORE_USER_VARIABLE, NULL }, { NULL, NULL } };
	struct file_view entered = *view; /* a copy, because config.arg is not const */
	const struct shell_command text = { .kind = SHELL_POSIX, .text = command };
	struct arena words = ARENA_INIT;
	struct child_config config = { .variables = hides_credentials ? hidden : NULL,
				       .streams = { CHILD_DEV_NULL, CHILD_PIPE, STDOUT_FILENO },
				       .has_only_streams = true,
				       .has_group = true,
				       .parent_death_signal = SIGKILL,
				       .before_exec = mount_view,
				       .arg = &entered,
				       .argv = shell_argv(&words, text),
				       .timeout_ms = INT64_MAX, /* lets child_stop find orphans */
				       .grace_ms = GRACE_MS };
	struct output_tail tail = { .size = 0 };
	struct child child;
	int r = trust_check_command(command, view->dir, err);

	if (r == 0)
		r = start_validator(&child, &config, view->evidence, err);
	arena_release(&words);
	if (r < 0)
		return r;
	wait_for_validator(&child, view, &tail);
	if (child.result.is_late || child.result.code != 0)
		r = describe_failure(command, &child.result, &tail, err);
	child_release(&child);
	return r;
}

int file_validate(const struct file_view *view, const char *command, bool hides_credentials,
		  struct err *err)
{
	int r = shell_check(SHELL_POSIX, command, err);

	if (r < 0)
		return err_wrap(err, r, "--validate");
	r = file_evidence_watch(view->evidence, view->fd, view->dir_fd, err);
	if (r == 0)
		r = run_validator(view, command, hides_credentials, err);
	if (r == 0)
		r = file_evidence_check_validator(view->evidence, command, err);
	file_evidence_unwatch(view->evidence);
	return r;
}
