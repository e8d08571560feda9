/*
 * paxosctl elect: runs a command on one host at a time, with failover. The election is a lock whose
 * queue uses the same keys as etcd's elections, so etcd clients can take part.
 */
#include <stddef.h>
#include <string.h>

#include "base/assert.h"
#include "base/limit.h"
#include "client/recipes/locked_run.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

struct elect_config {
	struct paxosctl_options common;
	uint64_t wait_ms, grace_ms;
	uint64_t ttl_ms; /* 0: the default */
	int leftovers;
};

static_assert(offsetof(struct elect_config, common) == 0, "shared options use its offsets");

static struct elect_config config = {
	.common = COMMON_DEFAULTS,
	.wait_ms = UINT64_MAX,
	.grace_ms = 3000,
	.leftovers = -1,
};

static const struct opt options[] = {
	OPT_SECONDS("wait", 'w', elect_config, wait_ms, "TIME", 0, (uint64_t)1 << 40,
		    "give up with status 75 after this time (default: never)"),
	OPT_SECONDS("ttl", 'T', elect_config, ttl_ms, "TIME", 1000, 86400000,
		    "lease time, after which a failed leader is replaced (default: 15s)"),
	OPT_SECONDS("grace", 0, elect_config, grace_ms, "TIME", 0, 86400000,
		    "time between SIGTERM and SIGKILL (default: 3s, less with a short --ttl)"),
	OPT_CHOICE("leftovers", 0, elect_config, leftovers, "WHAT", locked_run_leftovers,
		   "for processes that outlive the command: wait, leave them, or kill them "
		   "(default: leave daemons, wait for others)"),
	STORE_PASS_CREDENTIALS_OPTION,
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* Return the election name as a string in b. If it is invalid, print an error and return NULL. */
static const char *read_name(const struct paxosctl_options *o, const char *text, struct buf *b)
{
	struct span name;

	if (!common_read(o, text, b, &name))
		return NULL;
	if (!o->is_hex) /* with --hex, the decoded name is in b already */
		buf_add(b, name);
	buf_add_char(b, '\0');
	/* The comparison with strlen refuses a name that contains a NUL byte. */
	if (buf_error(b) == 0 && strlen(b->data) == b->size - 1 && lock_name_is_valid(b->data))
		return b->data;
	log_error("an election name must be 1 to %d bytes long, without control characters",
		  LIMIT_NAME_BYTES);
	return NULL;
}

/* --- Showing the leader, which has the oldest key under the name */

static void print(const struct paxosctl_options *o, const char *name, const struct kv_item *item,
		  struct out *out)
{
	struct row row;

	common_row(&row, o, out);
	if (o->is_json)
		row_bytes(&row, "name", span_str(name));
	row_value(&row, "value", item->value);
	if (o->is_json)
		row_number(&row, "token", item->create_revision);
	row_close(&row);
}

/* Print the value of the leader, which is the candidate whose key under NAME/ was created first. */
static enum exit_code show_leader(const struct paxosctl_options *o, const char *name,
				  struct out *out)
{
	struct buf prefix = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_op op = {
		.type = KV_OP_RANGE,
		.range = { .order = KV_SORT_ASCEND, .target = KV_SORT_CREATE, .limit = 1 }
	};
	struct store *s = NULL;
	struct kv_reply reply;
	enum exit_code code;
	struct err err;

	kv_reply_init(&reply);
	buf_addf(&prefix, "%s/", name);
	op.range.keys = store_prefix(buf_span(&prefix), &end);
	code = common_open(o, &s);
	if (code == EXIT_YES)
		code = store_report(store_run_op(s, op, &reply, &err), &err);
	if (code == EXIT_YES && reply.item_count == 0)
		code = store_report_no_holder(s);
	if (code == EXIT_YES)
		print(o, name, &reply.items[0], out);
	kv_reply_release(&reply);
	store_free(s);
	buf_release(&prefix);
	buf_release(&end);
	return code;
}

/* --- Campaigning */

/* Campaign, and run the command while elected. The operands are NAME VALUE COMMAND [ARG...]. */
static enum exit_code lead(const struct elect_config *c, const char *name, struct span value,
			   struct opt_operands operands)
{
	uint64_t ttl_s = c->ttl_ms == 0 ? LOCK_DEFAULT_TTL_S : (c->ttl_ms + 999) / 1000;
	const struct locked_run_options hold = { .store = &c->common.store,
						 .lock = { .name = name,
							   .is_election = true,
							   .value = value,
							   .ttl_s = ttl_s,
							   .is_ttl_default = c->ttl_ms == 0,
							   .is_try = c->wait_ms == 0 },
						 .wait_ms = c->wait_ms,
						 .grace_ms = c->grace_ms,
						 .leftovers = c->leftovers,
						 .argv = operands.items + 2 };
	struct locked_run_result result;

	locked_run(&hold, &result);
	return exit_as_command(locked_run_report(&hold, &result));
}

/*
 * With only NAME, print the leader. With NAME VALUE COMMAND, stand for election. read_name and
 * common_read print their own errors, and code then stays EXIT_USAGE.
 */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct buf value_bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	struct buf name_bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	const struct elect_config *c = given;
	const char *name = read_name(&c->common, operands.items[0], &name_bytes);
	enum exit_code code = EXIT_USAGE;
	struct span value;

	if (operands.count == 2)
		log_error("elect: missing command after the value");
	else if (name != NULL && operands.count == 1)
		code = show_leader(&c->common, name, out);
	else if (name != NULL && common_read(&c->common, operands.items[1], &value_bytes, &value))
		code = lead(c, name, value, operands);
	buf_release(&value_bytes);
	buf_release(&name_bytes);
	return code;
}

const struct opt_verb elect_verb = {
	.name = "elect",
	.summary = "Run a command as the elected leader, or print the current leader.",
	.operands = "NAME [VALUE -- COMMAND [ARG...]]",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.command_at = 3,
	.needs_dashes = true,
	.options = options,
	.config = &config,
	.run = run,
	.example = "paxosctl elect scheduler \"$(uname -n)\" -- echo leading\n",
};
