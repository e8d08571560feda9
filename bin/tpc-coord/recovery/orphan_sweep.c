/*
 * Resolves orphans: transactions that a participant holds prepared although the decision log does
 * not have them as unfinished. It asks each participant for its prepared transactions, and then
 * commits or rolls back each orphan whose outcome the log can tell.
 */
#include "bin/tpc-coord/recovery/orphan_sweep.h"

#include <string.h>

#include "base/mem.h"
#include "base/printable.h"
#include "base/shell_quote.h"
#include "os/log.h"
#include "bin/tpc-coord/recovery/commit_audit.h"

#include "base/banned.h"

struct sweep_branch {
	struct sweep_list *list;
	struct sweep_branch *next;
	char id[BRANCH_ID_BYTES + 1], gid[BRANCH_GID_BYTES + 1], name[BRANCH_GID_BYTES + 1];
	bool is_commit;
	struct participant_call call;
};

struct sweep_list {
	struct orphan_sweep *owner;
	struct pooled_participant *participant;
	struct tree seen; /* IDs of the branches that the participant has listed */
	bool is_complete; /* the listing has succeeded */
	size_t committed, rolled_back, failed;
	size_t undecided; /* branches whose decision is unknown */
	struct err why; /* reason for the first failure */
	struct commit_audit *audit; /* NULL if none was needed */
	size_t lost; /* committed branches that the audit has found to be lost */
};

struct orphan_sweep {
	struct coordinator coordinator;
	struct orphan_sweep_options options;
	struct sweep_list *lists; /* one for each participant */
	struct sweep_branch *branches;
	/*
	 * These transactions may finish while a list that includes their branches is in progress.
	 */
	struct tree unfinished; /* IDs of those that were unfinished at the start */
	uint64_t last_number; /* transactions with a higher number began after the start */
	size_t list_count;
	size_t listing_count; /* lists in progress */
	size_t pending; /* lists and calls in progress */
	size_t failures; /* participants that could not be asked */
	struct tree lost; /* numbers of the transactions that have lost a branch */
	enum exit_code audit_status;
	struct loop_timer *end; /* calls options.on_end */
};

/*
 * After a complete sweep, clear the flag that marks the log as an old copy (stale), and forget the
 * transactions whose records are damaged. That is safe because no participant has a branch that
 * could belong to a missing or damaged transaction.
 */
static void forget_damage(struct decision_log *log)
{
	struct txn_entry *next;

	decision_log_set_stale(log, false);
	for (struct txn_entry *t = txn_table_first(decision_log_table(log)); t != NULL; t = next) {
		struct txn_log_record r = { .kind = TXN_LOG_FORGOTTEN, .number = t->number };

		next = txn_table_next(t);
		/*
		 * The write may start a compaction, which frees finished entries. It never frees a
		 * damaged one, so advance to the next of those first.
		 */
		while (next != NULL && !next->is_damaged)
			next = txn_table_next(next);
		if (t->is_damaged)
			decision_log_write(log, &r, NULL, NULL);
	}
}

/* Count the end of a listing, a call or an audit. After the last one, end the sweep. */
static void end_operation(struct orphan_sweep *s)
{
	if (--s->pending > 0)
		return;
	if (s->options.addresses == NULL &&
	    orphan_sweep_undecided_count(s) + orphan_sweep_failure_count(s) == 0)
		forget_damage(s->coordinator.log);
	loop_timer_set(s->end, loop_now_ms(s->coordinator.loop));
}

/* Count the result of committing or rolling back an orphan, and keep the first failure's reason. */
static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	const struct sweep_branch *b = arg;
	struct sweep_list *list = b->list;
	bool is_done = answer == TXN_DONE || answer == TXN_READ_ONLY;

	if (b->is_commit && (is_done || answer == TXN_HEURISTIC_COMMIT))
		list->committed++;
	else if (!b->is_commit && (is_done || answer == TXN_REFUSED))
		list->rolled_back++;
	else if (list->failed++ == 0)
		(void)err_set(&list->why, 0, "%s", why[0] != '\0' ? why : txn_answer_names[answer]);
	end_operation(list->owner);
}

