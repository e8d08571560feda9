/*
 * Writes the English one-line summary and the longer text of an alert notification.
 *
 * If a notification has few incidents, the text describes them in full. Otherwise it lists the
 * first incidents with one line each, and counts the rest. Both the summary and the text begin with
 * the most important incident.
 */
#include "bin/hbmon/notify/wording.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/printable.h"
#include "base/url.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	DRAFT_BYTES = 1 << 20,
	DETAILED_MAX = 3, /* incidents that are described in full */
	LISTED_MAX = 20, /* incidents that get a line each */
	NAMED_MAX = 3, /* incidents that are named in the summary */
	LEAD_BYTES = 130, /* of the first of several incidents in the summary */
	COUNT_BYTES = 24, /* reserved for the count of the incidents that the summary omits */
	FOOTER_BYTES = 400 /* reserved for the count of omitted incidents and the monitor's name */
};

/* The first matching row applies. A type of SUBJECT_TYPES matches any subject. */
static const struct {
	int type;
	const char *cause, *words;
} causes[] = {
	{ SUBJECT_JOB, "gone", "its run was killed or did not finish" },
	{ SUBJECT_JOB, "missed", "it did not run on time" },
	{ SUBJECT_JOB, "hung", "it has been running for too long" },
	{ SUBJECT_MONITOR, "silent", "the other monitors do not hear from it" },
	{ SUBJECT_SENDER, "silent", "its heartbeats stopped" },
	{ SUBJECT_SENDER, "gone", "its process died" },
	{ SUBJECT_SENDER, "missed", "it is expected, but has not appeared" },
	{ SUBJECT_SENDER, "leave", "it was stopped, and has not returned" },
	{ SUBJECT_SENDER, "hung", "its host responds, but the process does not" },
	{ SUBJECT_SENDER, "degraded", "it has been marked as impaired" },
	{ SUBJECT_SENDER, "duplicate", "two processes send under this name" },
	{ SUBJECT_TYPES, "unreachable", "one of the monitors cannot reach it" },
	{ SUBJECT_TYPES, "isolated", "the monitor that misses it may be cut off from the network" },
	{ SUBJECT_TYPES, "test", "this is only a test, and nothing has failed" },
};

/* A prefix that ends with a colon is followed by a name. */
static const struct {
	const char *prefix, *words;
} blames[] = {
	{ "process", "the process" },
	{ "host", "the host" },
	{ "link:", "the network link " },
	{ "observer:", "the network of monitor " },
	{ "unknown", "unknown; the evidence is inconclusive" },
};

/* --- Pieces of text. */

static bool is_continuation(char c)
{
	return ((unsigned char)c & 0xc0) == 0x80;
}

struct span wording_head(struct span text, size_t bytes_max)
{
	size_t size = text.len < bytes_max ? text.len : bytes_max;

	while (size > 0 && size < text.len && is_continuation(text.data[size]))
		size--;
	return span_of(text.data, size);
}

struct span wording_tail(struct span text, size_t bytes_max)
{
	size_t start = text.len > bytes_max ? text.len - bytes_max : 0;

	while (start > 0 && start < text.len && is_continuation(text.data[start]))
		start++;
	return span_from(text, start);
}

static void add_name(struct buf *out, const char *name)
{
	printable_add(out, span_str(name), false);
}

/* Append text, and truncate it with an ellipsis if it has more than bytes_max. */
static void add_limited(struct buf *out, struct span text, size_t bytes_max)
{
	buf_add(out, text.len > bytes_max ? wording_head(text, bytes_max - 3) : text);
	if (text.len > bytes_max)
		buf_add_str(out, "...");
}

void wording_add_time(struct buf *out, uint64_t wall_ms)
{
	char text[CLOCK_TEXT_BYTES];

	(void)clock_text(wall_ms, text);
	buf_addf(out, "%.10s %.8s UTC", text, text + 11);
}

void wording_add_duration(struct buf *out, uint64_t started_ms, uint64_t ended_ms)
{
	uint64_t s = ended_ms > started_ms ? (ended_ms - started_ms + 500) / 1000 : 0;

	if (s >= 86400)
		buf_addf(out, "%" PRIu64 "d %" PRIu64 "h", s / 86400, s / 3600 % 24);
	else if (s >= 3600)
		buf_addf(out, "%" PRIu64 "h %" PRIu64 "m", s / 3600, s / 60 % 60);
	else if (s >= 60)
		buf_addf(out, "%" PRIu64 "m %" PRIu64 "s", s / 60, s % 60);
	else
		buf_addf(out, "%" PRIu64 "s", s);
}

