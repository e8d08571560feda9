/*
 * paxosctl decide: single-value consensus through a write-once register. Every proposer learns the
 * same decided value.
 *
 * The value is written to a key only if the key does not exist. This is idempotent, so a proposal
 * whose response was lost is retried and then finds its own value.
 */
#include <stddef.h>

#include "base/limit.h"
#include "core/kv/limit.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/paxosctl/common.h"
#include "bin/paxosctl/verbs.h"

#include "base/banned.h"

enum {
	PAUSE_MS = 50 /* delay before retrying after an unknown outcome */
};

struct decide_config {
	struct paxosctl_options common;
	int is_input, is_raw, has_status;
	uint64_t wait_ms;
};

static struct decide_config config = { .common = COMMON_DEFAULTS };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "wait", .letter = 'w', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct decide_config, wait_ms),
	  .help = "without a value, wait up to this time for a decision" },
	{ .name = "input", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct decide_config, is_input),
	  .help = "propose standard input, without its trailing newline" },
	{ .name = "exit-code", .letter = 'e', .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct decide_config, has_status),
	  .help = "exit with status 1 if a different value was decided" },
	{ .name = "raw", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct decide_config, is_raw),
	  .help = "print the value unchanged, without adding a newline" },
	COMMON_OPTIONS,
	{ .name = NULL },
};
/* clang-format on */

static const char prefix[] = "holdfast/decide/";

static void print(const struct decide_config *c, const struct kv_item *item, struct out *out)
{
	struct row row;

	if (c->is_raw) {
		out_add(out, item->value);
		return;
	}
	common_row(&row, &c->common, out);
	if (c->common.is_json)
		row_bytes(&row, "name", span_from(item->key, sizeof(prefix) - 1));
	row_value(&row, "value", item->value);
	if (c->common.is_json)
		row_number(&row, "revision", item->mod_revision);
	row_close(&row);
}

/* Atomically write the value if the key is absent, and read the key. */
static enum store_result propose_once(struct store *s, struct span key, struct span value,
				      struct kv_reply *reply, struct err *err)
{
	struct kv_op get = { .type = KV_OP_RANGE, .range.keys.key = key };
	struct kv_program p = { 0 };
	enum store_result result;

	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = 1,
						       .success_count = 2,
						       .failure_count = 1 } });
	kv_program_add_op(
		&p, (struct kv_op){ .type = KV_OP_PUT, .put = { .key = key, .value = value } });
	kv_program_add_op(&p, get);
	kv_program_add_op(&p, get);
	kv_program_add_compare(&p, (struct kv_compare){ .keys.key = key,
							.target = KV_COMPARE_CREATE,
							.result = KV_COMPARE_EQUAL });
	result = store_run(s, &p, reply, err);
	kv_program_release(&p);
	return result;
}

static enum exit_code propose(const struct decide_config *c, struct store *s, struct span key,
			      struct span value, struct out *out)
{
	uint64_t end_ms = clock_now_ms() + c->common.store.timeout_ms;
	enum store_result result;
	enum exit_code code;
	bool is_unknown = false;
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	do {
		if (is_unknown)
			clock_pause(PAUSE_MS);
		result = propose_once(s, key, value, &reply, &err);
		is_unknown = is_unknown || result == STORE_UNKNOWN;
	} while ((result == STORE_UNKNOWN || (is_unknown && result == STORE_UNAVAILABLE)) &&
		 clock_now_ms() < end_ms);
	if (is_unknown && result == STORE_UNAVAILABLE)
		result = STORE_UNKNOWN;
	code = store_report_answer(result, &err);
	if (code == EXIT_YES && reply.item_count == 0) {
		log_error("decide: the store did not return the value");
		code = EXIT_UNKNOWN;
	}
	if (code == EXIT_YES) {
		print(c, &reply.items[0], out);
		if (c->has_status && !span_equal(reply.items[0].value, value))
			code = EXIT_NO;
	}
	kv_reply_release(&reply);
	return code;
}

