/*
 * Writes metrics in the Prometheus text exposition format, version 0.0.4.
 *
 *	struct metrics_writer w = { .out = &body, .tool = "rpc" };
 *
 *	metrics_gauge(&w, "running", "Commands that are running.", 3);
 *
 * Each name is prefixed with the tool's name and an underscore, unless it is a name that other
 * software has established: one that starts with etcd_, grpc_ or process_. The caller chooses names
 * that use base units, and ends the name of a counter in _total. Names and help texts are not
 * escaped. If the output does not fit, buf_error reports it.
 */
#ifndef DAEMON_METRICS_H
#define DAEMON_METRICS_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "net/tls/tls_credentials.h"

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

enum {
	METRICS_BUCKETS = 19
};

/* A distribution of durations, with bounds from 100 microseconds to 5 minutes. Start it zeroed. */
struct metrics_histogram {
	uint64_t counts[METRICS_BUCKETS + 1]; /* private: not cumulative; the last is unbounded */
	uint64_t sum_us; /* private */
};

/* Count one duration. A histogram that several threads use needs the caller's lock. */
void metrics_observe(struct metrics_histogram *h, uint64_t duration_us);

/* Return the number of durations that have been observed. */
uint64_t metrics_histogram_count(const struct metrics_histogram *h);

/* Write a metric that has a single sample without labels. */
void metrics_gauge(struct metrics_writer *w, const char *name, const char *help, uint64_t value);
void metrics_counter(struct metrics_writer *w, const char *name, const char *help, uint64_t value);
void metrics_histogram(struct metrics_writer *w, const char *name, const char *help,
		       const struct metrics_histogram *h);

/* Start a metric with any number of samples. name must stay valid until the last is written. */
void metrics_begin(struct metrics_writer *w, const char *name, enum metrics_type type,
		   const char *help);

/* Write a sample of the current counter or gauge. Label values are escaped. */
void metrics_sample(const struct metrics_writer *w, const struct metrics_label *labels,
		    size_t label_count, uint64_t value);

/* Like metrics_sample, for a value in microseconds, which is written in seconds. */
void metrics_sample_seconds(const struct metrics_writer *w, const struct metrics_label *labels,
			    size_t label_count, uint64_t value_us);

/* Like metrics_sample, for a value that need not be an integer. It must be finite. */
void metrics_sample_ratio(const struct metrics_writer *w, const struct metrics_label *labels,
			  size_t label_count, double value);

/* Write the samples of the current histogram for one set of labels, in seconds. */
void metrics_histogram_sample(const struct metrics_writer *w, const struct metrics_label *labels,
			      size_t label_count, const struct metrics_histogram *h);

/*
 * Like metrics_histogram_sample, for a histogram with custom bounds and no labels. bounds_ms holds
 * the ascending upper bounds of the buckets. counts holds bound_count + 1 counts, which are not
 * cumulative; the last is for values above all bounds. sum_ms is the sum of all observed values.
 */
void metrics_durations(const struct metrics_writer *w, const uint64_t *bounds_ms,
		       size_t bound_count, const uint64_t *counts, uint64_t sum_ms);

/*
 * Write TOOL_tls_expiry_timestamp_seconds, with a sample for each file in use: file="cert", "ca" or
 * "crl". A daemon without TLS passes zeros, which writes the description only.
 */
void metrics_tls_expiry(struct metrics_writer *w, struct tls_expiry expiry);

/*
 * Write TOOL_tls_client_handshakes_total and TOOL_tls_client_connections, with a sample for each
 * issuer of verified client certificates. server is NULL without TLS.
 */
void metrics_tls_issuers(struct metrics_writer *w, const struct tls_credentials *server);

/* Write TOOL_plaintext_connections and TOOL_plaintext_requests_total. */
void metrics_plaintext(struct metrics_writer *w, uint64_t connections, uint64_t requests);

#endif
