/*
 * Formats the status of an archive as text, JSON, metrics or a Nagios result.
 *
 * One table of fields drives the text, the JSON and the metrics, so they cannot disagree.
 */
#include "bin/ckcheck/status/status_write.h"

#include "base/num.h"
#include "cli/row.h"
#include "daemon/metrics.h"
#include "bin/ckcheck/lines/line_verdict.h"

#include "base/banned.h"

enum field_kind {
	FIELD_GAUGE,
	FIELD_COUNTER,
	FIELD_TIME, /* seconds since the epoch; 0 is never */
	FIELD_RATIO /* a percentage in text and JSON */
};

struct field {
	const char *name;
	const char *metric, *help;
	enum field_kind kind;
	uint64_t number;
	double ratio;
};

enum {
	FIELDS_MAX = 24,
	METRICS_BYTES_MAX = 1 << 20
};

/* The fields in order, ended by one without a name. */
struct fields {
	struct field items[FIELDS_MAX];
};

static const char *const health_names[] = { "ok", "warning", "critical", "unknown" };

/* The names of the conditions whose files are listed. */
static const char *const failure_names[CONDITION_COUNT + 1] = {
	[CONDITION_CORRUPT] = "corrupt",
	[CONDITION_DOUBTFUL] = "doubtful",
	[CONDITION_UNREADABLE] = "unreadable",
};

/*
 * Return the table of all status fields. Each entry has the name for text and JSON, the name and
 * help text of the metric, the kind, and then the value as a number or else as a ratio.
 */
static struct fields fields_of(const struct archive_status *s)
{
	const struct archive_history *h = &s->lines->history;
	const struct recovery_summary *r = &s->recovery;

	/* clang-format off */
	return (struct fields){ {
		{ "files", "files", "Files in the manifest.", FIELD_GAUGE, s->files, 0 },
		{ "bytes", "size_bytes", "Total size of the files.", FIELD_GAUGE, s->bytes, 0 },
		{ "corrupt_files", "corrupt_files", "Corrupt files that have not been repaired.",
		  FIELD_GAUGE, s->conditions[CONDITION_CORRUPT], 0 },
		{ "doubtful_files", "doubtful_files", "Files that are either corrupt or edited.",
		  FIELD_GAUGE, s->conditions[CONDITION_DOUBTFUL], 0 },
		{ "unreadable_files", "unreadable_files", "Files that could not be read.",
		  FIELD_GAUGE, s->conditions[CONDITION_UNREADABLE], 0 },
		{ "missing_files", "missing_files", "Listed files that were not found.",
		  FIELD_GAUGE, s->conditions[CONDITION_MISSING], 0 },
		{ "edited_files", "edited_files", "Edits that update has yet to record.",
		  FIELD_GAUGE, s->conditions[CONDITION_EDITED], 0 },
		{ "never_verified_files", "never_verified_files",
		  "Files without a recorded verification.",
		  FIELD_GAUGE, s->never_verified_files, 0 },
		{ "oldest_verification", "oldest_verification_timestamp_seconds",
		  "When the least recently verified file was verified.",
		  FIELD_TIME, s->oldest_verified_s, 0 },
		{ "verified_30_days_percent", "recently_verified_ratio",
		  "Share of the bytes that were verified in the last 30 days.",
		  FIELD_RATIO, 0, s->recent_ratio },
		{ "unprotected_files", "unprotected_files", "Files that are in no recovery set.",
		  FIELD_GAUGE, r->unprotected_files, 0 },
		{ "redundancy_left_percent", "redundancy_left_ratio",
		  "The least redundancy that any protected file has left.",
		  FIELD_RATIO, 0, r->redundancy_left / 100 },
		{ "sets", "recovery_sets", "Recovery sets.", FIELD_GAUGE, r->sets, 0 },
		{ "damaged_sets", "damaged_recovery_sets", "Recovery sets that are damaged.",
		  FIELD_GAUGE, r->damaged_sets, 0 },
		{ "recovery_bytes", "recovery_size_bytes", "Total size of the recovery sets.",
		  FIELD_GAUGE, r->recovery_bytes, 0 },
		{ "last_update", "last_update_timestamp_seconds", "When update last finished.",
		  FIELD_TIME, h->updated_s, 0 },
		{ "last_scrub", "last_scrub_timestamp_seconds", "When scrub last finished.",
		  FIELD_TIME, h->scrubbed_s, 0 },
		{ "last_repair", "last_repair_timestamp_seconds",
		  "When a file or a recovery set was last repaired.",
		  FIELD_TIME, h->repaired_s, 0 },
		{ "repaired_files", "repaired_files_total", "Files that have been repaired.",
		  FIELD_COUNTER, h->repaired_files, 0 },
		{ "repaired_sets", "repaired_recovery_sets_total",
		  "Damaged recovery sets that have been rewritten.",
		  FIELD_COUNTER, h->repaired_sets, 0 },
	} };
	/* clang-format on */
}

