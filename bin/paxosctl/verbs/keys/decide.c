/*
 * paxosctl decide: lets several processes agree on one value. Each proposes a value for the same
 * key, the first proposal wins, and every process learns the winning value (a write-once register).
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/limit.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "bin/paxosctl/keys/write_once.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct decide_config {
	struct paxosctl_options common;
	int is_input, is_raw, wants_exit_code;
	uint64_t wait_ms;
};

static_assert(offsetof(struct decide_config, common) == 0, "shared options use its offsets");

static struct decide_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_SECONDS("wait", 'w', decide_config, wait_ms, "TIME", 1, (uint64_t)1 << 40,
		    "without a value, wait up to this time for a decision"),
	OPT_FLAG("input", 0, decide_config, is_input,
		 "propose standard input, without its trailing newline"),
	OPT_FLAG("exit-code", 'e', decide_config, wants_exit_code,
		 "exit with status 1 if a different value was decided"),
	OPT_FLAG("raw", 0, decide_config, is_raw,
		 "print the value unchanged, without adding a newline"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const char key_prefix[] = "holdfast/decide/";

/*
 * Print the decided value. JSON output also has the name, without the prefix of its key, and the
 * revision.
 */
static void print(const struct decide_config *c, const struct kv_item *item, struct out *out)
{
	struct row row;

	if (c->is_raw) {
		out_add(out, item->value);
		return;
	}
	common_row(&row, &c->common, out);
	if (c->common.is_json)
		row_bytes(&row, "name", span_from(item->key, sizeof(key_prefix) - 1));
	row_value(&row, "value", item->value);
	if (c->common.is_json)
		row_number(&row, "revision", item->mod_revision);
	row_close(&row);
}

struct decide_printer {
	const struct decide_config *config;
	struct out *out;
	struct span proposal;
	bool is_different; /* the decided value is not the proposal */
};

static void on_decided(void *arg, const struct kv_item *item)
{
	struct decide_printer *p = arg;

	print(p->config, item, p->out);
	p->is_different = !span_equal(item->value, p->proposal);
}

/* --wait applies only to a read, and --exit-code only to a proposal. */
static bool has_misplaced_option(const struct decide_config *c, bool is_proposal)
{
	if (is_proposal)
		return c->wait_ms != 0;
	return c->wants_exit_code != 0;
}

/*
 * Propose a value for the name, or without a value, read the decision. The value is the second
 * operand, or comes from standard input if that operand is "-" or --input is given. The callback
 * prints the decided value.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct decide_config *c = given;
	struct decide_printer printer = { .config = c, .out = out };
	struct write_once request = { .timeout_ms = c->common.store.timeout_ms,
				      .wait_ms = c->wait_ms,
				      .on_decided = on_decided,
				      .arg = &printer };
	bool is_proposal = operands.count == 2 || c->is_input != 0;
	bool reads_stdin = c->is_input || (is_proposal && strcmp(operands.items[1], "-") == 0);
	struct buf value_bytes = BUF_INIT(LIMIT_RECORD_BYTES), key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct buf name_bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span name, value = SPAN_LITERAL("");
	enum exit_code code = EXIT_USAGE;
	struct store *store = NULL;

	/*
	 * Validate the options, and read the name and the value. code stays EXIT_USAGE after an
	 * error, which the common_read functions print themselves.
	 */
	if (operands.count == 2 && c->is_input)
		log_error("decide: --input cannot be combined with a value");
	else if (has_misplaced_option(c, is_proposal))
		log_error("decide: --exit-code requires a value, and --wait cannot be used "
			  "with one");
	else if (!common_read_key(&c->common, operands.items[0], /* is_prefix */ false, &name_bytes,
				  &name))
		code = EXIT_USAGE;
	else if (reads_stdin)
		code = common_read_input(&c->common, &value_bytes, &value);
	else if (operands.count == 1) /* there is no value to decode */
		code = EXIT_YES;
	else if (common_read(&c->common, operands.items[1], &value_bytes, &value))
		code = EXIT_YES; /* the value is the second operand */
	if (code == EXIT_YES && c->wants_exit_code && value.len == 0) {
		log_error("decide: --exit-code refuses an empty value, with which every caller "
			  "could win");
		code = EXIT_USAGE;
	}
	if (code == EXIT_YES) {
		buf_add_str(&key, key_prefix);
		buf_add(&key, name);
		code = common_open(&c->common, &store);
	}
	if (code == EXIT_YES && buf_error(&key) < 0) {
		log_error("decide: the name is too long");
		code = EXIT_USAGE;
	}
	printer.proposal = value;
	if (code == EXIT_YES)
		code = is_proposal ? write_once_propose(&request, store, buf_span(&key), value)
				   : write_once_read(&request, store, buf_span(&key));
	if (c->wants_exit_code && printer.is_different)
		code = EXIT_NO; /* another proposal has won */
	store_free(store);
	buf_release(&value_bytes);
	buf_release(&name_bytes);
	buf_release(&key);
	return code;
}

const struct opt_verb decide_verb = {
	.name = "decide",
	.summary = "Agree on a value for a name; the first proposal wins.",
	.operands = "NAME [VALUE]",
	.operands_min = 1,
	.operands_max = 2,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl decide orders/region east\n",
};
