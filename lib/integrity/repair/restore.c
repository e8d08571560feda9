/*
 * The damaged file is hard-linked to its new name before the replacement is renamed over it. After
 * a crash at any point, the original name exists and the damaged data is still reachable.
 */
#include "integrity/repair/restore.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "integrity/repair/writers.h"
#include "integrity/scan/listed_file.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/permissions.h"
#include "os/safe_path.h"

#include "base/banned.h"

enum {
	COPIES_MAX = 1000, /* limit for the N in NAME.damaged-N */
	COMPARE_BYTES = 64 << 10,
	LINKS_MAX = 100, /* symbolic links examined per path */
	ATTRIBUTE_BYTES = 64 << 10 /* kernel limit for an xattr value and for the name list */
};

static const char acl_attribute[] = "system.posix_acl_access";

/* Log the warning "WHAT PATH: REASON", with the reason taken from errno. */
static void warn(const char *path, const char *what)
{
	struct err err;

	(void)err_set_errno(&err, -errno);
	log_warning("%s %s: %s", what, path, err.text);
}

static size_t relative_start(const char *path, const char *directory)
{
	size_t size = strlen(directory);

	while (size > 0 && directory[size - 1] == '/')
		size--;
	return strncmp(path, directory, size) == 0 && path[size] == '/' ? size + 1 : path[0] == '/';
}

/* Create a directory in its safely resolved parent. Return 0 or a negative errno. */
static int make_directory(const char *path, bool is_listed, mode_t mode)
{
	struct safe_path at;
	struct stat st;
	int r;

	if (lstat(path, &st) == 0)
		return -EEXIST;
	r = is_listed ? safe_path_resolve_strict(&at, path, false)
		      : safe_path_resolve(&at, path, NULL);
	if (r == 0 && mkdirat(at.dir_fd, at.name, mode) < 0)
		r = -errno;
	(void)fd_close(at.dir_fd); /* O_PATH descriptor */
	return r;
}

/* Create the missing parent directories of `path` below the target's base directory. */
static int make_directories(char *path, const struct restore_target *target, bool is_listed)
{
	const bool is_private = target->access != NULL;

	for (char *slash = strchr(path + relative_start(path, target->directory), '/');
	     slash != NULL; slash = strchr(slash + 1, '/')) {
		int error;

		*slash = '\0';
		error = make_directory(path, is_listed, is_private ? 0700 : 0777);
		if (error == 0 && is_private)
			log_warning("%s: created with mode 700; hint: give it its former owner and "
				    "mode, which are not recorded",
				    path);
		*slash = '/';
		if (error < 0 && error != -EEXIST)
			return error;
	}
	return 0;
}

static int count_links(const char *path, const char *directory, int *count, struct err *err);

/* Check the owner of one link, and then examine its target, which may contain further links. */
static int count_link(const char *link, const struct stat *st, const char *directory, int *count,
		      struct err *err)
{
	char *target, *dir, *next;
	ssize_t size;
	int r;

	if (st->st_uid != 0 && st->st_uid != geteuid())
		return err_set(err, -EPERM,
			       "%s is a symbolic link owned by another user; hint: run the "
			       "repair as that user, or remove the link",
			       link);
	if (++*count > LINKS_MAX)
		return err_set_errno(err, -ELOOP);
	target = mem_alloc(PATH_MAX);
	size = readlink(link, target, PATH_MAX);
	dir = path_dir(link);
	next = size > 0 && target[0] == '/'
		       ? mem_copy(target, (size_t)size)
		       : path_join(span_str(dir), span_of(target, size < 0 ? 0 : (size_t)size));
	r = count_links(next, directory, count, err);
	mem_free(next);
	mem_free(dir);
	mem_free(target);
	return r;
}

