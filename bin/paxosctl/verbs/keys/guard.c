/*
 * Implements the conditional writes of `paxosctl put` and `paxosctl del`, by running the operation
 * and its conditions as one transaction.
 */
#include "bin/paxosctl/verbs/keys/guard.h"

#include "base/banned.h"

/* Add a comparison to the transaction for each condition of the guard. */
static void add_compares(struct kv_program *p, const struct guard *g)
{
	struct kv_compare compare = { .keys.key = g->key, .result = KV_COMPARE_EQUAL };

	if (g->is_absent) {
		compare.target = KV_COMPARE_CREATE; /* an absent key has the create revision 0 */
		kv_program_add_compare(p, compare);
	}
	if (g->has_revision) {
		compare.target = KV_COMPARE_MOD;
		compare.number = (int64_t)g->revision;
		kv_program_add_compare(p, compare);
	}
	if (g->has_value) {
		compare.target = KV_COMPARE_VALUE;
		compare.value = g->value;
		kv_program_add_compare(p, compare);
	}
}

enum exit_code guard_run(struct store *s, const struct guard *g, struct kv_op op,
			 struct kv_reply *reply)
{
	/* Each condition that is set needs one comparison. */
	uint32_t compare_count = (uint32_t)g->is_absent + g->has_revision + g->has_value;
	struct kv_program p = { 0 };
	enum exit_code code;
	struct err err;

	if (compare_count == 0)
		return store_report_answer(store_run_op(s, op, reply, &err), &err);
	kv_program_add_op(&p, (struct kv_op){ .type = KV_OP_TXN,
					      .txn = { .compare_count = compare_count,
						       .success_count = 1 } });
	kv_program_add_op(&p, op);
	add_compares(&p, g);
	code = store_report_answer(store_run(s, &p, reply, &err), &err);
	if (code == EXIT_YES && !reply->results[0].succeeded)
		code = EXIT_NO;
	kv_program_release(&p);
	return code;
}
