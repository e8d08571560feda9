/*
 * once gc: delete old results.
 */
#ifndef ONCE_GC_H
#define ONCE_GC_H

#include "cli/opt.h"
#include "run.h"

struct gc_config {
	struct once_options common;
	uint64_t older_ms; /* minimum age of the records to delete */
	int takes_crashed; /* also delete the records of crashed runs */
};

/*
 * Delete the old records whose keys start with the operand, if any, and print each deleted key.
 * Records of running commands are kept. config is a struct gc_config; see opt_run.
 */
enum exit_code gc_run(const void *config, struct opt_operands operands, struct out *out);

#endif
