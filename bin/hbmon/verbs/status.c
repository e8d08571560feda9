/*
 * `hbmon status` asks a monitor on this host for the state of its senders, jobs and probes, and
 * prints the result.
 */
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "base/printable.h"
#include "cli/nagios.h"
#include "cli/row.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/control/status_line.h"
#include "bin/hbmon/event/health.h"
#include "bin/hbmon/event/subject_labels.h"
#include "bin/hbmon/status/status_columns.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

enum {
	NAMES_MAX = 64,
	ALWAYS_SHOWN = 4,
	NAMES_BYTES = 200 /* space for the names of unhealthy subjects in the Nagios summary */
};

struct status_config {
	struct control_target monitor;
	int is_json, is_plugin;
};

static struct status_config config;

static const struct opt options[] = {
	CONTROL_OPTIONS(status_config),
	OPT_FLAG("exit-code", 0, status_config, is_plugin,
		 "print a summary and exit like a Nagios plugin", .conflicts = "json"),
	OPT_JSON(status_config),
	{ .name = NULL },
};

/* The order of the counts in the Nagios summary. The first ALWAYS_SHOWN are shown even if 0. */
static const enum health summary_order[HEALTH_COUNT] = {
	HEALTH_UP,       HEALTH_SUSPECT,      HEALTH_DOWN,        HEALTH_LEFT,
	HEALTH_DEGRADED, HEALTH_ACKNOWLEDGED, HEALTH_MAINTENANCE, HEALTH_UNKNOWN,
};

/* Totals for the selected subjects. */
struct summary {
	size_t monitored_count, counts[HEALTH_COUNT];
	enum nagios level;
	struct buf names; /* names of the subjects whose level is not OK */
	bool has_selectors; /* the operands select the subjects */
	bool is_truncated; /* some names did not fit */
};

/*
 * Return whether a subject shows that something is being monitored. One that has left does not.
 * Neither does a healthy monitor, unless the user has selected it: monitors that have nothing to
 * monitor are not a success.
 */
static bool is_monitored(const struct summary *s, const struct status_line *line,
			 enum health health, enum nagios level)
{
	if (health == HEALTH_LEFT)
		return false;
	if (s->has_selectors || level != NAGIOS_OK)
		return true;
	return !span_equal(line->field[STATUS_TYPE], span_str(subject_type_names[SUBJECT_MONITOR]));
}

/* Count a subject in the Nagios summary, and list its name there if its level is not OK. */
static void add_to_summary(struct summary *s, const struct status_line *line)
{
	struct span name = line->field[STATUS_NAME];
	enum health health = health_parse(line->field[STATUS_HEALTH]);
	bool is_warning = span_equal(line->field[STATUS_SEVERITY],
				     span_str(severity_names[SEVERITY_WARNING]));
	enum nagios level = health_level(health, is_warning ? SEVERITY_WARNING : SEVERITY_CRITICAL);

	s->monitored_count += is_monitored(s, line, health, level);
	s->counts[health]++;
	s->level = health_worse_level(s->level, level);
	if (level == NAGIOS_OK)
		return;
	/*
	 * A name needs up to two more bytes for its separator. Once one does not fit, list no more.
	 */
	s->is_truncated = s->is_truncated || name.len + 2 > buf_left(&s->names);
	if (s->is_truncated)
		return;
	buf_add_str(&s->names, s->names.size == 0 ? ": " : " ");
	/* In the output of a Nagios plugin, a "|" would introduce the performance data. */
	for (size_t i = 0; i < name.len; i++)
		buf_add_char(&s->names, name.data[i] == '|' ? '?' : (char)name.data[i]);
}

static void print_number(struct row *row, const char *name, struct span text)
{
	uint64_t number;

	if (num_parse(text, 0, UINT64_MAX, &number) == 0)
		row_number(row, name, number);
	else
		row_nothing(row, name);
}

/* Add a field of the monitor's response to row, as null, a boolean, a number or text. */
static void print_field(struct row *row, const struct status_line *line, enum status_field field)
{
	const char *name = status_field_names[field];
	struct span text = line->field[field];
	bool is_numeric = field == STATUS_SILENT_MS || field == STATUS_NUMBER;

	/* The monitor sends "-" for a missing value, but a name can really be "-". */
	if (text.len == 0 || (field != STATUS_NAME && span_equal(text, SPAN_LITERAL("-"))))
		row_nothing(row, name);
	else if (field == STATUS_ACKNOWLEDGED)
		row_boolean(row, name, span_equal(text, SPAN_LITERAL("true")));
	else if (is_numeric)
		print_number(row, name, text);
	else
		row_text(row, name, text);
}

/* Print one line for a program. The monitor sends its fields unescaped. */
static void print(const struct status_config *c, const struct status_line *line, struct out *out)
{
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TSV);
	for (int i = 0; i < STATUS_FIELDS; i++)
		print_field(&row, line, (enum status_field)i);
	row_optional(&row, "last_success", line->detail[STATUS_LAST_SUCCESS]);
	print_number(&row, "duration_ms", line->detail[STATUS_DURATION_MS]);
	row_optional(&row, "next_due", line->detail[STATUS_NEXT_DUE]);
	print_number(&row, "running", line->detail[STATUS_RUNNING]);
	row_close(&row);
}

