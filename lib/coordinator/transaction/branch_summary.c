/*
 * The state machine has the state of each branch, and struct branch has its name and its failure.
 */
#include "coordinator/transaction/branch_summary.h"

#include "base/banned.h"

static void add_name(const struct branch *b, struct buf *names)
{
	if (names->size > 0)
		buf_add_char(names, ',');
	buf_add_str(names, b->name);
}

void branch_summary_failures(const struct txn *t, const struct branch *branches, struct buf *text)
{
	for (uint32_t i = 0; i < t->count; i++) {
		const struct txn_branch *state = &t->branches[i];
		const struct branch *b = &branches[i];
		const char *separator = text->size == 0 ? "" : "; ";

		if (b->failure != NULL && state->state != TXN_OUT)
			buf_addf(text, "%s%s: %s", separator, b->name, b->failure);
		else if (state->is_busy && state->verb != TXN_WORK && state->verb != TXN_PREPARE)
			buf_addf(text, "%s%s: no answer to %s yet", separator, b->name,
				 txn_verb_names[state->verb]);
	}
}

void branch_summary_pending(const struct txn *t, const struct branch *branches, struct buf *names)
{
	for (uint32_t i = 0; i < t->count; i++) {
		enum txn_branch_state state = t->branches[i].state;

		if (state == TXN_ACTIVE || state == TXN_PREPARED || state == TXN_MAYBE)
			add_name(&branches[i], names);
	}
}

void branch_summary_mixed(const struct txn *t, const struct branch *branches, struct buf *names)
{
	for (uint32_t i = 0; i < t->count; i++)
		if (t->branches[i].state == TXN_HEURISTIC)
			add_name(&branches[i], names);
}
