/*
 * A lock is a symbolic link to the list of its transaction. So whoever meets it sees whose it is,
 * and one that leads nowhere belongs to a transaction that a crash has undone before it was
 * prepared.
 *
 * Order of what reaches the disk: new contents and locks, then the list. On commit: the new names
 * of the files, then the mark of the list that says so. Only then the locks go, and the list last.
 * Each step can be repeated. If a list has no mark and a lock is missing, the commit cannot see
 * what was prepared, as on a disk that is not mounted.
 */
#include "file_stage.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/fd.h"
#include "base/mem.h"
#include "base/path.h"
#include "base/tree.h"
#include "codec/xxh.h"
#include "file_copy.h"
#include "file_list.h"

#include "base/banned.h"

#define NAME_LINK "/.tpc/.name"

/* Behind the id in the name of a list. No id has a plus sign. */
#define DRAFT "+draft"
#define RENAMED "+renamed"
static const char *const suffixes[] = { DRAFT, "", RENAMED }; /* in the order of time */

/* The files of one change; all in the same arena. */
struct place {
	const char *folder, *target, *lock, *staged;
};

static const char *join(struct arena *a, const char *left, const char *middle, const char *right)
{
	size_t first = strlen(left), second = strlen(middle), third = strlen(right);
	char *text = arena_alloc(a, first + second + third + 1, 1);

	memcpy(text, left, first);
	memcpy(text + first, middle, second);
	memcpy(text + first + second, right, third + 1);
	return text;
}

static struct place place_of(const struct file_stage *s, const char *name, struct arena *a)
{
	struct place p = { .target = join(a, s->dir, "/", name) };
	char hash[24], *folder = path_dir(p.target);

	(void)snprintf(hash, sizeof(hash), "%016llx",
		       (unsigned long long)xxh64(span_str(path_name(p.target)), 0));
	p.folder = arena_copy(a, span_str(folder));
	p.lock = join(a, folder, "/.tpc-", hash);
	p.staged = join(a, p.lock, "", ".new");
	mem_free(folder);
	return p;
}

/* DIR/.tpc/ID, and the suffix. */
static const char *list_path(const struct file_stage *s, struct arena *a, const char *suffix)
{
	return join(a, join(a, s->dir, "/.tpc/", s->id), "", suffix);
}

/* By the id alone: the folder may have had another path when it was locked. */
static bool is_ours(const struct file_stage *s, const struct place *p)
{
	char owner[PATH_MAX] = "";

	return readlink(p->lock, owner, sizeof(owner) - 1) > 0 &&
	       strcmp(path_name(owner), s->id) == 0;
}

/* Looks in the order in which a list gets its names, so that a rename cannot hide it. */
static bool is_gone(const char *list, struct arena *a)
{
	for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]); i++)
		if (access(join(a, list, "", suffixes[i]), F_OK) == 0 || errno != ENOENT)
			return false;
	return true;
}

/*
 * The transaction of this lock does not exist any more, or never was prepared. If the folder was
 * moved, its list is here and not where the lock leads.
 */
static bool is_dead(const struct file_stage *s, const char *lock, struct arena *a)
{
	char owner[PATH_MAX] = "";
	ssize_t size = readlink(lock, owner, sizeof(owner) - 1);

	if (size <= 0)
		return size < 0 && errno == ENOENT;
	return is_gone(owner, a) && is_gone(join(a, s->dir, "/.tpc/", path_name(owner)), a);
}

static int lock_place(const struct file_stage *s, const struct place *p, const char *name,
		      struct arena *a, struct err *err)
{
	const char *list = list_path(s, a, "");
	int r = symlink(list, p->lock) < 0 ? -errno : 0;

	if (r == -EEXIST && is_dead(s, p->lock, a)) {
		(void)unlink(p->lock); /* or somebody else was faster */
		r = symlink(list, p->lock) < 0 ? -errno : 0;
	}
	if (r == -EEXIST && is_ours(s, p))
		return err_set(err, r, "%s: it is named twice", name);
	if (r == -EEXIST)
		return err_set(err, -EBUSY, "%s: another transaction changes it", name);
	if (r < 0) {
		err_set_errno(err, r);
		return err_wrap(err, r, "%s", name);
	}
	return 0;
}

/* --- Prepare. */

