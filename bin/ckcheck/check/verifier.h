/*
 * Defines the state of one run of `ckcheck check` or `audit`, which these modules share:
 *
 * - verify.c goes through the manifests;
 * - verify_entries.c finds and submits the file of each entry;
 * - verify_verdicts.c counts and prints the results;
 * - verify_summary.c ends a manifest with its summary, hints and exit status.
 */
#ifndef CKCHECK_CHECK_VERIFIER_H
#define CKCHECK_CHECK_VERIFIER_H

#include <stddef.h>

#include "base/assert.h"
#include "bin/ckcheck/check/file_lookup.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/check/verify_edits.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/entry_reader.h"
#include "bin/ckcheck/manifest/tally.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/scan/unicode_names.h"

/* An entry that is verified at the end of its manifest; see defer_entry. */
struct deferred_entry {
	struct manifest_entry entry;
	char *name; /* owned; entry.name points to it */
};

/* The entries whose files exist only under other spellings of one kind. */
struct respelling {
	struct unicode_names names;
	struct deferred_entry *entries;
	size_t count, cap;
};

struct verify_job {
	struct hash_job hash;
	uint32_t algs; /* all candidates of the line, in whatever order they are tried */
	enum manifest_style style;
	enum manifest_encoding encoding;
	size_t digest_size;
	bool is_untagged; /* neither the line nor -a names the algorithm */
	bool has_target; /* a symbolic link has the recorded target */
};

static_assert(offsetof(struct verify_job, hash) == 0, "hash_pool requires it");

struct verifier {
	const struct verify_config *config;
	const struct verify_listener *listener; /* of ckcheck audit, or NULL */
	verify_set_fn *check_set; /* NULL: recovery sets are refused */
	struct hash_pool *hash_pool;
	struct out *out;
	struct entry_reader reader;
	char *prefix; /* with is_recursive: the manifest's directory, if it has one; or NULL */
	const struct subtree *tree; /* holds the listed files */
	const char *root; /* the directory in which check -r has found the manifest, or NULL */
	struct subtree searched; /* has that root */
	bool has_refused; /* a file of this manifest is outside `searched`, or not regular */
	bool is_literal; /* ckcheck maintains this manifest, so its names are never respelled */
	struct buf shown; /* scratch space for shown_path */
	struct respelling normalized; /* for every name, before its file is opened */
	struct respelling folded; /* for the files that have turned out to be missing */
	bool is_last_round; /* the entries of `folded` are being verified */
	struct entry_selection only;
	struct file_lookup *lookup; /* NULL without config->files */
	enum exit_code lookup_code;
	enum exit_code lost_code; /* of verify_lost_lines, for this manifest */
	bool has_selected; /* `only` or `lookup` has selected an entry of this manifest */
	struct verify_edits edits;
	struct download_tls base_tls; /* borrows from the reader, and adds the mirror of --base */
	uint64_t denied; /* unreadable files of this manifest whose download was denied */
	bool is_misnamed; /* the warning about the manifest's name has been logged */
	char *site; /* directory of the first missing file whose name is a URL, or NULL */
	struct verify_tally tally;
	enum exit_code code; /* set if the base directory cannot be entered, or a name leaves it */
};

/* Return whether the verifier works for `ckcheck audit`, and not for `ckcheck check`. */
static inline bool verifier_is_audit(const struct verifier *v)
{
	return v->listener != NULL;
}

/* Verify the entries of the open manifest, and wait for all results. Return 0 or -errno. */
int verifier_check_entries(struct verifier *v, struct err *err);

/*
 * Count and print the verdict for a finished job, unless the listener takes it over. `verify_job`
 * starts with its hash job. matched_alg stays NULL if the file is not OK.
 */
void verifier_on_result(void *context, void *verify_job);

/* Write a verdict that had to wait for those of all other files. */
void verifier_on_deferred(void *context, const char *listed, enum verify_edits_verdict verdict,
			  const char *alg);

/* Report the entries of a Release file that were skipped because their files do not exist. */
void verifier_warn_of_absent_files(const struct verifier *v);

/* Log a summary and hints if there were problems, and return the manifest's exit status. */
enum exit_code verifier_summarize(const struct verifier *v);

/* Set a missing file aside if it exists under another spelling, and return whether it does. */
bool verifier_defer_missing(struct verifier *v, const struct verify_job *job);

#endif
