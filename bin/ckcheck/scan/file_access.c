/*
 * Reads the owner, group and permissions of a file. ckcheck records them in the state file of a
 * protected tree, so that a later repair does not reveal the file to additional users.
 *
 * The state file has no room for an access control list (ACL), so two values stand in for it:
 *
 * - mode: permission bits that grant no user more than the ACL did. A file that is restored without
 *   its ACL gets this mode.
 * - acl_rights: the most rights (read, write, execute) that the ACL granted to any user but the
 *   owner. A repair compares them with the current ACL of the damaged file, and does not keep that
 *   ACL if it now grants more.
 */
#include "bin/ckcheck/scan/file_access.h"

#include "os/fd.h"
#include "os/fs/permissions.h"
#include "bin/ckcheck/scan/subtree.h"

#include "base/banned.h"

struct file_access file_access_read(int fd, const struct stat *st)
{
	struct file_access access = file_access_of(st);

	if ((st->st_mode & 077) != 0 && permissions_has_acl(fd)) {
		access.mode = (uint16_t)permissions_plain_mode(fd, access.mode);
		access.acl_rights = (uint8_t)((st->st_mode >> 3 | st->st_mode) & 07);
	}
	return access;
}

void file_access_make_plain(const struct subtree *tree, const char *name, struct stat *st)
{
	const int fd = subtree_open_regular(tree, name, NULL);

	st->st_mode = permissions_plain_mode(fd, st->st_mode);
	fd_release(fd);
}
