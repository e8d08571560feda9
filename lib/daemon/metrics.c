/*
 * Records histograms, and writes metrics in the Prometheus text format.
 *
 * The format is specified at prometheus.io/docs/instrumenting/exposition_formats.
 */
#include "daemon/metrics.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/num.h"
#include "base/utf8.h"

#include "base/banned.h"

static const uint64_t bounds_us[METRICS_BUCKETS] = {
	100,    250,    500,     1000,    2500,    5000,     10000,    25000,    50000,    100000,
	250000, 500000, 1000000, 2500000, 5000000, 10000000, 30000000, 60000000, 300000000
};

/* The name and the labels of a sample. */
struct series {
	const char *suffix;
	const struct metrics_label *labels;
	size_t label_count;
	const char *bound; /* the value of the label "le"; or NULL */
};

void metrics_observe(struct metrics_histogram *h, uint64_t duration_us)
{
	size_t i = 0;

	while (i < METRICS_BUCKETS && duration_us > bounds_us[i])
		i++;
	h->counts[i]++;
	h->sum_us += duration_us;
}

uint64_t metrics_histogram_count(const struct metrics_histogram *h)
{
	uint64_t total = 0;

	for (size_t i = 0; i <= METRICS_BUCKETS; i++)
		total += h->counts[i];
	return total;
}

static void add_name(const struct metrics_writer *w)
{
	struct span name = span_str(w->name);

	if (!span_starts(name, SPAN_LITERAL("etcd_")) &&
	    !span_starts(name, SPAN_LITERAL("grpc_")) &&
	    !span_starts(name, SPAN_LITERAL("process_"))) {
		buf_add_str(w->out, w->tool);
		buf_add_char(w->out, '_');
	}
	buf_add(w->out, name);
}

/*
 * Append a label as name="value", and escape the value. If it is not valid UTF-8, write its bytes
 * above 0x7f as the text \xNN, because Prometheus would otherwise reject the whole scrape.
 */
static void add_label(struct buf *out, bool is_first, const char *name, const char *value)
{
	bool is_utf8 = utf8_is_valid(span_str(value));
	/* The start of the value that needs no escapes, and is copied in one piece. */
	size_t plain_size = is_utf8 ? strcspn(value, "\"\\\n") : 0;

	buf_add_char(out, is_first ? '{' : ',');
	buf_add_str(out, name);
	buf_add_str(out, "=\"");
	buf_add(out, span_of(value, plain_size));
	for (const char *c = value + plain_size; *c != '\0'; c++) {
		if (!is_utf8 && (unsigned char)*c > 0x7f) {
			buf_addf(out, "\\\\x%02x", (unsigned char)*c);
			continue;
		}
		if (*c == '"' || *c == '\\' || *c == '\n')
			buf_add_char(out, '\\');
		buf_add_char(out, *c == '\n' ? 'n' : *c);
	}
	buf_add_char(out, '"');
}

static void add_series(const struct metrics_writer *w, const struct series *s)
{
	add_name(w);
	buf_add_str(w->out, s->suffix);
	for (size_t i = 0; i < s->label_count; i++)
		add_label(w->out, i == 0, s->labels[i].name, s->labels[i].value);
	if (s->bound != NULL)
		add_label(w->out, s->label_count == 0, "le", s->bound);
	if (s->bound != NULL || s->label_count > 0)
		buf_add_char(w->out, '}');
}

static void add_count(const struct metrics_writer *w, const struct series *s, uint64_t count)
{
	add_series(w, s);
	buf_addf(w->out, " %" PRIu64 "\n", count);
}

static const char *format_seconds(uint64_t us, char text[static NUM_TEXT_BYTES])
{
	(void)snprintf(text, NUM_TEXT_BYTES, "%.15g", (double)us / 1e6);
	return text;
}

static void add_seconds(const struct metrics_writer *w, const struct series *s, uint64_t us)
{
	char text[NUM_TEXT_BYTES];

	add_series(w, s);
	buf_addf(w->out, " %s\n", format_seconds(us, text));
}

static void add_bucket(const struct metrics_writer *w, struct series s, uint64_t bound_us,
		       uint64_t total)
{
	char text[NUM_TEXT_BYTES];

	s.bound = format_seconds(bound_us, text);
	add_count(w, &s, total);
}

