/*
 * For struct progress: what the files that manifests name hold.
 */
#ifndef INTEGRITY_MANIFEST_VERIFY_COUNT_H
#define INTEGRITY_MANIFEST_VERIFY_COUNT_H

#include "cli/opt.h"
#include "cli/progress.h"
#include "codec/manifest/manifest.h"
#include "integrity/manifest/verify.h"

struct check_sizes {
	const struct check_config *config;
	struct opt_operands manifests;
	const struct check_listener *listener; /* or NULL */
};

progress_count check_count; /* of a struct check_sizes */

/* How the lines of a manifest are read, by the options and its name. */
struct manifest_reader check_reader(const struct check_config *config, const char *manifest);

#endif
