/*
 * Locks and stages a transaction's changes to the files of a directory, DIR, and then commits them
 * or rolls them back.
 *
 * Each transaction has a list of its changes, which is a file in DIR/.tpc. Each changed file has a
 * lock, which is a symbolic link to the list of the transaction that owns the lock. A dangling link
 * is a stale lock: its transaction was lost in a crash before it was prepared.
 *
 * Prepare makes the staged files and the locks durable, and then the list. Commit makes the renames
 * durable, and then marks the list as renamed. Only then does it remove the locks, and finally the
 * list. Every step is idempotent. So if a lock is missing although the list is not marked, the
 * prepared changes must be out of reach, for example on a file system that is not mounted.
 *
 * An operation that was abandoned on a hung file system may resume at any time. Each operation
 * therefore holds a flock(2) on its list. Otherwise, a second attempt could finish the transaction,
 * and the first attempt would then rename or remove a file that the next transaction has staged.
 *
 * Other users may be able to write to DIR and the directories below it. Every operation therefore
 * starts from an open descriptor of DIR and follows no symbolic link below it, staged files are
 * created with O_EXCL, and lists and locks count only if they belong to the coordinator's user.
 *
 * A commit may be attempted several times; is_first marks the first attempt. A "manual" commit or
 * rollback is one that an operator has requested. An entry is "planted" if it is in a sticky
 * directory, and belongs to neither this user nor the directory's owner.
 */
#include "bin/tpc-coord/participant/file/file_stage.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/arena.h"
#include "base/array.h"
#include "base/path.h"
#include "codec/hash/xxh.h"
#include "collections/tree.h"
#include "core/txn/branch_id.h"
#include "os/fd.h"
#include "os/fs/directory.h"
#include "os/fs/file.h"
#include "os/fs/file_lock.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/file/file_check.h"
#include "bin/tpc-coord/participant/file/file_copy.h"
#include "bin/tpc-coord/participant/file/file_list.h"
#include "bin/tpc-coord/participant/file/file_mkdir.h"
#include "bin/tpc-coord/participant/file/file_owner.h"
#include "bin/tpc-coord/participant/file/file_root.h"
#include "bin/tpc-coord/participant/file/file_validate.h"
#include "bin/tpc-coord/participant/identity.h"
#include "bin/tpc-coord/participant/report.h"

#include "base/banned.h"

#define NAME_LINK ".name"
#define GUARD_FILE ".guard"
#define VIEW_PREFIX ".view-"
#define MIXED_PREFIX ".mixed-"

/* Suffixes of list names. A branch ID cannot contain a plus sign. */
#define DRAFT "+draft"
#define RENAMED "+renamed"
static const char *const suffixes[] = { DRAFT, "", RENAMED }; /* in chronological order */

/* The files of one change. All are valid until the next directory is opened. */
struct change_paths {
	int dir_fd;
	const char *target, *lock, *staged; /* names in dir_fd */
};

int file_stage_init(const char *address, char dir[static PATH_MAX], struct err *err)
{
	struct file_root root;
	int r = file_root_open(&root, address, err);

	if (r == 0 && realpath(address, dir) == NULL)
		r = err_set_errno(err, -errno);
	if (r == 0) {
		/* The result is 1 if `dir` still leads to the open directory, and 0 if not. */
		const int same = fd_is_at(root.fd, dir);

		if (same < 0)
			r = err_set_errno(err, same);
		else if (same == 0)
			r = err_set(err, -ESTALE,
				    "the directory was replaced while it was being opened");
	}
	file_root_close(&root);
	return r;
}

/* Open the parent directory of the entry `name`, and derive the names of its lock and its copy. */
static int open_change(struct file_root *root, const char *name, struct change_paths *p,
		       struct err *err)
{
	char hash[24];

	p->target = path_name(name);
	(void)snprintf(hash, sizeof(hash), "%016llx",
		       (unsigned long long)xxh64(span_str(p->target), 0));
	p->lock = arena_join(&root->arena, ".tpc-", hash, "");
	p->staged = arena_join(&root->arena, p->lock, "", ".new");
	p->dir_fd = file_root_open_parent(root, path_prefix(name), err);
	return p->dir_fd < 0 ? p->dir_fd : 0;
}

/* The name of a list in DIR/.tpc. */
static const char *list_name(struct file_root *root, const char *id, const char *suffix)
{
	return arena_join(&root->arena, id, "", suffix);
}

/*
 * Return 1 if `id` holds the lock, 0 if not, or a negative errno. Compare only the id, because the
 * directory may have had another path when it was locked.
 */
static int holds_lock(const char *id, const struct change_paths *p, struct err *err)
{
	char owner[PATH_MAX] = "";
	struct stat st;
	int r = fstatat(p->dir_fd, p->lock, &st, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;

	if (r == 0 && (st.st_uid != geteuid() || !S_ISLNK(st.st_mode)))
		return 0; /* only a symbolic link of this user counts as a lock */
	if (r == 0 && readlinkat(p->dir_fd, p->lock, owner, sizeof(owner) - 1) < 0)
		r = -errno;
	if (r < 0)
		return file_is_absent(r) ? 0 : err_set_errno(err, r);
	return strcmp(path_name(owner), id) == 0;
}

/* Open the place of a change. Return 1 if `id` holds its lock, 0 if not, or a negative errno. */
static int open_locked_change(struct file_root *root, const char *id, const char *name,
			      struct change_paths *p, struct err *err)
{
	int r = open_change(root, name, p, err);

	if (file_is_absent(r))
		return 0;
	if (r == 0)
		r = holds_lock(id, p, err);
	return r < 0 ? err_wrap(err, r, "%s", name) : r;
}

/*
 * Return whether a list exists under none of its names. `list` is a branch ID or an absolute path.
 * The names are checked in the order in which a list takes them, so that a concurrent rename cannot
 * hide the list.
 */
static bool is_list_gone(struct file_root *root, const char *list)
{
	for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++)
		if (faccessat(root->lists_fd, list_name(root, list, suffixes[i]), F_OK, 0) == 0 ||
		    errno != ENOENT)
			return false;
	return true;
}

