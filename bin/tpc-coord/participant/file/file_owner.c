/*
 * Resolves user and group names, and sets the owner and mode of a staged file or directory.
 *
 * Some file systems accept chown and chmod but ignore them, so the result is read back.
 */
#include "bin/tpc-coord/participant/file/file_owner.h"

#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fd.h"
#include "os/fs/permissions.h"

#include "base/banned.h"

enum {
	ENTRY_BYTES = 1 << 20 /* the entry of a group includes the names of all its members */
};

/* Convert a number, or the name of a user or group, to its ID. Return false if it is unknown. */
static bool find_id(struct span name, bool is_group, uint32_t *id_out)
{
	struct passwd user, *found_user = NULL;
	struct group group, *found_group = NULL;
	char *text, *entry_buffer;
	uint64_t number;

	/* UINT32_MAX is excluded, because chown(2) takes it to mean "unchanged". */
	if (num_parse(name, 0, UINT32_MAX - 1, &number) == 0) {
		*id_out = (uint32_t)number;
		return true;
	}
	text = mem_copy(name.data, name.len);
	entry_buffer = mem_alloc(ENTRY_BYTES);
	if (is_group && getgrnam_r(text, &group, entry_buffer, ENTRY_BYTES, &found_group) == 0 &&
	    found_group != NULL)
		*id_out = group.gr_gid;
	if (!is_group && getpwnam_r(text, &user, entry_buffer, ENTRY_BYTES, &found_user) == 0 &&
	    found_user != NULL)
		*id_out = user.pw_uid;
	mem_free(entry_buffer);
	mem_free(text);
	return found_user != NULL || found_group != NULL;
}

int file_owner_resolve(struct file_change *c, struct err *err)
{
	struct span user, group;

	if (c->owner == NULL)
		return 0;
	/* The owner has the form USER, USER:GROUP or :GROUP. */
	user = span_of(c->owner, span_find(span_str(c->owner), ':'));
	group = span_from(span_str(c->owner), user.len + 1);
	c->has_uid = user.len > 0;
	c->has_gid = group.len > 0;
	if (c->has_uid && !find_id(user, /* is_group */ false, &c->uid))
		return err_set(err, -EINVAL, "unknown user %.*s", (int)user.len, user.data);
	if (c->has_gid && !find_id(group, /* is_group */ true, &c->gid))
		return err_set(err, -EINVAL, "unknown group %.*s", (int)group.len, group.data);
	return 0;
}

int file_owner_set(int fd, const struct file_change *c, struct err *err)
{
	struct stat st;
	int r;

	if (c->owner == NULL)
		return 0;
	r = permissions_set_owner(fd, c->has_uid ? c->uid : (uid_t)-1,
				  c->has_gid ? c->gid : (gid_t)-1);
	if (r == 0)
		r = fd_stat(fd, &st);
	if (r == 0 && ((c->has_uid && st.st_uid != c->uid) || (c->has_gid && st.st_gid != c->gid)))
		r = -ENOTSUP;
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot set owner %s", c->owner) : 0;
}

int file_owner_set_mode(int fd, mode_t mode, struct err *err)
{
	struct stat st;
	int r = permissions_remove_acl(fd);

	if (r == 0)
		r = fchmod(fd, mode) < 0 ? -errno : fd_stat(fd, &st);
	if (r == 0 && (st.st_mode & 07777) != mode)
		r = -ENOTSUP;
	return r < 0 ? err_wrap(err, err_set_errno(err, r), "cannot set mode %03o", mode) : 0;
}
