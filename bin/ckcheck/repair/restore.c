/*
 * Moves a repaired file into place, and keeps the damaged original as NAME.damaged.
 *
 * The damaged file is first hard-linked to NAME.damaged, and the repaired file is then renamed over
 * NAME. After a crash at any point, NAME exists and the damaged data is still reachable.
 *
 * In a struct restore, `old` is the status of the damaged file, in which st_nlink is 0 if it is
 * missing, and `copy` is the path under which that file has been kept.
 */
#include "bin/ckcheck/repair/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/repair/file_batch.h"
#include "bin/ckcheck/scan/writers.h"

#include "base/banned.h"

enum {
	COPIES_MAX = 1000, /* limit for the N in NAME.damaged-N */
	COMPARE_BYTES = 64 << 10
};

/*
 * Create the missing directories above a file. In an archive, which records the access of files but
 * not of directories, create them private.
 */
static int make_directories(const struct restore_target *target)
{
	const bool is_private = target->evidence.recorded != NULL;
	char *path = mem_copy(target->path, strlen(target->path));
	struct stat st;
	int r = 0;

	for (char *slash = strchr(path + 1, '/'); slash != NULL && r == 0;
	     slash = strchr(slash + 1, '/')) {
		/* Cut the path here for a moment, to name this directory. */
		*slash = '\0';
		if (subtree_lstat(target->tree, path, &st) == -ENOENT) {
			r = subtree_make_directory(target->tree, path, is_private ? 0700 : 0777);
			if (r == 0 && is_private && !target->is_quiet)
				log_warning_hint(LOG_TEXT("%s: created with mode 700", path),
						 "give it its former owner and mode, which are not "
						 "recorded");
		}
		*slash = '/';
	}
	mem_free(path);
	return r == -EEXIST ? 0 : r; /* it has appeared meanwhile */
}

bool restore_has_changed(const struct stat *a, const struct stat *b)
{
	return a->st_dev != b->st_dev || a->st_ino != b->st_ino || a->st_size != b->st_size ||
	       a->st_mtim.tv_sec != b->st_mtim.tv_sec || a->st_mtim.tv_nsec != b->st_mtim.tv_nsec;
}

struct timespec restore_mtime(const struct stat *old, struct timespec set_time)
{
	return old->st_nlink == 0 || repair_is_later(old->st_mtim, set_time) ? set_time
									     : old->st_mtim;
}

/*
 * Get the status of the entry that a repair would replace, or zeros if there is none. Fail unless
 * it is a regular file. dir_fd is the result of opening its directory, and may be an error.
 */
