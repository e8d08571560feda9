/*
 * Uses inotify(7) to check that a validator, a user's command that approves file changes, has
 * looked at the changed files. The validator runs in a copy of the directory, and this module
 * records which files of that copy are opened and which directories are listed.
 *
 * Each file has its own watch, so that opening a file that the validator itself creates, such as
 * its log, does not count. The kernel numbers watches consecutively, and the watches are added
 * depth first, so the files at or below any entry have a contiguous range of watch descriptors.
 */
#include "bin/tpc-coord/participant/file/file_evidence.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>

#include "base/array.h"
#include "base/buf.h"
#include "os/fd.h"
#include "bin/tpc-coord/participant/file/file_tree.h"

#include "base/banned.h"

#define NAMESPACE_HINT \
	"to get a mount namespace, use 'remote-file:sudo tpc-coord file-hook --validate COMMAND " \
	"DIR'; in a container, that needs CAP_SYS_ADMIN"
#define UNCHECKED_HINT \
	"if no validator is meant to see a change, exempt it with 'unchecked GLOB' (file-hook: " \
	"--unchecked GLOB)"
#define COPY_HINT "read the files from the working directory; 'docker exec' sees the live ones"

#define INODE_KEY(st) span_of((uint64_t[]){ (st).st_dev, (st).st_ino }, 2 * sizeof(uint64_t))

enum {
	SHOWN_NAMES = 3,
	SHOWN_NAME_BYTES = 80,
	EVENT_BYTES_MAX = sizeof(struct inotify_event) + NAME_MAX + 1
};

/* The watch descriptors that are greater than `after`, up to and including `last`. */
struct watch_range {
	int after, last;
};

struct change_evidence {
	bool is_exempt, is_seen;
	bool may_use_live_file; /* the live file of a deletion was opened, or cannot be watched */
	/* These describe the current view. */
	const struct watch_range *files; /* opening one of these is evidence; or NULL */
	int directory_watch; /* listing this directory is evidence; or 0 */
	int live_watch; /* of the file that is to be deleted; or 0 */
};

void file_evidence_init(struct file_evidence *e, const struct file_changes *changes,
			struct arena *arena)
{
	*e = (struct file_evidence){ .changes = changes,
				     .arena = arena,
				     .are_rules_off = changes->validator_count == 0,
				     .inotify_fd = -1,
				     .targets = TREE_INIT };
	/* The rules are off if there is no validator, or if the pattern "*" is unchecked. */
	for (size_t i = 0; i < changes->unchecked_count; i++)
		e->are_rules_off |= strcmp(changes->unchecked[i], "*") == 0;
	e->items = arena_zalloc(arena, changes->count, sizeof(e->items[0]));
	for (size_t i = 0; i < changes->count && !e->are_rules_off; i++) {
		const struct file_change *c = &changes->items[i];
		bool is_exempt = c->kind == FILE_MKDIR;

		for (size_t j = 0; j < changes->unchecked_count && !is_exempt; j++)
			is_exempt = fnmatch(changes->unchecked[j], c->name, 0) == 0;
		e->items[i].is_exempt = is_exempt;
	}
}

/* --- Watching. */

/* Return the entry's new or existing watch, 0 if it is unreadable, or a negative errno. */
static int add_watch(struct file_evidence *e, int dir_fd, const char *name, uint32_t events)
{
	char path[32 + PATH_MAX];
	int watch;

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d/%s", dir_fd, name); /* always fits */
	watch = inotify_add_watch(e->inotify_fd, path, events);
	if (watch < 0)
		return errno == EACCES ? 0 : -errno;
	if (watch > e->last_watch)
		e->last_watch = watch;
	return watch;
}

/*
 * Return the range that the walk will fill in for the entry that `path` leads to, or NULL if there
 * is no such entry. The range stays empty if a link leads out of the view.
 */
