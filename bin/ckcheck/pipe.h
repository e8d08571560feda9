/*
 * ckcheck pipe: standard input is passed on when all of it is what it should be.
 */
#ifndef CKCHECK_PIPE_H
#define CKCHECK_PIPE_H

#include "cli/opt.h"

struct pipe_config {
	const char *manifest;
	const char *hmac; /* file with the key of the manifest, or NULL */
	int alg; /* -1: as the digest looks */
	int progress; /* enum progress_mode */
};

opt_run pipe_run;

#endif
