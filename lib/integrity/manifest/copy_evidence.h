/*
 * Detects that files were copied without their modification times, as by `cp -r`.
 *
 * In such a copy a corrupt file looks edited: it has new contents and a newer mtime. The other
 * files give the copy away, because they have newer mtimes and unchanged contents.
 */
#ifndef INTEGRITY_MANIFEST_COPY_EVIDENCE_H
#define INTEGRITY_MANIFEST_COPY_EVIDENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "integrity/manifest/stat_cache.h"

/*
 * Counts of listed files. Start with all zeros. The caller maintains `found`, and the functions
 * below update the other fields.
 */
struct copy_evidence {
	uint64_t found; /* files that exist, under their old name or a new one */
	struct stamp_counts unchanged;
	uint64_t tied; /* unchanged, and written in the same clock tick as the manifest */
	uint64_t replaced_changed; /* newer mtime, new or unknown inode, different contents */
};

/*
 * Count a file that still matches its checksum. `now` is its current stamp, and `then` its recorded
 * one.
 */
void copy_evidence_add_unchanged(struct copy_evidence *e, const struct stamp *now,
				 const struct stamp *then);

/* Count a file that no longer matches its checksum. */
void copy_evidence_add_changed(struct copy_evidence *e, const struct stamp *now,
			       const struct stamp *then);

/*
 * Return whether a copy can explain this file's newer mtime, which then does not prove an edit.
 * Call this after the files have been counted.
 */
bool copy_evidence_explains(const struct copy_evidence *e, const struct stamp *now,
			    const struct stamp *then);

#endif
