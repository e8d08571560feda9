/*
 * Finds and opens the state file that belongs to a manifest, and uses the manifest's checksum in
 * that file to detect a corrupt manifest.
 *
 * The state is read from the first of these files that is usable:
 *
 * 1. STATE.new, which remains if an update was killed after it had replaced the manifest, but
 *    before it had replaced the state file;
 * 2. the state file itself (STATE);
 * 3. the backup copy of the state file in the recovery directory.
 *
 * This module never writes or locks. It keeps the files open, so their contents stay consistent
 * while another process replaces them.
 */
#ifndef CKCHECK_STATE_STATE_SOURCE_H
#define CKCHECK_STATE_STATE_SOURCE_H

#include "bin/ckcheck/state/state_file.h"

struct state_paths {
	const char *state, *recovery;
};

struct state_source {
	bool exists; /* the state file or its backup copy exists, even if it is damaged */
	bool is_damaged; /* the state file is damaged; final after state_source_read */
	bool is_current; /* the state file is intact, and was saved for this very manifest */
	bool is_pending; /* STATE.new is used */
	struct state_header header; /* all zeros if no header is intact */
	bool has_header; /* that header is the state's own, and not that of its backup copy */
	int fd, backup_fd; /* private */
};

/* Describe the regular file `fd` from its start. Return 0 or a negative errno. */
[[nodiscard]] int manifest_identity_of(int fd, struct manifest_identity *out);

/* Like manifest_identity_of, for a file of subtree_own. */
[[nodiscard]] int manifest_identity_at(const char *path, struct manifest_identity *out);

/*
 * Return 1 if a file holds unrelated data, 0 if it does not, or a negative errno if it cannot be
 * read. A damaged state is not unrelated data.
 */
int state_source_has_other_data(const char *path);

/*
 * Open the state of the manifest with this identity. Return 0, also if there is no state, or a
 * negative errno if the state file cannot be accessed. Call state_source_close in either case.
 */
[[nodiscard]] int state_source_open(struct state_source *s, const struct state_paths *paths,
				    const struct manifest_identity *manifest);
void state_source_close(struct state_source *s);

/*
 * Pass the records to fn. If the state file is damaged or missing, those of the backup copy follow,
 * so the first record with a given key is the one to keep.
 */
void state_source_read(struct state_source *s, state_record_fn *fn, void *context);

/* Return whether one of those records is a failure. */
bool state_source_has_failure(struct state_source *s);

/* Pass the records of the backup copy to fn, if there is one. */
void state_source_read_backup(struct state_source *s, state_record_fn *fn, void *context);

/* If the backup copy has damage that the state lacks, adopt its stop and pass its records to fn. */
void state_source_read_unrecorded(struct state_source *s, state_record_fn *fn, void *context);

/*
 * Return false, after logging an error with a hint, if the manifest has the mtime that the state
 * records but other contents. `name` is the manifest as the user typed it.
 */
bool state_source_check_manifest(const struct state_source *s, const struct state_paths *paths,
				 const struct manifest_identity *manifest, const char *name);

#endif
