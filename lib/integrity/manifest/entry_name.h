/*
 * What the names in a manifest mean here.
 */
#ifndef INTEGRITY_MANIFEST_ENTRY_NAME_H
#define INTEGRITY_MANIFEST_ENTRY_NAME_H

#include <stdbool.h>

#include "base/buf.h"
#include "base/span.h"

/*
 * The name as this disk has it: Windows writes backslashes between folders, and BagIt %0A, %0D and
 * %25 for line ends and the per cent sign. The name as it stands, but where no file has it and one
 * has the other spelling: that one. It lies in `other`. For BagIt it is the other way round.
 */
struct span entry_name_on_disk(struct span name, bool is_bagit, struct buf *other);

/* Whether it is the manifest of a bag (RFC 8493): [tag]manifest-ALG.txt, beside a bagit.txt. */
bool entry_name_is_bagit_manifest(const char *manifest);

/* With %0A, %0D and %25 turned back, in `other`. */
struct span entry_name_decode_bagit(struct span name, struct buf *other);

/* Without "./" at the front. */
struct span entry_name_strip_dot(struct span name);

/* Without its folders. */
struct span entry_name_basename(struct span name);

/* The file that a manifest is for by its own name: x.iso for x.iso.sha256. */
struct span entry_name_from_manifest(const char *manifest);

/* The rest of a name that is an address below the base; other names stay. base may be NULL. */
struct span entry_name_relative_to(const char *base, struct span name);

/* Whether an address has a dot or a slash that only its server sees: %2e, %2f. */
bool entry_name_hides_path(struct span address);

/* Return a copy of a URL with its password hidden. The caller frees it with mem_free. */
char *entry_name_redacted(const char *url);

#endif
