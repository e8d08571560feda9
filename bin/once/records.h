/*
 * once status, show, list and forget: what is known of keys.
 */
#ifndef ONCE_RECORDS_H
#define ONCE_RECORDS_H

#include "cli/opt.h"
#include "run.h"

struct forget_config {
	struct once_options common; /* must be first */
	const char *where; /* HOST:PID of the only run that may be forgotten; NULL: any run */
};

enum exit_code status_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code show_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code list_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code forget_run(const void *config, struct opt_operands operands, struct out *out);

#endif