static void add_field(struct row *row, const char *name, const struct field *f)
{
	if (f->kind == FIELD_RATIO)
		row_decimal(row, name, 100 * f->ratio);
	else if (f->kind != FIELD_TIME)
		row_number(row, name, f->number);
	else
		row_time(row, name, f->number);
}

/* Return whether a failure has kept the last update from recording the rename of this file. */
static bool is_waiting(const struct manifest_edit *edit, size_t index)
{
	const enum file_condition condition = archive_status_condition(edit, index);

	return (condition == CONDITION_EDITED || condition == CONDITION_MISSING) &&
	       (edit->items[index].marks & MARK_WAITING) != 0;
}

/* Return the condition with which status lists this line's file, or NULL if it is not listed. */
static const char *listed_condition(const struct manifest_edit *edit, size_t index)
{
	if (archive_status_is_removed(edit, index))
		return "missing";
	if (is_waiting(edit, index))
		return "waiting";
	return failure_names[archive_status_condition(edit, index)];
}

static void add_failure(struct row *row, const struct manifest_edit *edit, size_t index)
{
	row_text(row, "condition", span_str(listed_condition(edit, index)));
	row_text(row, "path", span_str(edit->items[index].name));
	row_time(row, "last_verified", line_verdict_worst(edit, &edit->items[index])->verified_s);
}

void status_write_text(const struct archive_status *s, struct out *out)
{
	const struct fields fields = fields_of(s);
	struct row row;

	row_open(&row, out, ROW_TABLE);
	row_text(&row, "field", span_str("health"));
	row_text(&row, "value", span_str(health_names[s->level]));
	row_close(&row);
	for (const struct field *f = fields.items; f->name != NULL; f++) {
		row_open(&row, out, ROW_TABLE);
		row_text(&row, "field", span_str(f->name));
		add_field(&row, "value", f);
		row_close(&row);
	}
	for (size_t i = 0; i < s->lines->count; i++) {
		if (listed_condition(s->lines, i) == NULL)
			continue;
		row_open(&row, out, ROW_TABLE);
		add_failure(&row, s->lines, i);
		row_close(&row);
	}
}

void status_write_json(const struct archive_status *s, struct out *out)
{
	const struct fields fields = fields_of(s);
	struct json_write *j;
	struct row row;

	row_open(&row, out, ROW_JSON);
	j = row_json(&row);
	row_text(&row, "health", span_str(health_names[s->level]));
	for (const struct field *f = fields.items; f->name != NULL; f++)
		add_field(&row, f->name, f);
	json_begin_array(j, "problems");
	for (size_t i = 0; i < s->problem_count; i++) {
		json_begin_object(j, NULL);
		row_text(&row, "problem", span_str(s->problems[i].text));
		row_text(&row, "hint", span_str(s->problems[i].hint));
		json_end_object(j);
	}
	json_end_array(j);
	json_begin_array(j, "failures");
	for (size_t i = 0; i < s->lines->count; i++) {
		if (listed_condition(s->lines, i) == NULL)
			continue;
		json_begin_object(j, NULL);
		add_failure(&row, s->lines, i);
		json_end_object(j);
	}
	json_end_array(j);
	row_close(&row);
}

