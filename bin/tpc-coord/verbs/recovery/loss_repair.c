/*
 * Puts back what a store has forgotten about transactions, while its loss is pending.
 *
 * A commit in a log is final, and a name has only one commit. Any other holder of the name in the
 * store is therefore an earlier attempt that has aborted since the backup, and loses the name.
 */
#include "bin/tpc-coord/verbs/recovery/loss_repair.h"

#include <errno.h>
#include <stdio.h>

#include "base/mem.h"
#include "client/store_loss.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/recovery/store_view.h"
#include "bin/tpc-coord/verbs/name_claim.h"

#include "base/banned.h"

constexpr uint64_t HOUR_MS = 3'600'000;

struct repair {
	const struct recover_pass *pass;
	struct store_view view;
	struct name_claimant claimant;
	struct span namespace; /* of the store */
	uint64_t coordinator; /* of the log that is being read */
	enum store_result result; /* the first failure ends the repair */
	size_t restored_count;
};

/*
 * Set *is_committed_out to whether the holder of t's name in the store is committed.
 * If it is undecided, decide it first, because an operator cannot reach it once it has no name.
 */
static enum store_result settle_holder(struct repair *r, const struct txn_entry *t,
				       bool *is_committed_out)
{
	struct decision_record holder = DECISION_RECORD_INIT, decided = DECISION_RECORD_INIT;
	struct store_view *v = &r->view;
	struct decision_name name;
	enum store_result result = decision_read_name(v->store, t->description.gid, &name, &v->err);

	if (result == STORE_DONE && name.is_claimed)
		result = decision_read(v->store, &name.id, &holder, &v->err);
	*is_committed_out = holder.outcome.is_commit;
	if (result == STORE_DONE && holder.is_unfinished && !holder.is_decided) {
		const struct decision_txn txn = { .coordinator = name.id.coordinator,
						  .description = buf_span(&holder.description) };
		const bool is_same = name.id.coordinator == r->coordinator &&
				     txn_description_has_branch(&t->description, &name.id);

		result = decision_make(v->store, &txn, /* wants_commit */ is_same, &decided,
				       &v->err);
		*is_committed_out = decided.outcome.is_commit;
	}
	decision_record_release(&decided);
	decision_record_release(&holder);
	return result;
}

/* Give t its name for left_ms, as the claim of its log if `owner` is not NULL. */
static enum store_result write_commit(struct repair *r, const struct txn_entry *t,
				      const struct name_owner *owner, uint64_t left_ms)
{
	const uint64_t retain_ms = t->description.retain_ms;
	/* Each distinct period needs its own lease, so use whole hours. */
	const uint64_t rounded_ms = (left_ms / HOUR_MS + 1) * HOUR_MS;
	const struct decision_txn txn = { .coordinator = r->coordinator, .description = t->bytes };
	struct buf claim = BUF_INIT(NAME_OWNER_VALUE_BYTES);
	enum store_result result;

	if (owner != NULL)
		name_owner_format_commit(owner, clock_wall_ms() + left_ms, &claim);
	result = decision_restore_commit(r->view.store, &txn, buf_span(&claim),
					 rounded_ms < retain_ms ? rounded_ms : retain_ms,
					 &r->view.err);
	buf_release(&claim);
	return result;
}

/* Write the name of a committed transaction back, unless the store has a commit under it. */
static void restore_name(void *arg, const struct txn_entry *t)
{
	struct repair *r = arg;
	const struct txn_description *d = &t->description;
	const uint64_t now_ms = clock_wall_ms();
	/* The retention period begins only when no work is left for recovery or an operator. */
	const uint64_t until_ms =
		(t->is_ended && !t->is_mixed ? t->ended_ms : now_ms) + d->retain_ms;
	/* Other hosts must not report a commit that is unfinished or mixed as a success. */
	const bool needs_claim = d->store.len == 0 || !txn_entry_is_complete(t);
	struct name_owner owner = r->claimant.owner;
	char gid[BRANCH_GID_BYTES + 1];
	struct name_holder holder;

	if (r->result != STORE_DONE || !txn_description_has_chosen_name(d) || until_ms <= now_ms)
		return;
	if (d->store.len > 0 && !span_equal(namespace_of_url(d->store), r->namespace))
		return; /* in this namespace, the name may stand for other work */
	(void)snprintf(gid, sizeof(gid), "%.*s", (int)d->gid.len, d->gid.data);
	owner.gid = gid;
	r->result = name_owner_find_holder(r->view.store, &owner, &holder, &r->view.err);
	if (r->result == STORE_DONE && holder.kind == NAME_HOLDER_STORE)
		r->result = settle_holder(r, t, &holder.is_committed);
	if (r->result != STORE_DONE || holder.is_committed)
		return;
	r->result = write_commit(r, t, needs_claim ? &owner : NULL, until_ms - now_ms);
	if (r->result == STORE_DONE)
		r->restored_count++;
}

