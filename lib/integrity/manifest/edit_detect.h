/*
 * Lets `check` and `audit` distinguish an edited file from a corrupt one, if the manifest has a
 * state file in the default place. The records are loaded only when a file differs.
 *
 * A newer mtime does not prove an edit in a tree that was copied without its mtimes. Such a copy is
 * recognized from a sample of the files that match, so the verdict for a file with a new inode is
 * known only after all files have been verified.
 */
#ifndef INTEGRITY_MANIFEST_EDIT_DETECT_H
#define INTEGRITY_MANIFEST_EDIT_DETECT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "collections/key_table.h"
#include "integrity/state/state_source.h"
#include "integrity/scan/hash_file.h"
#include "integrity/scan/subtree.h"

enum {
	EDIT_DETECT_SAMPLES = 32
};

enum edit_verdict {
	EDIT_NO, /* not known to have been edited */
	EDIT_YES,
	EDIT_UNLESS_COPIED /* see edit_detect_is_copy */
};

/* All fields are private. A zeroed struct has no state, so it detects no edits. */
struct edit_detect {
	const struct subtree *tree; /* holds the listed files */
	bool has_state, is_loaded;
	struct state_source source;
	uint64_t manifest_mtime_ns;
	struct state_record *records;
	size_t record_cap;
	struct key_table table; /* indexes `records` */
	struct edit_sample {
		char *path;
		uint64_t key;
	} samples[EDIT_DETECT_SAMPLES];
	uint64_t match_count;
};

/*
 * Open the state of the local file `manifest`, if it has a readable one. Return false, after
 * logging, if the state shows that the manifest is corrupt. Release `d` in either case.
 */
bool edit_detect_open(struct edit_detect *d, const char *manifest, const struct subtree *tree);

/* Free the resources, and zero the struct. */
void edit_detect_release(struct edit_detect *d);

/* Note that a file matches its line. `key` is the line's state_file_key. */
void edit_detect_add_match(struct edit_detect *d, const char *path, uint64_t key);

/* Judge a file that does not match its line. `key` is the line's state_file_key. */
enum edit_verdict edit_detect_judge(struct edit_detect *d, const char *path, uint64_t key);

/* Return whether most of the matching files have both a newer mtime and a new inode. */
bool edit_detect_is_copy(struct edit_detect *d);

#endif