static void on_lost(void *arg, uint64_t number)
{
	struct sweep_list *list = arg;

	list->lost++;
	(void)tree_add(&list->owner->lost, span_of(&number, sizeof(number)));
}

static void on_audited(void *arg, enum exit_code code)
{
	struct orphan_sweep *s = ((struct sweep_list *)arg)->owner;

	s->failures += code != EXIT_YES;
	s->audit_status = exit_worse(s->audit_status, code);
	end_operation(s);
}

static void start_audit(struct sweep_list *list)
{
	struct orphan_sweep *s = list->owner;
	const struct commit_audit_options options = { .timeout_ms = s->options.timeout_ms,
						      .is_unattended = s->options.is_unattended,
						      .on_lost = on_lost,
						      .on_end = on_audited,
						      .arg = list };

	list->audit = commit_audit_start(&s->coordinator, list->participant, &options);
	s->pending += list->audit != NULL;
}

/* Return whether the branch's transaction was unfinished at the start, or is left to the caller. */
static bool is_excluded(const struct orphan_sweep *s, const struct branch_id *branch)
{
	char id[BRANCH_ID_BYTES + 1];

	branch_id_write_transaction(branch, id);
	return tree_find(&s->unfinished, span_str(id)) != NULL ||
	       (s->options.excluded != NULL &&
		tree_find(s->options.excluded, span_str(id)) != NULL);
}

/*
 * Examine a prepared branch that a participant lists. If it is an orphan whose outcome the log can
 * tell, queue it until it is resolved.
 */
static void on_branch(void *arg, const char *id, const struct branch_id *branch)
{
	struct sweep_list *list = arg;
	struct orphan_sweep *sweep = list->owner;
	struct branch_origin origin;
	enum branch_verdict verdict;
	struct sweep_branch *orphan;

	/* A participant may list an ID twice, but the calls for one branch must not overlap. */
	if (tree_find(&list->seen, span_str(id)) != NULL)
		return;
	(void)tree_add(&list->seen, span_str(id));
	if (is_excluded(sweep, branch))
		return;
	verdict = decision_log_verdict(sweep->coordinator.log, branch, &origin);
	if (verdict == VERDICT_UNFINISHED)
		return; /* it is no orphan */
	/* origin.number is the number of the branch's transaction in the log, or 0 if unknown. */
	if (origin.number > sweep->last_number)
		return; /* it began after the sweep, and may have finished during the listing */
	if (verdict == VERDICT_UNKNOWN) {
		list->undecided++;
		return;
	}
	orphan = mem_zalloc(1, sizeof(*orphan));
	memcpy(orphan->name, origin.name, sizeof(orphan->name));
	orphan->is_commit = verdict == VERDICT_COMMITTED;
	orphan->list = list;
	orphan->next = sweep->branches;
	sweep->branches = orphan;
	memcpy(orphan->id, id, strlen(id));
	memcpy(orphan->gid, branch->gid.data, branch->gid.len);
}

/* Count and report a participant that cannot be listed. `shown` is its redacted address. */
static void fail_list(struct orphan_sweep *s, const char *shown, const char *why)
{
	s->failures++;
	if (participant_pool_log_is_stale(s->coordinator.participants)) {
		log_warning_hint(LOG_TEXT("%s: %s", shown, why), DECISION_LOG_DAMAGE_HINT);
		return;
	}
	log_warning_hint(LOG_TEXT("%s: cannot list prepared branches: %s", shown, why),
			 "if the participant is permanently lost, so that recovery need never "
			 "look for its branches again, run tpc-coord forget --participant --log "
			 "%s %s",
			 HINT_WORD(s->coordinator.log_dir), HINT_OPERAND(shown));
}

