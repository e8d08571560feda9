/*
 * paxosctl check-history: checks whether a recorded history of store operations, as from
 * `paxosctl bench --history`, is linearizable. The check uses the revisions in the store's
 * responses to order the operations.
 */
#include <errno.h>
#include <stddef.h>

#include "base/limit.h"
#include "base/text.h"
#include "core/history/history.h"
#include "core/history/revisions.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

/*
 * Parse the lines of text into h, and check that the history has a successful operation. On
 * failure, return a negative errno, and set *line_out to the number of the line at fault, or to 0
 * if the error concerns the whole history.
 */
static int load(struct history *h, struct span text, uint64_t *line_out, struct err *err)
{
	struct history_event_reader reader = HISTORY_EVENT_READER_INIT;
	struct text_lines lines = text_lines_of(text);
	struct span line;
	int r = 0;

	while (r == 0 && text_lines_next(&lines, &line))
		r = history_add_line(h, &reader, line, lines.number, err);
	*line_out = lines.number;
	if (r == 0)
		r = history_event_end(&reader, err);
	history_event_reader_release(&reader);
	if (r == 0)
		r = history_end(h, line_out, err);
	if (r < 0)
		return r;
	*line_out = 0;
	if (history_called(h) == 0)
		return err_set(err, -EBADMSG, "no operation found");
	return history_require_success(h, err);
}

static void print_op(const struct paxosctl_options *o, const struct history *h,
		     const struct history_op *op, const char *what, struct out *out)
{
	struct row row;

	common_row(&row, o, out);
	row_text(&row, "verdict", span_str(what));
	row_text(&row, "process", history_process(h, op->process));
	row_text(&row, "operation", span_str(op->verb->name));
	row_number(&row, "revision", op->revision);
	row_number(&row, "invoke", op->invoke_line);
	row_number(&row, "return", op->return_line);
	row_close(&row);
}

/*
 * Check the history, and print the verdict: its size if it is linearizable, or else the operation
 * at fault and any operation that it contradicts.
 */
static enum exit_code print_result(const struct paxosctl_options *o, const struct history *h,
				   const char *path, struct out *out)
{
	struct history_violation violation;
	struct row row;

	switch (history_check_revisions(h, &violation)) {
	case HISTORY_HOLDS:
		common_row(&row, o, out);
		row_text(&row, "verdict", SPAN_LITERAL("linearizable"));
		row_number(&row, "keys", history_part_count(h));
		row_number(&row, "operations", history_called(h));
		row_close(&row);
		return EXIT_YES;
	case HISTORY_FAILS:
		print_op(o, h, violation.op, violation.what, out);
		if (violation.other != NULL)
			print_op(o, h, violation.other, "against", out);
		return EXIT_NO;
	case HISTORY_NO_REVISIONS: /* a response has no revision, so nothing can be checked */
		break;
	}
	log_error("%s: line %llu: the answer %s", path,
		  (unsigned long long)violation.op->return_line, violation.what);
	return EXIT_MALFORMED;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *path = operands.count == 0 ? "-" : operands.items[0];
	struct history *h = history_new(HISTORY_KV, LIMIT_HISTORY_EVENTS);
	struct buf text = BUF_INIT(LIMIT_REPLY_BYTES);
	enum exit_code code;
	uint64_t line = 0;
	struct err err;
	int r = file_read(path, &text, &err);

	if (r == 0)
		r = text_decode(&text, &err);
	if (r == 0)
		r = load(h, buf_span(&text), &line, &err);
	if (r < 0 && line > 0)
		log_error_cause(&err, "%s: line %llu", path, (unsigned long long)line);
	else if (r < 0)
		log_error_cause(&err, "%s", path);
	code = r < 0 ? exit_from_errno(r) : print_result(given, h, path, out);
	history_free(h);
	buf_release(&text);
	return code;
}

const struct opt_verb check_history_verb = {
	.name = "check-history",
	.summary = "Check a history for linearizability, using its revisions.",
	.page = "paxosctl-debug",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "paxosctl check-history history\n",
};
