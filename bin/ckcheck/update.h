/*
 * `update`: a manifest follows its files. Only those that were written since are read.
 */
#ifndef CKCHECK_UPDATE_H
#define CKCHECK_UPDATE_H

#include "cli/opt.h"
#include "integrity/manifest/verify.h"

struct update_config {
	struct check_config check; /* first: its options are rows of the same form */
	int is_deleting; /* lines of files that are gone */
	struct opt_texts accepted; /* files and directories whose changes are all deliberate */
	const char *state; /* NULL: beside the manifest */
};

opt_run update_run;

#endif
