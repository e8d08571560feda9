/*
 * once status, show, list and forget: inspect and delete stored records.
 */
#ifndef ONCE_RECORDS_H
#define ONCE_RECORDS_H

#include "cli/opt.h"
#include "run.h"

struct forget_config {
	struct once_options common; /* must be first */
	const char *where; /* HOST:PID of the only run that may be forgotten; NULL: any run */
};

/*
 * Run the respective verb (see opt_run). config is a struct forget_config for forget_run, and a
 * struct once_options for the others.
 *
 * status, show and forget return EXIT_NO if the key has no record. show also returns EXIT_NO if the
 * record has no result. forget returns EXIT_NO if `where` does not match or the record changed
 * concurrently, and EXIT_RETRY if the command is still running.
 */
enum exit_code status_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code show_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code list_run(const void *config, struct opt_operands operands, struct out *out);
enum exit_code forget_run(const void *config, struct opt_operands operands, struct out *out);

#endif
