/*
 * rpc list, ping, stat and drain: list a server's methods, check that it responds, print its
 * statistics, or shut it down gracefully. Each verb calls a method that is built into the server
 * and runs no command.
 */
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/num.h"
#include "cli/row.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/rpc/client/retry.h"
#include "bin/rpc/verbs/targets.h"
#include "bin/rpc/verbs/verbs.h"

#include "base/banned.h"

struct admin_config {
	struct target_options target;
	int is_json;
};

static struct admin_config config = { .target.default_timeout_ms = 5000 };

static const struct opt plain_options[] = {
	TARGET_OPTIONS(admin_config, target),
	{ .name = NULL },
};

static const struct opt record_options[] = {
	OPT_JSON(admin_config),
	TARGET_OPTIONS(admin_config, target),
	{ .name = NULL },
};

struct admin_context {
	struct loop *loop;
	struct buf text;
	struct retry_result result;
};

static void on_output(void *arg, int stream, struct span piece)
{
	struct admin_context *a = arg;

	(void)stream; /* built-in methods write only to standard output */
	buf_add(&a->text, piece);
}

static void on_end(void *arg, const struct retry_result *result)
{
	struct admin_context *a = arg;

	a->result = *result;
	loop_stop(a->loop);
}

/* Call a built-in method and store its output in answer, which may be NULL. Errors are logged. */
static enum exit_code call_builtin(const struct admin_config *c, const char *address,
				   const char *method, struct buf *answer, struct out *out)
{
	bool is_query = strcmp(method, "rpc.drain") != 0; /* a query changes nothing */
	struct targets targets;
	struct admin_context a = { .text = BUF_INIT(LIMIT_RECORD_BYTES) };
	enum exit_code code = targets_open(&targets, &c->target);
	const struct retry_events events = { .on_output = on_output, .on_end = on_end, .arg = &a };
	struct retry *retry;

	if (code == EXIT_YES)
		code = targets_add(&targets, address);
	if (code == EXIT_YES && targets.count > 1) {
		log_error("cannot query %s: specify exactly one server", address);
		code = EXIT_USAGE;
	}
	if (code != EXIT_YES) {
		targets_close(&targets, code, out);
		return code;
	}
	a.loop = targets.loop;
	retry = retry_start(&(struct retry_config){ .loop = a.loop,
						    .targets = targets.all,
						    .count = targets.count,
						    .due_ms = targets_due_ms(&targets),
						    .is_query = is_query,
						    .method = span_str(method) },
			    &events);
	retry_end_input(retry);
	(void)loop_run(a.loop);
	if (buf_error(&a.text) < 0) {
		a.result.code = EXIT_IO;
		log_error("cannot read the response from %s: longer than %d bytes", address,
			  LIMIT_RECORD_BYTES);
	}
	if (a.result.why[0] != '\0')
		log_error_hint(a.result.why, "%s", a.result.hint);
	if (answer != NULL)
		buf_move(answer, &a.text);
	buf_release(&a.text);
	targets_close(&targets, a.result.code, out);
	return a.result.code;
}

/* --- list and stat, whose responses are tab-separated records. */

/* Write the field as a number if it parses as one. The name of a method is always text. */
static void write_field(struct row *row, bool is_json, const char *name, struct span text)
{
	uint64_t number;

	if (strcmp(name, "method") == 0 || num_parse(text, 0, UINT64_MAX, &number) < 0)
		row_optional(row, name, text);
	else if (is_json && strcmp(name, "timeout_ms") == 0)
		row_nonzero(row, name, number);
	else
		row_number(row, name, number);
}

/* Call a built-in method, and print its lines of tab-separated fields, which have these names. */
static enum exit_code print_records(const struct admin_config *c, const char *address,
				    const char *method, const char *const *names, struct out *out)
{
	struct buf answer = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = call_builtin(c, address, method, &answer, out);
	struct span rest = buf_span(&answer), line, field;

	while (code == EXIT_YES && rest.len > 0 && span_cut(&rest, '\n', &line)) {
		struct row row;

		row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
		for (size_t i = 0; names[i] != NULL && span_cut(&line, '\t', &field); i++)
			write_field(&row, c->is_json, names[i], field);
		row_close(&row);
	}
	buf_release(&answer);
	return code;
}

static enum exit_code list_run(const void *given, struct opt_operands operands, struct out *out)
{
	static const char *const names[] = { "method", "repeat", "timeout_ms", "arguments", NULL };

	return print_records(given, operands.items[0], "rpc.list", names, out);
}

static enum exit_code stat_run(const void *given, struct opt_operands operands, struct out *out)
{
	static const char *const names[] = { "name", "value", NULL };

	return print_records(given, operands.items[0], "rpc.stat", names, out);
}

/* --- ping and drain. */

static enum exit_code ping_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct admin_config *c = given;
	uint64_t begin_us = clock_now_us();
	enum exit_code code = call_builtin(c, operands.items[0], "rpc.ping", NULL, out);
	uint64_t time_us = clock_now_us() - begin_us;
	char time[NUM_TEXT_BYTES];
	struct row row;

	if (code != EXIT_YES)
		return code;
	if (c->is_json) {
		row_open(&row, out, ROW_JSON);
		row_text(&row, "host", span_str(operands.items[0]));
		row_decimal(&row, "took_ms", (double)time_us / 1000);
		row_close(&row);
		return EXIT_YES;
	}
	time[num_put(time_us, time)] = '\0';
	out_add(out, span_str(time));
	out_add(out, SPAN_LITERAL(" us\n"));
	return EXIT_YES;
}

static enum exit_code drain_run(const void *given, struct opt_operands operands, struct out *out)
{
	return call_builtin(given, operands.items[0], "rpc.drain", NULL, out);
}

#define ASK_VERB(verb, text, table) \
	{ .name = #verb, \
	  .summary = text, \
	  .operands = "HOST", \
	  .operands_min = 1, \
	  .operands_max = 1, \
	  .options = table, \
	  .config = &config, \
	  .run = verb##_run, \
	  .example = "rpc " #verb " unix:rpc.sock\n" }

const struct opt_verb list_verb = ASK_VERB(list, "List the methods of a server.", record_options);
const struct opt_verb stat_verb =
	ASK_VERB(stat, "Show the call counters of a server.", record_options);
const struct opt_verb ping_verb =
	ASK_VERB(ping, "Measure the response time of a server.", record_options);
const struct opt_verb drain_verb =
	ASK_VERB(drain, "Stop a server after its current calls have finished.", plain_options);
