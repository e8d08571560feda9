/*
 * tpc-coord check and dump: check the decision logs for corrupt or lost records, or print all their
 * records. Both verbs only read the logs, so other processes may be writing to them meanwhile.
 */
#include <errno.h>

#include "base/buf.h"
#include "base/mem.h"
#include "cli/row.h"
#include "core/txn/plan.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct log_check_config {
	const char *log;
	int is_json;
};

static struct log_check_config config;

static const struct opt options[] = {
	LOG_OPTION(log_check_config),
	OPT_JSON(log_check_config),
	{ .name = NULL },
};

struct check_context {
	const struct log_check_config *config;
	struct out *out;
	unsigned number; /* number of the current log */
	decision_log_record_fn *on_record; /* NULL: print only a summary */
};

static const char *kind_name(uint16_t kind)
{
	static const char *const records[TXN_RECORDS] = { "begin", "agent", "commit",
							  "abort", "mixed", "end" };

	if (kind >= TXN_LOG_AGENT) /* TXN_LOG_AGENT plus the number of a branch */
		return "agent";
	if (kind < TXN_RECORDS)
		return records[kind];
	if (kind == TXN_LOG_LOST)
		return "lost";
	if (kind == TXN_LOG_TIMELINE)
		return "timeline";
	if (kind == TXN_LOG_PARTICIPANT)
		return "participant";
	if (kind == TXN_LOG_FORGOTTEN)
		return "forgotten";
	if (kind == TXN_LOG_RESOLVED)
		return "resolved";
	return "?";
}

/* Add the "detail" column: the participant names, an address, or an operator's reason. */
static void add_detail(const struct txn_log_record *r, struct row *row)
{
	struct buf detail = BUF_INIT(TXN_DESCRIPTION_BYTES);
	struct txn_description d;

	if (r->kind == TXN_LOG_RESOLVED)
		buf_add(&detail, r->body);
	else if (r->kind == TXN_LOG_PARTICIPANT) /* a byte of capabilities precedes the address */
		txn_plan_redact_address(span_from(r->body, 1), &detail);
	else if (txn_description_read(r->body, &d) == 0)
		for (uint32_t i = 0; i < d.count; i++) {
			buf_add_str(&detail, i == 0 ? "" : ",");
			buf_add(&detail, d.parts[i].name);
		}
	row_optional(row, "detail", buf_span(&detail));
	buf_release(&detail);
}

static void write_record(void *arg, const struct txn_log_record *r, bool is_good)
{
	const struct check_context *reading = arg;
	struct txn_description d;
	struct row row;

	row_open(&row, reading->out, reading->config->is_json ? ROW_JSON : ROW_TSV);
	row_number(&row, "log", reading->number);
	row_number(&row, "transaction", r->number);
	row_text(&row, "record", span_str(kind_name(r->kind)));
	if (txn_description_read(r->body, &d) == 0)
		row_text(&row, "gid", d.gid);
	else
		row_nothing(&row, "gid");
	if (is_good)
		add_detail(r, &row);
	else
		row_text(&row, "detail", SPAN_LITERAL("damaged"));
	row_close(&row);
}

/* Print one line about the health of a log. A damaged archive file counts as a damaged record. */
static enum exit_code summarize(struct check_context *check, const struct decision_log *log)
{
	struct decision_log_health health;
	struct row row;

	decision_log_health(log, &health);
	health.damaged += decision_log_scan_archive(log, NULL, NULL);
	row_open(&row, check->out, check->config->is_json ? ROW_JSON : ROW_TSV);
	row_number(&row, "log", check->number);
	if (health.may_have_lost_decisions)
		row_text(&row, "state", SPAN_LITERAL("lost"));
	else if (health.damaged > 0)
		row_text(&row, "state", SPAN_LITERAL("damaged"));
	else
		row_text(&row, "state", SPAN_LITERAL("good"));
	row_number(&row, "records", health.records);
	row_number(&row, "damaged", health.damaged);
	row_number(&row, "lost", health.lost);
	row_close(&row);
	return health.damaged > 0 ? EXIT_MALFORMED : EXIT_YES;
}

/* Dump or summarize the log at `path`. It is no error if there is none. */
static enum exit_code read_log(struct check_context *check, const char *path)
{
	enum exit_code code = EXIT_YES;
	struct decision_log *log;
	struct err err;
	int error = decision_log_peek(&log, path, check->on_record, check, &err);

	if (error < 0)
		return error == -ENOENT ? EXIT_YES : log_directory_fail(error, &err);
	if (check->on_record == NULL)
		code = summarize(check, log);
	if (decision_log_check_complete(log, &err) < 0) {
		log_error_cause(&err, "%s", path);
		code = EXIT_MALFORMED;
	}
	decision_log_close(log);
	return code;
}

static enum exit_code read_logs(struct check_context *check)
{
	enum exit_code code = EXIT_YES;
	struct log_directory directory;
	struct err err;
	int error = log_directory_init_untrusted(&directory, check->config->log, &err);

	if (error < 0) {
		log_directory_release(&directory);
		return log_directory_fail(error, &err);
	}
	for (check->number = 0; check->number < LOG_DIRECTORY_LOGS_MAX; check->number++) {
		char *path = log_directory_path(&directory, check->number);

		code = exit_worse(code, read_log(check, path));
		mem_free(path);
	}
	log_directory_release(&directory);
	return code;
}

static enum exit_code check(const void *given, struct opt_operands operands, struct out *out)
{
	struct check_context r = { .config = given, .out = out };

	(void)operands;
	return read_logs(&r);
}

static enum exit_code dump(const void *given, struct opt_operands operands, struct out *out)
{
	struct check_context r = { .config = given, .out = out, .on_record = write_record };

	(void)operands;
	return read_logs(&r);
}

const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Check the decision logs for corrupt or lost records.",
	.page = "tpc-coord-recover",
	.operands = "",
	.options = options,
	.config = &config,
	.run = check,
	.example = "tpc-coord check\n",
};

const struct opt_verb dump_verb = {
	.name = "dump",
	.summary = "Print every record in the decision logs.",
	.page = "tpc-coord-recover",
	.operands = "",
	.options = options,
	.config = &config,
	.run = dump,
	.example = "tpc-coord dump\n",
};
