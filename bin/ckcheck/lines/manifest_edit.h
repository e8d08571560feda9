/*
 * Loads a manifest into memory so that `ckcheck update`, `scrub` and `status` can examine or edit
 * it.
 *
 * The manifest is loaded together with its state file (state/state_file.h), modified line by line,
 * and replaced atomically. Comments and unchanged lines are preserved byte for byte, except that an
 * HMAC line is recomputed and every line gets the same terminator.
 *
 *	code = manifest_edit_open(&l, &(struct manifest_edit_options){ .manifest = "SUMS" });
 *	code = manifest_edit_read(&l, config);
 *	...manifest_edit_add(&l, name, style, alg, digest)->stamp = ...;
 *	code = manifest_edit_save(&l);
 *	manifest_edit_release(&l);
 */
#ifndef CKCHECK_LINES_MANIFEST_EDIT_H
#define CKCHECK_LINES_MANIFEST_EDIT_H

#include <stdint.h>
#include <sys/stat.h>

#include "base/arena.h"
#include "base/buf.h"
#include "base/err.h"
#include "codec/manifest/manifest.h"
#include "collections/key_table.h"
#include "collections/map.h"
#include "bin/ckcheck/manifest/verify_config.h"
#include "bin/ckcheck/scan/hash_file.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/state/state_file.h"
#include "bin/ckcheck/state/state_lock.h"

enum manifest_edit_state {
	LINE_KEPT, /* needs no further work */
	LINE_PENDING, /* its file must be read */
	LINE_MISSING, /* its file does not exist */
	LINE_REMOVED /* not written, nor are later lines of the same file */
};

/* How a line relates to the manifest as it was found (archive/manifest_merge.h). */
enum manifest_edit_source : uint8_t {
	SOURCE_RECORDED, /* the manifest and its copy agree */
	SOURCE_FOREIGN, /* another program has added this name */
	SOURCE_LOST, /* the line is from the copy, and the manifest lacks its name */
	SOURCE_ALTERED, /* the line is from the copy, and the manifest has other checksums */
	SOURCE_SUPERSEDED /* it was altered, but an update has recorded an edit since */
};

/* What the caller may write. */
enum manifest_edit_mode {
	EDIT_MANIFEST, /* the manifest and the state, as update does */
	EDIT_STATE, /* only the state, as scrub does; any readable manifest is accepted */
	EDIT_NOTHING /* like EDIT_STATE, but nothing is written or locked */
};

struct manifest_edit_options {
	const char *manifest;
	const char *state; /* NULL: MANIFEST.state */
	const char *recovery; /* the recovery directory; NULL: MANIFEST.recovery */
	const char *hmac; /* path of the HMAC key file, or NULL */
	enum manifest_edit_mode mode;
	struct out *rows; /* for manifest_edit_report; may be NULL */
	bool is_dry_run; /* take no lock; the caller does not save */
	bool needs_trust; /* return EXIT_DENIED if authority_check finds another user */
};

/*
 * There may be millions of lines, so they are compact. The text of a line follows its digest in
 * memory, and `name` usually points into it.
 *
 * The line of a symbolic link has no digest, no algorithm, and only the access in its stamp. It is
 * always the first line of its name, even if a file has been listed under the same name.
 */
struct manifest_edit_line {
	const char *name; /* NULL for comments */
	struct span digest;
	uint32_t first; /* index of the first line with this name */
	uint32_t next; /* index of another line with this name; 0 ends the list */
	struct stamp stamp;
	uint32_t algs, algs_fallback; /* as in struct manifest_entry */
	/*
	 * Wall time at which the contents last matched the digest, or 0 for never. A time in the
	 * future is loaded as 0.
	 */
	uint32_t verified_s;
	uint32_t birth; /* identifies the file that was last seen; 0 if unknown (line_birth.h) */
	uint32_t text_size; /* private; see manifest_edit_text */
	uint8_t style; /* enum manifest_style */
	uint8_t encoding; /* enum manifest_encoding */
	uint8_t condition; /* enum file_condition */
	uint8_t state; /* enum manifest_edit_state */
	uint8_t marks; /* evidence of a copy, kept until an update has used it (archive/change.h) */
	uint8_t mount_level; /* where its mount point is; 0 if unknown (state/witness.h) */
	uint8_t root_depth; /* where its root in the tree ends (subtree_root_depth) */
	enum manifest_edit_source source;
	bool omits_digits : 1; /* private: the text lacks its start, the digest in lower case */
	bool has_extra : 1; /* see manifest_edit_extra_of */
	bool has_record : 1; /* the state has a record of this line */
	bool is_symlink : 1; /* see manifest_edit_target */
	bool is_denied : 1; /* CONDITION_UNREADABLE is due only to a lack of permission */
	bool is_replaced : 1; /* the file is not the one that the last finished update saw */
	bool has_lost_verification : 1; /* this run has found another birth than the verified one */
	bool has_lost_failure : 1; /* its file failed by a line that is gone (known_failure.h) */
	bool is_only_wanted : 1; /* it counts as failed only because this run is to restore it */
};