/*
 * Wait for the first change to the key, which did not exist before wanted->from_revision. Return
 * EXIT_RETRY if the watch cannot resume, for example after a compaction.
 */
static enum exit_code wait_for_decision(const struct decide_config *c, struct store *s,
					const struct store_watch_options *wanted, uint64_t end_ms,
					struct out *out)
{
	struct store_watch *w = NULL;
	struct store_events events = { .count = 0 };
	uint64_t now_ms = clock_now_ms();
	struct err err;
	enum store_result result = store_watch_open(s, wanted, &w, &err);
	bool is_open = result == STORE_DONE;
	enum exit_code code;

	if (is_open)
		result = store_watch_next(w, end_ms > now_ms ? end_ms - now_ms : 0, &events, &err);
	if (is_open && result == STORE_REFUSED) {
		store_watch_free(w);
		return EXIT_RETRY;
	}
	code = store_report_answer(result, &err);
	if (result == STORE_REFUSED)
		code = EXIT_UNAVAILABLE; /* status 1 would mean that there is no decision */
	if (code == EXIT_YES && events.count == 0)
		code = EXIT_DEADLINE;
	else if (code == EXIT_YES)
		print(c, &events.items[0].item, out);
	store_watch_free(w);
	return code;
}

static enum exit_code read_decision(const struct decide_config *c, struct store *s, struct span key,
				    struct out *out)
{
	struct store_watch_options wanted = { .keys.key = key };
	struct kv_op op = { .type = KV_OP_RANGE, .range.keys.key = key };
	uint64_t end_ms = clock_now_ms() + c->wait_ms;
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	store_set_wait(s, c->wait_ms);
	kv_reply_init(&reply);
	do {
		code = store_report_answer(store_run_op(s, op, &reply, &err), &err);
		wanted.from_revision = reply.revision + 1;
		if (code == EXIT_YES && reply.item_count > 0)
			print(c, &reply.items[0], out);
		else if (code == EXIT_YES)
			code = c->wait_ms == 0 ? EXIT_NO
					       : wait_for_decision(c, s, &wanted, end_ms, out);
	} while (code == EXIT_RETRY);
	kv_reply_release(&reply);
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct decide_config *c = given;
	bool is_proposal = operands.count == 2 || c->is_input != 0;
	bool is_input = c->is_input || (is_proposal && strcmp(operands.items[1], "-") == 0);
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES), key = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct buf digits = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span name, value = SPAN_LITERAL("");
	enum exit_code code = EXIT_USAGE;
	struct store *s = NULL;

	if (operands.count == 2 && c->is_input)
		log_error("decide: --input cannot be combined with a value");
	else if (is_proposal ? c->wait_ms != 0 : c->has_status != 0)
		log_error("decide: --exit-code requires a value, and --wait cannot be used "
			  "with one");
	else if (common_read_key(&c->common, operands.items[0], false, &digits, &name) &&
		 (operands.count == 1 || is_input ||
		  common_read(&c->common, operands.items[1], &bytes, &value)))
		code = is_input ? common_read_input(&c->common, &bytes, &value) : EXIT_YES;
	if (code == EXIT_YES) {
		buf_add_str(&key, prefix);
		buf_add(&key, name);
		code = common_open(&c->common, &s);
	}
	if (code == EXIT_YES && buf_error(&key) < 0) {
		log_error("decide: the name is too long");
		code = EXIT_USAGE;
	}
	if (code == EXIT_YES)
		code = is_proposal ? propose(c, s, buf_span(&key), value, out)
				   : read_decision(c, s, buf_span(&key), out);
	store_free(s);
	buf_release(&bytes);
	buf_release(&digits);
	buf_release(&key);
	return code;
}

const struct opt_verb decide_verb = {
	.name = "decide",
	.summary = "Agree on a value for a name; the first proposal wins.",
	.page = "paxosctl-keys",
	.operands = "NAME [VALUE]",
	.operands_min = 1,
	.operands_max = 2,
	.options = options,
	.config = &config,
	.run = run,
};
