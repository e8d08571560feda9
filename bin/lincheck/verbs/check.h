/*
 * The verb "lincheck check", which reads a history and reports whether it is linearizable.
 */
#ifndef LINCHECK_VERBS_CHECK_H
#define LINCHECK_VERBS_CHECK_H

#include <stdint.h>

#include "cli/opt.h"

struct lincheck_config {
	int model; /* enum history_model */
	int format; /* enum history_event_format */
	const char *initial; /* initial value of each key; NULL for the model's default */
	uint64_t timeout_ms; /* for the whole run, counted from before loading; 0: none */
	uint64_t memory_max; /* bytes for the search, divided evenly among the threads */
	uint64_t jobs; /* threads, each checking one key at a time; 0: one per processor */
	const char *svg; /* path of the drawing, or NULL */
	int is_json;
};

/*
 * Check the history in the operand, or on standard input, with a struct lincheck_config. Return
 * EXIT_YES if it is linearizable, EXIT_NO if any key is not, or else EXIT_DEADLINE if the search
 * for a key ran out of time or memory. Other statuses are errors, which are logged.
 */
opt_run check_run;

#endif
