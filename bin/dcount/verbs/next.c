/*
 * Implements dcount next, which issues unique numbers.
 */
#include <stddef.h>

#include "base/assert.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "bin/dcount/sequence/sequence.h"
#include "bin/dcount/verbs/common.h"

#include "base/banned.h"

struct next_config {
	struct dcount_options common;
	uint64_t block, kept_ms;
	const char *file, *call;
};

static_assert(offsetof(struct next_config, common) == 0, "shared options use its offsets");

static struct next_config config = { .common = COMMON_DEFAULTS,
				     .block = 100,
				     .kept_ms = COMMON_KEPT_MS };

static const struct opt options[] = {
	OPT_TEXT("file", 'f', next_config, file, "FILE", "cache a block of numbers in FILE",
		 .hint = OPT_HINT_FILE),
	OPT_NUMBER("block", 'b', next_config, block, "N", 1, INT32_MAX,
		   "numbers to reserve per block (default: 100)"),
	OPT_TEXT("id", 'i', next_config, call, "KEY",
		 "idempotency key: the same KEY gets the same number"),
	OPT_DURATION("keep-for", 0, next_config, kept_ms, "TIME", 0, (uint64_t)LIMIT_LEASE_S * 1000,
		     "how long to remember KEY (default: 30d; 0: forever)"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct next_config *c = given;
	const char *name = operands.items[0];
	struct sequence_options sequence = { .store = &c->common.store,
					     .file = c->file,
					     .block = c->block,
					     .call = c->call,
					     .kept_s = (c->kept_ms + 999) / 1000 };
	int64_t number = 0;
	enum exit_code code = EXIT_USAGE;

	if (c->file != NULL && c->call != NULL)
		log_error("--file cannot be used with --id");
	else if (common_check_call_id(c->call))
		code = sequence_next(&sequence, name, &number);
	if (code == EXIT_YES)
		common_print(&c->common, out, span_str(name), number, false);
	return code;
}

const struct opt_verb next_verb = {
	.name = "next",
	.summary = "Print the next unique number of a sequence.",
	.operands = "NAME",
	.hint = OPT_HINT_NAME,
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "dcount next --id order-17 invoice\n",
};