/* --- One incident. */

void wording_add_clause(struct buf *out, const struct incident *incident, bool is_resolved)
{
	const char *verb = is_resolved ? "was" : "is";
	bool is_down = strcmp(incident->state, "down") == 0;

	buf_addf(out, "%s ",
		 incident->type == SUBJECT_QUORUM ? "monitor" : subject_type_names[incident->type]);
	if (incident->title != NULL) { /* commands need the name, and subjects may share a title */
		add_name(out, incident->title);
		buf_add_str(out, " (");
	}
	add_name(out, incident->name);
	if (incident->title != NULL)
		buf_add_char(out, ')');
	if (is_resolved && incident->is_retired) {
		buf_add_str(out, " is no longer monitored");
		return;
	}
	if (incident->type == SUBJECT_QUORUM)
		buf_addf(out, " %s without a quorum", verb);
	else if (is_down && incident->type == SUBJECT_JOB)
		buf_add_str(out, is_resolved ? " was failing" : " has failed");
	else if (is_down && incident->type == SUBJECT_RECEIVER)
		buf_addf(out, " %s not accepting alerts", verb);
	else if (strcmp(incident->state, "suspect") == 0)
		buf_addf(out, " %s possibly down", verb);
	else
		buf_addf(out, " %s %s", verb, incident->state);
	if (is_resolved) {
		buf_add_str(out, " for ");
		wording_add_duration(out, incident->started_ms, incident->ended_ms);
	}
}

static const char *cause_words(const struct incident *i)
{
	for (size_t k = 0; i->cause != NULL && k < ARRAY_COUNT(causes); k++)
		if ((causes[k].type == SUBJECT_TYPES || causes[k].type == (int)i->type) &&
		    strcmp(causes[k].cause, i->cause) == 0)
			return causes[k].words;
	return NULL;
}

bool wording_has_reason(const struct incident *i)
{
	return i->output.len > 0 && i->type != SUBJECT_JOB &&
	       span_find(i->output, '\n') == i->output.len;
}

void wording_add_cause(struct buf *out, const struct incident *i)
{
	const char *words = cause_words(i),
		   *cause = event_has_value(i->cause) ? i->cause : "unknown";

	if (wording_has_reason(i))
		printable_add(out, wording_head(i->output, WORDING_OUTPUT_BYTES / 2), false);
	else if (words != NULL)
		buf_add_str(out, words);
	else if (span_starts(span_str(cause), SPAN_LITERAL("exit:")))
		buf_addf(out, "it exited with status %s", cause + strlen("exit:"));
	else
		add_name(out, cause);
}

/* Append the clause, and the cause unless the incident has ended. */
static void add_statement(struct buf *out, const struct incident *i, bool is_resolved)
{
	wording_add_clause(out, i, is_resolved);
	if (!is_resolved) {
		buf_add_str(out, ": ");
		wording_add_cause(out, i);
	}
}

void wording_add_blame(struct buf *out, const char *blame)
{
	for (size_t k = 0; k < ARRAY_COUNT(blames); k++)
		if (span_starts(span_str(blame), span_str(blames[k].prefix))) {
			buf_add_str(out, blames[k].words);
			blame += strlen(blames[k].prefix);
			break;
		}
	add_name(out, blame);
}

/* Append the last lines of the output, indented so that they cannot pass for the monitor's. */
static void add_output(struct buf *out, struct span output, size_t bytes_max)
{
	struct buf text = BUF_INIT(DRAFT_BYTES), indented = BUF_INIT(DRAFT_BYTES);
	struct span rest, line;

	printable_add(&text, wording_tail(output, bytes_max), true);
	for (rest = buf_span(&text); rest.len > 0 && span_cut(&rest, '\n', &line);)
		buf_addf(&indented, "  %.*s\n", (int)line.len, line.data);
	rest = wording_tail(buf_span(&indented), bytes_max);
	buf_add_str(out, rest.len < indented.size ? "End of the output:\n  ..." : "Output:\n");
	buf_add(out, rest);
	buf_release(&indented);
	buf_release(&text);
}

void wording_add_parameter(struct buf *out, enum subject_type type, const char *name)
{
	buf_addf(out, "%s=", subject_type_names[type]);
	url_encode(span_str(name), "-._", out);
}

