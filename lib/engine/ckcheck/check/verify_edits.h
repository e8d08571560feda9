/*
 * Lets `ckcheck check` and `audit` report a file that does not match its checksum as edited rather
 * than corrupt, using the metadata in the manifest's state file. state/change.h makes the decision.
 *
 * These verbs read the manifest as a stream instead of loading it with its state. This module
 * therefore loads the state records itself, and only once a file mismatches. The state file must be
 * in the default place, MANIFEST.state.
 */
#ifndef ENGINE_CKCHECK_CHECK_VERIFY_EDITS_H
#define ENGINE_CKCHECK_CHECK_VERIFY_EDITS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "collections/key_table.h"
#include "engine/ckcheck/scan/subtree.h"
#include "engine/ckcheck/state/state_source.h"

/* A zeroed struct has no state, so it detects no edits. */
struct verify_edits {
	bool has_state;
	const struct subtree *tree; /* holds the listed files */
	struct state_source source; /* open if has_state is set */
	char *state; /* private, like the fields below */
	bool is_loaded;
	uint64_t manifest_mtime_ns;
	struct state_record *records;
	size_t record_cap;
	struct key_table table; /* indexes `records` */
	struct buf matched, undecided; /* for each file, its key and its NUL-terminated path */
};

/* Receives the verdict for a file that was deferred. */
typedef void verify_edits_fn(void *context, const char *path, bool is_edit);

/*
 * Open the state of the local file `manifest`, if it has a readable one. Return false, after
 * logging, if the state shows that the manifest is corrupt. Release `edits` in either case.
 */
bool verify_edits_open(struct verify_edits *edits, const char *manifest,
		       const struct subtree *tree);

/* Free the resources, and zero the struct. */
void verify_edits_release(struct verify_edits *edits);

/* Note that a file matches its line. `key` is the line's state_file_key. */
void verify_edits_add_match(struct verify_edits *edits, const char *path, uint64_t key);

/*
 * Return whether a file that does not match its line may have been edited. That depends on the
 * other files, so its verdict is then left to verify_edits_decide.
 */
bool verify_edits_defer(struct verify_edits *edits, const char *path, uint64_t key);

/* Pass each deferred file to fn. Call this once, after all files have been verified. */
void verify_edits_decide(struct verify_edits *edits, verify_edits_fn *fn, void *context);

#endif