static void finish_orphan(struct sweep_branch *orphan)
{
	struct orphan_sweep *sweep = orphan->list->owner;

	/* Pass attempt 2, so that a branch that is no longer prepared counts as done. */
	orphan->call =
		(struct participant_call){ .verb = orphan->is_commit ? TXN_COMMIT : TXN_ROLLBACK,
					   .id = orphan->id,
					   .gid = orphan->gid,
					   .name = orphan->name,
					   .server = "",
					   .evidence = "",
					   .deadline_ms = loop_now_ms(sweep->coordinator.loop) +
							  sweep->options.timeout_ms,
					   .attempt = 2,
					   .on_answer = on_answer,
					   .arg = orphan };
	sweep->pending++;
	pooled_participant_call(orphan->list->participant, &orphan->call);
}

/*
 * Count the end of a listing. Roll back orphans only after the last one, because any participant
 * may show that the log is an old copy.
 */
static void end_listing(struct orphan_sweep *s)
{
	if (--s->listing_count > 0)
		return;
	for (struct sweep_branch *orphan = s->branches; orphan != NULL; orphan = orphan->next) {
		if (orphan->is_commit || !orphan->list->is_complete)
			continue;
		if (decision_log_is_stale(s->coordinator.log))
			orphan->list->undecided++;
		else
			finish_orphan(orphan);
	}
}

/*
 * Handle the end of a participant's list: commit its committed orphans, and audit it if it has
 * failed over. The orphans are resolved only now, so that the list does not change while it is
 * read.
 */
static void on_listed(void *arg, enum txn_answer answer, const char *why)
{
	struct sweep_list *list = arg;
	struct orphan_sweep *sweep = list->owner;
	struct span address = span_str(pooled_participant_address(list->participant));

	/*
	 * After TXN_DONE, `why` identifies the server. If it is a standby, but the address once led
	 * to a primary, the listing counts as failed, because that primary may hold orphans.
	 */
	if (answer == TXN_DONE && participant_is_standby(why) &&
	    timelines_has_commits(decision_log_timelines(sweep->coordinator.log), address)) {
		answer = TXN_UNKNOWN;
		why = PARTICIPANT_STANDBY_REASON;
	}
	list->is_complete = answer == TXN_DONE;
	for (struct sweep_branch *orphan = sweep->branches; orphan != NULL; orphan = orphan->next)
		if (orphan->list == list && list->is_complete && orphan->is_commit)
			finish_orphan(orphan);
	if (answer == TXN_DONE)
		start_audit(list);
	else
		fail_list(sweep, pooled_participant_redacted(list->participant), why);
	end_listing(sweep);
	end_operation(sweep);
}

/* Start listing the prepared branches of the given participants, or else of all in the log. */
static void list_all(struct orphan_sweep *s)
{
	const struct txn_table *table = decision_log_table(s->coordinator.log);
	const struct tree *addresses =
		s->options.addresses != NULL ? s->options.addresses : &table->participants;
	uint64_t deadline_ms = loop_now_ms(s->coordinator.loop) + s->options.timeout_ms;

	s->lists = mem_zalloc(addresses->count, sizeof(s->lists[0]));
	s->listing_count = 1; /* one extra, so that a synchronous answer does not end the count */
	for (struct tree_node *n = tree_first(addresses); n != NULL; n = tree_next(n)) {
		struct sweep_list *list = &s->lists[s->list_count];
		struct span key = tree_key(n);
		char *address = mem_copy(key.data, key.len);
		struct err err;

		list->owner = s;
		tree_init(&list->seen);
		list->participant =
			participant_pool_open(s->coordinator.participants, address, &err);
		if (list->participant == NULL) {
			struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);

			txn_plan_redact_address(key, &shown);
			fail_list(s, shown.data, PRINTABLE_ERR(&err));
			buf_release(&shown);
		} else {
			s->pending++;
			s->listing_count++;
			s->list_count++;
			pooled_participant_list(list->participant, deadline_ms, on_branch,
						on_listed, list);
		}
		mem_free(address);
	}
	end_listing(s);
}