void wording_add_link(struct buf *out, const char *prefix, const struct notification *n,
		      const struct incident *i)
{
	if (!event_has_value(n->page_url))
		return;
	buf_addf(out, "%s%s", prefix, n->page_url);
	if (i == NULL || n->is_test)
		return;
	buf_add_char(out, '?');
	wording_add_parameter(out, i->type, i->name);
}

static void add_label(struct buf *out, const char *label, const char *value)
{
	if (!event_has_value(value))
		return;
	buf_addf(out, "\n%s: ", label);
	add_name(out, value);
}

/* Append the lines that give the start, and the end if there is one. */
static void add_period(struct buf *out, uint64_t started_ms, uint64_t ended_ms, bool is_resolved)
{
	buf_add_str(out, is_resolved ? "\nStarted: " : "\nSince: ");
	wording_add_time(out, started_ms);
	if (is_resolved) {
		buf_add_str(out, "\nEnded: ");
		wording_add_time(out, ended_ms);
	}
}

/* Append the paragraph that describes one incident in full. */
static void add_details(struct buf *out, const struct notification *n,
			const struct incident *incident)
{
	buf_add_str(out, "The ");
	wording_add_clause(out, incident, n->is_resolved);
	buf_add_char(out, '.');
	add_period(out, incident->started_ms, incident->ended_ms, n->is_resolved);
	buf_add_str(out, "\nCause: ");
	wording_add_cause(out, incident);
	if (event_has_value(incident->blame)) {
		buf_add_str(out, "\nAt fault: ");
		wording_add_blame(out, incident->blame);
	}
	add_label(out, "Group", incident->group);
	add_label(out, "Zone", incident->zone);
	buf_addf(out, "\nIncident: %s", incident->id);
	wording_add_link(out, "\nDetails: ", n, incident);
	buf_add_char(out, '\n');
	/* Show the output of a current failure, unless it has already been given as the cause. */
	if (incident->output.len > 0 && !wording_has_reason(incident) && !n->is_resolved)
		add_output(out, incident->output, WORDING_OUTPUT_BYTES / n->incident_count);
	buf_add_char(out, '\n');
}

static void add_line(struct buf *out, const struct notification *n, const struct incident *i)
{
	struct buf line = BUF_INIT(DRAFT_BYTES);

	add_statement(&line, i, n->is_resolved);
	buf_add_str(out, "- ");
	add_limited(out, buf_span(&line), WORDING_SUMMARY_BYTES);
	buf_addf(out, " (incident %s)", i->id);
	wording_add_link(out, "\n  ", n, i);
	buf_add_char(out, '\n');
	buf_release(&line);
}

/* --- A notification. */

struct wording_totals wording_totals(const struct notification *n)
{
	struct wording_totals t = { .severity = SEVERITY_WARNING, .started_ms = UINT64_MAX };

	for (const struct incident *i = n->incidents; i < n->incidents + n->incident_count; i++) {
		if (i->severity == SEVERITY_CRITICAL)
			t.severity = SEVERITY_CRITICAL;
		if (i->started_ms < t.started_ms)
			t.started_ms = i->started_ms;
		if (i->ended_ms > t.ended_ms)
			t.ended_ms = i->ended_ms;
		t.is_retired = t.is_retired || i->is_retired;
	}
	return t;
}

/*
 * Return a rank that is lowest for the most important incident: by severity, then by state, and
 * then by type. A lost quorum explains other incidents, so its type comes first. Other failures of
 * the monitoring itself come last.
 */
static unsigned rank_of(const struct incident *i)
{
	static const unsigned type_ranks[SUBJECT_TYPES] = {
		[SUBJECT_QUORUM] = 0, [SUBJECT_SENDER] = 1,  [SUBJECT_JOB] = 1,
		[SUBJECT_PROBE] = 1,  [SUBJECT_MONITOR] = 2, [SUBJECT_RECEIVER] = 3
	};

	return (i->severity == SEVERITY_CRITICAL ? 0U : 8U) +
	       (strcmp(i->state, "down") == 0 ? 0U : 4U) + type_ranks[i->type];
}

static int compare_importance(const void *left, const void *right)
{
	const struct incident *a = left, *b = right;

	if (rank_of(a) != rank_of(b))
		return rank_of(a) < rank_of(b) ? -1 : 1;
	if (a->started_ms != b->started_ms)
		return a->started_ms < b->started_ms ? -1 : 1;
	return strcmp(a->name, b->name) != 0 ? strcmp(a->name, b->name) : strcmp(a->id, b->id);
}