/* The parts of an entry that only formats which cannot be updated have. */
struct manifest_edit_extra {
	struct checksum checksum;
	bool has_size;
	uint64_t size, part_count;
};

struct manifest_edit {
	struct manifest_edit_line *items;
	size_t count;
	size_t loaded_count; /* lines that were read; those after them were added */
	uint32_t verified_algs; /* bit set of the algorithms by which files have matched */
	/* If another program has added algorithms or names, every read computes these too. */
	uint32_t extra_algs;
	struct manifest_edit *received; /* for an update that converts: the lines that it found */
	enum manifest_style style; /* style of the last entry */
	enum manifest_encoding encoding; /* likewise; added entries get this encoding */
	bool has_dot_prefix; /* names start with "./" */
	bool is_zero; /* lines end with NUL */
	bool exists; /* the manifest existed, or was saved */
	bool is_changed, is_cache_changed; /* which files manifest_edit_save must write */
	struct archive_history history; /* read from the state file, and saved to it */
	bool has_recovery_option; /* the caller named the recovery directory */
	bool has_state; /* a state file or its backup copy was loaded */
	bool has_state_header; /* the state file itself had an intact header */
	bool is_state_damaged; /* the state file could not be read completely */
	/* The records of the state that belong to no line, and the failures among them. */
	uint64_t stray_records, stray_failures;
	struct map stray_sizes; /* its keys are the file sizes (uint64_t) of those failures */
	bool is_merge_incomplete; /* lines may be lost, and no copy can supply them */
	bool is_cut_off; /* its lines were read from STATE.manifest (manifest_copy_is_cut_off) */
	bool has_current_copy; /* STATE.manifest has the contents of the manifest */
	bool is_other_tree; /* manifest_tree_open has found that the state is not for this tree */
	bool is_copied_state; /* verifications of another copy have been forgotten */
	bool is_copied_archive; /* an update has maintained that other copy */
	/*
	 * EXIT_MALFORMED if manifest_edit_read has reported and skipped malformed lines, which it
	 * does in every mode but EDIT_MANIFEST. The caller includes this in its exit status.
	 */
	enum exit_code read_code;
	bool is_trusted; /* the mode writes, and authority_check has passed (authority.h) */
	struct err distrust; /* the reason if it has failed */
	bool has_other_writer; /* that reason is another user, and not an error such as ENOENT */
	bool is_private; /* no other user can have chosen the names (authority_trusts_manifest) */
	struct subtree tree; /* holds the listed files; empty until manifest_tree_open */
	struct stat before; /* metadata of the manifest when it was opened or last saved */
	const char *name; /* the manifest's name, as the user typed it */
	char *path, *state, *copy, *recovery; /* absolute paths; only the first must exist */
	struct arena arena; /* private, like all fields below */
	size_t cap;
	struct key_table names; /* name without "./" -> its first line */
	struct manifest_identity identity; /* of the manifest as it was read or last saved */
	struct state_lock
		locks[2]; /* next to the manifest, and next to a state that is elsewhere */
	enum manifest_edit_mode mode;
	struct out *rows; /* of the run; held while has_new_damage is set */
	bool has_new_damage; /* there is a failure or stop that has not been saved */
	bool has_logged_damage_error[2]; /* for the state, and for its backup copy */
	uint64_t next_report_ms;
	struct out text; /* scratch space for formatting a line */
	enum exit_code code;
	bool has_mac, is_bagit, is_alg_given, is_writing, is_locked;
	struct buf key; /* HMAC key; empty without --hmac */
};

/*
 * Prepare to edit a manifest, which need not exist. On failure, log the error and return its exit
 * status. Call manifest_edit_release in either case.
 *
 * Unless the mode is EDIT_NOTHING or is_dry_run is set, first wait until no other process edits the
 * manifest, and keep others waiting until manifest_edit_release. Return EXIT_RETRY on a timeout.
 */
enum exit_code manifest_edit_open(struct manifest_edit *edit,
				  const struct manifest_edit_options *options);