static const struct watch_range *add_target(struct file_evidence *e, int view_fd, const char *path)
{
	struct tree_node *node;
	struct stat st;

	if (fstatat(view_fd, path, &st, 0) < 0)
		return NULL;
	node = tree_add(&e->targets, INODE_KEY(st));
	if (node->value == NULL)
		node->value = arena_zalloc(e->arena, 1, sizeof(struct watch_range));
	return node->value;
}

/*
 * Watch a regular file, or all regular files below a directory, for being opened. If the entry is
 * the target of a change, record the range of those watches. Unreadable entries are skipped. The
 * recursion is bounded, because a view is at most FILE_TREE_DEPTH_MAX levels deep.
 */
static int watch_entry(void *arg, int dir_fd, const char *name)
{
	struct file_evidence *e = arg;
	const struct tree_node *node;
	int watch_before = e->last_watch, r = 0;
	struct stat st;

	if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == EACCES ? 0 : -errno;
	if (S_ISREG(st.st_mode)) {
		r = add_watch(e, dir_fd, name, IN_OPEN | IN_ONESHOT | IN_DONT_FOLLOW);
	} else if (S_ISDIR(st.st_mode)) {
		int fd = file_tree_open(dir_fd, name);

		r = fd < 0 ? fd : file_tree_each(fd, watch_entry, e);
		fd_release(fd);
	}
	/*
	 * e->targets has the inodes to which the names of puts and links lead. If this entry is
	 * one, store the range of watches that were just added for it.
	 */
	node = tree_find(&e->targets, INODE_KEY(st));
	if (node != NULL)
		*(struct watch_range *)node->value =
			(struct watch_range){ watch_before, e->last_watch };
	/* A positive result is a watch descriptor, which also means success. */
	return r > 0 || r == -EACCES ? 0 : r;
}

/* This watch cannot be IN_ONESHOT, because it also reports reads of the directory's entries. */
static int watch_parent(struct file_evidence *e, int view_fd, const char *path)
{
	int fd = file_tree_open_parent(view_fd, path);
	int r = fd < 0 ? fd : add_watch(e, fd, ".", IN_ACCESS);

	fd_release(fd);
	return r;
}

/*
 * Watch the live file of a deletion, following links. The live file is the one in the real
 * directory, which a validator opens if it bypasses its copy and depends on that file. Return 0 or
 * a negative errno.
 */
static int watch_live(struct file_evidence *e, struct change_evidence *item, int live_fd,
		      const char *name)
{
	struct stat st;
	int watch = 0;

	item->live_watch = 0;
	if (fstatat(live_fd, name, &st, 0) < 0) {
		/* A file that may exist but cannot be examined is assumed to be in use. */
		item->may_use_live_file |= errno != ENOENT;
		return 0;
	}
	if (S_ISREG(st.st_mode))
		watch = add_watch(e, live_fd, name, IN_OPEN | IN_ONESHOT);
	if (watch < 0)
		return watch;
	item->live_watch = watch;
	/* An unreadable or non-regular file has no watch, so it is assumed to be in use. */
	item->may_use_live_file |= watch == 0;
	return 0;
}

static int describe_inotify_failure(int error, struct err *err)
{
	err_wrap(err, err_set_errno(err, error), "cannot watch the validator's files with inotify");
	return err_hint(err, error, "check /proc and the limits in 'sysctl fs.inotify'");
}

int file_evidence_watch(struct file_evidence *e, int view_fd, int live_fd, struct err *err)
{
	const struct file_change *changes = e->changes->items;
	int r;

	if (e->are_rules_off)
		return 0;
	e->last_watch = 0;
	e->has_opened_file = e->has_listed_directory = false;
	/* For each put and link, register the entry whose files the walk below must note. */
	for (size_t i = 0; i < e->changes->count; i++)
		if (!e->items[i].is_exempt && changes[i].kind != FILE_DELETE)
			e->items[i].files = add_target(e, view_fd, changes[i].name);
	e->inotify_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	r = e->inotify_fd < 0 ? -errno : watch_entry(e, view_fd, ".");
	/*
	 * Watch the parent directory of each deletion and link for being listed. The walk lists
	 * every directory, so these watches must come after it.
	 */
	for (size_t i = 0; i < e->changes->count && r >= 0; i++)
		if (!e->items[i].is_exempt && changes[i].kind != FILE_PUT)
			r = e->items[i].directory_watch = watch_parent(e, view_fd, changes[i].name);
	e->last_view_watch = e->last_watch;
	/* The remaining watches are on the live files that are to be deleted. */
	for (size_t i = 0; i < e->changes->count && r >= 0; i++)
		if (!e->items[i].is_exempt && changes[i].kind == FILE_DELETE)
			r = watch_live(e, &e->items[i], live_fd, changes[i].name);
	e->has_fired = arena_zalloc(e->arena, (size_t)e->last_watch + 1, sizeof(e->has_fired[0]));
	return r < 0 ? describe_inotify_failure(r, err) : 0;
}