/* Return a copy of the incidents, most important first. The caller frees it. */
static struct incident *sort_incidents(const struct notification *n)
{
	struct incident *sorted = mem_zalloc(n->incident_count, sizeof(sorted[0]));

	memcpy(sorted, n->incidents, n->incident_count * sizeof(sorted[0]));
	qsort(sorted, n->incident_count, sizeof(sorted[0]), compare_importance);
	return sorted;
}

static const char *heading_of(const struct notification *n)
{
	if (n->is_resolved)
		return wording_totals(n).is_retired ? "CLOSED" : "RESOLVED";
	return wording_totals(n).severity == SEVERITY_CRITICAL ? "CRITICAL" : "WARNING";
}

/* Append the first incident with its cause, then as many others as fit, and count the rest. */
static void summarize_incidents(struct buf *line, const struct notification *n,
				const struct incident *sorted)
{
	struct buf part = BUF_INIT(DRAFT_BYTES);
	size_t shown = 1;

	add_statement(&part, sorted, n->is_resolved);
	add_limited(line, buf_span(&part),
		    n->incident_count == 1 ? WORDING_SUMMARY_BYTES : LEAD_BYTES);
	for (; shown < n->incident_count && shown < NAMED_MAX; shown++) {
		/* Leave room for "; and N more", unless this is the last incident. */
		size_t reserved = shown + 1 < n->incident_count ? COUNT_BYTES : 0;

		buf_reset(&part);
		buf_add_str(&part, "; ");
		wording_add_clause(&part, &sorted[shown], n->is_resolved);
		if (line->size + part.size + reserved > WORDING_SUMMARY_BYTES)
			break;
		buf_add(line, buf_span(&part));
	}
	if (shown < n->incident_count)
		buf_addf(line, "; and %zu more", n->incident_count - shown);
	buf_release(&part);
}

void wording_add_summary(struct buf *out, const struct notification *n)
{
	struct buf line = BUF_INIT(DRAFT_BYTES);
	struct incident *sorted = sort_incidents(n);

	buf_addf(&line, "%s%s%s: ", n->is_test ? "TEST " : "",
		 n->reminder > 0 && !n->is_resolved ? "STILL " : "", heading_of(n));
	summarize_incidents(&line, n, sorted);
	add_limited(out, buf_span(&line), WORDING_SUMMARY_BYTES);
	mem_free(sorted);
	buf_release(&line);
}

static void add_introduction(struct buf *out, const struct notification *n)
{
	struct wording_totals t = wording_totals(n);

	buf_addf(out, "This message is about %zu incidents%s.", n->incident_count,
		 n->is_resolved ? " that have ended" : "");
	add_period(out, t.started_ms, t.ended_ms, n->is_resolved);
	buf_add_str(out, "\n\n");
}

void wording_add_text(struct buf *out, const struct notification *n)
{
	struct buf text = BUF_INIT(DRAFT_BYTES), entry = BUF_INIT(DRAFT_BYTES);
	bool is_detailed = n->incident_count <= DETAILED_MAX;
	struct incident *sorted = sort_incidents(n);
	size_t shown = 0;

	if (n->incident_count > 1)
		add_introduction(&text, n);
	for (; shown < n->incident_count && shown < LISTED_MAX; shown++) {
		buf_reset(&entry);
		/* Describe a few incidents in full, and many with one line each. */
		if (is_detailed)
			add_details(&entry, n, &sorted[shown]);
		else
			add_line(&entry, n, &sorted[shown]);
		/* Always show the first incident, and the others only if the footer still fits. */
		if (shown > 0 && text.size + entry.size > WORDING_TEXT_BYTES - FOOTER_BYTES)
			break;
		buf_add(&text, buf_span(&entry));
	}
	if (shown < n->incident_count)
		buf_addf(&text, "- and %zu more; see hbmon status\n", n->incident_count - shown);
	/* End a list with an empty line. A full description already ends with one. */
	if (shown < n->incident_count || !is_detailed)
		buf_add_char(&text, '\n');
	buf_add_str(&text, "Reported by the monitor ");
	add_name(&text, n->monitor);
	buf_add_str(&text, ".\n");
	add_limited(out, buf_span(&text), WORDING_TEXT_BYTES);
	mem_free(sorted);
	buf_release(&entry);
	buf_release(&text);
}