/*
 * Return whether the lock's transaction has finished or was never prepared. If the directory was
 * moved, the list is in the current DIR/.tpc rather than at the target of the link, so check both.
 */
static bool is_stale_lock(struct file_root *root, const struct change_paths *p)
{
	char owner[PATH_MAX] = "";
	ssize_t size = readlinkat(p->dir_fd, p->lock, owner, sizeof(owner) - 1);

	if (size <= 0)
		return size < 0 && errno == ENOENT;
	return is_list_gone(root, owner) && is_list_gone(root, path_name(owner));
}

/* Return -EBUSY, and name the lock's branch. Another user may have written the link. */
static int fail_locked(const struct change_paths *p, struct err *err)
{
	char owner[PATH_MAX] = "";
	struct branch_id id;

	if (readlinkat(p->dir_fd, p->lock, owner, sizeof(owner) - 1) <= 0 ||
	    !branch_id_read(span_str(path_name(owner)), &id))
		return err_set(err, -EBUSY, "locked by another transaction");
	return err_set_hinted(err, -EBUSY, ERR_TEXT("locked by the branch %s", path_name(owner)),
			      PARTICIPANT_LOCK_HINT);
}

/*
 * Create the lock of a change, or replace a stale one, under a flock(2) on DIR/.tpc/.guard. Without
 * the guard, another transaction could create a lock after the old one was found stale, and this
 * call would remove it. Participants whose directories are nested do not share a guard.
 */
static int lock_change(struct file_root *root, const char *id, const struct change_paths *p,
		       struct err *err)
{
	const char *list = arena_join(&root->arena, root->path, "/" FILE_ROOT_LISTS "/", id);
	const int guard_fd = file_lock_at(root->lists_fd, GUARD_FILE, O_RDWR | O_CREAT);
	int r;

	if (guard_fd < 0)
		return err_wrap(err, err_set_errno(err, guard_fd),
				"cannot lock " FILE_ROOT_LISTS "/" GUARD_FILE);
	r = symlinkat(list, p->dir_fd, p->lock) < 0 ? -errno : 0;
	if (r == -EEXIST && is_stale_lock(root, p)) {
		(void)unlinkat(p->dir_fd, p->lock, 0); /* another process may have removed it */
		r = symlinkat(list, p->dir_fd, p->lock) < 0 ? -errno : 0;
	}
	fd_release(guard_fd);
	/* If this branch already holds the lock, an earlier change has named the same file. */
	if (r == -EEXIST && holds_lock(id, p, NULL) > 0)
		return err_set(err, r, "the file appears twice in the work");
	if (r == -EEXIST)
		return fail_locked(p, err);
	return r < 0 ? err_set_errno(err, r) : 0;
}

/* --- Prepare. */

/* One call of prepare. */
struct preparation {
	const struct file_stage *stage;
	struct file_changes all; /* with their owners resolved */
	/*
	 * The changes that are locked, listed and renamed. This omits directories that already
	 * exist, and the contents of new directories, which move with them.
	 */
	struct file_changes listed;
	struct file_syncs *syncs;
};

/*
 * Check the directories above a change. Return 1 if it is a mkdir whose directory exists as
 * requested, otherwise 0 or a negative errno.
 */
static int check_parents_and_mkdir(struct file_root *root, const struct file_change *c,
				   struct err *err)
{
	struct change_paths p;
	int r = open_change(root, c->name, &p, err);

	if (r < 0 || c->kind != FILE_MKDIR)
		return r;
	return file_mkdir_exists(p.dir_fd, p.target, c, err);
}

/*
 * Check the changes, without changing any file. Copy them to work->all with their owners resolved.
 * Copy to work->listed those that need their own lock and rename: all except a mkdir whose
 * directory exists, and the contents of new directories, which move with them.
 */
static int select_changes(struct file_root *root, const struct file_changes *changes,
			  struct preparation *work, struct err *err)
{
	struct tree created = TREE_INIT; /* new directories, each with a trailing slash */
	struct tree existing = TREE_INIT; /* the other directories that a mkdir names */
	int r = 0;

	/* Refuse a planted parent directory, unless an earlier mkdir has named it. */
	root->accepted = &existing;
	work->all = *changes;
	work->all.items = arena_alloc(&root->arena, changes->count, sizeof(changes->items[0]));
	work->listed.items = arena_alloc(&root->arena, changes->count, sizeof(changes->items[0]));
	for (size_t i = 0; i < changes->count && r >= 0; i++) {
		struct file_change *change = &work->all.items[i];
		bool is_in_new_directory =
			tree_find(&created, path_prefix(changes->items[i].name)) != NULL;

		*change = changes->items[i];
		r = file_owner_resolve(change, err);
		/* From here, r is 1 for a mkdir whose directory already exists. */
		if (r == 0 && !is_in_new_directory)
			r = check_parents_and_mkdir(root, change, err);
		if (r >= 0 && change->kind == FILE_MKDIR)
			(void)tree_add(r == 0 ? &created : &existing,
				       span_str(arena_join(&root->arena, change->name, "/", "")));
		if (r == 0 && !is_in_new_directory)
			work->listed.items[work->listed.count++] = *change;
		if (r < 0)
			err_wrap(err, r, "%s", change->name);
	}
	root->accepted = NULL; /* the sticky bit keeps the checked directories in place */
	tree_release(&existing);
	tree_release(&created);
	return r < 0 ? r : 0;
}