/* A link may lead out of the folder, and a transaction may change it before this one commits. */
static int check_parents(const struct file_stage *s, const char *name, struct arena *a,
			 struct err *err)
{
	for (const char *end = strchr(name, '/'); end != NULL; end = strchr(end + 1, '/')) {
		const char *parent = arena_copy(a, span_of(name, (size_t)(end - name)));
		struct stat found;

		if (lstat(join(a, s->dir, "/", parent), &found) < 0)
			break; /* locking says why */
		if (S_ISLNK(found.st_mode))
			return err_set(err, -ELOOP,
				       "%s: %s is a symbolic link; name the folder itself", name,
				       parent);
	}
	return 0;
}

/* Everything that could fail on commit is tried here. */
static int stage_change(const struct file_stage *s, const struct place *p,
			const struct file_change *c, struct err *err)
{
	struct stat old;
	int r = lstat(p->target, &old) < 0 ? -errno : 0;

	if (r == 0 && S_ISDIR(old.st_mode))
		r = err_set(err, -EISDIR, "it is a folder");
	else if (c->kind == FILE_DELETE)
		r = r < 0 ? err_set_errno(err, r) : 0;
	else if (c->kind == FILE_PUT)
		r = file_copy(c->source, p->staged, p->target, s->is_stopped, err);
	else if ((unlink(p->staged) < 0 && errno != ENOENT) || symlink(c->source, p->staged) < 0)
		r = err_set_errno(err, -errno);
	else
		r = 0;
	return r < 0 ? err_wrap(err, r, "%s", c->name) : 0;
}

/* Entries of folders that have changed. */
static void add_folders(const struct file_stage *s, const struct file_changes *changes,
			struct arena *a, struct tree *folders)
{
	for (size_t i = 0; i < changes->count; i++)
		(void)tree_add(folders, span_str(place_of(s, changes->items[i].name, a).folder));
}

static int sync_folders(const struct tree *folders, struct arena *a, struct err *err)
{
	for (struct tree_node *n = tree_first(folders); n != NULL; n = tree_next(n)) {
		const char *path = arena_copy(a, tree_key(n));
		int fd = fd_open(path, O_RDONLY | O_DIRECTORY, 0);
		int r = fd < 0 ? fd : fd_sync(fd);

		(void)fd_close(fd); /* only read */
		if (r < 0) {
			err_set_errno(err, r);
			return err_wrap(err, r, "%s", path);
		}
	}
	return 0;
}

static int stage_all(const struct file_stage *s, const struct file_changes *changes,
		     struct arena *a, struct err *err)
{
	struct tree folders = TREE_INIT;
	int r = 0;

	for (size_t i = 0; i < changes->count && r == 0; i++) {
		const struct file_change *c = &changes->items[i];
		struct place p = place_of(s, c->name, a);

		r = check_parents(s, c->name, a, err);
		if (r == 0)
			r = lock_place(s, &p, c->name, a, err);
		if (r == 0)
			r = stage_change(s, &p, c, err);
	}
	add_folders(s, changes, a, &folders);
	if (r == 0)
		r = sync_folders(&folders, a, err);
	tree_release(&folders);
	return r;
}

static int sync_lists(const char *dir, struct arena *a)
{
	int fd = fd_open(join(a, dir, "", "/.tpc"), O_RDONLY | O_DIRECTORY, 0);
	int r = fd < 0 ? fd : fd_sync(fd);

	(void)fd_close(fd); /* only read */
	return r;
}

/* The name of the folder, as the text of `name`. */
static int read_name(const char *dir, struct arena *a, struct err *name)
{
	ssize_t size = readlink(join(a, dir, "", NAME_LINK), name->text, sizeof(name->text) - 1);

	name->text[size < 0 ? 0 : size] = '\0';
	return size < 0 ? -errno : 0;
}

/* A folder is named after the first branch that is prepared in it. */
static int give_name(const struct file_stage *s, struct arena *a, struct err *name)
{
	if (symlink(s->id, join(a, s->dir, "", NAME_LINK)) < 0 && errno != EEXIST)
		return -errno;
	return read_name(s->dir, a, name);
}

enum txn_answer file_stage_prepare(const struct file_stage *s, struct span work, struct err *err)
{
	struct arena a = ARENA_INIT;
	struct file_changes changes;
	const char *draft;
	int r = file_changes_read(&changes, work, &a, err), fd;

