/*
 * Converts a manifest that is compressed with gzip, or is in UTF-16, to plain text in memory.
 */
#ifndef CKCHECK_MANIFEST_MANIFEST_UNPACK_H
#define CKCHECK_MANIFEST_MANIFEST_UNPACK_H

#include "bin/ckcheck/manifest/manifest_file.h"

enum {
	MANIFEST_PACKED_BYTES_MAX = 256 << 20 /* of a download, or before a conversion */
};

/* Return whether an input that starts with `begin` is in the format of gzip. */
bool manifest_unpack_is_compressed(struct span begin);

/* Return whether an input that starts with `begin` must be passed to manifest_unpack. */
bool manifest_unpack_is_needed(struct span begin, bool is_name_list);

/*
 * Read the rest of fd, of which `begin` has been read, and convert it. Return a rewound memfd with
 * the plain text, or a negative errno. A large input whose start is no manifest gives -EBADMSG
 * before the rest is read.
 */
[[nodiscard]] int manifest_unpack(int fd, struct span begin,
				  const struct manifest_file_handler *handler, struct err *err);

/* Return -EBADMSG if the handler refuses signatures and `text` has one, and otherwise 0. */
[[nodiscard]] int manifest_unpack_check_unsigned(const struct manifest_file_handler *handler,
						 struct span text, struct err *err);

#endif
