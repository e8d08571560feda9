/*
 * Four verbs of paxosctl that administer a store in PostgreSQL or Redis, and in part in paxosd:
 *
 * - schema prints the SQL that creates or upgrades a PostgreSQL store.
 * - failover-wait shows or sets how long the store grants no locks after a failover.
 * - end-recovery shortens the current period without locks, and leaves that setting unchanged.
 * - accept-loss resumes sequences and jobs after the store was flushed or restored, or failed over.
 */
#include <stddef.h>

#include "base/assert.h"
#include "base/num.h"
#include "client/postgres/postgres_driver.h"
#include "client/postgres/postgres_upgrade.h"
#include "client/store_loss.h"
#include "os/log.h"
#include "bin/paxosctl/store/failover_wait.h"
#include "bin/paxosctl/verbs/common.h"
#include "bin/paxosctl/verbs/verbs.h"

#include "base/banned.h"

enum {
	WAIT_MS_MAX = 7 * 24 * 3600 * 1000
};

struct schema_config {
	struct paxosctl_options common;
	int is_upgrade;
};

static_assert(offsetof(struct schema_config, common) == 0, "shared options use its offsets");

static struct schema_config schema_config = { .common = COMMON_DEFAULTS };

static const struct opt schema_options[] = {
	OPT_FLAG("upgrade", 0, schema_config, is_upgrade,
		 "print the SQL that replaces the functions of an older store"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static enum exit_code run_schema(const void *given, struct opt_operands operands, struct out *out)
{
	const struct schema_config *c = given;
	struct buf sql = BUF_INIT(SIZE_MAX / 2);

	(void)operands; /* there are none, and no store is contacted */
	if (c->is_upgrade) {
		buf_add_str(&sql, "BEGIN ISOLATION LEVEL READ COMMITTED;\n");
		postgres_upgrade_add_script(&sql);
		buf_add_str(&sql, "COMMIT;\n");
	}
	out_add(out, c->is_upgrade ? buf_span(&sql) : span_str(postgres_schema_sql));
	buf_release(&sql);
	return EXIT_YES;
}

static enum exit_code print_wait(const struct paxosctl_options *o, struct store *s, struct out *out)
{
	struct store_info info;
	struct row row;
	struct err err;
	enum exit_code code = store_report(store_inspect(s, &info, &err), &err);

	if (code != EXIT_YES)
		return code;
	if (info.failover_wait_s == 0) {
		log_error("only PostgreSQL and Redis stores have a failover wait");
		return EXIT_NO;
	}
	common_row(&row, o, out);
	row_number(&row, "failover_wait_s", info.failover_wait_s);
	row_close(&row);
	return EXIT_YES;
}

/* Print the failover wait, or set it if there is an operand. wait_ms stays 0 without one. */
static enum exit_code run_failover_wait(const void *given, struct opt_operands operands,
					struct out *out)
{
	const struct paxosctl_options *o = given;
	struct store *s = NULL;
	uint64_t wait_ms = 0;
	enum exit_code code;

	if (operands.count > 0 &&
	    num_parse_seconds(span_str(operands.items[0]), 1000, WAIT_MS_MAX, &wait_ms) < 0) {
		log_error("failover-wait %s: not a duration from 1s to 7d", operands.items[0]);
		return EXIT_USAGE;
	}
	/* The setting applies to all namespaces, so a change requires the whole store. */
	code = wait_ms == 0 ? common_open(given, &s) : common_open_whole(given, &s);
	if (code == EXIT_YES && wait_ms == 0)
		code = print_wait(given, s, out);
	else if (code == EXIT_YES)
		code = failover_wait_change(&o->store, s, (wait_ms + 999) / 1000);
	store_free(s);
	return code;
}

static enum exit_code run_end_recovery(const void *given, struct opt_operands operands,
				       struct out *out)
{
	struct store *s = NULL;
	uint64_t left_ms;
	enum exit_code code;

	(void)out; /* nothing is printed */
	if (num_parse_seconds(span_str(operands.items[0]), 1000, WAIT_MS_MAX, &left_ms) < 0) {
		log_error("end-recovery %s: not a duration from 1s to 7d", operands.items[0]);
		return EXIT_USAGE;
	}
	code = common_open_whole(given, &s);
	if (code == EXIT_YES)
		code = failover_wait_end_recovery(s, (left_ms + 999) / 1000);
	store_free(s);
	return code;
}

static enum exit_code run_accept_loss(const void *given, struct opt_operands operands,
				      struct out *out)
{
	struct store *s = NULL;
	struct err err;
	enum exit_code code = common_open_whole(given, &s);

	(void)operands; /* there are none, and nothing is printed */
	(void)out;
	if (code == EXIT_YES)
		code = store_report_answer(store_loss_accept(s, &err), &err);
	store_free(s);
	return code;
}

const struct opt_verb end_recovery_verb = {
	.name = "end-recovery",
	.summary = "Shorten the current wait after a failover.",
	.page = "paxosctl-cluster",
	.operands = "TIME",
	.operands_min = 1,
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run_end_recovery,
	.example = "paxosctl end-recovery --store redis://localhost 15s\n",
};

const struct opt_verb accept_loss_verb = {
	.name = "accept-loss",
	.summary = "Resume sequences and jobs after a possible loss of data.",
	.page = "paxosctl-cluster",
	.operands = "",
	.options = common_options,
	.config = &common_config,
	.run = run_accept_loss,
	.example = "paxosctl accept-loss --store redis://localhost\n",
};

const struct opt_verb schema_verb = {
	.name = "schema",
	.summary = "Print the SQL that creates a PostgreSQL store.",
	.page = "paxosctl-cluster",
	.operands = "",
	.options = schema_options,
	.config = &schema_config,
	.run = run_schema,
	.example = "paxosctl schema >holdfast.sql\n",
};

const struct opt_verb failover_wait_verb = {
	.name = "failover-wait",
	.summary = "Show or set how long locks wait after a failover.",
	.page = "paxosctl-cluster",
	.operands = "[TIME]",
	.operands_max = 1,
	.options = common_options,
	.config = &common_config,
	.run = run_failover_wait,
	.example = "paxosctl failover-wait --store redis://localhost\n",
};
