/*
 * Reads the owner, group and permissions of a file, in the form that an archive's state file
 * records for later repairs.
 *
 * An ACL is not stored. It is summarized by two values:
 *
 * - a mode that grants no user more than the ACL did, for a file that is restored without its ACL;
 * - the most rights that the ACL granted, to detect whether the ACL of a damaged file has been
 *   widened since.
 */
#include "engine/ckcheck/scan/file_access.h"

#include "engine/ckcheck/scan/subtree.h"
#include "os/fd.h"
#include "os/permissions.h"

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
