/*
 * `scrub`: a part of a manifest's files is checked each time, those first that were read longest
 * ago.
 */
#ifndef CKCHECK_SCRUB_H
#define CKCHECK_SCRUB_H

#include "cli/opt.h"
#include "integrity/manifest/verify.h"

struct scrub_config {
	struct check_config check; /* first: its options are rows of the same form */
	const char *budget; /* 5%, 20G or 2h; NULL: all files */
	const char *state; /* NULL: beside the manifest */
};

opt_run scrub_run;

/* Why this is no budget; NULL: it is one. */
const char *scrub_budget_fault(const char *text);

#endif