	if (r < 0 || changes.count == 0) {
		arena_release(&a);
		return r < 0 ? TXN_REFUSED : TXN_READ_ONLY;
	}
	draft = list_path(s, &a, DRAFT);
	fd = fd_open_locked(draft, O_RDWR | O_CREAT | O_TRUNC, 0600);
	r = fd < 0 ? fd : file_list_write(fd, &changes);
	if (r < 0) {
		err_set_errno(err, r);
		err_wrap(err, r, "%s", draft);
	}
	if (r == 0)
		r = stage_all(s, &changes, &a, err);
	if (r == 0) {
		r = fd_sync(fd);
		if (r == 0 && rename(draft, list_path(s, &a, "")) < 0)
			r = -errno;
		if (r == 0)
			r = give_name(s, &a, err);
		if (r == 0)
			r = sync_lists(s->dir, &a);
		if (r < 0)
			err_set_errno(err, r);
	}
	if (r < 0)
		(void)file_stage_rollback(s, NULL);
	(void)fd_close(fd); /* it was synced, or is gone */
	arena_release(&a);
	return r == -EBUSY ? TXN_UNKNOWN : r < 0 ? TXN_REFUSED : TXN_DONE;
}

/* --- The second phase. */

static int check_locks(const struct file_stage *s, const struct file_changes *changes,
		       struct arena *a, struct err *err)
{
	for (size_t i = 0; i < changes->count; i++) {
		const char *name = changes->items[i].name;
		struct place p = place_of(s, name, a);

		if (!is_ours(s, &p))
			return err_set(
				err, -ESTALE,
				"%s: what was prepared is not there: is its disk not mounted?",
				name);
	}
	return 0;
}

/* The new files get their names. Returns how many had gone. */
static int rename_all(const struct file_stage *s, const struct file_changes *changes,
		      struct arena *a, struct err *err)
{
	int gone = 0, r;

	for (size_t i = 0; i < changes->count; i++) {
		const struct file_change *c = &changes->items[i];
		struct place p = place_of(s, c->name, a);

		if (!is_ours(s, &p)) {
			gone++;
			continue;
		}
		r = c->kind == FILE_DELETE ? unlink(p.target) : rename(p.staged, p.target);
		if (r < 0 && errno != ENOENT) {
			err_set_errno(err, -errno);
			return err_wrap(err, -errno, "%s", c->name);
		}
		gone += r < 0;
	}
	return gone;
}

/* These need not be durable: a lock without a list is void. */
static void drop_locks(const struct file_stage *s, const struct file_changes *changes,
		       struct arena *a)
{
	for (size_t i = 0; i < changes->count; i++) {
		struct place p = place_of(s, changes->items[i].name, a);

		if (!is_ours(s, &p))
			continue;
		(void)unlink(p.staged); /* of a rollback */
		(void)unlink(p.lock);
	}
}

/* Reads the list, and renames unless it is marked. Returns as rename_all; -ENOENT: no list. */
static int begin_commit(const struct file_stage *s, struct file_commit *c, struct arena *a)
{
	int r = file_list_read(list_path(s, a, ""), a, &c->changes, &c->err);

	c->is_marked = r == -ENOENT;
	if (c->is_marked)
		return file_list_read(list_path(s, a, RENAMED), a, &c->changes, &c->err);
	if (r == 0 && !c->is_first)
		r = check_locks(s, &c->changes, a, &c->err);
	return r < 0 ? r : rename_all(s, &c->changes, a, &c->err);
}

/* Once the new names are durable. A commit whose list cannot be marked has failed. */
static int mark_lists(const char *dir, struct file_commit *commits, size_t count, struct arena *a)
{
	bool has_marks = false;

	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];
		const struct file_stage s = { .dir = dir, .id = c->id };

		if (c->gone >= 0 && !c->is_marked &&
		    rename(list_path(&s, a, ""), list_path(&s, a, RENAMED)) < 0) {
			err_set_errno(&c->err, -errno);
			c->gone = -EIO;
		}
		has_marks = has_marks || c->gone >= 0;
	}
	return has_marks ? sync_lists(dir, a) : 0;
}

/* The changes and the mark are durable, and nobody needs the list any more. */
static int end_commit(const struct file_stage *s, struct file_commit *c, struct arena *a)
{
	drop_locks(s, &c->changes, a);
	if (unlink(list_path(s, a, RENAMED)) < 0 && errno != ENOENT)
		return err_set_errno(&c->err, -errno);
	return 0;
}