/* Add the number of symbolic links in `path` to *count. Return -EPERM for an untrusted link. */
static int count_links(const char *path, const char *directory, int *count, struct err *err)
{
	size_t size = strlen(path);
	int r = 0;

	for (size_t end = relative_start(path, directory); end <= size && r == 0; end++) {
		char *part = end == size || path[end] == '/' ? mem_copy(path, end) : NULL;
		struct stat st;

		if (part != NULL && lstat(part, &st) == 0 && S_ISLNK(st.st_mode))
			r = count_link(part, &st, directory, count, err);
		mem_free(part);
	}
	return r;
}

bool restore_is_linked(const char *path, const char *directory)
{
	int count = 0;

	return count_links(path, directory, &count, NULL) < 0 || count > 0;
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
 * Set an extended attribute, temporarily making the file writable if that is required. On failure,
 * return false with errno set.
 */
static bool set_attribute(int fd, const char *name, struct span value)
{
	struct stat st;
	bool is_set = fsetxattr(fd, name, value.data, value.len, 0) == 0;

	if (is_set || errno != EACCES || fstat(fd, &st) < 0 || fchmod(fd, st.st_mode | S_IWUSR) < 0)
		return is_set;
	is_set = fsetxattr(fd, name, value.data, value.len, 0) == 0;
	return fchmod(fd, st.st_mode) == 0 && is_set;
}

/*
 * Copy the extended attributes of the damaged file, except for its ACL, which belongs with its
 * mode. Drop capabilities, like set-user-ID bits.
 */
static void copy_attributes(const struct restore *r)
{
	char *names = mem_alloc(2 * ATTRIBUTE_BYTES), *value = names + ATTRIBUTE_BYTES;
	int from = listed_file_open(r->path, LINKS_TRUSTED_DIRECTORIES);
	ssize_t size = 0;
	struct stat st;

	/* Another user may have substituted a file, whose attributes could grant access. */
	if (from >= 0 && fd_stat(from, &st) == 0 && st.st_uid == r->old.st_uid)
		size = flistxattr(from, names, ATTRIBUTE_BYTES);
	for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1) {
		ssize_t n = fgetxattr(from, names + at, value, ATTRIBUTE_BYTES);

		if (strcmp(names + at, acl_attribute) == 0)
			continue;
		if (strcmp(names + at, "security.capability") == 0)
			log_warning("%s: file capabilities are not restored", r->path);
		else if (n < 0 || !set_attribute(r->file.fd, names + at, span_of(value, (size_t)n)))
			warn(r->path, "cannot restore an extended attribute of");
	}
	(void)fd_close(from); /* read-only descriptor */
	mem_free(names);
}

/* Remove the group and other permissions that `model` does not grant. */
static int restrict_mode(int fd, const struct stat *model)
{
	struct stat now;
	mode_t allowed = 0700 | model->st_mode;

	if (fstat(fd, &now) < 0)
		return -errno;
	if (now.st_gid != model->st_gid) /* for the model, this group counts as "other" */
		allowed = (allowed & 0707) | (allowed & 07) << 3;
	if ((now.st_mode & 0777 & ~allowed) == 0)
		return 0;
	return fchmod(fd, now.st_mode & 0777 & allowed) < 0 ? -errno : 0;
}

void restore_restrict(int fd, const char *path, const struct stat *files, size_t count)
{
	int r = 0;

	for (size_t f = 0; f < count && r == 0; f++)
		if (f == 0 || files[f].st_mode != files[f - 1].st_mode ||
		    files[f].st_gid != files[f - 1].st_gid)
			r = restrict_mode(fd, &files[f]);
	if (r < 0)
		warn(path, "cannot restrict the permissions of");
}

void restore_hand_over(int fd, int dir_fd, const struct stat *files, size_t count)
{
	struct stat dir;

	if (geteuid() != 0 || fd_stat(dir_fd, &dir) < 0 || dir.st_uid == 0)
		return;
	for (size_t f = 0; f < count; f++)
		if (files[f].st_uid != dir.st_uid)
			return;
	if (fchown(fd, dir.st_uid, dir.st_gid) < 0)
		return; /* some file systems have no owners */
}

