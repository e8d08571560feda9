/*
 * Copies the owner, group, mode and ACL of a file to the new file that replaces it.
 *
 * If a file has an ACL, the group bits of its mode hold the ACL's mask, and not the rights of the
 * owning group (acl(5)). Copying the mode without the ACL could therefore give that group more
 * rights than it had.
 */
#include "os/fs/permissions.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/limits.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/fd.h"

#include "base/banned.h"

#define ACL_ATTRIBUTE "system.posix_acl_access"
#define DEFAULT_ACL_ATTRIBUTE "system.posix_acl_default"

enum {
	USER_ENTRY_BYTES = 16384
};

enum membership {
	MEMBERSHIP_UNKNOWN,
	MEMBERSHIP_MEMBER,
	MEMBERSHIP_OUTSIDER
};

bool permissions_is_planted(int dir_fd, const struct stat *st)
{
	struct stat dir;

	if (st->st_uid == geteuid())
		return false;
	return fd_stat(dir_fd, &dir) < 0 ||
	       ((dir.st_mode & S_ISVTX) != 0 && st->st_uid != dir.st_uid);
}

/* Interpret the result and the errno of a query for the size of an ACL. */
static bool may_have_acl(ssize_t size)
{
	return size < 0 ? errno != ENODATA && errno != ENOTSUP : size > 0;
}

bool permissions_has_acl(int fd)
{
	return may_have_acl(fgetxattr(fd, ACL_ATTRIBUTE, NULL, 0));
}

bool permissions_path_has_acl(const char *path)
{
	return may_have_acl(getxattr(path, ACL_ATTRIBUTE, NULL, 0));
}

int permissions_remove_acl(int fd)
{
	return permissions_has_acl(fd) && fremovexattr(fd, ACL_ATTRIBUTE) < 0 ? -errno : 0;
}

/*
 * Reduce the mode of a file with an ACL, so that the mode alone gives no user more access than the
 * ACL does. An ACL entry may grant less than the mode bits that would apply without it.
 */
static mode_t limit_to_acl(mode_t mode, const char *acl, size_t size)
{
	const mode_t mask = mode >> 3 & 07; /* the group bits hold the mask of the ACL */
	struct posix_acl_xattr_entry entry;

	for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(entry) <= size;
	     at += sizeof(entry)) {
		mode_t denied;
		unsigned tag;

		memcpy(&entry, acl + at, sizeof(entry));
		tag = le16toh(entry.e_tag);
		denied = 07 & ~(le16toh(entry.e_perm) & mask);
		/* Without the ACL, a named user may fall under the bits of the owning group. */
		if (tag == ACL_USER || tag == ACL_GROUP_OBJ)
			mode &= ~(denied << 3);
		/* A named user, or a member of a named group, may fall under the bits of others. */
		if (tag == ACL_USER || tag == ACL_GROUP)
			mode &= ~denied;
	}
	return mode;
}

mode_t permissions_plain_mode(int fd, mode_t mode)
{
	ssize_t size;
	char *acl;

	if ((mode & 077) == 0 || !permissions_has_acl(fd))
		return mode;
	acl = mem_alloc(XATTR_SIZE_MAX);
	size = fgetxattr(fd, ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
	mode = size < 0 ? mode & ~077u : limit_to_acl(mode, acl, (size_t)size);
	mem_free(acl);
	return mode;
}

/* Return an ACL's mode bits. The mask entry, if any, follows the group entry and overrides it. */
static mode_t mode_of_acl(const char *acl, size_t size)
{
	struct posix_acl_xattr_entry entry;
	mode_t mode = 0;

	for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(entry) <= size;
	     at += sizeof(entry)) {
		mode_t rights;
		unsigned tag;

		memcpy(&entry, acl + at, sizeof(entry));
		tag = le16toh(entry.e_tag);
		rights = le16toh(entry.e_perm) & 07;
		if (tag == ACL_USER_OBJ)
			mode |= rights << 6;
		else if (tag == ACL_GROUP_OBJ || tag == ACL_MASK)
			mode = (mode & 0707) | rights << 3;
		else if (tag == ACL_OTHER)
			mode |= rights;
	}
	return mode;
}

