/*
 * Commits or rolls back prepared transactions that have reappeared in a database server, after a
 * failover or a restore, although the store (--store) records them as ended.
 */
#include "bin/tpc-coord/recovery/store_orphan_sweep.h"

#include "base/mem.h"
#include "os/log.h"
#include "bin/tpc-coord/recovery/inspect.h"
#include "bin/tpc-coord/recovery/manual_resolve.h"
#include "bin/tpc-coord/recovery/store_view.h"

#include "base/banned.h"

/* Add each branch whose transaction has ended to `ended`, with its outcome as the value. */
static enum exit_code find_ended(struct store_view *v, const struct inspection *inspection,
				 struct tree *ended)
{
	enum exit_code code = EXIT_YES;

	for (struct tree_node *n = tree_first(&inspection->branches); n != NULL && code == EXIT_YES;
	     n = tree_next(n)) {
		struct stored_transaction *t;
		struct branch_id id;

		if (!branch_id_read(tree_key(n), &id))
			continue;
		code = store_view_read(v, &id, &t);
		if (code == EXIT_YES && t->record.is_decided && !t->record.is_unfinished)
			tree_add(ended, tree_key(n))->value =
				mem_copy(&t->record.outcome, sizeof(t->record.outcome));
	}
	return code;
}

/* Apply the recorded outcome to a branch that has reappeared, unless it needs an operator. */
static enum exit_code resolve_branch(struct span id, const char *address,
				     const struct decision_outcome *outcome, uint64_t timeout_ms)
{
	char *text = mem_copy(id.data, id.len);
	enum txn_verb verb = outcome->is_commit ? TXN_COMMIT : TXN_ROLLBACK;
	enum exit_code code = EXIT_YES;

	if (outcome->is_mixed) {
		log_error_hint(LOG_TEXT("%s: the branch stays prepared because its transaction was "
					"mixed or abandoned",
					text),
			       "see 'Resolving branches by hand' in tpc-coord-recover(1)");
		code = EXIT_MALFORMED;
	} else if (manual_resolve_branch(address, text, verb, timeout_ms) != EXIT_YES) {
		code = EXIT_RETRY;
	} else {
		log_warning("%s: the branch reappeared after its transaction ended, and is now %s",
			    text, outcome->is_commit ? "committed" : "rolled back");
	}
	mem_free(text);
	return code;
}

/*
 * Resolve the branches in `ended` that are still prepared. Most of them have just been finished
 * normally since the first listing, so list the participants again.
 */
static enum exit_code resolve_ended(const struct store_view *v, const struct tree *addresses,
				    const struct tree *ended, uint64_t timeout_ms)
{
	enum exit_code code = EXIT_YES;
	struct inspection s;

	inspect_participants(&s, addresses, &v->allowed, timeout_ms);
	store_view_warn_unreachable(&s);
	for (struct tree_node *n = tree_first(ended); n != NULL; n = tree_next(n)) {
		const struct tree_node *branch = tree_find(&s.branches, tree_key(n));

		if (branch != NULL)
			code = exit_worse(code, resolve_branch(tree_key(n), branch->value, n->value,
							       timeout_ms));
	}
	inspection_release(&s);
	return code;
}

/*
 * An unreachable server causes only a warning: it has no known pending work, and may be retired. A
 * server that is not on the allow list is a failure, because no later pass would reach it either.
 */
enum exit_code store_orphan_sweep(const char *url, struct tls_options tls, uint64_t timeout_ms)
{
	struct tree addresses = TREE_INIT, ended = TREE_INIT;
	struct store_view view;
	enum exit_code store_status = store_view_open(&view, url, tls);
	enum exit_code code = EXIT_YES;

	if (store_status == EXIT_YES)
		store_status = store_view_add_retained_addresses(&view, &addresses);
	if (store_status == EXIT_YES) {
		struct inspection inspection;

		inspect_participants(&inspection, &addresses, &view.allowed, timeout_ms);
		if (inspection.unlisted > 0) /* not on the allow list */
			code = EXIT_RETRY;
		store_status = find_ended(&view, &inspection, &ended);
		if (ended.count == 0) /* otherwise resolve_ended lists again, and warns */
			store_view_warn_unreachable(&inspection);
		inspection_release(&inspection);
	}
	if (ended.count > 0)
		code = exit_worse(code, resolve_ended(&view, &addresses, &ended, timeout_ms));
	if (store_status != EXIT_YES) {
		log_error_cause(&view.err, "cannot look for reappeared branches");
		code = exit_worse(code, EXIT_RETRY);
	}
	for (struct tree_node *n = tree_first(&ended); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(&ended);
	tree_release(&addresses);
	store_view_release(&view);
	return code;
}