/* Set the mode and owner of a file that was missing. */
static int copy_mode_and_owner(int fd, const struct restore_target *target)
{
	struct stat model;

	if (stat(target->renamed != NULL ? target->renamed : target->set, &model) < 0)
		return -errno;
	if (target->renamed == NULL || fchown(fd, model.st_uid, model.st_gid) < 0)
		return restrict_mode(fd, &model);
	return fchmod(fd, model.st_mode & 0777) < 0 ? -errno : 0;
}

/* Give the private replacement this access and no ACL, as far as the caller is allowed to. */
static void set_access(const struct restore *r, struct file_access access)
{
	const int fd = r->file.fd;
	mode_t mode = access.mode & 0777u;
	struct stat st;

	if (fchown(fd, access.uid, access.gid) < 0 && fchown(fd, (uid_t)-1, access.gid) < 0)
		mode = permissions_limit_group(mode);
	/* The directory may have a default ACL, which the mode would activate. */
	if ((permissions_has_acl(fd) && fremovexattr(fd, acl_attribute) < 0) ||
	    fchmod(fd, mode) < 0)
		warn(r->path, "cannot set the permissions of");
	if (fd_stat(fd, &st) == 0 && (r->old.st_nlink > 0 || st.st_uid != access.uid))
		log_warning("%s: the repaired file gets uid %u, gid %u and mode %03o", r->path,
			    (unsigned)st.st_uid, (unsigned)st.st_gid, (unsigned)st.st_mode & 0777);
}

/*
 * Open a replacement that grants no more than `access` at any time. It keeps the permissions of the
 * damaged file as far as they are within that.
 */
static int open_within(struct restore *r, const char *path, struct file_access access,
		       struct err *err)
{
	const struct stat *old = &r->old;
	int error = file_replace_open_private(&r->file, path, err);
	mode_t mode = access.mode;

	if (error < 0)
		return error;
	if (old->st_nlink == 0 || old->st_uid != access.uid) {
		set_access(r, access);
		return 0;
	}
	if (old->st_gid != access.gid)
		mode = permissions_limit_group(mode) & (0770 | mode >> 3);
	if ((old->st_mode & 077 & ~mode) == 0) {
		error = permissions_inherit(r->file.fd, r->file.dir_fd, r->file.name, old, true,
					    err);
	} else {
		if (getxattr(r->path, acl_attribute, NULL, 0) > 0)
			mode = permissions_limit_group(
				mode); /* the group bits were the ACL's mask */
		access.gid = old->st_gid;
		access.mode = (uint16_t)(old->st_mode & (0700 | mode));
		set_access(r, access);
	}
	if (error == 0)
		copy_attributes(r);
	return error;
}

/*
 * Return whether the owner of the damaged file may have put it there to obtain contents that the
 * set hides from them. Sets record no owners, but a substituted file has a later ctime.
 */
static bool may_be_substituted(const struct restore *r, const char *set_path)
{
	const struct stat *old = &r->old;
	struct stat set;

	if (old->st_nlink == 0 || old->st_uid == 0 || old->st_uid == geteuid() || !r->may_be_edited)
		return false;
	if (stat(set_path, &set) < 0)
		return true;
	return set.st_uid != old->st_uid && (set.st_mode & S_IROTH) == 0 &&
	       ((set.st_mode & S_IRGRP) == 0 || set.st_gid != old->st_gid);
}

static int open_target(struct restore *r, const struct restore_target *target, bool is_listed,
		       struct err *err)
{
	struct span name = span_str(target->path);
	int links = 0, error = count_links(target->path, target->directory, &links, err);

