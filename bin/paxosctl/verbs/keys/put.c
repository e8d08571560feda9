/*
 * paxosctl put: writes a key, optionally under a condition or with a time to live.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/limit.h"
#include "core/kv/request/limit.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/keys/guard.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct put_config {
	struct paxosctl_options common;
	int is_absent, is_raw;
	uint64_t revision, ttl_ms, lease;
	const char *value;
};

static_assert(offsetof(struct put_config, common) == 0, "shared options use its offsets");

static struct put_config config = { .common = COMMON_DEFAULTS, .revision = UINT64_MAX };

static const struct opt options[] = {
	OPT_FLAG("if-absent", 'a', put_config, is_absent, "only if the key does not exist",
		 .conflicts = "if-rev if-value"),
	OPT_NUMBER("if-rev", 0, put_config, revision, "REV", 0, INT64_MAX,
		   "only if the key was last changed at this revision (0: does not exist)"),
	OPT_TEXT("if-value", 'v', put_config, value, "VALUE", "only if the key has this value"),
	OPT_SECONDS("ttl", 'T', put_config, ttl_ms, "TIME", 1, (uint64_t)LIMIT_LEASE_S * 1000,
		    "delete the key after this time, at the earliest"),
	OPT_NUMBER("lease", 0, put_config, lease, "ID", 1, INT64_MAX,
		   "delete the key when this lease ends", .conflicts = "ttl"),
	OPT_FLAG("raw", 0, put_config, is_raw, "keep the trailing newline of standard input"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* Read the value from the second operand, or from standard input if that is absent or "-". */
static enum exit_code read_value(const struct put_config *c, struct opt_operands operands,
				 struct buf *bytes, struct span *out)
{
	enum exit_code code;

	if (operands.count == 2 && strcmp(operands.items[1], "-") != 0)
		return common_read(&c->common, operands.items[1], bytes, out) ? EXIT_YES
									      : EXIT_USAGE;
	code = common_read_input(&c->common, bytes, out);
	if (code == EXIT_YES && c->is_raw)
		*out = buf_span(bytes); /* with the trailing newline */
	return code;
}

static void print(const struct put_config *c, const struct kv_reply *reply, uint64_t lease,
		  struct out *out)
{
	struct row row;

	common_row(&row, &c->common, out);
	row_number(&row, "revision", reply->revision);
	if (lease != 0 && c->common.is_json)
		row_id(&row, "lease", lease);
	row_close(&row);
}

/*
 * Write the key if the guard's conditions hold, and print the revision. With --ttl the key gets a
 * new lease, which is revoked unless the write has or may have taken effect.
 */
static enum exit_code put(const struct put_config *c, struct store *s, const struct guard *guard,
			  struct span value, struct out *out)
{
	uint64_t lease = c->lease, ttl_s = (c->ttl_ms + 999) / 1000;
	enum exit_code code = EXIT_YES;
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	if (c->ttl_ms != 0)
		code = store_report_answer(store_lease_grant(s, STORE_KEYS, &ttl_s, &lease, &err),
					   &err);
	if (code == EXIT_YES)
		code = guard_run(
			s, guard,
			(struct kv_op){
				.type = KV_OP_PUT,
				.put = { .key = guard->key, .value = value, .lease = lease } },
			&reply);
	if (code == EXIT_YES)
		print(c, &reply, lease, out);
	else if (c->ttl_ms != 0 && lease != 0 && code != EXIT_UNKNOWN)
		(void)store_lease_revoke(s, lease, &err); /* on failure, it expires */
	kv_reply_release(&reply);
	return code;
}

/* Decode the key, the value of --if-value and the new value, and then write the key. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct put_config *c = given;
	struct guard guard = { .is_absent = c->is_absent != 0,
			       .has_revision = c->revision != UINT64_MAX, /* --if-rev is given */
			       .has_value = c->value != NULL,
			       .revision = c->revision };
	struct buf key = BUF_INIT(LIMIT_RECORD_BYTES), bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	struct buf expected = BUF_INIT(LIMIT_RECORD_BYTES);
	enum exit_code code = EXIT_USAGE;
	struct store *s = NULL;
	struct span value = { .data = "", .len = 0 };

	if (common_read_key(&c->common, operands.items[0], /* is_prefix */ false, &key,
			    &guard.key) &&
	    (c->value == NULL || common_read(&c->common, c->value, &expected, &guard.value)))
		code = read_value(c, operands, &bytes, &value);
	if (code == EXIT_YES)
		code = common_open(&c->common, &s);
	if (code == EXIT_YES)
		code = put(c, s, &guard, value, out);
	store_free(s);
	buf_release(&key);
	buf_release(&bytes);
	buf_release(&expected);
	return code;
}

const struct opt_verb put_verb = {
	.name = "put",
	.summary = "Set a key to a value or to standard input, and print the revision.",
	.operands = "KEY [VALUE]",
	.operands_min = 1,
	.operands_max = 2,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl put web/color red\n",
};
