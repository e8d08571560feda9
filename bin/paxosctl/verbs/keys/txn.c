/*
 * paxosctl txn: runs several operations as one atomic, conditional transaction.
 */
#include <stddef.h>

#include "base/limit.h"
#include "base/text.h"
#include "client/txn_text.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

static void print_number(const struct paxosctl_options *o, struct out *out, const char *what,
			 const char *name, uint64_t number)
{
	struct row row;

	common_row(&row, o, out);
	row_text(&row, "result", span_str(what));
	row_number(&row, name, number);
	row_close(&row);
}

static void print_item(const struct paxosctl_options *o, struct out *out,
		       const struct kv_item *item)
{
	struct row row;

	common_row(&row, o, out);
	row_text(&row, "result", SPAN_LITERAL("get"));
	row_bytes(&row, "key", item->key);
	row_bytes(&row, "value", item->value);
	if (o->is_json)
		row_number(&row, "mod_revision", item->mod_revision);
	row_close(&row);
}

/* Print the branch that ran and the revision, then each deletion and each key that was read. */
static void print(const struct paxosctl_options *o, const struct kv_reply *reply, struct out *out)
{
	/* The first result is that of the transaction itself; those of its operations follow. */
	print_number(o, out, reply->results[0].succeeded ? "then" : "else", "revision",
		     reply->revision);
	for (size_t i = 1; i < reply->result_count; i++) {
		const struct kv_result *result = &reply->results[i];

		if (result->type == KV_OP_DELETE)
			print_number(o, out, "del", "deleted", result->count);
		for (size_t k = 0; result->type == KV_OP_RANGE && k < result->item_count; k++)
			print_item(o, out, &reply->items[result->first_item + k]);
	}
}

/*
 * Read a transaction from a file or standard input, and run it. Return EXIT_NO if its conditions
 * did not hold.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *path = operands.count == 0 ? "-" : operands.items[0];
	const struct paxosctl_options *o = given;
	struct buf input = BUF_INIT(LIMIT_RECORD_BYTES / 2);
	struct txn_text text = { 0 };
	enum exit_code code;
	struct store *s = NULL;
	struct kv_reply reply;
	struct err err;
	int r;

	kv_reply_init(&reply);
	r = file_read(path, &input, &err);
	if (r == 0)
		r = text_decode(&input, &err);
	if (r == 0)
		r = txn_text_read(&text, buf_span(&input), o->is_hex != 0, &err);
	if (r < 0)
		log_error_cause(&err, "%s", operands.count == 0 ? "standard input" : path);
	code = r < 0 ? exit_from_errno(r) : common_open(o, &s);
	if (code == EXIT_YES)
		code = store_report_answer(store_run(s, &text.program, &reply, &err), &err);
	if (code == EXIT_YES) {
		print(o, &reply, out);
		code = reply.results[0].succeeded ? EXIT_YES : EXIT_NO;
	}
	kv_reply_release(&reply);
	store_free(s);
	txn_text_release(&text);
	buf_release(&input);
	return code;
}

const struct opt_verb txn_verb = {
	.name = "txn",
	.summary = "Run several operations as one atomic, conditional transaction.",
	.operands = "[FILE]",
	.hint = OPT_HINT_FILE,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run,
	.example = "printf '%s\\n' 'if value web/size = 1' 'put web/size 2' | paxosctl txn\n",
};
