/*
 * paxosctl del: deletes a key, optionally under a condition, or all keys with a prefix.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/limit.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/keys/guard.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct del_config {
	struct paxosctl_options common;
	int has_prefix, is_all;
	uint64_t revision;
	const char *value;
};

static_assert(offsetof(struct del_config, common) == 0, "shared options use its offsets");

static struct del_config config = { .common = COMMON_DEFAULTS };

static const struct opt options[] = {
	OPT_FLAG("prefix", 'p', del_config, has_prefix, "delete all keys that start with KEY",
		 .conflicts = "if-rev if-value"),
	OPT_FLAG("all", 0, del_config, is_all,
		 "delete every key, including locks and the results of jobs",
		 .conflicts = "prefix if-rev if-value"),
	OPT_NUMBER("if-rev", 0, del_config, revision, "REV", 1, INT64_MAX,
		   "only if the key was last changed at this revision"),
	OPT_TEXT("if-value", 'v', del_config, value, "VALUE", "only if the key has this value"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static void print(const struct del_config *c, const struct kv_reply *reply, uint64_t deleted,
		  struct out *out)
{
	struct row row;

	common_row(&row, &c->common, out);
	row_number(&row, "deleted", deleted);
	if (c->common.is_json)
		row_number(&row, "revision", reply->revision);
	row_close(&row);
}

/* Return the KEY operand, which is "" with --all. After an error, print it and return NULL. */
static const char *key_operand(const struct del_config *c, struct opt_operands operands)
{
	if (c->is_all && operands.count == 0)
		return "";
	if (c->is_all || operands.count == 0) {
		log_error("del: specify either KEY or --all");
		return NULL;
	}
	return c->has_prefix && !common_check_prefix(operands.items[0]) ? NULL : operands.items[0];
}

/* Delete the key or prefix if the conditions hold. Return EXIT_NO if nothing was deleted. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct del_config *c = given;
	struct guard guard = { .has_revision = c->revision != 0,
			       .has_value = c->value != NULL,
			       .revision = c->revision };
	struct buf key = BUF_INIT(LIMIT_RECORD_BYTES), expected = BUF_INIT(LIMIT_RECORD_BYTES);
	struct buf end = BUF_INIT(LIMIT_RECORD_BYTES);
	const char *operand = key_operand(c, operands);
	bool is_range = c->has_prefix || c->is_all;
	struct kv_op op = { .type = KV_OP_DELETE };
	enum exit_code code = EXIT_USAGE;
	struct store *s = NULL;
	struct kv_reply reply;
	uint64_t deleted;

	kv_reply_init(&reply);
	if (operand != NULL && common_read_key(&c->common, operand, is_range, &key, &guard.key) &&
	    (c->value == NULL || common_read(&c->common, c->value, &expected, &guard.value)))
		code = common_open(&c->common, &s);
	if (code == EXIT_YES) {
		op.del.keys.key = guard.key;
		if (is_range)
			op.del.keys = store_prefix(guard.key, &end);
		code = guard_run(s, &guard, op, &reply);
	}
	if (code == EXIT_YES) {
		/* The result of the deletion is the last; that of the conditions may precede it. */
		deleted = reply.results[reply.result_count - 1].count;
		print(c, &reply, deleted, out);
		code = deleted == 0 ? EXIT_NO : EXIT_YES;
	}
	kv_reply_release(&reply);
	store_free(s);
	buf_release(&key);
	buf_release(&expected);
	buf_release(&end);
	return code;
}

const struct opt_verb del_verb = {
	.name = "del",
	.summary = "Delete keys and print how many were deleted.",
	.operands = "[KEY]",
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl del web/color\n",
};