/* Print the table for a terminal, without the columns that are empty. */
static void print_table(struct status_rows *rows, struct out *out)
{
	struct row row;

	status_rows_sort(rows);
	for (size_t i = 0; i < rows->count; i++) {
		row_open(&row, out, ROW_TABLE);
		for (size_t k = 0; k < STATUS_COLUMNS; k++)
			if (rows->is_used[k])
				row_optional(&row, status_column_names[k],
					     span_str(rows->items[i].cells[k]));
		row_close(&row);
	}
}

/* Copy a name or a label to room. Return NULL if the field is empty. */
static const char *text_of(struct span field, char room[static HEARTBEAT_NAME_BYTES + 1])
{
	if (field.len == 0)
		return NULL;
	(void)snprintf(room, HEARTBEAT_NAME_BYTES + 1, "%.*s", (int)field.len, field.data);
	return room;
}

/* Return whether a line is selected, and set is_found[i] for each of the names that selects it. */
static bool is_wanted(struct opt_operands names, const struct status_line *line, bool *is_found)
{
	char room[3][HEARTBEAT_NAME_BYTES + 1];
	const char *name = text_of(line->field[STATUS_NAME], room[0]);
	const struct subject_labels labels = { .group = text_of(line->field[STATUS_GROUP], room[1]),
					       .zone = text_of(line->field[STATUS_ZONE], room[2]) };
	bool is_wanted = names.count == 0;

	for (size_t i = 0; i < names.count; i++)
		if (subject_labels_select(names.items[i], name, &labels))
			is_wanted = is_found[i] = true;
	return is_wanted;
}

/* Count and print the selected lines. Return false if a selector matches nothing. */
static bool process_lines(const struct status_config *c, struct span text,
			  struct opt_operands names, struct summary *s, struct out *out)
{
	bool is_found[NAMES_MAX] = { false }, all_found = true;
	const bool is_table = !c->is_plugin && !c->is_json && isatty(out->fd) == 1;
	struct status_rows rows = { .count = 0 };
	struct status_line line;

	while (status_line_read(&text, &line)) {
		if (!is_wanted(names, &line, is_found))
			continue;
		add_to_summary(s, &line);
		if (is_table)
			status_rows_add(&rows, &line, clock_wall_ms());
		else if (!c->is_plugin)
			print(c, &line, out);
	}
	print_table(&rows, out);
	status_rows_release(&rows);
	for (size_t i = 0; i < names.count; i++)
		if (!is_found[i]) {
			log_error("%s: no such sender, job or probe", names.items[i]);
			all_found = false;
		}
	return all_found;
}

/*
 * Print the summary as the line of a Nagios plugin, and return the plugin's exit status. The line
 * has the counts and the unhealthy names for people, then "|", and then the counts as performance
 * data.
 */
static enum exit_code print_summary(const struct summary *s, bool all_found, struct out *out)
{
	/* The result is not OK if a name matched nothing, or if nothing is being monitored. */
	bool is_conclusive = all_found && s->monitored_count > 0;
	enum nagios state = is_conclusive ? s->level : health_worse_level(s->level, NAGIOS_UNKNOWN);
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	buf_addf(&line, "HBMON %s", nagios_name(state));
	/* The first ALWAYS_SHOWN counts are shown even if they are 0. */
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		if (i < ALWAYS_SHOWN || s->counts[summary_order[i]] > 0)
			buf_addf(&line, "%s %zu %s", i == 0 ? " -" : ",",
				 s->counts[summary_order[i]], health_names[summary_order[i]]);
	buf_add(&line, buf_span(&s->names));
	buf_add_str(&line, s->is_truncated ? " ... |" : " |");
	for (size_t i = 0; i < HEALTH_COUNT; i++)
		buf_addf(&line, " %s=%zu", health_names[summary_order[i]],
			 s->counts[summary_order[i]]);
	buf_add_char(&line, '\n');
	out_add(out, buf_span(&line));
	buf_release(&line);
	return (enum exit_code)state;
}

/*
 * Fetch the state of all subjects, and print the selected ones, or a Nagios plugin's summary of
 * them.
 */
static enum exit_code run(const void *given, struct opt_operands names, struct out *out)
{
	const struct status_config *c = given;
	struct summary s = { .names = BUF_INIT(NAMES_BYTES), .has_selectors = names.count > 0 };
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct err err;
	int r = control_ask(&c->monitor, NULL, &text, &err);
	enum exit_code code = control_exit(r);
	bool all_found;

	if (r < 0 && c->is_plugin) {
		out_add(out, SPAN_LITERAL("HBMON UNKNOWN - "));
		out_add(out, span_str(PRINTABLE_ERR(&err)));
		out_char(out, '\n');
		code = (enum exit_code)NAGIOS_UNKNOWN;
	} else if (r < 0) {
		log_error_cause(&err, "%s", control_target_name(&c->monitor));
	} else {
		all_found = process_lines(c, buf_span(&text), names, &s, out);
		if (c->is_plugin)
			code = print_summary(&s, all_found, out);
		else
			code = all_found ? EXIT_YES : EXIT_NO_INPUT;
	}
	buf_release(&s.names);
	buf_release(&text);
	return code;
}

const struct opt_verb status_verb = {
	.name = "status",
	.summary = "Show the state of the senders, jobs and probes of a local monitor.",
	.page = "hbmon-status",
	.operands = "[NAME...]",
	.operands_max = NAMES_MAX,
	.options = options,
	.config = &config,
	.run = run,
	.example = "hbmon status\n",
};