static void record_event(struct file_evidence *e, const struct inotify_event *event)
{
	if ((event->mask & IN_Q_OVERFLOW) != 0) {
		e->error = -ENOBUFS;
	} else if ((event->mask & IN_OPEN) != 0) {
		e->has_fired[event->wd] = true;
		e->has_opened_file |= event->wd <= e->last_view_watch;
	} else if ((event->mask & IN_ACCESS) != 0 && event->len == 0) {
		/* An event without a name is about the directory itself. */
		e->has_listed_directory = e->has_fired[event->wd] = true;
		(void)inotify_rm_watch(e->inotify_fd, event->wd); /* it may be gone already */
	}
}

void file_evidence_collect(struct file_evidence *e)
{
	bool may_have_more = e->inotify_fd >= 0;

	while (may_have_more && e->error == 0) {
		char events[64 * EVENT_BYTES_MAX];
		struct inotify_event event;
		int64_t n = fd_read(e->inotify_fd, events, sizeof(events));

		if (n < 0 && n != -EAGAIN)
			e->error = (int)n;
		for (int64_t at = 0; at < n; at += (int64_t)(sizeof(event) + event.len)) {
			memcpy(&event, events + at, sizeof(event));
			record_event(e, &event);
		}
		/* If the buffer had room for another event, the queue is empty. */
		may_have_more = n > (int64_t)sizeof(events) - EVENT_BYTES_MAX;
	}
}

void file_evidence_unwatch(struct file_evidence *e)
{
	fd_release(e->inotify_fd);
	e->inotify_fd = -1;
	tree_release(&e->targets);
}

/* --- The rules. */

/*
 * Transfer the watches that have fired to the changes. A change is seen if its directory was
 * listed, or if a file in its range of watches was opened. Watch 0 means none, and never fires.
 */
static void mark_seen(struct file_evidence *e)
{
	/* latest[w] is the greatest watch descriptor <= w that has fired, or 0. */
	int *latest = arena_zalloc(e->arena, (size_t)e->last_watch + 1, sizeof(latest[0]));

	for (int watch = 1; watch <= e->last_watch; watch++)
		latest[watch] = e->has_fired[watch] ? watch : latest[watch - 1];
	for (size_t i = 0; i < e->changes->count; i++) {
		struct change_evidence *item = &e->items[i];

		/* The range of item->files is (after, last]. */
		if (e->has_fired[item->directory_watch] ||
		    (item->files != NULL && latest[item->files->last] > item->files->after))
			item->is_seen = true;
		item->may_use_live_file |= e->has_fired[item->live_watch];
	}
}

/* Return the name of a deletion whose live file was opened during this validator, or NULL. */
static const char *opened_live_file(const struct file_evidence *e)
{
	for (size_t i = 0; i < e->changes->count; i++)
		if (e->has_fired[e->items[i].live_watch])
			return e->changes->items[i].name;
	return NULL;
}