	*r = (struct restore){ .file = FILE_REPLACE_INIT, .is_linked = links > 0 };
	if (error < 0)
		return error;
	if (realpath(target->path, r->path) == NULL || stat(r->path, &r->old) < 0) {
		memset(&r->old, 0, sizeof(r->old));
		if (name.len >= sizeof(r->path))
			return err_set_errno(err, -ENAMETOOLONG);
		memcpy(r->path, name.data, name.len + 1);
		error = make_directories(r->path, target, is_listed);
	}
	if (error == 0 && restore_has_changed(target->seen, &r->old))
		return err_set(err, -EAGAIN,
			       "it changed during the repair; hint: run the repair again");
	r->may_be_edited = repair_may_be_edited(&r->old, target->set_time);
	r->mtime = restore_mtime(&r->old, target->set_time);
	if (error < 0)
		return listed_file_explain(err, error);
	if (target->access != NULL)
		return open_within(r, target->path, *target->access, err);
	if (may_be_substituted(r, target->set)) {
		const struct file_access own = { .uid = geteuid(), .gid = getegid(), .mode = 0600 };

		log_warning("%s: its owner cannot read the set, and may have substituted it; hint: "
			    "if it belongs to uid %u, give it back with chown",
			    r->path, (unsigned)r->old.st_uid);
		return open_within(r, target->path, own, err);
	}
	error = file_replace_open(&r->file, target->path, err);
	if (error == 0 && r->old.st_nlink > 0)
		copy_attributes(r);
	else if (error == 0 && copy_mode_and_owner(r->file.fd, target) < 0)
		warn(r->path, "cannot set the permissions of");
	return error;
}

int restore_open(struct restore *r, const struct restore_target *target, struct err *err)
{
	return open_target(r, target, false, err);
}

/* Return whether the commit will replace the directory entry `path` itself. */
static bool is_in_place(const struct restore *r, const char *path)
{
	struct stat wanted, found;
	struct safe_path at;
	bool is_same = safe_path_resolve_strict(&at, path, false) == 0 &&
		       strcmp(at.name, r->file.name) == 0 && fd_stat(at.dir_fd, &wanted) == 0 &&
		       fd_stat(r->file.dir_fd, &found) == 0 && wanted.st_dev == found.st_dev &&
		       wanted.st_ino == found.st_ino;

	(void)fd_close(at.dir_fd); /* O_PATH descriptor */
	return is_same;
}

int restore_check_listed(const char *path, struct err *err)
{
	struct stat st;
	int error = listed_file_stat(path, LINKS_TRUSTED_DIRECTORIES, &st);

	if (error == LISTED_NOT_REGULAR)
		return err_set(err, error, "%s; hint: remove it, and use 'ckcheck scrub --restore'",
			       S_ISLNK(st.st_mode) ? "it is a symbolic link"
						   : "not a regular file");
	return error == LISTED_UNTRUSTED_LINK ? listed_file_explain(err, error) : 0;
}

