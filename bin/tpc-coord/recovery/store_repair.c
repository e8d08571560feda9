/*
 * Checks and applies an operator's changes to the transactions in a store: deciding a transaction,
 * forgetting a transaction, and removing a participant that is permanently lost.
 *
 * A recorded decision never changes, so it cannot become outdated after this module has checked it.
 * The only new decision that this module records goes through decision_make, which lets the first
 * writer win if several hosts decide at once.
 */
#include "bin/tpc-coord/recovery/store_repair.h"

#include "base/mem.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

static enum exit_code refuse(struct store_view *v, const struct stored_transaction *t,
			     const char *why, const char *hint)
{
	(void)err_set_hinted(&v->err, 0,
			     ERR_TEXT("%.*s: %s", (int)t->branch.gid.len, t->branch.gid.data, why),
			     "%s", hint);
	return EXIT_NO;
}

static enum exit_code refuse_decided(struct store_view *v, const struct stored_transaction *t)
{
	return refuse(v, t,
		      t->record.outcome.is_commit ? "the transaction is already committed"
						  : "the transaction is already aborted",
		      "");
}

static enum exit_code refuse_undecided(struct store_view *v, const struct stored_transaction *t)
{
	return refuse(v, t, "the transaction is undecided",
		      "decide it with tpc-coord resolve and the same --store");
}

/*
 * Propose a decision, record the operator's reason if the proposal wins, and read *t again. Another
 * host may decide first, which is no error here.
 */
static enum exit_code propose(struct store_view *v, struct stored_transaction *t, bool is_commit,
			      const char *reason)
{
	const struct decision_txn txn = { .coordinator = t->branch.coordinator,
					  .description = buf_span(&t->record.description),
					  .reason = span_str(reason) };
	struct decision_record record = DECISION_RECORD_INIT;
	enum store_result result = decision_make(v->store, &txn, is_commit, &record, &v->err);
	bool has_won =
		result == STORE_DONE && record.is_decided && record.outcome.is_commit == is_commit;
	enum exit_code code;

	decision_record_release(&record);
	if (has_won)
		result = decision_explain(v->store, &txn, &v->err);
	code = store_view_status(v, result);
	if (code == EXIT_YES)
		code = store_view_read(v, &t->branch, &t);
	/* After the decision, a failure must not claim that nothing has changed. */
	return has_won ? store_exit_after_write(code) : code;
}

enum exit_code store_repair_decide(struct store_view *v, struct stored_transaction *t,
				   bool is_commit, const char *reason)
{
	enum exit_code code = EXIT_YES;

	if (!t->record.is_decided && is_commit && !store_loss_is_pending(v->store))
		return refuse(v, t,
			      "cannot commit: its coordinator has not confirmed that all "
			      "participants have prepared, and may have reported an abort",
			      "abort the transaction, and run it again");
	if (!t->record.is_decided)
		code = propose(v, t, is_commit, reason);
	if (code == EXIT_YES && t->record.outcome.is_commit != is_commit)
		return refuse_decided(v, t);
	return code;
}

enum exit_code store_repair_check_branch(struct store_view *v, const char *id, bool is_commit)
{
	struct stored_transaction *t;
	struct branch_id branch;
	enum exit_code code;

	if (!branch_id_read(span_str(id), &branch))
		return EXIT_YES; /* manual_resolve_branch reports it */
	code = store_view_read(v, &branch, &t);
	if (code != EXIT_YES)
		return code;
	if (!t->record.is_decided && t->record.is_unfinished)
		return refuse_undecided(v, t);
	/* The store has no record, although it would still retain a transaction of its own. */
	if (!t->record.is_decided && branch.expires_s >= clock_wall_ms() / 1000)
		return refuse(v, t, "the transaction belongs to another store or namespace",
			      "check the URL, or omit --store if its decision is lost");
	if (!t->record.is_decided)
		return EXIT_YES; /* the decision has expired */
	/* The data of a mixed transaction may have been repaired in either direction. */
	if (!t->record.outcome.is_mixed && t->record.outcome.is_commit != is_commit)
		return refuse_decided(v, t);
	return EXIT_YES;
}

enum exit_code store_repair_forget(struct store_view *v, const struct stored_transaction *t,
				   bool allows_unfinished)
{
	const struct decision_txn txn = { .coordinator = t->branch.coordinator,
					  .description = buf_span(&t->record.description),
					  .reason = buf_span(&t->record.reason) };
	struct decision_outcome outcome = t->record.outcome;

	if (outcome.is_forgotten)
		return EXIT_YES;
	if (!stored_transaction_is_pending(t))
		return refuse(v, t, "the transaction finished normally; there is nothing to forget",
			      "");
	if (!t->record.is_decided)
		return refuse_undecided(v, t);
	if (!outcome.is_mixed && !allows_unfinished)
		return refuse(v, t, "the transaction is unfinished",
			      "run tpc-coord recover with the same --store; only if a "
			      "participant is permanently lost, add --unfinished, after which "
			      "recovery no longer finishes the transaction");
	/*
	 * Mark an abandoned commit as mixed, so that recovery leaves a branch that reappears later
	 * to the operator.
	 */
	outcome.is_mixed = outcome.is_mixed || outcome.is_commit;
	outcome.is_forgotten = true;
	return store_view_status(v, decision_end(v->store, &txn, &outcome, &v->err));
}

enum exit_code store_repair_retire(struct store_view *v, const char *address)
{
	char *normalized = participant_normalize_address(address);
	enum exit_code code = store_view_read_pending(v);
	struct tree needed = TREE_INIT;
	bool was_listed = false;

	store_view_add_addresses(v, &needed);
	if (code == EXIT_YES && tree_find(&needed, span_str(normalized)) != NULL) {
		(void)err_set_hinted(&v->err, 0,
				     "cannot retire the participant: an unfinished or mixed "
				     "transaction has it",
				     "run tpc-coord list with the same --store");
		code = EXIT_NO;
	}
	if (code == EXIT_YES)
		code = store_view_status(v,
					 decision_retire_participant(v->store, span_str(normalized),
								     &was_listed, &v->err));
	if (code == EXIT_YES && !was_listed) {
		(void)err_set(&v->err, 0, "the store has no participant with this address");
		code = EXIT_NO_INPUT;
	}
	tree_release(&needed);
	mem_free(normalized);
	return code;
}
