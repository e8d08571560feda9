/*
 * Implements the verbs that change a counter: dcount incr, decr, set, cas, limit, reset and del.
 * Each verb except del describes its change in a struct counter_rule, which bin/dcount/counter/rule
 * applies.
 */
#include <stdckdint.h>
#include <stddef.h>

#include "base/assert.h"
#include "core/kv/request/limit.h"
#include "os/log.h"
#include "bin/dcount/counter/counter.h"
#include "bin/dcount/counter/rule.h"
#include "bin/dcount/verbs/common.h"

#include "base/banned.h"

struct change_config {
	struct dcount_options common;
	const char *call;
	uint64_t kept_ms, ttl_ms, per_ms;
};

static_assert(offsetof(struct change_config, common) == 0, "shared options use its offsets");

#define CHANGE_DEFAULTS { .common = COMMON_DEFAULTS, .kept_ms = COMMON_KEPT_MS }

static struct change_config incr_config = CHANGE_DEFAULTS, decr_config = CHANGE_DEFAULTS;
static struct change_config set_config = CHANGE_DEFAULTS, cas_config = CHANGE_DEFAULTS;
static struct change_config limit_config = CHANGE_DEFAULTS, reset_config = CHANGE_DEFAULTS;
static struct change_config del_config = CHANGE_DEFAULTS;

#define CALL_OPTIONS \
	OPT_TEXT("id", 'i', change_config, call, "KEY", \
		 "idempotency key: apply the change only once per KEY"), \
		OPT_DURATION("keep-for", 0, change_config, kept_ms, "TIME", 0, \
			     (uint64_t)LIMIT_LEASE_S * 1000, \
			     "how long to remember KEY (default: 30d; 0: forever)")
#define TTL_OPTION \
	OPT_SECONDS("ttl", 'T', change_config, ttl_ms, "TIME", 1000, \
		    (uint64_t)LIMIT_LEASE_S * 1000, "delete the counter after this time")

