/*
 * hbmon status: prints the state of the senders and jobs of a monitor on this host.
 */
#include <stddef.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/num.h"
#include "cli/nagios.h"
#include "cli/row.h"
#include "monitor/control.h"
#include "monitor/status_line.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	NAMES_MAX = 64,
	NAMES_BYTES = 200 /* space for the names of failed senders in the Nagios summary */
};

struct status_config {
	struct control_target monitor;
	int is_json, is_plugin;
};

static struct status_config config;

/* clang-format off */
static const struct opt options[] = {
	CONTROL_OPTIONS(struct status_config),
	{ .name = "exit-code", .kind = OPT_FLAG, .value = 1, .conflicts = "json",
	  .offset = offsetof(struct status_config, is_plugin),
	  .help = "print a summary and exit like a Nagios plugin" },
	OPT_JSON(status_config),
	{ .name = NULL },
};
/* clang-format on */

/* Totals for the selected senders. */
struct summary {
	size_t up, suspect, down, left;
	struct buf names; /* names of the senders that are suspect or down */
	bool has_more; /* some names did not fit */
};

static void count(struct summary *s, const struct status_line *line)
{
	bool is_suspect = span_equal(line->field[STATUS_STATE], SPAN_LITERAL("suspect"));
	bool is_down = span_equal(line->field[STATUS_STATE], SPAN_LITERAL("down"));

	s->up += span_equal(line->field[STATUS_STATE], SPAN_LITERAL("up"));
	s->left += span_equal(line->field[STATUS_STATE], SPAN_LITERAL("left"));
	s->suspect += is_suspect;
	s->down += is_down;
	if (!is_suspect && !is_down)
		return;
	s->has_more = s->has_more || line->field[STATUS_NAME].len + 2 > buf_left(&s->names);
	if (s->has_more)
		return;
	buf_add_str(&s->names, s->names.size == 0 ? ": " : " ");
	buf_add(&s->names, line->field[STATUS_NAME]);
}

/* Print one line. The monitor sends its fields unescaped. */
static void print(const struct status_config *c, const struct status_line *line, struct out *out)
{
	struct row row;
	uint64_t number;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	for (size_t i = 0; i < STATUS_FIELDS; i++)
		if ((i == STATUS_SILENT_MS || i == STATUS_NUMBER) &&
		    num_parse(line->field[i], 0, UINT64_MAX, &number) == 0)
			row_number(&row, status_field_names[i], number);
		else
			row_text(&row, status_field_names[i], line->field[i]);
	row_close(&row);
}

static bool is_wanted(struct opt_operands names, struct span name, bool *is_found)
{
	bool is_wanted = names.count == 0;

	for (size_t i = 0; i < names.count; i++)
		if (span_equal(span_str(names.items[i]), name))
			is_wanted = is_found[i] = true;
	return is_wanted;
}

/* Count and print the selected lines. Return false if a requested name is missing. */
static bool process_lines(const struct status_config *c, struct span text,
			  struct opt_operands names, struct summary *s, struct out *out)
{
	bool is_found[NAMES_MAX] = { false }, is_all = true;
	struct status_line line;

	while (status_line_read(&text, &line)) {
		if (!is_wanted(names, line.field[STATUS_NAME], is_found))
			continue;
		count(s, &line);
		if (!c->is_plugin)
			print(c, &line, out);
	}
	for (size_t i = 0; i < names.count; i++)
		if (!is_found[i]) {
			log_error("%s: no such sender or job", names.items[i]);
			is_all = false;
		}
	return is_all;
}

static enum exit_code print_summary(const struct summary *s, bool is_all, struct out *out)
{
	bool is_empty = s->up + s->suspect + s->down + s->left == 0;
	enum nagios state = s->down > 0           ? NAGIOS_CRITICAL
			    : !is_all || is_empty ? NAGIOS_UNKNOWN
			    : s->suspect > 0      ? NAGIOS_WARNING
						  : NAGIOS_OK;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	buf_addf(&line, "HBMON %s - %zu up, %zu suspect, %zu down, %zu left", nagios_name(state),
		 s->up, s->suspect, s->down, s->left);
	buf_add(&line, buf_span(&s->names));
	buf_addf(&line, "%s | up=%zu suspect=%zu down=%zu left=%zu\n", s->has_more ? " ..." : "",
		 s->up, s->suspect, s->down, s->left);
	out_add(out, buf_span(&line));
	buf_release(&line);
	return (enum exit_code)state;
}

static enum exit_code run(const void *given, struct opt_operands names, struct out *out)
{
	const struct status_config *c = given;
	struct summary s = { .names = BUF_INIT(NAMES_BYTES) };
	struct buf text = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct err err;
	int r = control_ask(&c->monitor, NULL, &text, &err);
	enum exit_code code = control_exit(r);
	bool is_all;

	if (r < 0 && c->is_plugin) {
		out_add(out, SPAN_LITERAL("HBMON UNKNOWN - "));
		out_add(out, span_str(err.text));
		out_char(out, '\n');
		code = (enum exit_code)NAGIOS_UNKNOWN;
	} else if (r < 0) {
		log_error("%s: %s", control_target_name(&c->monitor), err.text);
	} else {
		is_all = process_lines(c, buf_span(&text), names, &s, out);
		code = c->is_plugin ? print_summary(&s, is_all, out)
		       : is_all     ? EXIT_YES
				    : EXIT_NO_INPUT;
	}
	buf_release(&s.names);
	buf_release(&text);
	return code;
}

const struct opt_verb status_verb = {
	.name = "status",
	.summary = "Show the state of the senders and jobs of a local monitor.",
	.operands = "[NAME...]",
	.operands_max = NAMES_MAX,
	.options = options,
	.config = &config,
	.run = run,
};
