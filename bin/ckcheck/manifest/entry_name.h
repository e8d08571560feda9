/*
 * Interprets the file names in a manifest: Windows and BagIt spellings, base names, and URLs.
 *
 * Unless noted otherwise, a returned span points into the argument.
 */
#ifndef CKCHECK_MANIFEST_ENTRY_NAME_H
#define CKCHECK_MANIFEST_ENTRY_NAME_H

#include "base/buf.h"
#include "base/span.h"
#include "cli/opt.h"
#include "codec/digest/digest.h"
#include "bin/ckcheck/scan/subtree.h"

/*
 * Return the spelling of a name from another program's manifest under which the file exists. That
 * is `name` if it exists, and otherwise its alternative if that exists. If is_bagit is set, the
 * decoded name comes first. `other` is scratch space, and the result may point into it.
 */
struct span entry_name_on_disk(const struct subtree *tree, struct span name, bool is_bagit,
			       struct buf *other);

/* Return whether the path is [tag]manifest-ALG.txt next to a bagit.txt (RFC 8493). */
bool entry_name_is_bagit_manifest(const char *manifest);

/* Like entry_name_is_bagit_manifest, but return 1, 0, or the negative errno of a failed lookup. */
int entry_name_probe_bagit(const char *manifest);

/* Decode the BagIt escapes %0A, %0D and %25 into `other`, and return its contents. */
struct span entry_name_decode_bagit(struct span name, struct buf *other);

/*
 * Replace Windows backslashes with slashes, and decode the BagIt escapes, into `other`. Return
 * `name` instead if the result would be absolute or have a "..".
 */
struct span entry_name_alternative(struct span name, struct buf *other);

/* Remove any leading "./". */
struct span entry_name_strip_dot(struct span name);

/*
 * Return whether `name` is `start` or is below that directory, comparing only the text. "." covers
 * every name, and an empty `start` covers none.
 */
bool entry_name_is_within(const char *name, const char *start);

enum {
	ENTRY_SELECTION_PATHS_MAX = 4096
};

/* Selects the names at or below some paths, or all names if there are no paths. */
struct entry_selection {
	const struct opt_texts *paths;
	bool is_listed[ENTRY_SELECTION_PATHS_MAX]; /* private; initially zero */
};

/* Return whether `name` is selected, and remember which paths have selected it. */
bool entry_name_select(struct entry_selection *s, struct span name);

/*
 * Like entry_name_select, for the alternative spelling of a name that entry_name_on_disk has left
 * unconverted because its file is missing. Return false if `name` exists in `tree`.
 */
bool entry_name_select_missing(struct entry_selection *s, const struct subtree *tree,
			       struct span name);

/*
 * Return whether every path has selected a name. Otherwise log that it is not possible to `verb`
 * the other paths.
 */
bool entry_name_check_selection(const struct entry_selection *s, const char *verb);

/* Remove the directory part. "dir/-" becomes "./-", so that it does not mean standard input. */
struct span entry_name_basename(struct span name);

/*
 * Return the name of the file that a manifest is named after: "x.iso" for "dir/x.iso.sha256". The
 * result is empty if the file name has no dot.
 */
struct span entry_name_from_manifest(const char *manifest);

/* Return "x.iso" for the name "-" in a manifest such as x.iso.sha256, and otherwise `name`. */
struct span entry_name_resolve_stdin(struct span name, const char *manifest);

/*
 * Log a warning and return true if an untagged checksum has matched by algorithm `id`, although the
 * manifest's name indicates other algorithms (the mask `algs`). DIGEST_COUNT stands for cksum.
 */
bool entry_name_warn_misnamed(const char *manifest, uint32_t algs, enum digest_id id);

/*
 * If `name` is a URL below `base`, return the part after the base. Otherwise, or if `base` is NULL,
 * return `name` unchanged.
 */
struct span entry_name_relative_to(const char *base, struct span name);

/* Return whether a URL contains an encoded dot or slash (%2e, %2f), which a server may decode. */
bool entry_name_hides_path(struct span address);

/* Return a copy of a URL with its password hidden. The caller frees it with mem_free. */
char *entry_name_redacted(const char *url);

#endif