static const struct opt sum_options[] = {
	CALL_OPTIONS,
	TTL_OPTION,
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const struct opt limit_options[] = {
	CALL_OPTIONS,
	OPT_DURATION("per", 0, change_config, per_ms, "TIME", 1000, (uint64_t)LIMIT_LEASE_S * 1000,
		     "limit the rate to MAX in any window of this length"),
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const struct opt set_options[] = {
	TTL_OPTION,
	COMMON_OPTIONS,
	{ .name = NULL },
};

static const struct opt options[] = {
	COMMON_OPTIONS,
	{ .name = NULL },
};

/* Apply the rule and print the new value, or for reset the previous one. */
static enum exit_code change(const struct change_config *c, const char *name,
			     struct counter_rule rule, struct out *out)
{
	struct counter_change change = { 0 };
	struct store *s = NULL;
	enum exit_code code;

	rule.call = c->call;
	rule.timeout_ms = c->common.store.timeout_ms;
	rule.kept_s = (c->kept_ms + 999) / 1000;
	/* With --per, the change counts only for that time. Otherwise --ttl applies. */
	rule.is_temporary = c->per_ms != 0;
	rule.ttl_s = ((rule.is_temporary ? c->per_ms : c->ttl_ms) + 999) / 1000;
	if (!common_check_call_id(c->call))
		return EXIT_USAGE;
	code = counter_open_store(&c->common.store, name, &s);
	if (code == EXIT_YES)
		code = rule_apply(s, name, &rule, &change);
	if (code == EXIT_YES)
		common_print(&c->common, out, span_str(name),
			     c == &reset_config ? change.before : change.after,
			     /* is_list */ false);
	store_free(s);
	return code;
}

static enum exit_code run_sum(const void *given, struct opt_operands operands, struct out *out)
{
	struct counter_rule rule = { .is_sum = true, .amount = 1 };

	if (operands.count == 2 && !common_parse_number(operands.items[1], &rule.amount))
		return EXIT_USAGE;
	if (given == &decr_config && ckd_sub(&rule.amount, (int64_t)0, rule.amount)) {
		log_error("cannot subtract %s: 64-bit overflow", operands.items[1]);
		return EXIT_USAGE;
	}
	return change(given, operands.items[0], rule, out);
}

static enum exit_code run_set(const void *given, struct opt_operands operands, struct out *out)
{
	struct counter_rule rule = { 0 };

	if (!common_parse_number(operands.items[1], &rule.amount))
		return EXIT_USAGE;
	return change(given, operands.items[0], rule, out);
}

static enum exit_code run_cas(const void *given, struct opt_operands operands, struct out *out)
{
	struct counter_rule rule = { .has_expected = true };

	if (!common_parse_number(operands.items[1], &rule.expected) ||
	    !common_parse_number(operands.items[2], &rule.amount))
		return EXIT_USAGE;
	return change(given, operands.items[0], rule, out);
}

static enum exit_code run_limit(const void *given, struct opt_operands operands, struct out *out)
{
	struct counter_rule rule = { .is_sum = true, .amount = 1, .has_most = true };

	if (!common_parse_number(operands.items[1], &rule.most) ||
	    (operands.count == 3 && !common_parse_number(operands.items[2], &rule.amount))) {
		if (operands.dashes_at == 2)
			log_hint("to run a command, write: dcount limit ... && COMMAND");
		return EXIT_USAGE;
	}
	return change(given, operands.items[0], rule, out);
}

static enum exit_code run_reset(const void *given, struct opt_operands operands, struct out *out)
{
	return change(given, operands.items[0], (struct counter_rule){ 0 }, out);
}

/*
 * Delete the counter and its idempotency keys, so that a new counter of the same name counts every
 * change. Return EXIT_NO if the counter does not exist.
 */
static enum exit_code run_del(const void *given, struct opt_operands operands, struct out *out)
{
	const struct change_config *c = given;
	struct store *s = NULL;
	enum exit_code code = counter_open_store(&c->common.store, operands.items[0], &s);

	(void)out; /* the exit status is the only result */
	if (code == EXIT_YES)
		code = counter_delete(s, operands.items[0]);
	if (code == EXIT_NO)
		log_error("%s: no such counter", operands.items[0]);
	store_free(s);
	return code;
}

#define CHANGE_VERB(verb, text, words, least, most, table, function, line) \
	const struct opt_verb verb##_verb = { .name = #verb, \
					      .summary = text, \
					      .operands = words, \
					      .hint = OPT_HINT_NAME, \
					      .operands_min = least, \
					      .operands_max = most, \
					      .options = table, \
					      .config = &verb##_config, \
					      .run = function, \
					      .example = line "\n" }

CHANGE_VERB(incr, "Add 1 or N and print the new value.", "NAME [N]", 1, 2, sum_options, run_sum,
	    "dcount incr visits");
CHANGE_VERB(decr, "Subtract 1 or N and print the new value.", "NAME [N]", 1, 2, sum_options,
	    run_sum, "dcount decr visits");
CHANGE_VERB(set, "Set a counter to a value.", "NAME VALUE", 2, 2, set_options, run_set,
	    "dcount set visits 10");
CHANGE_VERB(cas, "Set a counter to NEW if its value is OLD.", "NAME OLD NEW", 3, 3, options,
	    run_cas, "dcount cas visits 10 20");
CHANGE_VERB(limit, "Add 1 or N unless the result would exceed MAX.", "NAME MAX [N]", 2, 3,
	    limit_options, run_limit, "dcount limit --per 1h alerts 3 && echo allowed");
CHANGE_VERB(reset, "Set a counter to 0 and print its previous value.", "NAME", 1, 1, options,
	    run_reset, "dcount reset visits");
CHANGE_VERB(del, "Delete a counter and its idempotency keys.", "NAME", 1, 1, options, run_del,
	    "dcount del visits");
