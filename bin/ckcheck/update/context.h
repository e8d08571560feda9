/*
 * Defines the options and the in-memory state of one run of `ckcheck update`, which the modules in
 * this directory share.
 */
#ifndef CKCHECK_UPDATE_CONTEXT_H
#define CKCHECK_UPDATE_CONTEXT_H

#include <stddef.h>
#include <stdint.h>

#include "base/assert.h"
#include "collections/map.h"
#include "core/archive/change.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/judgement.h"
#include "bin/ckcheck/lines/manifest_edit.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/scan/path_aliases.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/status/change_log.h"

struct update_config {
	struct verify_config check;
	int is_deleting; /* remove the entries of missing files */
	int is_dry_run; /* write nothing */
	int is_forced; /* disable the guard, and delete entries of possibly moved files */
	const char *changes_max; /* the guard's limit, as a number or a percentage; NULL: default */
	struct opt_texts accepted; /* files and directories whose changes are all deliberate */
	const char *accepted_list; /* a file with the names of more such files, or NULL */
	const char *state; /* NULL: next to the manifest */
	const char *recovery; /* the recovery directory; NULL: next to the manifest */
	uint64_t redundancy; /* --protect, in percent; 0: write no recovery data */
};

static_assert(offsetof(struct update_config, check) == 0, "shared options use its offsets");

struct update_job {
	struct hash_job hash;
	struct stamp stamp; /* taken before the file is read */
	uint64_t device;
	int stamp_error; /* 0, or the negative errno that has left the stamp empty */
	bool is_racy; /* the file could still be written without a change in its stamp */
	size_t line; /* or NO_LINE */
};

static_assert(offsetof(struct update_job, hash) == 0, "hash_pool requires it");

/* What this update has found out about a line that it has loaded, as a bit set. */
enum update_note : uint8_t {
	NOTE_REACHED = 1, /* in a first line: the walk has found the file by this name */
	NOTE_EXCLUDED = 2, /* in a first line: LINE_MISSING is due to --exclude */
	NOTE_EMPTIED = 4, /* it has failed only because its file became empty */
	NOTE_UNRECORDED = 8, /* the manifest lacks the present contents of its file */
	NOTE_WAITING = 16 /* in a first line: a failure blocks the move of its file */
};

struct replaced_version {
	const struct subtree *tree; /* contains `path` */
	const char *path;
	size_t line; /* the first line of the repaired file */
};

struct update {
	const struct update_config *config;
	struct out *out;
	struct manifest_edit lines;
	struct change_log *log;
	struct map named; /* the paths of --accept and --accept-from, without "./" */
	struct map claims; /* the record of a missing file -> the line of a newer copy of it */
	struct map new_files; /* unlisted names seen in earlier directories, without "./" */
	struct map deferred; /* failed files that are not reported yet -> enum change_kind */
	uint8_t *notes; /* for each loaded line; see update_note */
	struct judgement judgement;
	struct {
		struct map index; /* size and mtime -> index in `items` */
		struct replaced_version *items;
		size_t count, cap;
		bool is_indexed;
	} replaced; /* the versions that repairs have saved (replaced.h) */
	struct queued_file *queue; /* private to record.c */
	size_t queue_count, queue_cap;
	struct {
		struct failure_sample changed, emptied;
		uint64_t held_back;
		uint64_t moved_failures; /* files that had failed before, and were renamed */
	} edits; /* counted for the guard */
	struct update_loss {
		struct failure_sample files;
		uint64_t bytes, largest_bytes;
	} loss; /* the files that shrank, also for the guard */
	struct {
		uint64_t key, since_s; /* the file that the previous update tracked */
		uint64_t rank; /* of the file that is tracked now */
	} postponed; /* see postpone.h */
	struct {
		struct map inodes; /* the inodes of the listed ones, as keys */
		bool has_unknown; /* at least one could be any missing file */
		bool may_hide_move; /* at least one could be a file in `missing` */
	} unrecorded; /* the files whose contents this run could not record (missing.h) */
	struct buf unlisted; /* the paths that the walk has found, each terminated by NUL */
	struct map symlinks; /* see symlinks.h: name without "./" -> its line, if it is listed */
	struct buf new_symlinks; /* like `unlisted` */
	struct sidecars sidecars;
	struct path_aliases directory; /* the directory being walked */
	struct subtree_cursor cursor; /* for the unlisted files */
	struct hash_pool *pool;
	uint32_t algs_new; /* bit set of the algorithms for new files */
	bool is_undecided; /* a mismatching line has an ambiguous algorithm */
	bool is_second_round;
	bool has_walked; /* there is a directory to search for unlisted files */
	bool is_last_directory; /* the directory being walked is the last operand */
	bool has_kept_previous;
	bool has_refused_accept; /* a file below an accepted directory stays FAILED */
	bool is_lost; /* no listed file was found, so the disk may not be mounted */
	uint64_t bytes; /* total size of the listed files to read */
	uint64_t saved_ms;
	uint64_t waited_ms; /* for racy timestamps */
	struct failure_sample originals_skipped; /* NAME.damaged files */
	struct failure_sample missing, failed[CHANGE_COUNT];
	struct failure_sample blocking; /* failed names to which another file was renamed */
	struct failure_sample removed; /* missing files that had failed; not in `missing` */
	uint64_t unreadable, unstable;
	bool was_renewing; /* the previous update did not finish its recovery sets */
	uint64_t started_s; /* wall time */
	enum run_result result;
	enum exit_code code;
};

/* Return the algorithm, as a bit, for a manifest that lists no file yet. */
static inline uint32_t update_default_alg(const struct update *u)
{
	return (uint32_t)1 << (u->config->check.alg < 0 ? DIGEST_SHA256 : u->config->check.alg);
}

/* Set a note of a line. The lines that this update has added keep none. */
void update_note(struct update *u, const struct manifest_edit_line *line, enum update_note note);
bool update_has_note(const struct update *u, const struct manifest_edit_line *line,
		     enum update_note note);

/* Fill u->named. Return EXIT_YES, or log the error and return its exit status. */
enum exit_code update_load_accepted(struct update *u);

/* Return whether --accept or --accept-from names this very path. */
bool update_is_named(const struct update *u, const char *path);

/* Return whether the path is named, or --accept names a directory above it. */
bool update_is_accepted(const struct update *u, const char *path);

/* Warn of the accepted paths that match no line, after the new files have been added. */
void update_warn_of_unmatched(const struct update *u);

/*
 * Return whether a file must keep its entry whatever has happened to it, because it has failed and
 * is not accepted by its own name.
 */
bool update_must_keep(const struct update *u, const struct manifest_edit_line *line);

/* Return whether the entry stays unchanged because a failure blocks the move of its file. */
bool update_is_waiting(const struct update *u, const struct manifest_edit_line *line);

/*
 * Save what has changed in the manifest, the state and the log, or nothing in a dry run. Before the
 * first change to an existing manifest, copy it to MANIFEST.previous. Return false, after logging
 * the error and worsening u->code, on failure.
 */
bool update_save(struct update *u);

#endif