void status_write_metrics(const struct archive_status *s, enum nagios level,
			  const struct manifest_edit *edit, struct out *out)
{
	const struct metrics_label labels[] = { { .name = "manifest", .value = edit->path },
						{ .name = "state", .value = edit->state } };
	const size_t label_count = sizeof(labels) / sizeof(labels[0]);
	struct buf text = BUF_INIT(METRICS_BYTES_MAX);
	struct metrics_writer w = { .out = &text, .tool = "ckcheck" };
	struct fields fields = { .items[0].name = NULL };

	if (s != NULL)
		fields = fields_of(s);
	metrics_begin(&w, "health", METRICS_GAUGE, "0 ok, 1 warning, 2 critical, 3 unknown.");
	metrics_sample(&w, labels, label_count, level);
	for (const struct field *f = fields.items; f->name != NULL; f++) {
		metrics_begin(&w, f->metric,
			      f->kind == FIELD_COUNTER ? METRICS_COUNTER : METRICS_GAUGE, f->help);
		if (f->kind == FIELD_RATIO)
			metrics_sample_ratio(&w, labels, label_count, f->ratio);
		else
			metrics_sample(&w, labels, label_count, f->number);
	}
	out_add(out, buf_span(&text));
	buf_release(&text);
}

void status_write_nagios(const struct archive_status *s, struct out *out)
{
	const struct fields fields = fields_of(s);
	struct buf line = BUF_INIT(METRICS_BYTES_MAX);

	buf_addf(&line, "CKCHECK %s - ", nagios_name(s->level));
	for (size_t i = 0; i < s->problem_count; i++)
		buf_addf(&line, "%s%s", s->problems[i].text,
			 i + 1 < s->problem_count ? ", " : "; ");
	buf_addf(&line, "%llu file%s, %.1f%% verified in %d days, %.1f%% redundancy left |",
		 (unsigned long long)s->files, num_plural(s->files), 100 * s->recent_ratio,
		 STATUS_RECENT_DAYS, s->recovery.redundancy_left);
	/* The performance data follows the bar. It omits times, and marks counters with "c". */
	for (const struct field *f = fields.items; f->name != NULL; f++)
		if (f->kind == FIELD_RATIO)
			buf_addf(&line, " %s=%.3f%%", f->name, 100 * f->ratio);
		else if (f->kind != FIELD_TIME)
			buf_addf(&line, " %s=%llu%s", f->name, (unsigned long long)f->number,
				 f->kind == FIELD_COUNTER ? "c" : "");
	buf_add_char(&line, '\n');
	out_add(out, buf_span(&line));
	buf_release(&line);
}

void status_write_nagios_error(enum nagios level, const char *error, struct out *out)
{
	out_add(out, SPAN_LITERAL("CKCHECK "));
	out_add(out, span_str(nagios_name(level)));
	out_add(out, SPAN_LITERAL(" - "));
	/* A bar would start the performance data, and a newline would end the status. */
	for (const char *c = error; *c != '\0'; c++)
		out_char(out, *c == '|' || (unsigned char)*c < ' ' ? (char)'?' : *c);
	out_char(out, '\n');
}

void status_write_sets(const struct recovery *r, bool is_json, struct out *out)
{
	for (size_t i = 0; i < r->set_count; i++) {
		const struct recovery_set *set = &r->sets[i];
		struct span base = span_str(set->base == NULL ? "" : set->base);
		uint64_t bytes = 0;
		struct row row;

		for (size_t n = 0; n < set->member_count; n++)
			bytes += set->members[n].size;
		base.len -= base.len > 1 ? 1 : 0; /* drop the final slash, except from "/" */
		row_open(&row, out, is_json ? ROW_JSON : ROW_TABLE);
		row_text(&row, "path", span_str(set->path));
		if (set->member_count == 0) /* its list of files is unreadable */
			row_nothing(&row, "base");
		else
			row_text(&row, "base", base.len == 0 ? SPAN_LITERAL(".") : base);
		row_number(&row, "files", set->member_count);
		row_number(&row, "bytes", bytes);
		row_number(&row, "blocks", set->block_count);
		row_number(&row, "recovery_blocks", set->recovery_present);
		row_integer(&row, "blocks_left", recovery_blocks_left(r, set));
		row_close(&row);
	}
}