/* What is not there was committed earlier, if this is the folder where it was prepared. */
static enum txn_answer judge_missing(const char *dir, struct file_commit *c, struct arena *a)
{
	struct err name;

	if (c->folder[0] == '\0' ||
	    (read_name(dir, a, &name) == 0 && strcmp(name.text, c->folder) == 0))
		return TXN_DONE;
	err_set(&c->err, 0, "another folder is at this place now: is its disk not mounted?");
	return TXN_UNKNOWN;
}

static enum txn_answer judge_commit(struct file_commit *c, int r)
{
	if (r < 0)
		return r == -ENOENT ? TXN_HEURISTIC_HAZARD : TXN_UNKNOWN;
	if (c->gone == 0 || !c->is_first)
		return TXN_DONE;
	err_set(&c->err, 0, "somebody has taken away %d prepared changes", c->gone);
	return TXN_HEURISTIC_MIXED;
}

void file_stage_commit(const char *dir, struct file_commit *commits, size_t count)
{
	struct tree folders = TREE_INIT;
	struct arena a = ARENA_INIT;
	struct err err;
	int synced;

	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];
		const struct file_stage s = { .dir = dir, .id = c->id };

		c->gone = begin_commit(&s, c, &a);
		if (c->gone >= 0 && !c->is_marked)
			add_folders(&s, &c->changes, &a, &folders);
	}
	synced = sync_folders(&folders, &a, &err);
	if (synced == 0) {
		synced = mark_lists(dir, commits, count, &a);
		if (synced < 0)
			err_set_errno(&err, synced);
	}
	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];
		const struct file_stage s = { .dir = dir, .id = c->id };
		int r = c->gone < 0 ? c->gone : 0;

		if (r == 0 && synced < 0)
			r = err_set(&c->err, -EIO, "%s", err.text);
		if (r == 0)
			r = end_commit(&s, c, &a);
		c->answer = r == -ENOENT && !c->is_first ? judge_missing(dir, c, &a)
							 : judge_commit(c, r);
	}
	tree_release(&folders);
	arena_release(&a);
}

enum txn_answer file_stage_rollback(const struct file_stage *s, struct err *err)
{
	struct arena a = ARENA_INIT;
	int r = 0;

	for (size_t i = 0; i < sizeof(suffixes) / sizeof(suffixes[0]) && r == 0; i++) {
		const char *path = list_path(s, &a, suffixes[i]);
		struct file_changes changes = { .count = 0 };

		r = file_list_read(path, &a, &changes, err);
		if (r == 0)
			drop_locks(s, &changes, &a);
		/* One that was not written to its end has nothing staged. */
		if (r == -EBADMSG && i == 0)
			r = 0;
		if (r == 0 && unlink(path) < 0 && errno != ENOENT)
			r = err_set_errno(err, -errno);
		if (r == -ENOENT)
			r = 0;
	}
	arena_release(&a);
	return r < 0 ? TXN_UNKNOWN : TXN_DONE;
}

/* What a dead process was preparing: nobody got its vote. */
static void sweep(const char *dir, struct span draft)
{
	char id[NAME_MAX + 1] = "";
	struct file_stage s = { .dir = dir, .id = id };
	struct arena a = ARENA_INIT;
	const char *path;
	int fd;

	memcpy(id, draft.data, draft.len - strlen(DRAFT));
	path = list_path(&s, &a, DRAFT);
	fd = fd_open(path, O_RDONLY, 0);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) == 0 && fd_is_at(fd, path))
		(void)file_stage_rollback(&s, NULL); /* the next list tries again */
	(void)fd_close(fd); /* only read */
	arena_release(&a);
}

int file_stage_list(const char *dir, file_stage_fn *fn, void *arg, struct err *err)
{
	char *path = path_join(span_str(dir), SPAN_LITERAL(".tpc"));
	DIR *stream = opendir(path);
	const struct dirent *entry;

	mem_free(path);
	if (stream == NULL)
		return errno == ENOENT ? 0 : err_set_errno(err, -errno);
	while ((entry = readdir(stream)) != NULL) {
		struct span id = span_str(entry->d_name);

		if (span_ends(id, span_str(DRAFT)))
			sweep(dir, id);
		else if (span_ends(id, span_str(RENAMED)))
			fn(arg, span_of(id.data, id.len - strlen(RENAMED)));
		else if (id.data[0] != '.')
			fn(arg, id);
	}
	(void)closedir(stream); /* only read */
	return 0;
}
