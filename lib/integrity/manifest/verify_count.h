/*
 * For struct progress: what the files that manifests name hold.
 */
#ifndef INTEGRITY_MANIFEST_VERIFY_COUNT_H
#define INTEGRITY_MANIFEST_VERIFY_COUNT_H

#include "cli/opt.h"
#include "cli/progress.h"
#include "codec/manifest/manifest.h"
#include "integrity/manifest/verify.h"

struct verify_sizes {
	const struct verify_config *config;
	struct opt_operands manifests;
	const struct verify_listener *listener; /* or NULL */
};

progress_count verify_count_bytes; /* of a struct verify_sizes */

/* How the lines of a manifest are read, by the options and its name. */
struct manifest_reader verify_manifest_reader(const struct verify_config *config,
					      const char *manifest);

#endif