int file_evidence_check_validator(struct file_evidence *e, const char *command, struct err *err)
{
	const char *opened_live_name;

	if (e->are_rules_off)
		return 0;
	file_evidence_collect(e);
	if (e->error < 0)
		return describe_inotify_failure(e->error, err);
	mark_seen(e);
	opened_live_name = opened_live_file(e);
	/* Listing the view is enough only if no live file that is to be deleted was opened. */
	if (e->has_opened_file || (e->has_listed_directory && opened_live_name == NULL))
		return 0;
	err_set(err, 0, "validator '%.60s' opened no file in its copy of the directory", command);
	if (opened_live_name != NULL)
		err_wrap(err, 0, "the live %.*s was opened", SHOWN_NAME_BYTES, opened_live_name);
	return err_hint(err, -EPERM, "%s",
			e->lacks_namespace ? COPY_HINT "; " NAMESPACE_HINT : COPY_HINT);
}

/*
 * Append to `text` why the changes of one kind, which `names` lists, lack evidence. A put lacks it
 * if no validator opened the file. A deletion or a link lacks it if there was no mount namespace,
 * or if no validator looked at it.
 */
static void add_reason(const struct file_evidence *e, enum file_change_kind kind, const char *names,
		       struct buf *text)
{
	const char *subject = kind == FILE_LINK ? "the link" : "the deletion of";

	if (text->size > 0)
		buf_add_str(text, "; ");
	if (kind == FILE_PUT)
		buf_addf(text, "no validator opened the new %s%s", names,
			 e->lacks_namespace ? ": without a mount namespace, absolute paths lead to "
					      "the live files"
					    : "");
	else if (e->lacks_namespace)
		buf_addf(text, "cannot validate %s %s without a mount namespace%s", subject, names,
			 kind == FILE_LINK ? "" : ": the live file may be in use");
	else
		buf_addf(text, "cannot validate %s %s: no validator listed its directory%s",
			 subject, names,
			 kind == FILE_LINK ? " or opened its target"
					   : ", and the live file may be in use");
}

/* Return whether the change with this index has its evidence, or needs none. */
static bool has_evidence(const struct file_evidence *e, size_t index,
			 file_unchanged_fn *is_unchanged, void *arg)
{
	const struct file_change *c = &e->changes->items[index];
	const struct change_evidence *item = &e->items[index];

	if (c->kind == FILE_DELETE && !item->may_use_live_file)
		return true;
	if (c->kind == FILE_PUT)
		return item->is_seen || is_unchanged(arg, c);
	/* For a deletion or a link, observations count only in a mount namespace. */
	return item->is_seen && !e->lacks_namespace;
}

int file_evidence_check_all(const struct file_evidence *e, file_unchanged_fn *is_unchanged,
			    void *arg, struct err *err)
{
	static const enum file_change_kind kinds[] = { FILE_PUT, FILE_DELETE, FILE_LINK };
	struct buf names = BUF_INIT(LIMIT_ERR_BYTES), text = BUF_INIT(3 * LIMIT_ERR_BYTES);
	int r = 0;

	/* For each kind of change, name the first few that lack evidence, and count the rest. */
	for (size_t k = 0; k < ARRAY_COUNT(kinds) && !e->are_rules_off; k++) {
		size_t unseen_count = 0;

		buf_reset(&names);
		for (size_t i = 0; i < e->changes->count; i++) {
			const struct file_change *c = &e->changes->items[i];

			if (e->items[i].is_exempt || c->kind != kinds[k])
				continue;
			if (has_evidence(e, i, is_unchanged, arg))
				continue;
			if (++unseen_count <= SHOWN_NAMES)
				buf_addf(&names, "%s%.*s", unseen_count > 1 ? ", " : "",
					 SHOWN_NAME_BYTES, c->name);
		}
		if (unseen_count > SHOWN_NAMES)
			buf_addf(&names, " and %zu more", unseen_count - SHOWN_NAMES);
		if (unseen_count > 0)
			add_reason(e, kinds[k], names.data, &text);
	}
	if (text.size > 0)
		r = err_set_hinted(err, -EPERM, text.data, "%s",
				   e->lacks_namespace ? NAMESPACE_HINT "; " UNCHECKED_HINT
						      : UNCHECKED_HINT "; otherwise " COPY_HINT);
	buf_release(&names);
	buf_release(&text);
	return r;
}
