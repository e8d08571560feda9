/*
 * Lets `ckcheck check` and `audit` tell edited files from damaged ones if the manifest is that of
 * an archive (lines/judgement.h).
 *
 * These verbs read the manifest as a stream. This module loads the archive itself, but only once a
 * file mismatches, or if another program has changed the manifest, whose lines may then match
 * damaged files. The state file must be in the default place, MANIFEST.state.
 */
#ifndef CKCHECK_CHECK_VERIFY_EDITS_H
#define CKCHECK_CHECK_VERIFY_EDITS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "bin/ckcheck/lines/judgement.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/state/state_source.h"

enum verify_edits_verdict : uint8_t {
	VERIFY_OK,
	VERIFY_EDITED,
	VERIFY_FAILED,
	VERIFY_LATER /* it depends on the other files, and is left to verify_edits_decide */
};

/* A zeroed struct has no state, so it detects no edits. */
struct verify_edits {
	bool has_state;
	bool differs_from_copy; /* another program has changed the manifest */
	const struct subtree *tree; /* holds the listed files */
	struct state_source source; /* open if has_state is set */
	char *manifest; /* its absolute path */
	uint32_t extra_algs; /* every job must compute these too */
	struct failure_sample hidden; /* the damaged files that match their lines */
	const struct verify_config *config; /* private, like the fields below */
	char *state;
	uint64_t checksum; /* of the manifest */
	bool may_load, is_maintained;
	struct manifest_edit *lines; /* NULL until they are loaded */
	struct judgement judgement;
	struct buf matched; /* paths, each terminated by NUL */
	struct verify_edits_file *undecided;
	size_t undecided_count, undecided_cap;
};

/* Receives the verdict for a file. `alg` is the algorithm by which it has matched, or NULL. */
typedef void verify_edits_fn(void *context, const char *path, enum verify_edits_verdict verdict,
			     const char *alg);

/*
 * Open the state of the local file `manifest`, if it has a readable one. Return false, after
 * logging, if the state shows that the manifest is corrupt. Release `edits` in either case.
 */
bool verify_edits_open(struct verify_edits *edits, const char *manifest,
		       const struct subtree *tree);

/* Call this before the first job, in the directory to which the names are relative. */
void verify_edits_begin(struct verify_edits *edits, const struct verify_config *config);

/* Free the resources, and zero the struct. */
void verify_edits_release(struct verify_edits *edits);

/* Judge a job whose verdict is HASH_DONE. `algs` are the candidate algorithms of its line. */
enum verify_edits_verdict verify_edits_judge(struct verify_edits *edits, const struct hash_job *job,
					     uint32_t algs);

/* Pass each VERIFY_LATER file to fn. Call this once, after all files have been verified. */
void verify_edits_decide(struct verify_edits *edits, verify_edits_fn *fn, void *context);

#endif
