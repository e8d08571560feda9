/*
 * Writes metrics in the Prometheus text exposition format, version 0.0.4.
 *
 *	struct metrics_writer w = { .out = &body, .tool = "rpc" };
 *
 *	metrics_gauge(&w, "running", "Commands that are running.", 3);
 *
 * Each name is prefixed with the tool's name and an underscore. The caller chooses names that use
 * base units, and ends the name of a counter in _total. Names and help texts are not escaped. If
 * the output does not fit, buf_error reports it.
 */
#ifndef DAEMON_METRICS_H
#define DAEMON_METRICS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

#define METRICS_CONTENT_TYPE "text/plain; version=0.0.4; charset=utf-8"

enum metrics_type {
	METRICS_COUNTER,
	METRICS_GAUGE,
	METRICS_HISTOGRAM
};

struct metrics_writer {
	struct buf *out;
	const char *tool;
	const char *name; /* private: the metric that metrics_begin started */
};

struct metrics_label {
	const char *name, *value;
};

/* Write a metric that has a single sample without labels. */
void metrics_gauge(struct metrics_writer *w, const char *name, const char *help, uint64_t value);
void metrics_counter(struct metrics_writer *w, const char *name, const char *help, uint64_t value);

/* Start a metric with any number of samples. name must stay valid until the last is written. */
void metrics_begin(struct metrics_writer *w, const char *name, enum metrics_type type,
		   const char *help);

/* Write a sample of the current counter or gauge. Label values are escaped. */
void metrics_sample(const struct metrics_writer *w, const struct metrics_label *labels,
		    size_t label_count, uint64_t value);

/*
 * Write the samples of the current histogram, converting milliseconds to seconds. bounds_ms holds
 * the ascending upper bounds of the buckets. counts holds bound_count + 1 counts, which are not
 * cumulative; the last is for values above all bounds. sum_ms is the sum of all observed values.
 */
void metrics_durations(const struct metrics_writer *w, const uint64_t *bounds_ms,
		       size_t bound_count, const uint64_t *counts, uint64_t sum_ms);

#endif
