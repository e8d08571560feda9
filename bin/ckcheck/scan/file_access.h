/*
 * Reads and represents the owner, group and mode of a file. An archive's state file records them
 * for each file, so that a repair reveals the contents only to users who could read them before.
 */
#ifndef CKCHECK_SCAN_FILE_ACCESS_H
#define CKCHECK_SCAN_FILE_ACCESS_H

#include <stdint.h>
#include <sys/stat.h>

#include "core/archive/stamp.h"

struct subtree;

/* Return the access for the result of stat(2), for a file without an ACL. */
static inline struct file_access file_access_of(const struct stat *st)
{
	return (struct file_access){ .uid = st->st_uid,
				     .gid = st->st_gid,
				     .mode = (uint16_t)(st->st_mode & (S_IFMT | 0777)) };
}

/* Return the access of the open file whose status is `st`. A negative fd has an unknown ACL. */
struct file_access file_access_read(int fd, const struct stat *st);

/* Replace the mode in `st`, the status of the regular file `name`, with its plain mode. */
void file_access_make_plain(const struct subtree *tree, const char *name, struct stat *st);

#endif
