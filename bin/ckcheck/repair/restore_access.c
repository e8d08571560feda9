/*
 * Sets the owner and the permissions of repaired files and of recovery data.
 *
 * A repaired file normally inherits the permissions of the damaged ("old") file that it replaces.
 * That is impossible if the old file is missing. It is unsafe if another user has substituted the
 * old file in order to receive the repaired contents, or has widened its permissions.
 *
 * An archive records the owner, group and mode that each file had when it was intact; a standalone
 * PAR2 or parity set does not. choose_rule picks a rule from this table, and restore_access_apply
 * carries it out. enum access_rule describes the rules.
 *
 * | the old file is                | permissions recorded | not recorded                     |
 * |--------------------------------|----------------------|----------------------------------|
 * | missing                        | RULE_RECORDED        | RULE_LIKE_RENAMED, RULE_LIKE_SET |
 * | possibly a substitute          | RULE_RECORDED        | RULE_CALLER_ONLY                 |
 * | more permissive than recorded  | RULE_NARROWED        | (cannot be detected)             |
 * | anything else                  | RULE_INHERITED       | RULE_INHERITED                   |
 *
 * RULE_LIKE_RENAMED applies if the missing file has been found under another name.
 */
#include "bin/ckcheck/repair/restore_access.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "bin/ckcheck/repair/repair_rules.h"

#include "base/banned.h"

enum {
	ATTRIBUTE_BYTES = 64 << 10 /* kernel limit for an xattr value or a list of names */
};

enum access_rule {
	RULE_INHERITED, /* the old file's owner, group, mode, ACL and extended attributes */
	RULE_NARROWED, /* like RULE_INHERITED, minus the ACL and any unrecorded rights */
	RULE_RECORDED, /* the owner, group and mode that the archive has recorded */
	RULE_CALLER_ONLY, /* owned by the user who runs ckcheck, with mode 0600 */
	RULE_LIKE_RENAMED, /* the owner, group and mode of the file found under another name */
	RULE_LIKE_SET /* owned by the user who runs ckcheck; default mode, limited to the set's */
};

/* Log the warning "WHAT PATH: REASON", with the reason taken from errno. */
static void warn(const char *path, const char *what)
{
	struct err err;

	(void)err_set_errno(&err, -errno);
	log_warning_cause(&err, "%s %s", what, path);
}

/*
 * Set an extended attribute. If permission is denied, make the file writable by its owner, try
 * again, and restore the mode. On failure, return false with errno set.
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
 * Copy the extended attributes of the open file `from` to `to`, except for the ACL and file
 * capabilities. Failures only log a warning, which names `path`.
 */
static void copy_attributes(int from, int to, const char *path)
{
	char *names = mem_alloc(2 * ATTRIBUTE_BYTES), *value = names + ATTRIBUTE_BYTES;
	ssize_t size = flistxattr(from, names, ATTRIBUTE_BYTES);

	/* `names` holds the NUL-terminated names, one after another. */
	for (ssize_t at = 0; at < size; at += (ssize_t)strlen(names + at) + 1) {
		ssize_t n = fgetxattr(from, names + at, value, ATTRIBUTE_BYTES);

		if (strcmp(names + at, "system.posix_acl_access") == 0)
			continue;
		if (strcmp(names + at, "security.capability") == 0)
			log_warning("%s: file capabilities are not restored", path);
		else if (n < 0 || !set_attribute(to, names + at, span_of(value, (size_t)n)))
			warn(path, "cannot restore an extended attribute of");
	}
	mem_free(names);
}

/*
 * Open the file that `file` will replace, and return a descriptor or a negative errno. Return
 * -EAGAIN if its owner is no longer the one in `old`: another user may have swapped in a file whose
 * extended attributes would grant that user access if they were copied.
 */
static int open_old(const struct file_replace *file, const struct stat *old)
{
	int fd = fd_open_at(file->dir_fd, file->name, O_RDONLY | O_NOFOLLOW | O_NOCTTY | O_NONBLOCK,
			    0);
	struct stat st;

	if (fd < 0 || (fd_stat(fd, &st) == 0 && st.st_uid == old->st_uid))
		return fd;
	fd_release(fd);
	return -EAGAIN;
}