mode_t permissions_creation_mask(int dir_fd, mode_t mask)
{
	ssize_t size = fgetxattr(dir_fd, DEFAULT_ACL_ATTRIBUTE, NULL, 0);
	char *acl;

	if (size == 0 || (size < 0 && (errno == ENODATA || errno == ENOTSUP || errno == ENOSYS)))
		return mask; /* the directory has no default ACL */
	acl = mem_alloc(XATTR_SIZE_MAX);
	size = fgetxattr(dir_fd, DEFAULT_ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
	if (size <= 0)
		mask |= 077; /* the ACL is unreadable, so keep the file private */
	else
		mask = 0777 & ~mode_of_acl(acl, (size_t)size);
	mem_free(acl);
	return mask;
}

int permissions_copy_mode(int fd, const char *model, mode_t mode)
{
	char *acl = mem_alloc(XATTR_SIZE_MAX);
	const ssize_t size = getxattr(model, ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
	int r;

	if (size > 0)
		r = fsetxattr(fd, ACL_ATTRIBUTE, acl, (size_t)size, 0) < 0 ? -errno : 0;
	else if (size < 0 && errno != ENODATA && errno != ENOTSUP)
		r = -errno;
	else
		r = permissions_remove_acl(fd) < 0 || fchmod(fd, mode) < 0 ? -errno : 0;
	mem_free(acl);
	return r;
}

int permissions_set_mode(int fd, mode_t mode)
{
	const int r = fchmod(fd, mode) < 0 ? -errno : 0;
	struct stat st;

	if (r != -EPERM && r != -ENOTSUP && r != -ENOSYS)
		return r;
	/* Any bit beyond 0600 shows that the mount has ignored the mode of creation too. */
	return fd_stat(fd, &st) == 0 && (st.st_mode & 0177) != 0 ? 0 : r;
}

mode_t permissions_limit_group(mode_t mode)
{
	return mode & (0707 | (mode & 07) << 3);
}

/* Open `name`. Return -EAGAIN if its owner, group or mode is no longer that of `old`. */
static int open_unchanged(int dir_fd, const char *name, int flags, const struct stat *old)
{
	int fd = fd_open_at(dir_fd, name, flags | O_NOFOLLOW, 0);
	struct stat now;
	int r = fd < 0 ? fd : fd_stat(fd, &now);

	if (r < 0) {
		fd_release(fd);
		return r;
	}
	if (now.st_uid == old->st_uid && now.st_gid == old->st_gid && now.st_mode == old->st_mode)
		return fd;
	fd_release(fd);
	return -EAGAIN;
}

/*
 * Read the ACL of the file `name` into XATTR_SIZE_MAX bytes. Return its size, 0 if there is none,
 * or a negative errno. The file is opened and compared with `old` first, because another user could
 * otherwise substitute a file with an ACL of their choice.
 */
static int read_acl(int dir_fd, const char *name, const struct stat *old, char *acl)
{
	int fd = open_unchanged(dir_fd, name, O_PATH, old), r;
	char path[32];
	ssize_t size;

	if (fd < 0)
		return fd;
	/* Going through /proc works without read permission, and does not break a lease. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	size = getxattr(path, ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
	r = size < 0 ? -errno : (int)size;
	fd_release(fd);
	if (r == -ENOENT) { /* /proc is not mounted, so open the file for reading */
		fd = open_unchanged(dir_fd, name, O_RDONLY | O_NONBLOCK | O_NOCTTY, old);
		if (fd < 0) {
			r = fd;
		} else {
			size = fgetxattr(fd, ACL_ATTRIBUTE, acl, XATTR_SIZE_MAX);
			r = size < 0 ? -errno : (int)size;
		}
		fd_release(fd);
	}
	return r == -ENODATA || r == -ENOTSUP ? 0 : r;
}

/* Limit the ACL entry of the owning group to the rights of other users in `mode`. */
static void limit_acl_group(char *acl, size_t size, mode_t mode)
{
	struct posix_acl_xattr_entry entry;

	for (size_t at = sizeof(struct posix_acl_xattr_header); at + sizeof(entry) <= size;
	     at += sizeof(entry)) {
		memcpy(&entry, acl + at, sizeof(entry));
		if (le16toh(entry.e_tag) == ACL_GROUP_OBJ)
			entry.e_perm &= htole16((uint16_t)(mode & 07));
		memcpy(acl + at, &entry, sizeof(entry));
	}
}

int permissions_set_owner(int fd, uid_t uid, gid_t gid)
{
	struct stat st;

	if (fd_stat(fd, &st) == 0 && (uid == (uid_t)-1 || uid == st.st_uid) &&
	    (gid == (gid_t)-1 || gid == st.st_gid))
		return 0;
	return fchown(fd, uid, gid) < 0 ? -errno : 0;
}

bool permissions_try_owner(int fd, uid_t uid, gid_t gid)
{
	return permissions_set_owner(fd, uid, gid) == 0 ||
	       permissions_set_owner(fd, (uid_t)-1, gid) == 0;
}

/*
 * Give fd the owner, group and mode of `old`, and its ACL unless acl_size is 0. If fd cannot get
 * the old group, its actual group gets no more access than other users.
 */
static int apply(int fd, const struct stat *old, char *acl, size_t acl_size)
{
	mode_t mode = old->st_mode & 0777;
	bool has_group = permissions_try_owner(fd, old->st_uid, old->st_gid);

	if (acl_size > 0) {
		if (!has_group)
			limit_acl_group(acl, acl_size, mode);
		/* Setting the ACL also sets the mode. */
		return fsetxattr(fd, ACL_ATTRIBUTE, acl, acl_size, 0) < 0 ? -errno : 0;
	}
	/* The new file may have received the default ACL of its directory. */
	if (permissions_remove_acl(fd) < 0)
		return -errno;
	return permissions_set_mode(fd, has_group ? mode : permissions_limit_group(mode));
}

int permissions_inherit(int fd, int dir_fd, const char *name, const struct stat *old,
			bool allow_acl, struct err *err)
{
	char *acl;
	int acl_size, r;

	if (permissions_is_planted(dir_fd, old))
		return err_set(err, -EACCES,
			       "the file belongs to another user (uid %u) in a sticky directory",
			       (unsigned)old->st_uid);
	acl = mem_alloc(XATTR_SIZE_MAX);
	acl_size = read_acl(dir_fd, name, old, acl);
	if (acl_size < 0)
		r = acl_size; /* an errno */
	else if (acl_size > 0 && !allow_acl)
		r = acl_size; /* a positive result stands for the refused ACL */
	else
		r = apply(fd, old, acl, (size_t)acl_size);
	mem_free(acl);
	if (r > 0)
		return err_set(err, -EACCES,
			       "the existing file has an ACL that could expose private contents");
	if (r == -EAGAIN)
		return err_set(err, r,
			       "the file's owner or mode changed while it was being replaced");
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot preserve permissions") : 0;
}

/* Return the rights of the owning group, which an ACL keeps apart from the mode's group bits. */
static mode_t group_rights(int dir_fd, const char *name, const struct stat *old)
{
	char *acl = mem_alloc(XATTR_SIZE_MAX);
	const int size = read_acl(dir_fd, name, old, acl);
	mode_t rights = old->st_mode >> 3 & 07; /* with an ACL, these bits are only its mask */
	struct posix_acl_xattr_entry entry;

	for (size_t at = sizeof(struct posix_acl_xattr_header);
	     size > 0 && at + sizeof(entry) <= (size_t)size; at += sizeof(entry)) {
		memcpy(&entry, acl + at, sizeof(entry));
		if (le16toh(entry.e_tag) == ACL_GROUP_OBJ)
			rights &= le16toh(entry.e_perm);
	}
	mem_free(acl);
	return rights;
}

static bool group_loses_access(int dir_fd, const char *name, const struct stat *old,
			       const struct stat *now)
{
	if (now->st_gid == old->st_gid)
		return false;
	if (permissions_limit_group(old->st_mode) == (old->st_mode & 0777))
		return false; /* the group has no rights that other users lack */
	return (group_rights(dir_fd, name, old) & ~old->st_mode) != 0;
}

/* Look up in the user database whether a user belongs to a group. */
static enum membership find_membership(uid_t uid, gid_t gid)
{
	char *room = mem_alloc(USER_ENTRY_BYTES);
	gid_t *groups = mem_alloc(NGROUPS_MAX * sizeof(*groups));
	enum membership membership = MEMBERSHIP_UNKNOWN;
	struct passwd entry, *found = NULL;
	int count = NGROUPS_MAX;

	if (getpwuid_r(uid, &entry, room, USER_ENTRY_BYTES, &found) == 0 && found != NULL &&
	    getgrouplist(entry.pw_name, entry.pw_gid, groups, &count) >= 0) {
		membership = MEMBERSHIP_OUTSIDER;
		for (int i = 0; i < count; i++)
			if (groups[i] == gid)
				membership = MEMBERSHIP_MEMBER;
	}
	mem_free(groups);
	mem_free(room);
	return membership;
}

/* Return whether the owner could read the old file, and certainly cannot read the new file `fd`. */
static bool owner_loses_access(int fd, const struct stat *old, const struct stat *now)
{
	const bool group_can_read = (now->st_mode & S_IRGRP) != 0;
	const bool others_can_read = (now->st_mode & S_IROTH) != 0;
	enum membership membership;

	if (now->st_uid == old->st_uid)
		return false;
	if (old->st_uid == 0)
		return false; /* root can read any file */
	if ((old->st_mode & S_IRUSR) == 0)
		return false; /* the owner had no access to lose */
	if (permissions_has_acl(fd))
		return false; /* an entry may admit the old owner */
	if (group_can_read == others_can_read)
		return !others_can_read; /* the groups of the old owner do not matter */
	membership = find_membership(old->st_uid, now->st_gid);
	if (membership == MEMBERSHIP_UNKNOWN)
		return false;
	return membership == MEMBERSHIP_MEMBER ? !group_can_read : !others_can_read;
}

int permissions_check_access(int fd, int dir_fd, const char *name, const struct stat *old,
			     struct err *err)
{
	struct stat now;

	if (fd_stat(fd, &now) < 0)
		return 0;
	if (group_loses_access(dir_fd, name, old, &now)) {
		static const char keep_hint[] =
			"give the directory that group and the set-group-ID bit";

		(void)err_set(err, -EPERM,
			      "the new file cannot keep group %u, whose members lose their access",
			      (unsigned)old->st_gid);
		if (old->st_uid != now.st_uid) /* only the owner can change the group */
			return err_hint(err, -EPERM, "join that group, or %s", keep_hint);
		return err_hint(err, -EPERM,
				"if that group needs no access, run chgrp %u FILE; otherwise, %s",
				(unsigned)now.st_gid, keep_hint);
	}
	if (owner_loses_access(fd, old, &now))
		return err_set_hinted(
			err, -EPERM,
			ERR_TEXT("the new file cannot keep owner %u, who loses read access",
				 (unsigned)old->st_uid),
			"run as that user or as root, or let a group that includes both users "
			"read the file");
	return 0;
}

/* Copy one attribute from `path`, unless fd has it already. Return whether fd has it afterwards. */
static bool copy_attribute(int fd, const char *path, const char *name)
{
	char *old = mem_alloc(XATTR_SIZE_MAX), *now = mem_alloc(XATTR_SIZE_MAX);
	ssize_t size = getxattr(path, name, old, XATTR_SIZE_MAX);
	bool is_equal = size >= 0 && fgetxattr(fd, name, now, XATTR_SIZE_MAX) == size &&
			memcmp(old, now, (size_t)size) == 0;
	bool is_kept = is_equal || (size >= 0 && fsetxattr(fd, name, old, (size_t)size, 0) == 0);

	mem_free(old);
	mem_free(now);
	return is_kept;
}

int permissions_copy_attributes(int fd, int dir_fd, const char *name, const struct stat *old,
				struct err *err)
{
	int old_fd = open_unchanged(dir_fd, name, O_PATH, old), r = 0;
	char path[32], *names = mem_alloc(XATTR_LIST_MAX);
	ssize_t size;

	/* Reach the file through /proc, which needs no read permission and breaks no lease. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", old_fd);
	size = old_fd < 0 ? 0 : listxattr(path, names, XATTR_LIST_MAX);
	/* ENOTSUP means that the file system has no attributes, so none is lost. */
	if (old_fd < 0 || (size < 0 && errno != ENOTSUP))
		r = err_set(err, -EIO, "cannot list extended attributes, so none is kept");
	for (const char *attribute = names; size > 0 && attribute < names + size;
	     attribute += strlen(attribute) + 1) {
		bool should_copy = strncmp(attribute, "user.", 5) == 0 ||
				   strcmp(attribute, "security.selinux") == 0;
		bool is_lost;

		if (should_copy)
			is_lost = !copy_attribute(fd, path, attribute);
		else /* "system." holds the ACL, which permissions_inherit copies */
			is_lost = strncmp(attribute, "system.", 7) != 0;
		if (is_lost)
			r = err_set(err, -EPERM, "extended attribute %s is not kept%s", attribute,
				    r < 0 ? ", among others" : "");
	}
	mem_free(names);
	fd_release(old_fd);
	return r;
}
