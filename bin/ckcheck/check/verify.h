/*
 * Verifies files against checksum manifests.
 */
#ifndef CKCHECK_CHECK_VERIFY_H
#define CKCHECK_CHECK_VERIFY_H

#include <stdint.h>

#include "cli/opt.h"
#include "codec/manifest/manifest.h"
#include "bin/ckcheck/manifest/verify_config.h"
#include "bin/ckcheck/scan/hash_file.h"
#include "bin/ckcheck/scan/subtree.h"

struct progress;

/*
 * Verify the files of the PAR2 or parity set at path, and return the exit status. `tree` holds
 * the set and its files.
 */
typedef enum exit_code verify_set_fn(const struct verify_config *config, const char *path,
				     const struct subtree *tree, struct progress *progress,
				     struct out *out);

/*
 * Verify the files of each manifest, write a verdict for each file, and return the worst exit
 * status. An operand that is a recovery set goes to check_set, unless config->hmac is set: every
 * operand is then read as a manifest. No operand means standard input. Errors are logged. The
 * statuses include:
 *
 * - EXIT_NO: a file differs or is missing, no file was verified, the HMAC is rejected, or the
 *   manifest of an archive has lost lines (verify_lost.h)
 * - EXIT_IO: a file is unreadable or refused, or changed while it was read
 * - EXIT_NO_INPUT: no manifest lists one of the paths in config->only or config->files
 * - EXIT_DENIED: a download failed because a certificate was refused, or a name is outside
 *   config->directory
 * - EXIT_MALFORMED: a line is malformed, the manifest has no entries, or its state file shows that
 *   it is corrupt. An empty share on standard input passes, without a selection or an HMAC key.
 * - EXIT_UNAVAILABLE: an algorithm is not available, or a part size was not found
 */
enum exit_code verify_all(const struct verify_config *config, struct opt_operands operands,
			  struct out *out, verify_set_fn *check_set);

/* Make a job verify an entry. `part_size` is as in struct verify_config. */
void verify_expect(struct hash_job *job, const struct manifest_entry *entry, uint64_t part_size);

/* A callback that observes and steers a verification, for `ckcheck audit`. */
struct verify_listener {
	void *context;
	/*
	 * Called with the result for each file. Return true to take over the verdict, which the
	 * verifier then neither prints nor counts.
	 */
	bool (*entry)(void *context, const struct hash_job *job);
};

/* Like verify_all, but report each entry to a listener, and refuse recovery sets. */
enum exit_code verify_with_listener(const struct verify_config *config,
				    struct opt_operands manifests, struct out *out,
				    const struct verify_listener *listener);

/*
 * Log that all files of a manifest are missing. `verb` is the refused operation, such as "update".
 */
void verify_log_no_files(const char *manifest, const char *verb);

/* The remedy for a scrub that has found most files missing. */
#define VERIFY_MOSTLY_MISSING_HINT \
	"if you moved or deleted the files, run the usual update command; otherwise restore them " \
	"from a backup, but not the manifest or its state"

/* The remedy for files that update or scrub cannot read. */
#define VERIFY_UNREADABLE_HINT \
	"if permission is denied, give the user of the job read access; otherwise check the " \
	"disk, and restore from a backup what scrub --repair cannot repair"

/* Write one verdict row, unless is_status is set. `from` is a moved file's old name, or NULL. */
void verify_write_row(const struct verify_config *config, struct out *out, const char *verdict,
		      const char *path, const char *from);

/*
 * Like verify_write_row, for a file that was read. is_quiet suppresses the verdict "OK". `alg` and
 * `error` appear only in JSON, and may be NULL.
 */
void verify_write_result(const struct verify_config *config, struct out *out, const char *verdict,
			 const char *path, const char *alg, const char *error);

#endif
