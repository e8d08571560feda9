/*
 * The owner, group and mode of a file. An archive records them with each checksum, so that a repair
 * reveals the contents only to users who could read them before.
 */
#ifndef INTEGRITY_SCAN_FILE_ACCESS_H
#define INTEGRITY_SCAN_FILE_ACCESS_H

#include <stdint.h>
#include <sys/stat.h>

struct file_access {
	uint32_t uid, gid;
	uint16_t mode; /* st_mode, including the type; 0 if the access is unknown */
};

/* Return the access for the result of stat(2). */
static inline struct file_access file_access_of(const struct stat *st)
{
	return (struct file_access){ .uid = st->st_uid,
				     .gid = st->st_gid,
				     .mode = (uint16_t)st->st_mode };
}

#endif
