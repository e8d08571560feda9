/*
 * Repairs files of an archive from other copies of the tree and from the archive's PAR2 recovery
 * sets, by the rules in ckcheck-maintain(1).
 *
 * Only the files that the caller requests are written. The other files of a set, even edited ones,
 * are only read for their intact blocks, as are moved and duplicate files. Each rebuilt file is
 * checked against the manifest, and then replaces the damaged file atomically. Names are relative
 * to the current directory.
 */
#ifndef CKCHECK_RECOVERY_RECOVERY_REPAIR_H
#define CKCHECK_RECOVERY_RECOVERY_REPAIR_H

#include <stddef.h>
#include <stdint.h>

#include "bin/ckcheck/lines/manifest_edit.h"

struct other_copy;
struct progress;
struct recovery;

enum repair_outcome {
	OUTCOME_UNPROTECTED, /* no set has the file, and there is no other copy; not logged */
	OUTCOME_LOST, /* neither the sets nor the other copy can supply the contents */
	OUTCOME_REFUSED, /* the file was edited or deleted, or may have been edited */
	OUTCOME_FAILED, /* an error, which has been logged */
	OUTCOME_INTACT, /* the file matches its checksum after all */
	OUTCOME_REPAIRED
};

/* A file to repair. Zero the fields that are not set. */
struct repair_target {
	struct manifest_edit_line *line;
	enum repair_outcome outcome; /* result */
	bool was_missing; /* private: when the other copies were tried */
	bool is_new_copy; /* result: another copy has the file, and this tree never had it */
};

struct recovery_repair_options {
	bool is_forced; /* also replace files that are doubtful, edited or missing */
	bool is_quiet; /* do not warn of the mode of new copies */
	struct other_copy *others; /* in the order in which they are tried */
	size_t other_count;
	uint64_t jobs; /* number of threads; 0: one per processor */
	struct progress *progress; /* or NULL */
};

/*
 * Repair the targets from the other copy or their sets, and store each outcome. The targets need
 * not have been classified: each protected file is read again, and its line gets the resulting
 * condition and stamp. Repairs are counted in the history, and the reason for a failure is logged.
 * The caller prints the verdicts and saves the state.
 */
void recovery_repair(struct recovery *r, struct repair_target *targets, size_t count,
		     const struct recovery_repair_options *options);

#endif