/* Remove a staged file or directory. Return 0, also if there is none, or a negative errno. */
static int remove_staged(const struct change_paths *p)
{
	if (unlinkat(p->dir_fd, p->staged, 0) == 0 || errno == ENOENT)
		return 0;
	return errno == EISDIR ? file_mkdir_discard(p->dir_fd, p->staged) : -errno;
}

/* Stage one change, and check in advance for conditions that would make its commit fail. */
static int stage_change(const struct preparation *work, const struct change_paths *p,
			const struct file_change *change, struct err *err)
{
	const struct file_copy copy = { .change = change,
					.syncs = work->syncs,
					.dir_fd = p->dir_fd,
					.staged = p->staged,
					.target = p->target,
					.cancel = &work->stage->cancel,
					.sources = work->stage->sources };
	int r = file_check_target(p->dir_fd, p->target, err);

	/* The name was free when this mkdir was selected. -EBUSY makes the caller start again. */
	if (change->kind == FILE_MKDIR && r != -ENOENT)
		return err_set(err, -EBUSY, "created by another process");
	if (change->kind == FILE_DELETE && r == -ENOENT)
		return file_check_missing(change, err);
	if (change->kind == FILE_DELETE)
		return r; /* a deletion stages nothing */
	if (r < 0 && r != -ENOENT)
		return r; /* the target cannot be replaced */
	/* An existing entry was left by a crash or planted by another user, so never reuse it. */
	r = remove_staged(p);
	if (r < 0)
		return err_wrap(err, err_set_errno(err, r), "cannot remove %s", p->staged);
	if (change->kind == FILE_MKDIR)
		return file_mkdir_stage(&copy, &work->all, err);
	if (change->kind == FILE_PUT)
		return file_copy(&copy, err);
	/* The remaining kind is FILE_LINK. */
	return symlinkat(change->source, p->dir_fd, p->staged) < 0 ? err_set_errno(err, -errno) : 0;
}

/* Store the identity of the staged entry in c->identity. The entry keeps it after its rename. */
static int identify_staged(struct file_root *root, const struct change_paths *p,
			   struct file_change *c, struct err *err)
{
	const char *entry = c->kind == FILE_MKDIR ? "/" FILE_MKDIR_ENTRY : "";
	int r = file_check_identity(p->dir_fd, arena_join(&root->arena, p->staged, entry, ""),
				    &c->identity);

	return r < 0 ? err_set_errno(err, r) : 0;
}

/* For a delete with missing=ok, store the identity of the target, or 0 if it does not exist. */
static int identify_optional_target(const struct change_paths *p, struct file_change *c,
				    struct err *err)
{
	int r;

	c->identity = 0;
	r = file_check_identity(p->dir_fd, p->target, &c->identity);
	return r < 0 && !file_is_absent(r) ? err_set_errno(err, r) : 0;
}

/* Add the parent directory of each change to the set. */
static void add_directories(const struct file_changes *changes, struct tree *directories)
{
	for (size_t i = 0; i < changes->count; i++)
		(void)tree_add(directories, path_prefix(changes->items[i].name));
}

static int sync_directories(struct file_root *root, const struct tree *directories, struct err *err)
{
	for (struct tree_node *n = tree_first(directories); n != NULL; n = tree_next(n)) {
		struct span name = tree_key(n);
		int parent = file_root_open_parent(root, name, NULL);
		int r = parent < 0 ? parent : file_sync_directory(parent);

		if (r < 0)
			return err_wrap(err, err_set_errno(err, r), "%s/%s", root->path,
					arena_copy(&root->arena, name));
	}
	return 0;
}

/* Lock and stage each listed change, and then make the staged files and the locks durable. */
static int stage_all(struct file_root *root, const struct preparation *work, struct err *err)
{
	const struct file_changes *changes = &work->listed;
	struct tree directories = TREE_INIT;
	int r;

	for (size_t i = 0; i < changes->count; i++) {
		struct file_change *change = &changes->items[i];
		struct change_paths paths;

		r = open_change(root, change->name, &paths, err);
		if (r == 0)
			r = file_check_directory(paths.dir_fd, err);
		if (r == 0)
			r = lock_change(root, work->stage->id, &paths, err);
		if (r == 0)
			r = stage_change(work, &paths, change, err);
		/* Note the file's identity, to recognize later whether the change was applied. */
		if (r == 0 && change->kind != FILE_DELETE)
			r = identify_staged(root, &paths, change, err);
		else if (r == 0 && change->is_missing_ok)
			r = identify_optional_target(&paths, change, err);
		if (r < 0) /* close the files that were staged so far, and pass on the error */
			return file_syncs_end(work->syncs, err_wrap(err, r, "%s", change->name),
					      err);
	}
	add_directories(changes, &directories);
	r = file_syncs_end(work->syncs, 0, err);
	if (r == 0)
		r = sync_directories(root, &directories, err);
	tree_release(&directories);
	return r;
}

