/*
 * Implements the verbs that inspect or delete records. None of them affects a running command.
 */
#include "records.h"

#include <unistd.h>

#include "base/err.h"
#include "cli/row.h"
#include "os/log.h"
#include "os/terminal.h"
#include "run.h"

#include "base/banned.h"

static void print(const struct once_options *c, const char *key,
		  const struct request_record *record, struct out *out)
{
	struct row row;

	row_open(&row, out, c->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "key", span_str(key));
	row_text(&row, "state", span_str(request_state_names[record->state]));
	if (request_record_has_result(record))
		row_number(&row, "code", record->code);
	else if (!c->is_json)
		row_nothing(&row, "code");
	row_time(&row, "time", record->time_s);
	if (c->is_json && record->until_s != 0)
		row_time(&row, "until", record->until_s);
	row_text(&row, "where", span_str(record->where));
	if (c->is_json)
		row_number(&row, "attempt", record->attempt);
	row_close(&row);
}

static enum exit_code refuse_unknown(const char *key)
{
	log_error("%s: no such key; hint: if it was run with --slot, try: once list %s", key, key);
	return EXIT_NO;
}

/* An operation on an existing record. */
typedef enum exit_code record_fn(const struct once_options *c, const char *key,
				 struct request_record *r, struct out *out);

static enum exit_code with_record(const struct once_options *c, const char *key, record_fn *call,
				  struct out *out)
{
	struct request_record record;
	struct store *s;
	enum exit_code code = once_open(c, key, &s);

	if (code != EXIT_YES)
		return code;
	request_record_init(&record, s, ONCE_KIND, key);
	code = once_read_record(&record, key, true);
	if (code == EXIT_YES && record.state == REQUEST_NONE)
		code = refuse_unknown(key);
	else if (code == EXIT_YES)
		code = call(c, key, &record, out);
	request_record_release(&record);
	store_free(s);
	return code;
}

static enum exit_code print_status(const struct once_options *c, const char *key,
				   struct request_record *r, struct out *out)
{
	print(c, key, r, out);
	return EXIT_YES;
}

static enum exit_code print_output(const struct once_options *c, const char *key,
				   struct request_record *r, struct out *out)
{
	(void)c; /* the output is replayed unformatted */
	if (!request_record_has_result(r)) {
		log_error("%s: no result is stored (state: %s)", key,
			  request_state_names[r->state]);
		return EXIT_NO;
	}
	out_add(out, buf_span(&r->out));
	return terminal_forward(STDERR_FILENO, buf_span(&r->err)) < 0 ? EXIT_IO : EXIT_YES;
}

/* Delete a record, unless its command is running: the next call would start a second instance. */
static enum exit_code forget(const struct once_options *c, const char *key,
			     struct request_record *r, struct out *out)
{
	const char *where = ((const struct forget_config *)c)->where;
	enum exit_code code;
	bool is_ours = false;

	(void)out; /* the exit status is the only result */
	if (where != NULL && strcmp(where, r->where) != 0) {
		log_error("cannot forget %s: its latest run is that of %s, not %s", key, r->where,
			  where);
		return EXIT_NO;
	}
	if (r->state == REQUEST_RUNNING) {
		log_error("cannot forget %s: still running (%s)", key, r->where);
		return EXIT_RETRY;
	}
	code = store_report(request_record_forget(r, &is_ours), &r->why);
	return code == EXIT_YES && !is_ours ? EXIT_NO : code;
}

enum exit_code status_run(const void *given, struct opt_operands operands, struct out *out)
{
	return with_record(given, operands.items[0], print_status, out);
}

enum exit_code show_run(const void *given, struct opt_operands operands, struct out *out)
{
	return with_record(given, operands.items[0], print_output, out);
}

enum exit_code forget_run(const void *given, struct opt_operands operands, struct out *out)
{
	return with_record(given, operands.items[0], forget, out);
}

struct list_context {
	const struct once_options *common;
	struct out *out;
};

static void print_listed(void *arg, const char *key, const struct request_record *r)
{
	const struct list_context *l = arg;

	print(l->common, key, r, l->out);
}

enum exit_code list_run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *prefix = operands.count == 0 ? "" : operands.items[0];
	struct list_context l = { .common = given, .out = out };
	struct store *s;
	enum exit_code code = once_open(given, "all", &s);
	struct err err;

	if (code != EXIT_YES)
		return code;
	code = store_report(request_record_list(s, ONCE_KIND, prefix, print_listed, &l, &err),
			    &err);
	store_free(s);
	return code;
}
