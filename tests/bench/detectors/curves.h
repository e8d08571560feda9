/*
 * Plots failure detectors as SVG: the time between false suspicions against the detection time.
 */
#ifndef BENCH_DETECTORS_CURVES_H
#define BENCH_DETECTORS_CURVES_H

#include "base/exit.h"
#include "quality.h"

/* A detector with one setting, and its measured quality. */
struct trial {
	struct candidate_rule rule;
	struct quality_result result;
};

enum {
	CURVES_NAME_BYTES = 64,
	CURVES_MAX = 16 /* curves per plot */
};

/* Format rule into text as candidate_parse() reads it, such as "nfde:1500ms", and return text. */
const char *curves_name(const struct candidate_rule *rule, char text[static CURVES_NAME_BYTES]);

/*
 * Plot count curves and write the file to path atomically. trials holds size consecutive trials for
 * each curve. On failure, log an error and return the exit status.
 */
enum exit_code curves_draw(const char *path, const struct trial *trials, size_t count, size_t size);

#endif
