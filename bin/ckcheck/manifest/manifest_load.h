/*
 * Passes every record of a manifest to a callback, without reading the listed files. This is how
 * `ckcheck update`, `scrub`, `status` and `diff` load a manifest into memory.
 *
 * The names are taken literally. A record is always one line, so that the caller can write the
 * manifest back unchanged.
 */
#ifndef CKCHECK_MANIFEST_MANIFEST_LOAD_H
#define CKCHECK_MANIFEST_MANIFEST_LOAD_H

#include "codec/manifest/manifest.h"
#include "bin/ckcheck/manifest/verify_config.h"

/*
 * Receives each well-formed record in order. `entry` is NULL for a record that names no file, such
 * as a comment, and has a target for a symbolic link. Both are valid only during the call.
 */
typedef void manifest_load_fn(void *context, struct span record,
			      const struct manifest_entry *entry);

/*
 * Read the manifest at `path`, which may also be a URL or "-" for standard input. Log any error,
 * and return the exit status. The statuses include:
 *
 * - EXIT_MALFORMED: the manifest has no entries, or has a malformed line; fn has then still
 *   received the other lines
 * - EXIT_NO: the HMAC is rejected
 * - EXIT_DENIED: a name is outside config->directory
 * - EXIT_USAGE: the file belongs to a recovery set
 */
enum exit_code manifest_load(const struct verify_config *config, const char *path,
			     manifest_load_fn *fn, void *context);

/* Like manifest_load, but interpret the records as if the file had the name `original`. */
enum exit_code manifest_load_copy(const struct verify_config *config, const char *path,
				  const char *original, manifest_load_fn *fn, void *context);

#endif