/* Restore the names of one log, as far as it is readable. Return 0 or a negative errno. */
static int restore_log(struct repair *r, struct decision_log *log, struct err *err)
{
	int error = decision_log_check_complete(log, err), more;
	uint64_t cursor = 0;

	r->coordinator = decision_log_coordinator(log);
	while ((more = decision_log_scan_commits(log, &cursor, restore_name, r)) != 0)
		if (more < 0)
			error = err_set_hinted(err, more, "its archive is damaged",
					       DECISION_LOG_DAMAGE_HINT);
	for (const struct txn_entry *t = txn_table_first(decision_log_table(log)); t != NULL;
	     t = txn_table_next(t))
		if (!t->is_ended && t->last == TXN_RECORD_COMMIT)
			restore_name(r, t);
	return error;
}

static enum exit_code restore_names(struct repair *r)
{
	const struct log_directory *directory = r->pass->directory;
	enum exit_code code = EXIT_YES;
	struct err err;
	int error = name_claimant_read(&r->claimant, directory, /* gid */ "", &err);

	if (error < 0)
		return log_directory_fail(error, &err);
	for (unsigned i = 0; i < LOG_DIRECTORY_LOGS_MAX && r->result == STORE_DONE; i++) {
		struct decision_log *log = NULL;

		error = log_directory_peek(directory, i, &log, &err);
		if (error == 0)
			error = restore_log(r, log, &err);
		decision_log_close(log);
		if (error == 0 || error == -ENOENT)
			continue;
		log_error_cause(&err, "cannot write all names of %s/%u back to the store",
				directory->dir, i);
		code = exit_worse(code, log_directory_exit_code(error));
	}
	if (r->restored_count > 0)
		log_warning("committed names written back to the store: %zu", r->restored_count);
	return code;
}

/* Name a prepared branch if the store has no record of its transaction, and return whether so. */
static bool report_if_unknown(struct repair *r, struct span id, const char *address)
{
	struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);
	struct decision_record record = DECISION_RECORD_INIT;
	struct branch_id branch;
	bool is_unknown;

	if (r->result != STORE_DONE || !branch_id_read(id, &branch))
		return false;
	r->result = decision_read(r->view.store, &branch, &record, &r->view.err);
	is_unknown = r->result == STORE_DONE && !record.is_decided && !record.is_unfinished;
	txn_plan_redact_address(span_str(address), &shown);
	if (is_unknown)
		log_error("%.*s: the branch is prepared in %s, and the store does not know its "
			  "transaction",
			  (int)id.len, id.data, shown.data);
	decision_record_release(&record);
	buf_release(&shown);
	return is_unknown;
}

/* Ask the databases on this host's list, because the store's own list may be lost too. */
static enum exit_code report_unknown_branches(struct repair *r)
{
	const struct allow_list *allowed = &r->view.allowed;
	enum exit_code code = EXIT_YES;
	struct inspection inspection;

	if (allowed->error < 0) {
		log_error_cause(&allowed->err, "cannot look for branches that the store has lost");
		return EXIT_RETRY;
	}
	inspect_participants(&inspection, &allowed->addresses, allowed,
			     r->pass->config->timeout_ms);
	inspection_warn_unreachable(&inspection);
	if (inspection.unreachable.count > 0)
		code = EXIT_RETRY;
	for (struct tree_node *n = tree_first(&inspection.branches); n != NULL; n = tree_next(n))
		if (report_if_unknown(r, tree_key(n), n->value))
			code = EXIT_UNKNOWN;
	if (code == EXIT_UNKNOWN)
		log_hint("a coordinator may still be using such a branch; run tpc-coord recover on "
			 "every host, and if the branch remains, see BRANCHES OF OTHER LOGS in "
			 "tpc-coord-recover(1)");
	inspection_release(&inspection);
	return code;
}

static enum exit_code repair_store(const struct recover_pass *pass, const char *url)
{
	struct repair r = { .pass = pass,
			    .namespace = namespace_of_url(span_str(url)),
			    .result = STORE_DONE };
	enum exit_code code = EXIT_YES;
	struct decision_name name;

	/* Any request reveals a loss. Unlike a write, a read cannot create the store. */
	if (store_view_open(&r.view, url, pass->config->tls) != EXIT_YES ||
	    decision_read_name(r.view.store, SPAN_LITERAL(""), &name, &r.view.err) != STORE_DONE) {
		log_warning_cause(&r.view.err, "cannot check whether the store has lost writes");
		code = pass->store != NULL ? EXIT_RETRY : EXIT_YES;
	} else if (store_loss_is_pending(r.view.store)) {
		code = restore_names(&r);
		code = exit_worse(code, report_unknown_branches(&r));
	}
	if (r.result != STORE_DONE) {
		log_error_cause(&r.view.err, "cannot repair the store after its loss");
		code = exit_worse(code, EXIT_RETRY);
	}
	store_view_release(&r.view);
	return code;
}

enum exit_code loss_repair_run(const struct recover_pass *pass)
{
	enum exit_code code = EXIT_YES;
	struct err err;
	char *url;

	if (pass->store != NULL)
		return repair_store(pass, pass->store);
	/* A host claims its names in the configured store even without a list of participants. */
	if (name_claim_find_store(&url, &err) < 0)
		log_warning_cause(&err, "cannot check whether the store has lost writes");
	else if (url != NULL)
		code = repair_store(pass, url);
	mem_free(url);
	return code;
}
