/*
 * tpc-coord orphans: a Nagios plugin that reports stuck transactions and orphaned branches.
 */
#include <errno.h>

#include "base/buf.h"
#include "base/limit.h"
#include "cli/nagios.h"
#include "coordinator/recovery/inspect.h"
#include "core/txn/branch_id.h"
#include "core/txn/plan.h"
#include "os/clock.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	NAMES_MAX = 10 /* names shown in the summary line */
};

struct orphans_config {
	uint64_t timeout_ms, older_ms;
	const char *log;
	int is_plain;
};

static struct orphans_config config = { .timeout_ms = 5000, .older_ms = 300000 };

/* clang-format off */
static const struct opt options[] = {
	{ .name = "older", .kind = OPT_DURATION, .argument = "TIME", .max = (uint64_t)1 << 40,
	  .offset = offsetof(struct orphans_config, older_ms),
	  .help = "report transactions that are unfinished after this time (default: 5m)" },
	{ .name = "list", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct orphans_config, is_plain),
	  .help = "print each orphaned branch and its participant instead of a summary" },
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME", .min = 1,
	  .max = (uint64_t)1 << 40, .offset = offsetof(struct orphans_config, timeout_ms),
	  .help = "timeout for each participant (default: 5s)" },
	LOG_OPTION(orphans_config),
	{ .name = NULL },
};
/* clang-format on */

struct counts {
	size_t late, mixed, unknown, foreign, unreachable;
	size_t named;
	struct buf names;
};

static void add_name(struct counts *c, struct span name)
{
	if (c->named++ < NAMES_MAX) {
		buf_add_str(&c->names, c->names.size == 0 ? ": " : ", ");
		buf_add(&c->names, name);
	} else if (c->named == NAMES_MAX + 1) {
		buf_add_str(&c->names, " ...");
	}
}

static void count_transactions(const struct inspection *s, uint64_t older_ms, struct counts *c)
{
	uint64_t now_ms = clock_wall_ms();

	for (size_t i = 0; i < s->count; i++) {
		const struct txn_entry *t = txn_table_first(decision_log_table(s->logs[i].log));

		for (; t != NULL; t = txn_table_next(t)) {
			bool is_late = !t->is_ended && t->description.begun_ms + older_ms < now_ms;

			c->mixed += t->is_mixed;
			c->late += is_late;
			if (is_late || t->is_mixed)
				add_name(c, t->description.gid);
		}
	}
}

enum owner {
	OWNER_KNOWN, /* it belongs to an unfinished transaction */
	OWNER_ENDED, /* it reappeared after its transaction ended; recover will resolve it */
	OWNER_LOST, /* it was created from this log directory, but its decision is unknown */
	OWNER_OTHER /* it belongs to an unrelated coordinator */
};

static enum owner owner_of(const struct inspection *s, struct span id)
{
	const struct inspected_log *log;
	struct branch_origin origin;
	enum branch_verdict verdict;
	struct branch_id branch;

	if (!branch_id_read(id, &branch))
		return OWNER_OTHER;
	log = inspection_find_log(s, &branch);
	if (log == NULL)
		return inspection_owns_branch(s, &branch) ? OWNER_LOST : OWNER_OTHER;
	verdict = decision_log_verdict(log->log, &branch, &origin);
	if (verdict == VERDICT_UNFINISHED)
		return OWNER_KNOWN;
	if (verdict == VERDICT_COMMITTED || verdict == VERDICT_ABORTED)
		return OWNER_ENDED;
	if (verdict == VERDICT_UNKNOWN)
		return OWNER_LOST;
	/*
	 * A running process may have begun the transaction after the log was read, but only in the
	 * last two epochs or a later one.
	 */
	if (log->is_used && branch.epoch + 1 >= decision_log_epoch(log->log))
		return OWNER_KNOWN;
	return OWNER_LOST;
}

static void write_branch(struct span id, struct span address, struct out *out)
{
	struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);

	txn_plan_redact_address(address, &shown);
	out_add(out, id);
	out_char(out, '\t');
	out_add(out, buf_span(&shown));
	out_char(out, '\n');
	buf_release(&shown);
}

static void count_branches(const struct inspection *s, struct counts *c, struct out *list)
{
	for (struct tree_node *n = tree_first(&s->branches); n != NULL; n = tree_next(n)) {
		enum owner owner = owner_of(s, tree_key(n));

		c->foreign += owner == OWNER_OTHER;
		if (owner == OWNER_ENDED) {
			c->late++;
			add_name(c, tree_key(n));
		}
		if (owner != OWNER_LOST)
			continue;
		c->unknown++;
		add_name(c, tree_key(n));
		if (list != NULL)
			write_branch(tree_key(n), span_str(n->value), list);
	}
	c->unreachable = s->unreachable.count + s->unreadable;
	for (size_t i = 0; i < s->count; i++) {
		struct decision_log_health health;

		decision_log_health(s->logs[i].log, &health);
		if (!health.may_have_lost_decisions)
			continue;
		log_error("log %u has lost records; hint: see DAMAGED LOGS in "
			  "tpc-coord-recover(1)",
			  s->logs[i].number);
		c->unreachable++;
	}
}

static enum exit_code summarize(const struct counts *c, struct out *out)
{
	enum nagios state = c->mixed + c->unknown > 0 ? NAGIOS_CRITICAL
			    : c->late > 0             ? NAGIOS_WARNING
			    : c->unreachable > 0      ? NAGIOS_UNKNOWN
						      : NAGIOS_OK;
	struct buf line = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	buf_addf(&line,
		 "TPC %s - %zu late, %zu mixed, %zu branches without a transaction, %zu "
		 "participants silent",
		 nagios_name(state), c->late, c->mixed, c->unknown, c->unreachable);
	buf_add(&line, buf_span(&c->names));
	buf_addf(&line, " | late=%zu mixed=%zu orphans=%zu foreign=%zu silent=%zu\n", c->late,
		 c->mixed, c->unknown, c->foreign, c->unreachable);
	out_add(out, buf_span(&line));
	buf_release(&line);
	return (enum exit_code)state;
}

static enum exit_code orphans(const void *given, struct opt_operands addresses, struct out *out)
{
	const struct orphans_config *c = given;
	struct counts counts = { .names = BUF_INIT(LIMIT_LOG_LINE_BYTES / 2) };
	enum exit_code code;
	struct inspection s;
	struct err err;
	int r = inspect_logs(&s, c->log, addresses.items, c->timeout_ms, &err);

	if (r < 0) {
		out_add(out, SPAN_LITERAL("TPC UNKNOWN - "));
		out_add(out, span_str(err.text));
		out_char(out, '\n');
		return (enum exit_code)NAGIOS_UNKNOWN;
	}
	count_transactions(&s, c->older_ms, &counts);
	count_branches(&s, &counts, c->is_plain ? out : NULL);
	code = c->is_plain ? EXIT_YES : summarize(&counts, out);
	inspection_warn_unreachable(&s);
	buf_release(&counts.names);
	inspection_release(&s);
	return code;
}

const struct opt_verb orphans_verb = {
	.name = "orphans",
	.summary = "Report stuck transactions and orphaned branches (Nagios plugin).",
	.operands = "[ADDRESS...]",
	.operands_max = 64,
	.options = options,
	.config = &config,
	.run = orphans,
};