/* Apply one staged change to the copy of the tree. */
static int apply_to_view(struct file_root *root, const struct file_view *view,
			 const struct file_change *c, struct err *err)
{
	struct change_paths p;
	int r = open_change(root, c->name, &p, err), holder;

	if (r < 0)
		return r;
	/* Replace the entry with the staged file or link; NULL deletes it. */
	if (c->kind != FILE_MKDIR)
		return file_view_replace(view, c->name, p.dir_fd,
					 c->kind == FILE_DELETE ? NULL : p.staged, err);
	/* A new directory is staged inside a private directory, its holder. */
	holder = file_mkdir_open_holder(p.dir_fd, p.staged);
	if (holder < 0)
		return err_set_errno(err, holder);
	r = file_view_replace(view, c->name, holder, FILE_MKDIR_ENTRY, err);
	fd_release(holder);
	return r;
}

static int remove_view(struct file_root *root, const char *id)
{
	return directory_remove(root->lists_fd, arena_join(&root->arena, VIEW_PREFIX, id, ""));
}

/* Fill a view with the directory as it will be after the commit. */
static int create_view(struct file_root *root, const struct preparation *work,
		       struct file_view *view, struct err *err)
{
	int r = file_view_create(view, root->lists_fd,
				 arena_join(&root->arena, VIEW_PREFIX, work->stage->id, ""), err);

	for (size_t i = 0; i < work->listed.count && r == 0; i++)
		r = apply_to_view(root, view, &work->listed.items[i], err);
	return r < 0 ? err_wrap(err, r, "cannot copy %s for validation", root->path) : 0;
}

struct comparison {
	struct file_root *root;
	const struct file_cancel *cancel;
};

static bool is_unchanged(void *arg, const struct file_change *put)
{
	const struct comparison *c = arg;
	struct change_paths p;

	return open_change(c->root, put->name, &p, NULL) == 0 &&
	       file_copy_is_identical(p.dir_fd, p.staged, p.target, c->cancel);
}

/* Run each validator in a fresh copy, so that none sees what an earlier one wrote. */
static int validate(struct file_root *root, const struct preparation *work, struct err *err)
{
	const struct file_stage *s = work->stage;
	struct comparison comparison = { root, &s->cancel };
	struct file_evidence evidence;
	struct file_view view = {
		.dir = root->path, .dir_fd = root->fd, .cancel = &s->cancel, .evidence = &evidence
	};
	int r = 0;

	file_evidence_init(&evidence, &work->all, &root->arena);
	for (size_t i = 0; i < work->all.validator_count && r == 0; i++) {
		r = create_view(root, work, &view, err);
		if (r == 0)
			r = file_validate(&view, work->all.validators[i], s->hides_credentials,
					  err);
		file_view_close(&view);
		if (remove_view(root, s->id) < 0 && r == 0)
			r = err_set(err, -EIO, "cannot remove the files that the validator left");
	}
	/* All validators have approved. Check that they have actually looked at the changes. */
	return r < 0 ? r : file_evidence_check_all(&evidence, is_unchanged, &comparison, err);
}

/*
 * Read the directory's name (see describe_directory) from DIR/.tpc/.name. `name` is only a buffer
 * for that text, and describes no error. Return 0 or a negative errno.
 */
static int read_name(const struct file_root *root, struct err *name)
{
	ssize_t size = readlinkat(root->lists_fd, NAME_LINK, name->text, sizeof(name->text) - 1);

	name->text[size < 0 ? 0 : size] = '\0';
	return size < 0 ? -errno : 0;
}

/* Sync the path to DIR/.tpc, unless its link .name exists, which is created only after that. */
static int sync_unnamed_lists(const struct file_root *root, struct err *err)
{
	struct err name;
	int r = read_name(root, &name) == 0 ? 0 : file_sync_ancestors(root->lists_fd);

	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot sync %s", root->path) : 0;
}

/*
 * Write "NAME IDENTITY" to evidence->text, so that a commit can recognize the directory:
 * - NAME is the ID of the first branch that was prepared in the directory. A copy has it too.
 * - IDENTITY distinguishes the directory from a copy, but is empty on some file systems.
 */
static int describe_directory(const struct file_root *root, const char *id, struct err *evidence)
{
	char identity[IDENTITY_BYTES];
	struct err name;
	int r;

	if (symlinkat(id, root->lists_fd, NAME_LINK) < 0 && errno != EEXIST)
		return -errno;
	r = read_name(root, &name);
	if (r < 0)
		return r;
	identity_format(root->fd, identity);
	return err_set(evidence, 0, "%s %s", name.text, identity);
}

static struct span recorded_name(const struct file_commit *c)
{
	return span_of(c->directory, strcspn(c->directory, " "));
}

static struct span recorded_identity(const struct file_commit *c)
{
	return span_trim(span_str(c->directory + recorded_name(c).len));
}

static int roll_back(struct file_root *root, const char *id, struct err *err);

/*
 * Write the list as a draft, stage and validate the changes, and then durably rename the draft,
 * which makes the branch prepared. On failure, remove all of it. On success, the text of err
 * identifies the directory.
 */