/*
 * Remove from the mode of `fd` the group and other permissions that the file described by `model`
 * does not grant. Return 0 or a negative errno.
 */
static int restrict_mode(int fd, const struct stat *model)
{
	struct stat now;
	mode_t allowed = 0700 | model->st_mode; /* the owner's bits are never removed */

	if (fstat(fd, &now) < 0)
		return -errno;
	/*
	 * If fd has a different group than the model, or has an ACL, its group bits apply to users
	 * who may be mere "others" to the model. Limit those bits to the model's bits for others.
	 */
	if (now.st_gid != model->st_gid || permissions_has_acl(fd))
		allowed = (allowed & 0707) | (allowed & 07) << 3;
	if ((now.st_mode & 0777 & ~allowed) == 0)
		return 0; /* there is nothing to remove */
	return fchmod(fd, now.st_mode & 0777 & allowed) < 0 ? -errno : 0;
}

void restore_access_restrict(int fd, const char *path, const struct stat *files, size_t count)
{
	int r = 0;

	for (size_t f = 0; f < count && r == 0; f++)
		if (f == 0 || files[f].st_mode != files[f - 1].st_mode ||
		    files[f].st_gid != files[f - 1].st_gid)
			r = restrict_mode(fd, &files[f]);
	if (r < 0)
		warn(path, "cannot restrict the permissions of");
}

void restore_access_hand_over(int fd, int dir_fd, const struct stat *files, size_t count)
{
	struct stat dir;

	if (geteuid() != 0 || fd_stat(dir_fd, &dir) < 0 || dir.st_uid == 0)
		return;
	for (size_t f = 0; f < count; f++)
		if (files[f].st_uid != dir.st_uid)
			return;
	(void)permissions_set_owner(fd, dir.st_uid, dir.st_gid); /* may be unsupported */
}

/*
 * Give the new, still private file `fd` the owner, group and mode in `access`, and remove any ACL.
 * If the process may not assign the group, the group gets no more rights than others.
 *
 * Log the resulting owner, group and mode if is_reported is set, or if the owner could not be
 * assigned or the mode had to be reduced.
 */
static void set_access(int fd, const char *path, struct file_access access, bool is_reported)
{
	mode_t mode = access.mode & 0777u;
	struct stat st;

	if (!permissions_try_owner(fd, access.uid, access.gid))
		mode = permissions_limit_group(mode);
	/* Remove any ACL inherited from the directory first: setting the mode would activate it. */
	if (permissions_remove_acl(fd) < 0 || permissions_set_mode(fd, mode) < 0)
		warn(path, "cannot set the permissions of");
	if (access.acl_rights != 0)
		log_warning("%s: its ACL is not restored, so some users may have lost access",
			    path);
	if (fd_stat(fd, &st) != 0)
		return;
	if (is_reported || st.st_uid != access.uid || mode != (access.mode & 0777u))
		log_warning("%s: the repaired file gets uid %u, gid %u and mode %03o", path,
			    (unsigned)st.st_uid, (unsigned)st.st_gid, (unsigned)st.st_mode & 0777);
}

/*
 * Return the most permissive mode that the old file may have, given the recorded permissions. That
 * is the recorded mode, unless the file's group has changed. Users may then have moved between
 * "group" and "others", so each class gets only the rights that the record grants to both.
 */
static mode_t allowed_mode(const struct stat *old, const struct file_access *recorded)
{
	const mode_t mode = recorded->mode;

	return old->st_gid == recorded->gid ? mode
					    : permissions_limit_group(mode) & (0770 | mode >> 3);
}

/*
 * Return the owner, group and mode of the old file, without any rights of the group and others that
 * go beyond the recorded permissions.
 */
static struct file_access narrowed_access(const struct stat *old, int old_fd,
					  const struct file_access *recorded)
{
	struct file_access access = file_access_read(old_fd, old);

	access.mode = (uint16_t)(access.mode & (0700 | allowed_mode(old, recorded)));
	return access;
}

/*
 * Return whether the old file's mode or ACL grants users other than the owner more rights than the
 * recorded permissions do.
 */