struct orphan_sweep *orphan_sweep_start(const struct coordinator *c,
					const struct orphan_sweep_options *options)
{
	struct txn_entry *t = txn_table_first(decision_log_table(c->log));
	struct orphan_sweep *s = mem_zalloc(1, sizeof(*s));

	s->coordinator = *c;
	s->options = *options;
	s->end = loop_timer_new(c->loop, options->on_end, options->arg);
	s->pending = 1; /* keeps the sweep from ending before all listings have started */
	s->last_number = decision_log_last_number(c->log);
	tree_init(&s->unfinished);
	tree_init(&s->lost);
	/*
	 * Exclude the transactions that are unfinished now: they may finish while a listing still
	 * shows their branches. A transaction is identified by the ID of its first branch.
	 */
	for (; t != NULL; t = txn_table_next(t)) {
		if (!t->is_ended && !t->is_damaged) {
			const struct branch_id first =
				txn_description_branch(&t->description, c->id, 0);
			char id[BRANCH_ID_BYTES + 1];

			branch_id_write(&first, id);
			(void)tree_add(&s->unfinished, span_str(id));
		}
	}
	list_all(s);
	end_operation(s);
	return s;
}

void orphan_sweep_free(struct orphan_sweep *s)
{
	if (s == NULL)
		return;
	while (s->branches != NULL) {
		struct sweep_branch *next = s->branches->next;

		mem_free(s->branches);
		s->branches = next;
	}
	loop_timer_free(s->end);
	tree_release(&s->unfinished);
	tree_release(&s->lost);
	for (size_t i = 0; i < s->list_count; i++) {
		commit_audit_free(s->lists[i].audit);
		tree_release(&s->lists[i].seen);
	}
	mem_free(s->lists);
	mem_free(s);
}

void orphan_sweep_report(const struct orphan_sweep *s)
{
	for (size_t i = 0; i < s->list_count; i++) {
		const struct sweep_list *list = &s->lists[i];
		const char *shown = pooled_participant_redacted(list->participant);

		if (list->committed > 0)
			log_warning(
				"%s: committed branches that reappeared after their commit: %zu",
				shown, list->committed);
		if (list->rolled_back > 0)
			log_warning("%s: rolled back orphaned branches: %zu", shown,
				    list->rolled_back);
		if (list->failed > 0)
			log_warning_cause(&list->why, "%s: cannot resolve leftover branches: %zu",
					  shown, list->failed);
		if (list->lost > 0)
			log_error_hint(
				LOG_TEXT("%s: committed branches that were lost in a failover: %zu",
					 shown, list->lost),
				"see FAILOVER AND RESTORE in tpc-coord-recover(1)");
		if (list->undecided > 0)
			log_error_hint(LOG_TEXT("%s: branches stay prepared because their "
						"decisions are unknown: %zu",
						shown, list->undecided),
				       "run tpc-coord orphans --list, and see DAMAGED LOGS in "
				       "tpc-coord-recover(1)");
	}
}

size_t orphan_sweep_undecided_count(const struct orphan_sweep *s)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(s->coordinator.log));
	size_t count = 0;

	for (; t != NULL; t = txn_table_next(t))
		count += decision_log_is_in_doubt(s->coordinator.log, t);
	for (size_t i = 0; i < s->list_count; i++)
		count += s->lists[i].undecided;
	return count;
}

size_t orphan_sweep_failure_count(const struct orphan_sweep *s)
{
	size_t count = s->failures;

	for (size_t i = 0; i < s->list_count; i++)
		count += s->lists[i].failed;
	return count;
}

enum exit_code orphan_sweep_audit_status(const struct orphan_sweep *s)
{
	return s->audit_status;
}

void orphan_sweep_each_lost(const struct orphan_sweep *s, archive_fn *each, void *arg)
{
	const struct txn_entry *t = txn_table_first(decision_log_table(s->coordinator.log));

	for (; t != NULL && s->lost.count > 0; t = txn_table_next(t))
		if (t->is_mixed &&
		    tree_find(&s->lost, span_of(&t->number, sizeof(t->number))) != NULL)
			each(arg, t);
}