static int prepare(struct file_root *root, const struct preparation *work, struct err *err)
{
	const struct file_stage *s = work->stage;
	const char *draft = list_name(root, s->id, DRAFT);
	int fd = file_lock_at(root->lists_fd, draft, O_RDWR | O_CREAT | O_TRUNC);
	int r = fd < 0 ? fd : file_list_write(fd, &work->listed);

	if (r < 0)
		err_wrap(err, err_set_errno(err, r), "%s/" FILE_ROOT_LISTS "/%s", root->path,
			 draft);
	/* A rollback that came before the draft found nothing to wait for, so stop here. */
	if (r == 0 && s->cancel.is_requested(s->cancel.arg))
		r = err_set(err, -ECANCELED, "the prepare was canceled");
	if (r == 0)
		r = stage_all(root, work, err);
	if (r == 0)
		r = validate(root, work, err);
	if (r == 0) {
		/* Rewrite the list, now with the files' identities; its size is the same. */
		r = lseek(fd, 0, SEEK_SET) < 0 ? -errno : file_list_write(fd, &work->listed);
		if (r == 0)
			r = fd_sync(fd);
		if (r == 0 && renameat(root->lists_fd, draft, root->lists_fd, s->id) < 0)
			r = -errno;
		if (r == 0)
			r = describe_directory(root, s->id, err);
		if (r == 0)
			r = fd_sync(root->lists_fd);
		if (r < 0)
			err_set_errno(err, r);
	}
	if (r < 0)
		(void)roll_back(root, s->id, NULL);
	fd_release(fd); /* the draft was synced or removed */
	return r;
}

enum txn_answer file_stage_prepare(const struct file_stage *s, const struct file_changes *changes,
				   struct err *err)
{
	struct file_syncs syncs = { .count = 0 };
	struct preparation work = { .stage = s, .syncs = &syncs };
	struct file_root root;
	int r;

	if (changes->count == 0 && changes->validator_count == 0)
		return TXN_READ_ONLY;
	r = file_root_open_trusted(&root, s->dir, /* may_create */ true, err);
	if (r == 0 && file_check_directory(root.lists_fd, err) < 0)
		r = err_wrap(err, -EPERM, "%s/" FILE_ROOT_LISTS, s->dir);
	if (r == 0)
		r = sync_unnamed_lists(&root, err);
	if (r == 0)
		r = select_changes(&root, changes, &work, err);
	if (r == 0)
		r = prepare(&root, &work, err);
	file_root_close(&root);
	if (r == -EBUSY)
		return TXN_UNKNOWN; /* another transaction has locked a file */
	return r < 0 ? TXN_REFUSED : TXN_DONE;
}

/* --- The second phase. */

/* Wait until no other operation uses the branch. Return a descriptor or a negative errno. */
static int lock_list(struct file_root *root, const char *id, struct err *err)
{
	int fd = -ENOENT;

	for (size_t i = 0; i < ARRAY_COUNT(suffixes) && fd == -ENOENT; i++)
		fd = file_lock_at(root->lists_fd, list_name(root, id, suffixes[i]), O_RDWR);
	if (fd < 0 && fd != -ENOENT)
		err_wrap(err, err_set_errno(err, fd), "cannot lock " FILE_ROOT_LISTS "/%s", id);
	return fd;
}

/* Lock the lists in the order of their IDs, so that two batches cannot deadlock. */
static void lock_lists(struct file_root *root, struct file_commit *commits, size_t count)
{
	struct tree sorted = TREE_INIT;

	for (size_t i = 0; i < count; i++)
		tree_add(&sorted, span_str(commits[i].id))->value = &commits[i];
	for (struct tree_node *n = tree_first(&sorted); n != NULL; n = tree_next(n)) {
		struct file_commit *c = n->value;

		c->lock_fd = lock_list(root, c->id, &c->err);
	}
	tree_release(&sorted);
}

/* Check that the branch still holds the lock of each change. Return 0 or a negative errno. */
static int check_locks(struct file_root *root, struct file_commit *c)
{
	for (size_t i = 0; i < c->changes.count; i++) {
		const char *name = c->changes.items[i].name;
		struct change_paths p;
		int r = open_locked_change(root, c->id, name, &p, &c->err);

		if (r < 0)
			return r;
		if (r == 0) /* the lock is gone, or belongs to another branch */
			return err_set(&c->err, -ESTALE,
				       "%s: the prepared change is missing (is its file system "
				       "mounted?)",
				       name);
	}
	return 0;
}

static bool names_owner(const struct file_change *c, uid_t uid)
{
	return c->has_uid && uid == c->uid;
}

/*
 * Rename the staged file over its target; return -ENOENT if it is gone. In a sticky directory,
 * another user cannot replace the target, but can take the staging name once an interrupted commit
 * has freed it. A genuine staged file belongs to the coordinator, to the owner that the change
 * names, or to the owner of the target.
 */
static int install_staged(const struct change_paths *p, const struct file_change *c)
{
	struct stat staged, target;

	if (c->kind == FILE_MKDIR)
		return file_mkdir_install(p->dir_fd, p->staged, p->target);
	if (fstatat(p->dir_fd, p->staged, &staged, AT_SYMLINK_NOFOLLOW) < 0)
		return -errno;
	if (permissions_is_planted(p->dir_fd, &staged) && !names_owner(c, staged.st_uid)) {
		if (fstatat(p->dir_fd, p->target, &target, AT_SYMLINK_NOFOLLOW) < 0)
			return -errno;
		if (target.st_uid != staged.st_uid)
			return -ENOENT; /* not genuine, so the staged file counts as gone */
	}
	return renameat(p->dir_fd, p->staged, p->dir_fd, p->target) < 0 ? -errno : 0;
}