static bool is_more_open(const struct stat *old, int old_fd, const struct file_access *recorded)
{
	const struct file_access now = file_access_read(old_fd, old);
	const mode_t allowed = allowed_mode(old, recorded);
	const mode_t for_all = allowed & allowed >> 3 & 07;
	const mode_t for_acl = now.gid == recorded->gid ? recorded->acl_rights : 0;

	return (now.mode & 077 & ~allowed) != 0 || (now.acl_rights & ~(for_all | for_acl)) != 0;
}

/*
 * Return whether the old file may be a substitute, which its owner has put there to receive
 * repaired contents that this user cannot read from the PAR2 or parity set. Sets do not record
 * owners, so a substitute is recognized by its ctime, which is no earlier than the set's mtime.
 * Files of root and of the user who runs ckcheck are never suspected.
 */
static bool may_be_stand_in(const struct stat *old, const struct stat *set)
{
	const bool can_read_set = set->st_uid == old->st_uid || (set->st_mode & S_IROTH) != 0 ||
				  ((set->st_mode & S_IRGRP) != 0 && set->st_gid == old->st_gid);

	return old->st_uid != 0 && old->st_uid != geteuid() && !can_read_set &&
	       repair_may_be_edited(old, set->st_mtim);
}

static enum access_rule choose_rule(const struct stat *old, int old_fd,
				    const struct restore_evidence *e)
{
	const bool is_missing = old->st_nlink == 0;

	if (e->recorded == NULL && is_missing)
		return e->renamed != NULL ? RULE_LIKE_RENAMED : RULE_LIKE_SET;
	if (e->recorded == NULL)
		return may_be_stand_in(old, e->set) ? RULE_CALLER_ONLY : RULE_INHERITED;
	if (is_missing || old->st_uid != e->recorded->uid)
		return RULE_RECORDED;
	return is_more_open(old, old_fd, e->recorded) ? RULE_NARROWED : RULE_INHERITED;
}

static struct file_access caller_access(void)
{
	return (struct file_access){ .uid = geteuid(), .gid = getegid(), .mode = 0600 };
}

int restore_access_apply(const struct file_replace *file, const char *path, const struct stat *old,
			 const struct restore_evidence *evidence, struct err *err)
{
	const int old_fd = old->st_nlink > 0 ? open_old(file, old) : -1;
	const enum access_rule rule = choose_rule(old, old_fd, evidence);
	const bool allow_acl = true;
	struct err lost_access;
	int r = 0;

	/* The last argument of set_access says whether to always log the new owner and mode. */
	switch (rule) {
	case RULE_INHERITED:
		r = permissions_inherit(file->fd, file->dir_fd, file->name, old, allow_acl, err);
		if (r == 0 && permissions_check_access(file->fd, file->dir_fd, file->name, old,
						       &lost_access) < 0)
			log_warning_cause(&lost_access, "%s", path);
		break;
	case RULE_NARROWED:
		set_access(file->fd, path, narrowed_access(old, old_fd, evidence->recorded), true);
		break;
	case RULE_RECORDED:
		set_access(file->fd, path, *evidence->recorded, old->st_nlink > 0);
		break;
	case RULE_CALLER_ONLY:
		log_warning_hint(
			LOG_TEXT("%s: its owner cannot read the set, and may have substituted it",
				 path),
			"if it belongs to uid %u, give it back with chown", (unsigned)old->st_uid);
		set_access(file->fd, path, caller_access(), true);
		break;
	case RULE_LIKE_RENAMED:
		set_access(file->fd, path, file_access_of(evidence->renamed), false);
		break;
	case RULE_LIKE_SET:
		if (file_set_default_mode(file, NULL) < 0 ||
		    restrict_mode(file->fd, evidence->set) < 0)
			warn(path, "cannot set the permissions of");
		break;
	}
	/* Extended attributes are copied only from an old file that is no substitute. */
	if (r == 0 && old_fd >= 0 && (rule == RULE_INHERITED || rule == RULE_NARROWED))
		copy_attributes(old_fd, file->fd, path);
	fd_release(old_fd);
	return r;
}
