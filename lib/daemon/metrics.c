/*
 * The format is specified at prometheus.io/docs/instrumenting/exposition_formats.
 */
#include "daemon/metrics.h"

#include <inttypes.h>

#include "base/banned.h"

void metrics_begin(struct metrics_writer *w, const char *name, enum metrics_type type,
		   const char *help)
{
	static const char *const types[] = { [METRICS_COUNTER] = "counter",
					     [METRICS_GAUGE] = "gauge",
					     [METRICS_HISTOGRAM] = "histogram" };

	w->name = name;
	buf_addf(w->out, "# HELP %s_%s %s\n", w->tool, name, help);
	buf_addf(w->out, "# TYPE %s_%s %s\n", w->tool, name, types[type]);
}

static void add_label(struct buf *out, const struct metrics_label *label)
{
	buf_addf(out, "%s=\"", label->name);
	for (const char *c = label->value; *c != '\0'; c++) {
		if (*c == '"' || *c == '\\' || *c == '\n')
			buf_add_char(out, '\\');
		buf_add_char(out, *c == '\n' ? 'n' : *c);
	}
	buf_add_char(out, '"');
}

void metrics_sample(const struct metrics_writer *w, const struct metrics_label *labels,
		    size_t label_count, uint64_t value)
{
	buf_addf(w->out, "%s_%s", w->tool, w->name);
	for (size_t i = 0; i < label_count; i++) {
		buf_add_char(w->out, i == 0 ? '{' : ',');
		add_label(w->out, &labels[i]);
	}
	buf_addf(w->out, "%s %" PRIu64 "\n", label_count > 0 ? "}" : "", value);
}

void metrics_gauge(struct metrics_writer *w, const char *name, const char *help, uint64_t value)
{
	metrics_begin(w, name, METRICS_GAUGE, help);
	metrics_sample(w, NULL, 0, value);
}

void metrics_counter(struct metrics_writer *w, const char *name, const char *help, uint64_t value)
{
	metrics_begin(w, name, METRICS_COUNTER, help);
	metrics_sample(w, NULL, 0, value);
}

void metrics_durations(const struct metrics_writer *w, const uint64_t *bounds_ms,
		       size_t bound_count, const uint64_t *counts, uint64_t sum_ms)
{
	uint64_t total = 0;

	for (size_t i = 0; i < bound_count; i++) {
		total += counts[i];
		buf_addf(w->out, "%s_%s_bucket{le=\"%.15g\"} %" PRIu64 "\n", w->tool, w->name,
			 (double)bounds_ms[i] / 1000, total);
	}
	total += counts[bound_count];
	buf_addf(w->out, "%s_%s_bucket{le=\"+Inf\"} %" PRIu64 "\n", w->tool, w->name, total);
	buf_addf(w->out, "%s_%s_sum %.15g\n", w->tool, w->name, (double)sum_ms / 1000);
	buf_addf(w->out, "%s_%s_count %" PRIu64 "\n", w->tool, w->name, total);
}