/* Return 0 if an earlier attempt applied the change, -ENOENT if not, or another negative errno. */
static int check_applied(const struct change_paths *p, const struct file_change *c)
{
	uint64_t identity = 0;
	int r;

	if (c->kind == FILE_DELETE)
		return 0;
	r = file_check_identity(p->dir_fd, p->target, &identity);
	return r == 0 && identity != c->identity ? -ENOENT : r;
}

/* Return whether a change may be in effect before this attempt to commit applies it. */
static bool may_be_applied(const struct file_commit *commit, const struct file_change *c)
{
	return !commit->is_first || commit->is_manual || c->is_missing_ok;
}

/* Apply all changes, and count the missing ones in the commit. Return 0 or a negative errno. */
static int apply_all(struct file_root *root, struct file_commit *commit)
{
	for (size_t i = 0; i < commit->changes.count; i++) {
		const struct file_change *change = &commit->changes.items[i];
		struct change_paths paths;
		int r = open_locked_change(root, commit->id, change->name, &paths, &commit->err);

		if (r < 0)
			return r;
		if (r == 0) {
			/* The branch does not hold the lock of this change. */
			commit->missing_count++;
			continue;
		}
		if (change->kind == FILE_DELETE)
			r = unlinkat(paths.dir_fd, paths.target, 0) < 0 ? -errno : 0;
		else
			r = install_staged(&paths, change);
		/*
		 * The staged file, or the file to delete, is gone. That is no loss if an earlier
		 * attempt or an operator has applied the change, or with missing=ok; check_applied
		 * then returns 0.
		 */
		if (r == -ENOENT && may_be_applied(commit, change))
			r = check_applied(&paths, change);
		if (r < 0 && r != -ENOENT)
			return err_wrap(&commit->err, err_set_errno(&commit->err, r), "%s",
					change->name);
		if (r < 0)
			commit->missing_count++;
	}
	return 0;
}

/* Remove the locks. This need not be durable, because a lock without a list is stale. */
static void drop_locks(struct file_root *root, const char *id, const struct file_changes *changes)
{
	for (size_t i = 0; i < changes->count; i++) {
		struct change_paths p;

		if (open_locked_change(root, id, changes->items[i].name, &p, NULL) <= 0)
			continue;
		(void)remove_staged(&p); /* the next change to this name tries again */
		(void)unlinkat(p.dir_fd, p.lock, 0);
	}
}

/*
 * Read the list, and apply its changes unless it is already marked as renamed. Return 0, -ENOENT if
 * there is no list, or another negative errno.
 */
static int begin_commit(struct file_root *root, struct file_commit *commit)
{
	int r;

	if (commit->lock_fd < 0 && commit->lock_fd != -ENOENT)
		return commit->lock_fd; /* the list could not be locked */
	r = file_root_check_original(root->fd, recorded_identity(commit), &commit->err);
	if (r < 0)
		return r;
	r = file_list_read(root->lists_fd, commit->id, &root->arena, &commit->changes,
			   &commit->err);
	/* If the list is not under its plain name, an earlier attempt may have marked it. */
	commit->is_marked_renamed = r == -ENOENT;
	if (commit->is_marked_renamed)
		return file_list_read(root->lists_fd, list_name(root, commit->id, RENAMED),
				      &root->arena, &commit->changes, &commit->err);
	/* After a retry or a reboot a file system may be unmounted, so check before renaming. */
	if (r == 0 && (!commit->is_first || commit->may_have_rebooted))
		r = check_locks(root, commit);
	return r < 0 ? r : apply_all(root, commit);
}

/*
 * Rename the list to ID+renamed. If changes were missing, first create the link .mixed-ID, because
 * the coordinator may crash before it logs that answer. Return 0 or a negative errno.
 */
static int mark_renamed(struct file_root *root, const struct file_commit *c)
{
	const char *mixed = arena_join(&root->arena, MIXED_PREFIX, c->id, "");

	if (c->missing_count > 0 && symlinkat(c->id, root->lists_fd, mixed) < 0 && errno != EEXIST)
		return -errno;
	if (renameat(root->lists_fd, c->id, root->lists_fd, list_name(root, c->id, RENAMED)) < 0)
		return -errno;
	return 0;
}

/*
 * Mark the lists as renamed, once the renames are durable, and sync the marks. A commit fails if
 * its list cannot be marked.
 */
static int mark_all_renamed(struct file_root *root, struct file_commit *commits, size_t count)
{
	bool has_marks = false;

	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];
		int r = c->error == 0 && !c->is_marked_renamed ? mark_renamed(root, c) : 0;

		if (r < 0) {
			err_set_errno(&c->err, r);
			c->error = -EIO;
		}
		has_marks = has_marks || c->error == 0;
	}
	return has_marks ? fd_sync(root->lists_fd) : 0;
}

/* Remove the locks and the list, once the changes and the mark are durable. */
static int end_commit(struct file_root *root, struct file_commit *c)
{
	drop_locks(root, c->id, &c->changes);
	if (unlinkat(root->lists_fd, list_name(root, c->id, RENAMED), 0) < 0 && errno != ENOENT)
		return err_set_errno(&c->err, -errno);
	return 0;
}

/*
 * Return the answer to a repeated commit that finds no list. An earlier attempt has then committed
 * the branch, provided that this is the directory in which it was prepared.
 */
static enum txn_answer classify_missing_list(const struct file_root *root, struct file_commit *c)
{
	struct err name;