void manifest_edit_release(struct manifest_edit *edit);

/*
 * Load an existing manifest and its state, without reading the listed files, and take back the
 * lines that it has lost (manifest_merge.h). Return EXIT_YES on success. If the manifest cannot be
 * read, is corrupt, or cannot be updated (for example, it is compressed or signed), log the reason
 * and return an exit status.
 */
enum exit_code manifest_edit_read(struct manifest_edit *edit, const struct verify_config *config);

/*
 * Open and read a manifest in EDIT_NOTHING, without any message, for a verb that only consults it.
 * Return whether that has worked. Call manifest_edit_release only in that case.
 */
bool manifest_edit_peek(struct manifest_edit *edit, const struct manifest_edit_options *options,
			const struct verify_config *config);

/*
 * Return the text of a line without its terminator. The result may point into `scratch`, which must
 * be a buffer without a limit.
 */
struct span manifest_edit_text(const struct manifest_edit_line *line, struct buf *scratch);

/* Return the next line of the same file, or NULL. */
static inline const struct manifest_edit_line *manifest_edit_next(
	const struct manifest_edit *edit, const struct manifest_edit_line *line)
{
	return line->next == 0 ? NULL : &edit->items[line->next];
}

/* Return whether this is the first line of a regular file. */
static inline bool manifest_edit_is_entry(const struct manifest_edit *edit, size_t index)
{
	const struct manifest_edit_line *line = &edit->items[index];

	return line->name != nullptr && !line->is_symlink && line->first == index;
}

/* Return the size, simple checksum and part count of a line. They are zero without has_extra. */
struct manifest_edit_extra manifest_edit_extra_of(const struct manifest_edit_line *line);

/*
 * Return whether the line has a simple checksum or a multipart digest, which only some formats can
 * hold, and which no update can write.
 */
bool manifest_edit_is_special(const struct manifest_edit_line *line);

/*
 * Append a record as manifest_load delivers it, and return its line. Unlike manifest_edit_add, this
 * keeps the text, and does not count as a change.
 */
struct manifest_edit_line *manifest_edit_append_record(struct manifest_edit *edit,
						       struct span record,
						       const struct manifest_entry *entry);

/*
 * Append a line that was taken out of `edit`, or whose text is in the arena of `edit`, together
 * with its record. This does not count as a change.
 */
struct manifest_edit_line *manifest_edit_append_line(struct manifest_edit *edit,
						     const struct manifest_edit_line *source);

/* Return whether any line, even a removed one, has `name`, which must not start with "./". */
bool manifest_edit_has_name(const struct manifest_edit *edit, struct span name);

/* Return the first retained line of the file with this name, or NULL. A leading "./" is ignored. */
struct manifest_edit_line *manifest_edit_find(const struct manifest_edit *edit, struct span name);

/*
 * Append an entry, set is_changed, and return the line. `alg` is a bit (1 << id). If a retained
 * line has the same name, the new line joins its list. Invalidates earlier pointers to lines.
 */
struct manifest_edit_line *manifest_edit_add(struct manifest_edit *edit, const char *name,
					     enum manifest_style style, uint32_t alg,
					     const uint8_t *digest);

/* Replace the digest of an entry, and set is_changed. The caller sets the stamp. */
void manifest_edit_rewrite(struct manifest_edit *edit, struct manifest_edit_line *line,
			   uint32_t alg, const uint8_t *digest);

/* Return the recorded target of a symbolic link. */
const char *manifest_edit_target(const struct manifest_edit_line *line);

/*
 * Rewrite the line of a symbolic link, or append one if `line` is NULL, as manifest_edit_add does.
 * Set is_changed, and return the line.
 */
struct manifest_edit_line *manifest_edit_put_symlink(struct manifest_edit *edit,
						     struct manifest_edit_line *line,
						     const char *name, const char *target);

/*
 * Record that the file matched the line just now: set its stamp, verified_s and CONDITION_GOOD, and
 * is_cache_changed.
 */
void manifest_edit_set_verified(struct manifest_edit *edit, struct manifest_edit_line *line,
				struct stamp stamp);

/*
 * Forget the runs and the verifications that the state records, because they concern other files.
 * Also forget the operands and -L, through which a copy could lead back to its original. The
 * stamps stay, since they still show the owners and mtimes that the files should have. So does
 * created_s, so that status notices files that are never verified. A stop and may_lack_lines stay
 * too, because the copy lacks the same files or lines as its original.
 */
void manifest_edit_forget_history(struct manifest_edit *edit);