int restore_open_listed(struct restore *r, const struct restore_target *target, struct err *err)
{
	int error = open_target(r, target, true, err);

	if (error == 0 && !is_in_place(r, target->path))
		return err_set(err, -EAGAIN,
			       "it changed during the repair; hint: run the repair again");
	return error;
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
static int keep_copy(struct restore *r, struct err *err)
{
	const int dir_fd = r->file.dir_fd;
	int error = -EEXIST, stem = copy_stem_size(r->path);

	for (unsigned i = 1; error == -EEXIST && i < COPIES_MAX; i++) {
		struct buf path = BUF_INIT(PATH_MAX);
		const char *name;

		buf_addf(&path, i == 1 ? "%.*s.damaged" : "%.*s.damaged-%u", stem, r->path, i);
		error = buf_error(&path);
		name = error == 0 ? path_name(path.data) : "";
		if (error == 0 && linkat(dir_fd, r->file.name, dir_fd, name, 0) < 0)
			error = -errno;
		/* Without hard links, rename instead. The original name is then briefly missing. */
		if ((error == -EPERM || error == -ENOTSUP) && faccessat(dir_fd, name, F_OK, 0) < 0)
			error = renameat(dir_fd, r->file.name, dir_fd, name) < 0 ? -errno : 0;
		if (error == 0)
			r->copy = mem_copy(path.data, path.size);
		buf_release(&path);
	}
	return error < 0 ? err_wrap(err, err_set_errno(err, error),
				    "cannot keep the damaged original")
			 : 0;
}

int restore_commit(struct restore *r, struct err *err)
{
	bool exists = r->old.st_nlink > 0;
	const struct timespec times[2] = { exists ? r->old.st_atim : r->mtime, r->mtime };
	struct stat now;
	int error;

	if (futimens(r->file.fd, times) < 0)
		warn(r->path, "cannot restore the modification time of");
	error = fd_sync(r->file.fd); /* may take minutes, so do it before the final checks */
	if (error == 0)
		error = fd_stat(r->file.fd, &r->written);
	if (error < 0)
		return err_set_errno(err, error);
	if (fstatat(r->file.dir_fd, r->file.name, &now, AT_SYMLINK_NOFOLLOW) < 0)
		memset(&now, 0, sizeof(now));
	if (restore_has_changed(&r->old, &now))
		return err_set(err, -EAGAIN,
			       "it changed during the repair; hint: run the repair again");
	/* A writer would continue to write to the damaged copy. */
	error = exists ? writers_check_none(r->path, err) : 0;
	if (error == 0 && exists && !r->discards_original)
		error = keep_copy(r, err);
	return error < 0 ? error : file_replace_commit(&r->file, err);
}

/* Return whether the file `whole` begins with all of the file `part`; false after any error. */
static bool is_prefix(const char *part, const char *whole)
{
	const int flags = O_RDONLY | O_NOFOLLOW | O_NONBLOCK;
	int part_fd = fd_open(part, flags, 0), whole_fd = fd_open(whole, flags, 0);
	char *a = mem_alloc(2 * COMPARE_BYTES), *b = a + COMPARE_BYTES;
	int64_t size = -1;

	while (part_fd >= 0 && whole_fd >= 0 &&
	       (size = fd_read_full(part_fd, a, COMPARE_BYTES)) > 0)
		if (fd_read_full(whole_fd, b, (size_t)size) != size ||
		    memcmp(a, b, (size_t)size) != 0)
			break;
	mem_free(a);
	(void)fd_close(part_fd);
	(void)fd_close(whole_fd);
	return size == 0;
}

/*
 * Corruption overwrites or truncates a file, whereas most edits change its size in other ways. The
 * mtimes miss an edit if the editor preserved them, or if the set was copied or touched later.
 */
static bool looks_edited(const struct restore *r, const char *copy)
{
	struct stat repaired;

	return stat(r->path, &repaired) == 0 && repaired.st_size != r->old.st_size &&
	       !is_prefix(copy, r->path);
}

char *restore_detach_copy(struct restore *r, const struct repair_config *config)
{
	char *copy = r->copy;

	r->copy = NULL;
	if (copy == NULL || !config->is_purging)
		return copy;
	if (r->is_linked)
		log_warning("%s: kept, because it was the target of a symbolic link", copy);
	else if (!config->overwrites_newer && looks_edited(r, copy))
		log_warning("%s: kept, because its size suggests an edit rather than damage", copy);
	else if (!config->overwrites_newer && r->may_be_edited && !is_prefix(copy, r->path))
		log_warning(
			"%s: kept, because its ctime is later than the set, so it may have been "
			"edited",
			copy);
	else
		return copy;
	mem_free(copy);
	return NULL;
}

void restore_release(struct restore *r)
{
	file_replace_release(&r->file);
	mem_free(r->copy);
	r->copy = NULL;
}

/* The path of a copy had no links when it was made. */
static void remove_copy(const char *path)
{
	struct safe_path at;
	struct err err;
	int r = safe_path_resolve_strict(&at, path, false);

	if (r == 0 && unlinkat(at.dir_fd, at.name, 0) < 0)
		r = -errno;
	(void)fd_close(at.dir_fd); /* O_PATH descriptor */
	if (r < 0) {
		(void)listed_file_explain(&err, r);
		log_warning("cannot remove %s: %s", path, err.text);
	}
}

void restore_finish_copies(char **copies, size_t count, bool is_purging, bool is_intact,
			   const char *subject)
{
	bool removes = is_purging && is_intact;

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
			remove_copy(copies[i]);
		mem_free(copies[i]);
	}
	mem_free(copies);
}