	if (c->directory[0] == '\0')
		return TXN_DONE; /* the prepare's evidence is unknown, so nothing can be compared */
	if (read_name(root, &name) == 0 && span_equal(span_str(name.text), recorded_name(c)))
		return TXN_DONE;
	err_set(&c->err, 0,
		"a different directory is now at this path (is its file system "
		"mounted?)");
	return TXN_UNKNOWN;
}

/* Return the answer to an attempt to commit that has ended with `error`, which may be 0. */
static enum txn_answer classify_commit(struct file_commit *c, int error)
{
	if (error == -ENOENT)
		return TXN_HEURISTIC_HAZARD; /* the first attempt has found no list */
	if (error < 0)
		return TXN_UNKNOWN;
	if (c->missing_count == 0)
		return TXN_DONE;
	err_set(&c->err, 0, "%d staged change%s missing", c->missing_count,
		c->missing_count == 1 ? " is" : "s are");
	/* check_applied recognizes an installed file by its inode, which a copy does not keep. */
	if (c->is_manual)
		err_hint(&c->err, 0,
			 "check the files, and make any missing change by hand; in a copy of the "
			 "directory, a change that was already applied also counts as missing");
	return TXN_HEURISTIC_MIXED;
}

/*
 * Return the answer to a repeated commit that has succeeded: TXN_DONE, unless an earlier attempt
 * has recorded that changes were missing, or that record cannot be checked.
 */
static enum txn_answer classify_repeated(struct file_root *root, struct file_commit *c)
{
	const char *marker = arena_join(&root->arena, MIXED_PREFIX, c->id, "");
	struct stat st;
	int r = root->fd < 0 ? root->fd : root->lists_fd; /* negative if DIR/.tpc is not open */

	/* Only an attempt that missed changes has left a marker. */
	if (r >= 0)
		r = fstatat(root->lists_fd, marker, &st, AT_SYMLINK_NOFOLLOW) < 0 ? -errno : 0;
	if (file_is_absent(r))
		return TXN_DONE;
	if (r < 0) {
		err_wrap(&c->err, err_set_errno(&c->err, r), FILE_ROOT_LISTS "/%s", marker);
		return TXN_UNKNOWN;
	}
	err_set(&c->err, 0, "some staged changes were missing");
	return TXN_HEURISTIC_MIXED;
}

void file_stage_commit(const char *dir, struct file_commit *commits, size_t count)
{
	struct tree directories = TREE_INIT;
	struct file_root root;
	struct err err;
	int open_error = file_root_open_trusted(&root, dir, /* may_create */ false, &err);
	int sync_error;

	for (size_t i = 0; i < count; i++)
		commits[i].lock_fd = -ENOENT;
	if (open_error == 0)
		lock_lists(&root, commits, count);

	/* Rename the staged files. */
	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];

		c->missing_count = 0;
		if (open_error < 0)
			c->error = err_copy(&c->err, open_error, &err);
		else
			c->error = begin_commit(&root, c);
		if (c->error == 0 && !c->is_marked_renamed)
			add_directories(&c->changes, &directories);
	}

	/* Make the renames of the whole batch durable, and then the marks on the lists. */
	sync_error = sync_directories(&root, &directories, &err);
	if (sync_error == 0) {
		sync_error = mark_all_renamed(&root, commits, count);
		if (sync_error < 0)
			err_set_errno(&err, sync_error);
	}

	/* Remove the locks and the lists, and determine each answer. */
	for (size_t i = 0; i < count; i++) {
		struct file_commit *c = &commits[i];
		int r = c->error;

		if (r == 0 && sync_error < 0)
			r = err_copy(&c->err, -EIO, &err);
		if (r == 0)
			r = end_commit(&root, c);
		/* If a repeated commit finds no list, an earlier attempt may have finished. */
		if (r == -ENOENT && !c->is_first)
			c->answer = classify_missing_list(&root, c);
		else
			c->answer = classify_commit(c, r);
		/* An earlier attempt may have recorded that some changes were missing. */
		if (c->answer == TXN_DONE && !c->is_first)
			c->answer = classify_repeated(&root, c);
		fd_release(c->lock_fd);
	}
	tree_release(&directories);
	file_root_close(&root);
}

/*
 * Remove the staged files, the locks and the list of a branch. The list may have any of its three
 * names: the draft, the plain one, or the renamed one.
 */
static int roll_back(struct file_root *root, const char *id, struct err *err)
{
	int r = 0;

	for (size_t i = 0; i < ARRAY_COUNT(suffixes) && r == 0; i++) {
		const char *name = list_name(root, id, suffixes[i]);
		struct file_changes changes = { .count = 0 };
		bool is_draft = i == 0;

		r = file_list_read(root->lists_fd, name, &root->arena, &changes, err);
		if (r == 0)
			drop_locks(root, id, &changes);
		/* An interrupted prepare may have left a validator's view. */
		if (r == 0 && is_draft)
			(void)remove_view(root, id); /* a remnant cannot affect any transaction */
		/* Nothing is staged until the draft is complete, so a truncated one is harmless. */
		if (r == -EBADMSG && is_draft)
			r = 0;
		if (r == 0 && unlinkat(root->lists_fd, name, 0) < 0 && errno != ENOENT)
			r = err_set_errno(err, -errno);
		if (r == -ENOENT)
			r = 0; /* there is no list with this name */
	}
	return r;
}

/*
 * Check that a branch may be rolled back by hand. Return -EALREADY if its commit has visibly begun,
 * or another negative errno. Otherwise return the number of files to delete that have vanished
 * since the prepare. They are no proof of a commit, because any process may have removed them.
 */
