/*
 * A drawing of failure detectors as SVG: the time between their mistakes against that in which they
 * see a failure. The file appears whole or not at all.
 */
#ifndef BENCH_DETECTORS_CURVES_H
#define BENCH_DETECTORS_CURVES_H

#include "base/exit.h"
#include "quality.h"

/* A detector with a setting, and what was measured. */
struct trial {
	struct candidate_rule rule;
	struct quality_result result;
};

enum {
	CURVES_NAME_BYTES = 64,
	CURVES_MAX = 16 /* in a drawing */
};

/* As candidate_parse reads it: "nfde:1500ms". Returns text. */
const char *curves_name(const struct candidate_rule *rule, char text[static CURVES_NAME_BYTES]);

/* `count` curves with `size` trials each, one behind the other. An error is told. */
enum exit_code curves_draw(const char *path, const struct trial *trials, size_t count, size_t size);

#endif
