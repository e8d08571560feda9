/*
 * Records with inotify(7) which files of a view are opened.
 *
 * Files are watched instead of directories, so that a file that the validator creates, such as its
 * log, does not count. Each watch fires once, which bounds the number of events.
 */
#include "engine/tpc-coord/participant/file/file_evidence.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "base/buf.h"
#include "base/path.h"
#include "engine/tpc-coord/participant/file/file_tree.h"
#include "os/fd.h"

#include "base/banned.h"

#define WAIVER "to waive this check, use validate-trusted (file-hook: --validate-trusted)"

enum {
	SHOWN_NAMES = 3,
	SHOWN_NAME_BYTES = 80
};

void file_evidence_init(struct file_evidence *e, const struct file_changes *changes,
			struct arena *arena)
{
	*e = (struct file_evidence){ .changes = changes, .arena = arena, .inotify_fd = -1 };
	e->is_read = arena_zalloc(arena, changes->count, sizeof(e->is_read[0]));
	e->watches = arena_zalloc(arena, changes->count, sizeof(e->watches[0]));
}

/* --- Watching. */

/* Return the file's new or existing watch, 0 if the file is unreadable, or a negative errno. */
static int watch_file(struct file_evidence *e, int dir_fd, const char *name)
{
	char path[32 + NAME_MAX];
	int watch;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir_fd, name); /* always fits */
	watch = inotify_add_watch(e->inotify_fd, path, IN_OPEN | IN_ONESHOT | IN_DONT_FOLLOW);
	if (watch < 0)
		return errno == EACCES ? 0 : -errno;
	if (watch > e->last_watch)
		e->last_watch = watch;
	return watch;
}

/* The recursion is bounded, because a view is at most FILE_TREE_DEPTH_MAX levels deep. */
static int watch_entry(void *arg, int dir_fd, const char *name)
{
	struct stat st;
	int r = fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;

	if (r == 0 && S_ISREG(st.st_mode)) {
		r = watch_file(arg, dir_fd, name);
	} else if (r == 0 && S_ISDIR(st.st_mode)) {
		int fd = file_tree_open(dir_fd, name);

		r = fd < 0 ? fd : file_tree_each(fd, watch_entry, arg);
		(void)fd_close(fd); /* it was only read */
	}
	return r > 0 || r == -EACCES ? 0 : r;
}

static int watch_path(struct file_evidence *e, int view_fd, const char *path)
{
	int fd = file_tree_open_parent(view_fd, path);
	int r = fd < 0 ? fd : watch_file(e, fd, path_name(path));

	(void)fd_close(fd); /* it was only read */
	return r;
}

static int describe_inotify_failure(int error, struct err *err)
{
	err_wrap(err, err_set_errno(err, error), "cannot watch the validator's files with inotify");
	return err_hint(err, error, "check /proc and the limits in 'sysctl fs.inotify'; " WAIVER);
}

int file_evidence_watch(struct file_evidence *e, int view_fd, struct err *err)
{
	int r;

	e->last_watch = 0;
	e->has_opened_any = false;
	e->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	r = e->inotify_fd < 0 ? -errno : file_tree_each(view_fd, watch_entry, e);
	for (size_t i = 0; i < e->changes->count && r >= 0; i++)
		if (e->changes->items[i].kind == FILE_PUT)
			r = e->watches[i] = watch_path(e, view_fd, e->changes->items[i].name);
	e->is_opened = arena_zalloc(e->arena, (size_t)e->last_watch + 1, sizeof(e->is_opened[0]));
	return r < 0 ? describe_inotify_failure(r, err) : 0;
}

void file_evidence_collect(struct file_evidence *e)
{
	while (e->inotify_fd >= 0 && e->error == 0) {
		struct inotify_event event; /* the event of a watched file has no name */
		int64_t n = fd_read(e->inotify_fd, &event, sizeof(event));

		if (n == -EAGAIN)
			return;
		if (n != (int64_t)sizeof(event))
			e->error = n < 0 ? (int)n : -EIO;
		else if ((event.mask & IN_Q_OVERFLOW) != 0)
			e->error = -ENOBUFS;
		else if ((event.mask & IN_OPEN) != 0)
			e->has_opened_any = e->is_opened[event.wd] = true;
	}
}

void file_evidence_unwatch(struct file_evidence *e)
{
	(void)fd_close(e->inotify_fd); /* it was only read */
	e->inotify_fd = -1;
}

/* --- The rules. */

/* Prepend the names of the unread files, if any, to the reason in err. Return -EPERM. */
static int name_unread(const struct file_evidence *e, struct err *err)
{
	struct buf names = BUF_INIT(LIMIT_ERR_BYTES);
	size_t count = 0;

	for (size_t i = 0; i < e->changes->count; i++) {
		const struct file_change *c = &e->changes->items[i];

		if (c->kind == FILE_PUT && !e->is_read[i] && ++count <= SHOWN_NAMES)
			buf_addf(&names, "%s%.*s", count > 1 ? ", " : "", SHOWN_NAME_BYTES,
				 c->name);
	}
	if (count > SHOWN_NAMES)
		buf_addf(&names, " and %zu more", count - SHOWN_NAMES);
	if (count > 0)
		err_wrap(err, 0, "no validator opened the new %s", names.data);
	buf_release(&names);
	return err_hint(err, -EPERM, "read the files from the working directory; " WAIVER);
}

int file_evidence_check_validator(struct file_evidence *e, const char *command, struct err *err)
{
	file_evidence_collect(e);
	if (e->error < 0)
		return describe_inotify_failure(e->error, err);
	for (size_t i = 0; i < e->changes->count; i++)
		e->is_read[i] |= e->is_opened[e->watches[i]];
	if (e->has_opened_any)
		return 0;
	err_set(err, 0, "validator '%.60s' opened no file in its copy of the directory", command);
	return name_unread(e, err);
}

static bool needs_evidence(const struct file_changes *changes)
{
	for (size_t i = 0; i < changes->validator_count; i++)
		if (changes->validators[i].is_trusted)
			return false;
	return changes->validator_count > 0;
}

int file_evidence_check_all(const struct file_evidence *e, struct err *err)
{
	const struct file_change *unobservable = NULL;
	size_t put_count = 0, read_count = 0;

	if (!needs_evidence(e->changes))
		return 0;
	for (size_t i = 0; i < e->changes->count; i++) {
		const struct file_change *c = &e->changes->items[i];

		put_count += c->kind == FILE_PUT;
		read_count += e->is_read[i];
		if (unobservable == NULL && (c->kind == FILE_LINK || c->kind == FILE_DELETE))
			unobservable = c;
	}
	if (read_count < put_count && e->lacks_namespace) {
		err_set(err, 0, "without a mount namespace, absolute paths lead to the live files");
		return name_unread(e, err);
	}
	if (read_count == 0 && put_count > 0) {
		err_set(err, 0, "only unchanged files were checked");
		return name_unread(e, err);
	}
	if (unobservable == NULL || !e->lacks_namespace)
		return 0;
	err_set(err, 0, "cannot validate '%s %.*s' without a mount namespace",
		unobservable->kind == FILE_LINK ? "link" : "delete", SHOWN_NAME_BYTES,
		unobservable->name);
	return err_hint(err, -EPERM, "absolute paths would lead to the live files; " WAIVER);
}