/* Write the samples that end a histogram: the unbounded bucket, the sum and the count. */
static void add_totals(const struct metrics_writer *w, struct series s, uint64_t sum_us,
		       uint64_t total)
{
	s.bound = "+Inf";
	add_count(w, &s, total);
	s.bound = NULL;
	s.suffix = "_sum";
	add_seconds(w, &s, sum_us);
	s.suffix = "_count";
	add_count(w, &s, total);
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

void metrics_histogram(struct metrics_writer *w, const char *name, const char *help,
		       const struct metrics_histogram *h)
{
	metrics_begin(w, name, METRICS_HISTOGRAM, help);
	metrics_histogram_sample(w, NULL, 0, h);
}

void metrics_begin(struct metrics_writer *w, const char *name, enum metrics_type type,
		   const char *help)
{
	static const char *const types[] = { [METRICS_COUNTER] = "counter",
					     [METRICS_GAUGE] = "gauge",
					     [METRICS_HISTOGRAM] = "histogram" };

	w->name = name;
	buf_add_str(w->out, "# HELP ");
	add_name(w);
	buf_addf(w->out, " %s\n# TYPE ", help);
	add_name(w);
	buf_addf(w->out, " %s\n", types[type]);
}

void metrics_sample(const struct metrics_writer *w, const struct metrics_label *labels,
		    size_t label_count, uint64_t value)
{
	add_count(w, &(struct series){ "", labels, label_count, NULL }, value);
}

void metrics_sample_seconds(const struct metrics_writer *w, const struct metrics_label *labels,
			    size_t label_count, uint64_t value_us)
{
	add_seconds(w, &(struct series){ "", labels, label_count, NULL }, value_us);
}

void metrics_sample_ratio(const struct metrics_writer *w, const struct metrics_label *labels,
			  size_t label_count, double value)
{
	const struct series s = { .suffix = "", .labels = labels, .label_count = label_count };

	add_series(w, &s);
	buf_addf(w->out, " %.6g\n", value);
}

void metrics_histogram_sample(const struct metrics_writer *w, const struct metrics_label *labels,
			      size_t label_count, const struct metrics_histogram *h)
{
	struct series buckets = { "_bucket", labels, label_count, NULL };
	uint64_t total = 0;

	for (size_t i = 0; i < METRICS_BUCKETS; i++) {
		total += h->counts[i];
		add_bucket(w, buckets, bounds_us[i], total);
	}
	add_totals(w, buckets, h->sum_us, total + h->counts[METRICS_BUCKETS]);
}

void metrics_durations(const struct metrics_writer *w, const uint64_t *bounds_ms,
		       size_t bound_count, const uint64_t *counts, uint64_t sum_ms)
{
	struct series buckets = { .suffix = "_bucket" };
	uint64_t total = 0;

	for (size_t i = 0; i < bound_count; i++) {
		total += counts[i];
		add_bucket(w, buckets, bounds_ms[i] * 1000, total);
	}
	add_totals(w, buckets, sum_ms * 1000, total + counts[bound_count]);
}

static void add_expiry(const struct metrics_writer *w, const char *file, uint64_t expiry_s)
{
	if (expiry_s != 0)
		metrics_sample(w, &(struct metrics_label){ "file", file }, 1, expiry_s);
}

void metrics_tls_expiry(struct metrics_writer *w, struct tls_expiry expiry)
{
	metrics_begin(w, "tls_expiry_timestamp_seconds", METRICS_GAUGE,
		      "Time at which the certificate, the CA or the revocation list expires.");
	add_expiry(w, "cert", expiry.cert_s);
	add_expiry(w, "ca", expiry.ca_s);
	add_expiry(w, "crl", expiry.crl_s);
}

void metrics_tls_issuers(struct metrics_writer *w, const struct tls_credentials *server)
{
	const struct tls_issuers *issuers = server == NULL ? NULL : tls_credentials_issuers(server);
	size_t count = issuers == NULL ? 0 : issuers->count;

	metrics_begin(w, "tls_client_handshakes_total", METRICS_COUNTER,
		      "Handshakes with a verified client certificate, by its issuer.");
	for (size_t i = 0; i < count; i++)
		metrics_sample(w, &(struct metrics_label){ "issuer", issuers->all[i].name }, 1,
			       issuers->all[i].handshakes);
	metrics_begin(w, "tls_client_connections", METRICS_GAUGE,
		      "Open connections with a verified client certificate, by its issuer.");
	for (size_t i = 0; i < count; i++)
		metrics_sample(w, &(struct metrics_label){ "issuer", issuers->all[i].name }, 1,
			       issuers->all[i].sessions);
}

void metrics_plaintext(struct metrics_writer *w, uint64_t connections, uint64_t requests)
{
	metrics_gauge(w, "plaintext_connections",
		      "Open connections of clients that do not use TLS.", connections);
	metrics_counter(w, "plaintext_requests_total", "Requests that were accepted without TLS.",
			requests);
}
