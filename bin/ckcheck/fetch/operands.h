/*
 * Interprets the command-line operands of `ckcheck fetch`. They are either a manifest followed by
 * the mirrors and directories to fetch from, or, with --expect, the URLs of a single file.
 */
#ifndef CKCHECK_FETCH_OPERANDS_H
#define CKCHECK_FETCH_OPERANDS_H

#include "bin/ckcheck/fetch/fetch.h"
#include "bin/ckcheck/fetch/plan.h"

/* Return EXIT_YES if the operands (at least one) suit the options; otherwise log the reason. */
enum exit_code operands_check(const struct fetch_config *config, struct opt_operands operands);

/*
 * Read config->header_file, if any, into tls->headers. Return EXIT_USAGE if the URL operands differ
 * in origin or contain credentials. Errors are logged.
 */
enum exit_code operands_read_headers(const struct fetch_config *config,
				     struct opt_operands operands, struct download_tls *tls);

/* Fill a zeroed plan as plan_load does, and leave only the sources in *operands. */
enum exit_code operands_plan(const struct fetch_config *config, struct opt_operands *operands,
			     const struct download_tls *tls, struct plan *plan);

#endif
