/*
 * The verb "lincheck check", which reads a history and reports whether it is linearizable.
 */
#ifndef LINCHECK_CHECK_H
#define LINCHECK_CHECK_H

#include <stdint.h>

#include "cli/opt.h"

struct lincheck_config {
	int model; /* enum history_model */
	int format; /* enum history_event_format */
	const char *initial; /* NULL for the model's default */
	uint64_t timeout_ms; /* 0 for no timeout */
	uint64_t memory_max;
	uint64_t jobs; /* 0 for one per processor */
	const char *svg; /* path of the drawing, or NULL */
	int is_json;
};

opt_run check_run;

#endif
