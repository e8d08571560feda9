/*
 * Parses the lines of /proc/PID/mountinfo, whose format proc(5) describes.
 */
#ifndef CODEC_MOUNTINFO_H
#define CODEC_MOUNTINFO_H

#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

struct mountinfo {
	uint64_t id;
	uint64_t major, minor; /* identify the file system; major is 0 without a block device */
	struct span point; /* the mount point, with the kernel's escapes */
	struct span type; /* without a subtype: "fuse" for "fuse.sshfs" */
	struct span subtype; /* "sshfs" for "fuse.sshfs"; empty if there is none */
	bool is_read_only; /* of the file system, which a read-only bind mount does not affect */
	bool is_mount_read_only; /* of this mount alone */
	bool is_shut_down; /* ext4 has stopped writing after an error, although it may show "rw" */
};

/* Parse a line without its newline. The spans point into the line. Return 0 or -EINVAL. */
[[nodiscard]] int mountinfo_parse(struct span line, struct mountinfo *out);

/* Append the mount point to path, without its escapes. */
void mountinfo_add_path(const struct mountinfo *m, struct buf *path);

#endif