static int examine(const char *path, int dir_fd, struct stat *st, struct err *err)
{
	memset(st, 0, sizeof(*st));
	if (dir_fd == SUBTREE_LINK)
		return err_set_hinted(err, dir_fd,
				      "its path has a symbolic link, and a repair follows none",
				      "remove the link, or use the real directory");
	if (dir_fd < 0)
		return dir_fd == -ENOENT ? 0 : subtree_explain(err, dir_fd);
	if (fstatat(dir_fd, path_name(path), st, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? 0 : err_set_errno(err, -errno);
	if (S_ISLNK(st->st_mode))
		return err_set_hinted(err, SUBTREE_NOT_REGULAR, "it is a symbolic link",
				      "remove the link, and restore the file");
	return S_ISREG(st->st_mode) ? 0 : subtree_explain(err, SUBTREE_NOT_REGULAR);
}

int restore_check(const struct subtree *tree, const char *path, struct err *err)
{
	const int dir_fd = subtree_open_parent(tree, path);
	struct stat st;
	int r = examine(path, dir_fd, &st, err);

	fd_release(dir_fd);
	return r < 0 || st.st_nlink == 0 ? r : writers_check_none(tree, path, err);
}

/* Open the directory of the target, and create it for a missing file. */
static int open_directory(const struct restore_target *target)
{
	int r = subtree_open_parent(target->tree, target->path);

	if (r != -ENOENT || target->seen->st_nlink > 0)
		return r;
	r = make_directories(target);
	return r < 0 ? r : subtree_open_parent(target->tree, target->path);
}

/* Return the file of target->previous if it is in the target's directory, or else NULL. */
static const struct file_replace *find_sibling(const struct restore_target *target)
{
	const struct restore *previous = target->previous;
	const size_t size = (size_t)(path_name(target->path) - target->path);

	if (previous == NULL || strncmp(previous->path, target->path, size) != 0)
		return NULL;
	return strchr(previous->path + size, '/') == NULL ? &previous->file : NULL;
}

int restore_open(struct restore *restore, const struct restore_target *target, struct err *err)
{
	/* If the previous file of a batch is in the same directory, borrow its descriptor. */
	const struct file_replace *sibling = find_sibling(target);
	const int dir_fd = sibling != NULL ? sibling->dir_fd : open_directory(target);
	int error;

	*restore = (struct restore){ .file = FILE_REPLACE_INIT,
				     .tree = target->tree,
				     .path = mem_copy(target->path, strlen(target->path)) };
	error = examine(restore->path, dir_fd, &restore->old, err);
	/* Since it was verified, the file's directory has vanished, or the file has changed. */
	if (error == 0 && (dir_fd < 0 || restore_has_changed(target->seen, &restore->old)))
		error = err_set_hinted(err, -EAGAIN, "it changed during the repair",
				       "run the repair again");
	if (error == 0)
		error = sibling != NULL
				? file_batch_open_beside(&restore->file, sibling,
							 path_name(restore->path), err)
				: file_replace_open_at(&restore->file, dir_fd, restore->path, err);
	if (sibling == NULL)
		fd_release(dir_fd);
	if (error < 0)
		return error;
	if (restore->old.st_nlink == 0) /* the directory of a missing file may be new */
		error = directory_batch_add(target->directories, restore->file.dir_fd);
	if (error < 0)
		return err_set_errno(err, error);
	restore->may_be_edited = repair_may_be_edited(&restore->old, target->set_time);
	restore->mtime = restore_mtime(&restore->old, target->set_time);
	return restore_access_apply(&restore->file, restore->path, &restore->old, &target->evidence,
				    err);
}

/* Create a link to `target` at `path`, in dir_fd. Replace an existing link, but no other file. */
static int replace_symlink(int dir_fd, const char *path, const char *target, struct err *err)
{
	const char *name = path_name(path);
	char old[PATH_MAX];
	const ssize_t len = readlinkat(dir_fd, name, old, sizeof(old));

	if (len >= 0) { /* a link has the name */
		if (unlinkat(dir_fd, name, 0) < 0)
			return err_set_errno(err, -errno);
		log_warning("%s: the replaced link pointed to %.*s", path, (int)len, old);
	}
	if (symlinkat(target, dir_fd, name) == 0)
		return 0;
	if (errno == EEXIST)
		return err_set_hinted(err, -EEXIST, "it is not a symbolic link",
				      "move it out of the way");
	return err_set_errno(err, -errno);
}

/*
 * Set the owner and, if permitted, the group of the files that this thread creates. Return whether
 * the owner was set. The thread keeps the capabilities that setfsuid(2) drops, because the owner
 * of a link may be unable to write to its directory.
 */
static bool create_files_as(uid_t uid, gid_t gid)
{
	struct __user_cap_header_struct header = { .version = _LINUX_CAPABILITY_VERSION_3 };
	struct __user_cap_data_struct held[_LINUX_CAPABILITY_U32S_3] = { { 0 } };
	const bool is_known = syscall(SYS_capget, &header, held) == 0;

	(void)setfsgid(gid); /* both return the previous ID, even after a failure */
	(void)setfsuid(uid);
	if (is_known)
		(void)syscall(SYS_capset, &header, held); /* the creation reports missing rights */
	return (uid_t)setfsuid((uid_t)-1) == uid; /* an invalid ID only queries the current one */
}

int restore_symlink(const struct subtree *tree, const char *path, const char *target,
		    const struct file_access *recorded, struct err *err)
{
	const struct restore_target place = { .tree = tree,
					      .path = path,
					      .evidence.recorded = recorded };
	int r = make_directories(&place);
	const int dir_fd = r < 0 ? r : subtree_open_parent(tree, path);

	if (dir_fd < 0)
		return subtree_explain(err, dir_fd);
	/*
	 * Create the link as its recorded owner, unless there is none (mode 0). A later chown is
	 * unsafe: programs trust root's links, and a user could rename this one before the chown.
	 */
	if (recorded->mode == 0 || create_files_as(recorded->uid, recorded->gid))
		r = replace_symlink(dir_fd, path, target, err);
	else
		r = err_set_hinted(
			err, -EPERM,
			ERR_TEXT("cannot create a link as uid %u", (unsigned)recorded->uid),
			"restore it as root");
	(void)create_files_as(geteuid(), getegid()); /* switch back, which cannot fail */
	if (r == 0) {
		r = file_sync_ancestors(dir_fd); /* the directory may be new */
		if (r < 0)
			err_set_errno(err, r);
	}
	fd_release(dir_fd);
	return r;
}

/*
 * Return the length of the longest prefix of `path` that leaves room for ".damaged-N" within
 * NAME_MAX, without splitting a UTF-8 character.
 */
static int copy_stem_size(const char *path)
{
	const char *name = path_name(path);
	size_t size = strnlen(name, NAME_MAX - strlen(".damaged-999"));

	while (size > 0 && (name[size] & 0xc0) == 0x80)
		size--;
	return (int)(name + size - path);
}

size_t restore_original_size(const char *path, bool *is_cut)
{
	const char *name = path_name(path), *dot = strrchr(name, '.');

	if (dot == NULL || dot == name || fnmatch(".damaged?(-+([0-9]))", dot, FNM_EXTMATCH) != 0)
		return 0;
	/* copy_stem_size drops up to three more bytes of a UTF-8 character. */
	*is_cut = (size_t)(dot - name) + 3 >= NAME_MAX - strlen(".damaged-999");
	return (size_t)(dot - path);
}

/* Link the damaged file as NAME.damaged or NAME.damaged-N, so that it survives the replacement. */
static int keep_copy(struct restore *restore, struct err *err)
{
	const int dir_fd = restore->file.dir_fd;
	int error = -EEXIST, stem_size = copy_stem_size(restore->path);

	for (unsigned i = 1; error == -EEXIST && i < COPIES_MAX; i++) {
		struct buf path = BUF_INIT(PATH_MAX);
		const char *name;
		bool lacks_hard_links;

		buf_addf(&path, i == 1 ? "%.*s.damaged" : "%.*s.damaged-%u", stem_size,
			 restore->path, i);
		error = buf_error(&path);
		name = error == 0 ? path_name(path.data) : "";
		if (error == 0 && linkat(dir_fd, restore->file.name, dir_fd, name, 0) < 0)
			error = -errno;
		/*
		 * If the file system has no hard links, rename instead. The original name is then
		 * briefly missing. faccessat fails with ENOENT if the new name is free.
		 */
		lacks_hard_links = error == -EPERM || error == -ENOTSUP;
		if (lacks_hard_links && faccessat(dir_fd, name, F_OK, 0) < 0) {
			if (errno == ENOENT &&
			    renameat(dir_fd, restore->file.name, dir_fd, name) >= 0)
				error = 0;
			else
				error = -errno;
		}
		if (error == 0)
			restore->copy = mem_copy(path.data, path.size);
		buf_release(&path);
	}
	if (error < 0)
		return err_wrap(err, err_set_errno(err, error), "cannot keep the damaged original");
	return 0;
}

static void set_times(const struct restore *r)
{
	const struct timespec times[2] = { r->old.st_nlink > 0 ? r->old.st_atim : r->mtime,
					   r->mtime };

	if (futimens(r->file.fd, times) < 0)
		log_warning("cannot restore the modification time of %s", r->path);
}

int restore_finish_writing(struct restore *r, struct err *err)
{
	int error;

	set_times(r);
	error = fd_stat(r->file.fd, &r->written);
	return error < 0 ? err_set_errno(err, error) : 0;
}

int restore_commit(struct restore *restore, struct err *err)
{
	bool exists = restore->old.st_nlink > 0;
	struct stat now;
	int error;

	set_times(restore);
	error = fd_sync(restore->file.fd); /* may take minutes, so do it before the final checks */
	if (error == 0)
		error = fd_stat(restore->file.fd, &restore->written);
	if (error < 0)
		return err_set_errno(err, error);
	/* Check that the target is still as restore_open found it (zeros if missing). */
	if (fstatat(restore->file.dir_fd, restore->file.name, &now, AT_SYMLINK_NOFOLLOW) < 0) {
		if (!file_is_absent(-errno))
			return err_set_errno(err, -errno);
		memset(&now, 0, sizeof(now));
	}
	if (restore_has_changed(&restore->old, &now))
		return err_set_hinted(err, -EAGAIN, "it changed during the repair",
				      "run the repair again");
	/* Refuse a file that is open for writing: later writes would go to the old version. */
	error = exists ? writers_check_none(restore->tree, restore->path, err) : 0;
	if (error == 0 && exists && !restore->discards_original)
		error = keep_copy(restore, err);
	if (error == 0)
		error = file_replace_rename(&restore->file, exists, err);
	return error < 0 ? error : file_replace_finish(&restore->file, err);
}

/* Return whether the file `whole` begins with all of the file `part`; false after any error. */
static bool is_prefix(const struct subtree *tree, const char *part, const char *whole)
{
	int part_fd = subtree_open_regular(tree, part, NULL);
	int whole_fd = subtree_open_regular(tree, whole, NULL);
	char *part_bytes = mem_alloc(2 * COMPARE_BYTES), *whole_bytes = part_bytes + COMPARE_BYTES;
	int64_t size = -1;

	while (part_fd >= 0 && whole_fd >= 0 &&
	       (size = fd_read_full(part_fd, part_bytes, COMPARE_BYTES)) > 0)
		if (fd_read_full(whole_fd, whole_bytes, (size_t)size) != size ||
		    memcmp(part_bytes, whole_bytes, (size_t)size) != 0)
			break;
	mem_free(part_bytes);
	fd_release(part_fd);
	fd_release(whole_fd);
	/* The size is 0 only if the end of `part` was reached without a difference. */
	return size == 0;
}

/*
 * Return whether the size of the old version, kept as `copy`, suggests an edit. Corruption
 * overwrites or truncates a file, whereas most edits change its size in other ways. The mtimes miss
 * an edit if the editor preserved them, or if the set was copied or touched later.
 */
static bool looks_edited(const struct restore *r, const char *copy)
{
	return r->written.st_size != r->old.st_size && !is_prefix(r->tree, copy, r->path);
}

char *restore_detach_copy(struct restore *restore, const struct repair_config *config)
{
	char *copy = restore->copy;

	restore->copy = NULL;
	if (copy == NULL || !config->is_purging)
		return copy; /* without --purge, all copies are kept anyway */
	if (!config->overwrites_newer && looks_edited(restore, copy)) {
		log_warning("%s: kept, because its size suggests an edit rather than damage", copy);
	} else if (!config->overwrites_newer && restore->may_be_edited &&
		   !is_prefix(restore->tree, copy,
			      restore->path)) { /* a mere prefix holds no edit to lose */
		log_warning(
			"%s: kept, because its ctime is later than the set, so it may have been "
			"edited",
			copy);
	} else {
		return copy; /* there is no sign of an edit, or --overwrite-newer discards it */
	}
	mem_free(copy);
	return NULL;
}

void restore_release(struct restore *r)
{
	file_replace_release(&r->file);
	mem_free(r->copy);
	mem_free(r->path);
	r->copy = r->path = NULL;
}

static void remove_copy(const struct subtree *tree, const char *path)
{
	struct err err;
	int r = subtree_remove(tree, path);

	if (r < 0) {
		(void)subtree_explain(&err, r);
		log_warning_cause(&err, "cannot remove %s", path);
	}
}

void restore_finish_copies(const struct subtree *tree, char **copies, size_t count, bool removes,
			   const char *subject)
{
	if (count == 1 && !removes)
		log_warning("%s: the damaged original is kept as %s; remove it when you no "
			    "longer need it",
			    subject, copies[0]);
	else if (count > 1 && !removes)
		log_warning("%s: %zu damaged originals are kept as NAME.damaged; remove them "
			    "when you no longer need them",
			    subject, count);
	for (size_t i = 0; i < count; i++) {
		if (removes)
			remove_copy(tree, copies[i]);
		mem_free(copies[i]);
	}
	mem_free(copies);
}