static int check_uncommitted(struct file_root *root, const char *id, struct err *err)
{
	struct file_changes changes = { .count = 0 };
	int r = file_list_read(root->lists_fd, list_name(root, id, RENAMED), &root->arena, &changes,
			       err);
	bool has_begun = r == 0; /* only a commit marks the list as renamed */
	int deleted_count = 0;

	if (r == -ENOENT)
		r = file_list_read(root->lists_fd, id, &root->arena, &changes, err);
	if (r < 0)
		return r == -ENOENT ? 0 : r;
	for (size_t i = 0; i < changes.count && !has_begun; i++) {
		const struct file_change *change = &changes.items[i];
		struct change_paths paths;
		uint64_t identity;

		if (change->is_missing_ok && change->identity == 0)
			continue; /* the file to delete was already absent at the prepare */
		r = open_change(root, change->name, &paths, err);
		/* Look for the file to delete, or for the staged file at its final name. */
		if (r == 0 && change->kind == FILE_DELETE)
			r = file_check_identity(paths.dir_fd, paths.target, &identity);
		else if (r == 0)
			r = check_applied(&paths, change);
		if (r < 0 && !file_is_absent(r))
			return err_wrap(err, err_set_errno(err, r), "%s", change->name);
		if (change->kind == FILE_DELETE && r < 0) {
			log_warning("%s/%s is already deleted, and an abort does not restore it",
				    root->path, change->name);
			deleted_count++;
		}
		/* A staged file that has been installed proves that a commit has begun. */
		has_begun = change->kind != FILE_DELETE && r == 0;
	}
	if (has_begun)
		return err_set(err, -EALREADY, "its commit has begun; commit it instead");
	return deleted_count;
}

enum txn_answer file_stage_rollback(const struct file_stage *s, struct err *err)
{
	struct file_root root;
	int r = file_root_open_trusted(&root, s->dir, /* may_create */ false, err);
	int lock_fd = r < 0 ? r : lock_list(&root, s->id, err);
	int deleted_count = 0; /* files to delete that have vanished, or a negative errno */

	/* An operator's rollback is refused if a commit has visibly begun. */
	if (lock_fd >= 0 && s->is_manual)
		deleted_count = check_uncommitted(&root, s->id, err);
	r = lock_fd < 0 ? lock_fd : deleted_count;
	if (r >= 0)
		r = roll_back(&root, s->id, err);
	fd_release(lock_fd);
	file_root_close(&root);
	if (r == 0 && deleted_count > 0) {
		err_set(err, 0, "the branch is discarded, but its commit may have deleted files");
		return TXN_HEURISTIC_HAZARD;
	}
	/* -ENOENT means that the branch does not exist, so nothing is left to discard. */
	return r < 0 && r != -ENOENT ? TXN_UNKNOWN : TXN_DONE;
}

int file_stage_open_lists(const char *dir, bool may_create, struct err *err)
{
	struct file_root root;
	int r = file_root_open_trusted(&root, dir, may_create, err);

	if (r == 0) {
		r = root.lists_fd;
		root.lists_fd = -1;
	}
	file_root_close(&root);
	return r;
}

int file_stage_is_prepared(int lists_fd, const char *id)
{
	char renamed[NAME_MAX + 1];

	(void)snprintf(renamed, sizeof(renamed), "%s" RENAMED, id);
	if (faccessat(lists_fd, id, F_OK, 0) == 0 ||
	    (errno == ENOENT && faccessat(lists_fd, renamed, F_OK, 0) == 0))
		return 1;
	return errno == ENOENT ? 0 : -errno;
}

/* Roll back a draft whose process has died. This is safe because the branch never voted. */
static void remove_stale_draft(struct file_root *root, const char *draft)
{
	const char *id = arena_copy(&root->arena, span_of(draft, strlen(draft) - strlen(DRAFT)));
	int fd;

	if (file_root_check_lists(root, NULL) < 0)
		return; /* root may list the branches of another user, but not act on them */
	fd = file_lock_at(root->lists_fd, draft, O_RDWR | O_NONBLOCK);
	if (fd >= 0)
		(void)roll_back(root, id, NULL); /* the next list tries again */
	fd_release(fd);
}

/*
 * Call fn with the ID of each prepared or partly committed branch that has a list in DIR/.tpc.
 * Remove abandoned drafts, and skip the names with a leading dot, which are not lists.
 */
static int list_ids(struct file_root *root, file_stage_fn *fn, void *arg)
{
	struct directory d;

	if (root->lists_fd < 0)
		return root->lists_fd;
	d = directory_open(root->lists_fd, ".");
	while (directory_next(&d)) {
		struct span id = span_str(d.name);

		if (span_ends(id, span_str(DRAFT)))
			remove_stale_draft(root, d.name);
		else if (span_ends(id, span_str(RENAMED)))
			fn(arg, span_of(id.data, id.len - strlen(RENAMED)));
		else if (id.data[0] != '.')
			fn(arg, id);
	}
	return directory_close(&d);
}

int file_stage_list(const char *dir, file_stage_fn *fn, void *arg, struct err *err)
{
	struct file_root root;
	int r = file_root_open(&root, dir, err);

	if (r == 0)
		r = list_ids(&root, fn, arg);
	/* If DIR itself could not be opened, file_root_open has already set err. */
	if (r < 0 && r != -ENOENT && root.fd >= 0)
		err_wrap(err, err_set_errno(err, r), "%s/" FILE_ROOT_LISTS, dir);
	file_root_close(&root);
	return r == -ENOENT ? 0 : r;
}
