/*
 * Adds up the sizes of the files that manifests list, so that the progress meter of a verification
 * can show a total.
 *
 * The count follows any listed path and symbolic link, wherever it leads. Use it only for manifests
 * that the user has named, and not for the untrusted ones that `ckcheck check -r` finds.
 */
#ifndef CKCHECK_MANIFEST_VERIFY_COUNT_H
#define CKCHECK_MANIFEST_VERIFY_COUNT_H

#include "cli/opt.h"
#include "cli/progress.h"
#include "codec/manifest/manifest.h"
#include "bin/ckcheck/manifest/verify_config.h"

struct verify_sizes {
	const struct verify_config *config;
	struct opt_operands manifests;
};

/* Return the total in bytes, or 0 if it is unknown, as for downloads or a piped manifest. */
progress_count verify_count_bytes; /* its context is a struct verify_sizes */

/* Return a line parser that is configured from the options and the manifest's file name. */
struct manifest_reader verify_manifest_reader(const struct verify_config *config,
					      const char *manifest);

/* Return the algorithms to try last for an entry. There are none if anything indicates its own. */
uint32_t verify_guess_algs(const struct verify_config *config, const struct manifest_reader *reader,
			   const struct manifest_entry *entry);

#endif