/* Set the source, algorithms and expected result of a job that verifies this line. */
void manifest_edit_prepare_job(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line, struct hash_job *job);

/* Return the algorithms, as a bit set, whose digests such a job has computed if it is HASH_DONE. */
uint32_t manifest_edit_algs_read(const struct manifest_edit *edit,
				 const struct manifest_edit_line *line, const struct hash_job *job);

/* Return whether the line will be written when the manifest is saved. */
bool manifest_edit_is_retained(const struct manifest_edit *edit,
			       const struct manifest_edit_line *line);

/* Return whether at least one entry, as opposed to a comment, will be written. */
bool manifest_edit_has_entries(const struct manifest_edit *edit);

/*
 * Return whether the line's digest could belong to several algorithms, and no file has matched by
 * any of them yet.
 */
bool manifest_edit_is_ambiguous(const struct manifest_edit *edit,
				const struct manifest_edit_line *line);

/*
 * Return the name of the unsupported algorithm that the manifest's file name indicates. Return NULL
 * if there is none, or if any file has matched.
 */
const char *manifest_edit_unsupported(const struct manifest_edit *edit);

/*
 * Return the line's algorithm as a bit (1 << id). Prefer a candidate by which other files have
 * matched; otherwise return the most likely one.
 */
uint32_t manifest_edit_alg_of(const struct manifest_edit *edit,
			      const struct manifest_edit_line *line);

/*
 * Like manifest_edit_alg_of, for a line that is about to be rewritten. Warn if the result is a
 * guess, and apply the same choice to later lines.
 */
uint32_t manifest_edit_resolve_alg(struct manifest_edit *edit,
				   const struct manifest_edit_line *line);

/*
 * Save the manifest if is_changed is set, its copy if that differs, and the state. Unless
 * is_changed or is_cache_changed is set, only the header of the state is written.
 * After a crash or an error, the next reader finds either both old versions or both new ones.
 * Return EXIT_YES, or log the error and return its exit status. If another process has modified the
 * manifest since it was read, leave it alone and return EXIT_RETRY.
 */
enum exit_code manifest_edit_save(struct manifest_edit *edit);

/* Bring STATE.manifest up to date with the saved manifest. Errors are handled as above. */
enum exit_code manifest_edit_save_copy(struct manifest_edit *edit);

/*
 * Replace the state file, whether or not it has changed. The lines must not have been changed since
 * they were loaded or saved. Errors are handled as above.
 */
enum exit_code manifest_edit_save_state(struct manifest_edit *edit);

/*
 * Save edit->history, when nothing else needs saving. Only the header of the state file is written
 * if possible. Errors are handled as above.
 */
enum exit_code manifest_edit_save_history(struct manifest_edit *edit);

/*
 * Record how this run of update or scrub ended: with `result`, or else with the error `code`. Only
 * the header of an existing state file changes, so the lines may have unsaved changes, and a full
 * disk is usually no obstacle. Do nothing without the lock. Errors are ignored, because they
 * would repeat those of the run.
 */
void manifest_edit_save_result(struct manifest_edit *edit, enum run_result result,
			       enum exit_code code);

/*
 * Note a new failure or stop, before its row is written. All rows are then held back until
 * manifest_edit_report, so that an interrupted run has saved whatever it has printed. Do nothing
 * without the lock.
 */
void manifest_edit_add_damage(struct manifest_edit *edit);

/*
 * Save any new damage in the state and its backup copy (state/state_damage.h), and then print the
 * rows. Call this before each summary and repair. The lines may have unsaved changes. Errors are
 * only logged, because the damage already fails the run.
 */
void manifest_edit_report(struct manifest_edit *edit);

/* Like manifest_edit_report, but also add old damage to a state or copy that lacks it. */
void manifest_edit_report_all(struct manifest_edit *edit);

/* Return whether new damage should be saved now. Saving is limited to a tenth of the run's time. */
bool manifest_edit_is_report_due(const struct manifest_edit *edit);

/* Count the time since start_ms, on clock_now_ms, towards that tenth. */
void manifest_edit_pace_reports(struct manifest_edit *edit, uint64_t start_ms);

/* Return whether an update or scrub of this state is running. `edit` must not hold the lock. */
bool manifest_edit_is_busy(const struct manifest_edit *edit);

/*
 * Copy the saved manifest and state into the recovery directory, which must exist, unless the
 * copies there are identical. Errors are handled as above.
 */
enum exit_code manifest_edit_save_backup(struct manifest_edit *edit);

#endif
