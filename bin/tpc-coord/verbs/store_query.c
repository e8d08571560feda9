/*
 * Looks up, abandons and resolves transactions that are recorded in a store (--store), but that
 * this process is not running, such as those of other hosts.
 *
 * A transaction, or its coordinator, is "overdue" if the transaction is still unfinished at
 * takeover_ms, the time from which other hosts may decide it.
 */
#include "bin/tpc-coord/verbs/store_query.h"

#include <string.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "client/open/store_open.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/tpc-coord/log/decision_store.h"
#include "bin/tpc-coord/recovery/resolve_in_doubt.h"
#include "bin/tpc-coord/recovery/store_repair.h"
#include "bin/tpc-coord/verbs/name_claim.h"
#include "bin/tpc-coord/verbs/report.h"

#include "base/banned.h"

enum {
	POLL_MS = 100
};

/* Return NULL on failure; err has the reason. */
static struct store *open_store(const char *url, struct tls_options tls, struct err *err)
{
	struct store *store;

	return decision_store_connect(&store, url, tls, err) < 0 ? NULL : store;
}

/* Open a PostgreSQL or Redis store. Return NULL for no URL, for a cluster, or on failure. */
static struct store *open_unless_cluster(const char *url, struct tls_options tls, struct err *err)
{
	return url == NULL || store_url_is_cluster(url) ? NULL : open_store(url, tls, err);
}

static enum exit_code status_of_failure(enum store_result result)
{
	return result == STORE_DENIED ? EXIT_DENIED : EXIT_UNAVAILABLE;
}

enum exit_code store_query_check(const char *url, struct tls_options tls)
{
	struct err err;
	int r = decision_store_check(url, tls, &err);

	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return store_open_exit(r);
}

bool store_query_check_source(const char *url, const char *log)
{
	if (url != NULL && log != NULL)
		log_error("--store and --log cannot be combined");
	return url == NULL || log == NULL;
}

enum exit_code store_query_check_durable(const char *url, struct tls_options tls)
{
	struct err err;
	struct store *store = open_unless_cluster(url, tls, &err);
	bool can_lose = store != NULL && decision_store_check_durable(store, &err) == STORE_REFUSED;

	store_free(store);
	if (!can_lose)
		return EXIT_YES;
	log_failure(&err);
	return EXIT_UNAVAILABLE;
}

bool store_query_is_missing(const char *url, struct tls_options tls)
{
	struct store_info info;
	struct err err;
	struct store *store = open_unless_cluster(url, tls, &err);
	bool is_missing = store != NULL && store_inspect(store, &info, &err) == STORE_DONE &&
			  info.revision == 0;

	store_free(store);
	return is_missing;
}

/* --- The outcome of a name. */

/* Wait for the transaction to end, up to timeout_ms. Abort it if its coordinator is overdue. */
static enum store_result await_end(struct store *store, const struct branch_id *id,
				   uint64_t timeout_ms, struct decision_record *record,
				   struct err *err)
{
	uint64_t end_ms = clock_now_ms() + timeout_ms;
	struct txn_description d;

	while (true) {
		enum store_result result = decision_read(store, id, record, err);

		if (result != STORE_DONE || !record->is_unfinished)
			return result;
		if (txn_description_read(buf_span(&record->description), &d) < 0)
			return result; /* its deadline is unknown */
		if (d.takeover_ms <= clock_wall_ms()) { /* it is overdue, so propose an abort */
			struct buf copy = BUF_INIT(TXN_DESCRIPTION_BYTES);
			struct decision_txn txn = { .coordinator = id->coordinator };

			/* Copy the description, because the record is about to be overwritten. */
			buf_add(&copy, buf_span(&record->description));
			txn.description = buf_span(&copy);
			result = decision_presume_abort(store, &txn, record, err);
			buf_release(&copy);
			return result;
		}
		if (clock_now_ms() >= end_ms || cancel_signal() != 0)
			return result;
		clock_pause(POLL_MS);
	}
}

/* The store does not record which participants have finished, so all count as pending. */
static void list_pending(const struct decision_record *record, struct buf *names)
{
	struct txn_description d;

	if (!record->is_unfinished || txn_description_read(buf_span(&record->description), &d) < 0)
		return;
	for (uint32_t i = 0; i < d.count; i++) {
		buf_add_str(names, i == 0 ? "" : ",");
		buf_add(names, d.parts[i].name);
	}
}

static enum transaction_outcome outcome_of(const struct decision_record *record)
{
	if (!record->is_decided)
		return record->is_unfinished ? TRANSACTION_OPEN : TRANSACTION_UNKNOWN;
	if (record->outcome.is_mixed && !record->outcome.is_forgotten)
		return TRANSACTION_MIXED;
	return record->outcome.is_commit ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED;
}

enum exit_code store_query_report(struct span gid, const struct decision_record *record,
				  bool is_json, struct out *out)
{
	const struct decision_outcome *o = &record->outcome;
	struct buf pending = BUF_INIT(TXN_REPLY_BYTES);
	struct txn_reply reply = { .outcome = (uint8_t)outcome_of(record),
				   .is_late = o->is_late,
				   .why = span_str(o->is_late ? "the deadline has passed" : "") };
	enum exit_code code;

	if (o->is_mixed) /* the reason then describes the heuristic outcome */
		reply.mixed = buf_span(&record->reason);
	else if (record->reason.size > 0)
		reply.why = buf_span(&record->reason);
	if (o->is_forgotten)
		log_warning("%.*s: an operator has forgotten this transaction; a participant may "
			    "not have followed the decision",
			    (int)gid.len, gid.data);
	list_pending(record, &pending);
	reply.pending = buf_span(&pending);
	code = report_reply(gid, &reply, is_json, out);
	buf_release(&pending);
	return code;
}

/* An attempt to send the store's decision to the participants of one transaction. */
struct delivery {
	const struct store_query_decision *decision;
	struct out *out; /* NULL prints no result */
	bool is_reported; /* recovery has taken up the transaction, and called report_delivery */
	bool is_ended; /* every participant has applied the decision */
	enum exit_code code; /* the status of the printed result */
};

static enum exit_code report_delivery(void *arg, const struct transaction *t)
{
	struct delivery *d = arg;

	d->is_reported = true;
	d->is_ended = transaction_is_ended(t);
	if (d->out != NULL)
		d->code = report_transaction(t, d->decision->is_json, d->out);
	return EXIT_YES;
}

/* Deliver the decision of the transaction with this ID to its participants. */
static void deliver(struct delivery *d, const char *id)
{
	const struct resolve_in_doubt_options options = { .store = d->decision->url,
							  .only_id = id,
							  .tls = d->decision->tls,
							  .timeout_ms = d->decision->timeout_ms,
							  .stop_fd = -1,
							  .report = report_delivery,
							  .arg = d };
	struct resolve_in_doubt_state state = { .is_swept = false };

	(void)resolve_in_doubt(&options, &state); /* the report names what is pending */
}

/* Finish a decided transaction, and report it. An unfinished rollback gives EXIT_RETRY. */
static enum exit_code finish_and_report(const struct store_query_decision *decision, const char *id,
					const struct decision_record *record, struct out *out)
{
	struct delivery delivery = { .decision = decision,
				     .out = out,
				     .is_ended = !record->is_unfinished };

	if (record->is_unfinished)
		deliver(&delivery, id);
	if (!delivery.is_reported) /* nothing was delivered, so report what the store has */
		delivery.code =
			store_query_report(span_str(decision->gid), record, decision->is_json, out);
	if (!delivery.is_ended && (delivery.code == EXIT_NO || delivery.code == EXIT_DEADLINE))
		return EXIT_RETRY;
	return delivery.code;
}

static bool is_overdue(const struct decision_record *record)
{
	struct txn_description d;

	return record->is_unfinished &&
	       txn_description_read(buf_span(&record->description), &d) == 0 &&
	       d.takeover_ms <= clock_wall_ms();
}

/* Report the transaction that holds the name. If its coordinator is overdue, finish it first. */
static enum exit_code report_record(const struct store_query_name *q,
				    const struct branch_id *branch,
				    const struct decision_record *record, struct out *out)
{
	const struct store_query_decision decision = { .url = q->url,
						       .gid = q->gid,
						       .tls = q->tls,
						       .timeout_ms = q->timeout_ms,
						       .is_json = q->is_json };
	char id[BRANCH_ID_BYTES + 1];

	if (record->awaits_operator) {
		struct err err;

		decision_store_ask_operator(q->url, span_str(q->gid), &err);
		log_error_cause(&err, "%s: the store", q->gid);
		return EXIT_UNAVAILABLE;
	}
	if (!record->is_decided && record->is_unfinished) {
		log_error("%s: another host is running this transaction", q->gid);
		return EXIT_RETRY;
	}
	log_warning("%s: the transaction already ran; reporting its outcome", q->gid);
	if (!is_overdue(record))
		return store_query_report(span_str(q->gid), record, q->is_json, out);
	branch_id_write_transaction(branch, id);
	return finish_and_report(&decision, id, record, out);
}

/* Return whether the name is free, or belongs to the transaction with the ID holder_id. */
static bool is_free_or_held_by(const struct decision_name *name, const char *holder_id)
{
	char id[BRANCH_ID_BYTES + 1];

	if (!name->is_claimed)
		return true;
	branch_id_write_transaction(&name->id, id);
	return strcmp(id, holder_id) == 0;
}

/* Complete a release that the log has recorded, but that did not reach the store. */
static enum store_result finish_release(struct store *store, const struct branch_id *id,
					struct err *err)
{
	const struct decision_outcome released = { .releases_name = true };
	struct decision_record record = DECISION_RECORD_INIT;
	enum store_result result = decision_read(store, id, &record, err);
	const struct decision_txn txn = { .coordinator = id->coordinator,
					  .description = buf_span(&record.description) };

	if (result == STORE_DONE && record.is_unfinished && !record.outcome.is_commit)
		result = decision_end(store, &txn, &released, err);
	decision_record_release(&record);
	return result;
}

/* Finish the abort of a lost coordinator, which may free the name. */
static void roll_back(const struct store_query_name *q, const struct branch_id *branch)
{
	const struct store_query_decision decision = { .url = q->url,
						       .tls = q->tls,
						       .timeout_ms = q->timeout_ms };
	char id[BRANCH_ID_BYTES + 1];

	branch_id_write_transaction(branch, id);
	deliver(&(struct delivery){ .decision = &decision }, id);
}

/*
 * Find the transaction that holds the name query->gid in the store, and read its record. If it has
 * the caller's plan, wait for its end. On return, name->is_claimed is false if there is nothing to
 * report.
 */
static enum store_result find_owner(struct store *store, const struct store_query_name *query,
				    struct decision_name *name, struct decision_record *record,
				    struct err *err)
{
	uint64_t end_ms = clock_now_ms() + query->timeout_ms;
	char previous_holder[BRANCH_ID_BYTES + 1] = ""; /* its ID, in the previous iteration */

	while (true) {
		enum store_result result =
			decision_read_name(store, span_str(query->gid), name, err);
		uint64_t now_ms = clock_now_ms();

		if (result != STORE_DONE)
			return result;
		if (is_free_or_held_by(name, previous_holder))
			return result; /* the name is free, or the same holder has kept it */
		/* The name is claimed. The holder may be own_id, the caller's own attempt. */
		if (is_free_or_held_by(name, query->own_id) && !query->is_own_released) {
			name->is_claimed = false; /* the caller reports its own attempt */
			return result;
		}
		/* That attempt has released the name in the log, but not yet in the store. */
		if (is_free_or_held_by(name, query->own_id))
			result = finish_release(store, &name->id, err);
		if (result == STORE_DONE) {
			bool should_wait = name->plan_hash == query->plan_hash && end_ms > now_ms;

			result = await_end(store, &name->id, should_wait ? end_ms - now_ms : 0,
					   record, err);
		}
		if (record->awaits_operator)
			return result;
		/* Its coordinator is presumed lost, so finish its abort here. */
		if (result == STORE_DONE && is_overdue(record) && !record->outcome.is_commit) {
			roll_back(query, &name->id);
			result = decision_read(store, &name->id, record, err);
		}
		if (result != STORE_DONE || record->outcome.is_commit)
			return result;
		/* The holder has not committed, and may have released the name, so look again. */
		branch_id_write_transaction(&name->id, previous_holder);
	}
}

/* Check that the caller may go on with a name that no other transaction holds in the store. */
static enum exit_code check_free_name(struct store *store, const struct store_query_name *q)
{
	/* Otherwise, the caller only reports an attempt of its log. */
	const bool takes_name = q->own_id[0] == '\0' || q->is_own_released;
	enum exit_code code = name_claim_check_unowned(store, q->url, q->log, q->gid);
	struct err err;

	if (code != EXIT_YES || !takes_name ||
	    decision_check_names_complete(store, &err) == STORE_DONE)
		return code;
	log_error_cause(&err, "%s", q->gid);
	return EXIT_UNAVAILABLE;
}

bool store_query_report_name(const struct store_query_name *q, struct out *out,
			     enum exit_code *code_out)
{
	struct decision_record record = DECISION_RECORD_INIT;
	enum store_result result = STORE_UNAVAILABLE;
	struct decision_name name;
	struct err err;
	struct store *store = open_store(q->url, q->tls, &err);

	if (store != NULL)
		result = find_owner(store, q, &name, &record, &err);
	if (result == STORE_DONE && !name.is_claimed) {
		*code_out = check_free_name(store, q);
		decision_record_release(&record);
		store_free(store);
		return *code_out != EXIT_YES;
	}
	if (result != STORE_DONE) {
		if (store != NULL && result == STORE_UNAVAILABLE && err.hint[0] == '\0')
			(void)err_hint(
				&err, 0,
				"repeat the command, with the same --id and --store, when the "
				"store is back");
		log_error_cause(&err, "%s: cannot look up the name in the store", q->gid);
		*code_out = status_of_failure(result);
	} else if (name.plan_hash != q->plan_hash) {
		log_error_hint(LOG_TEXT("%s: this name belongs to a transaction with a different "
					"plan, parameters or source files",
					q->gid),
			       "to see its outcome, run tpc-coord outcome%s %s",
			       REPORT_SOURCE(NULL, q->url), HINT_OPERAND(q->gid));
		*code_out = EXIT_KEY_REUSED;
	} else {
		*code_out = report_record(q, &name.id, &record, out);
	}
	decision_record_release(&record);
	store_free(store);
	return true;
}

bool store_query_report_other_holder(const struct store_query_name *q, struct out *out,
				     enum exit_code *code_out)
{
	struct decision_record record = DECISION_RECORD_INIT;
	enum store_result result = STORE_UNAVAILABLE;
	struct decision_name name;
	struct err err;
	struct store *store = open_store(q->url, q->tls, &err);
	bool has_other_holder;

	if (store != NULL)
		result = decision_read_name(store, span_str(q->gid), &name, &err);
	has_other_holder = result == STORE_DONE && !is_free_or_held_by(&name, q->own_id);
	if (has_other_holder)
		result = decision_read(store, &name.id, &record, &err);
	if (result != STORE_DONE)
		log_error_cause(&err,
				"%s: this host's attempt has aborted, but cannot look up the "
				"name in the store",
				q->gid);
	else if (has_other_holder)
		log_warning("%s: this host's attempt has aborted, and another has taken the name",
			    q->gid);
	if (result == STORE_DONE && record.is_decided)
		(void)store_query_report(span_str(q->gid), &record, q->is_json, out);
	*code_out = result == STORE_DONE ? EXIT_YES : EXIT_UNKNOWN;
	decision_record_release(&record);
	store_free(store);
	return has_other_holder || result != STORE_DONE;
}

/* --- Abandoned transactions. */

enum exit_code store_query_abandon(const struct txn_entry *t, uint64_t coordinator,
				   struct tls_options tls, enum txn_record *decision_out)
{
	const struct txn_description *d = &t->description;
	const struct decision_txn txn = { .coordinator = coordinator, .description = t->bytes };
	struct decision_record record = DECISION_RECORD_INIT;
	enum store_result result = STORE_UNAVAILABLE;
	char *url = mem_copy(d->store.data, d->store.len);
	struct err err;
	struct store *store = open_store(url, tls, &err);

	/* Propose an abort. An earlier decision takes precedence. */
	if (store != NULL)
		result = decision_make(store, &txn, /* wants_commit */ false, &record, &err);
	if (result == STORE_DONE && (record.is_unfinished || record.outcome.is_mixed)) {
		/*
		 * Mark an abandoned commit as mixed, so that recovery leaves a branch that
		 * reappears later to the operator.
		 */
		record.outcome.is_mixed = record.outcome.is_mixed || record.outcome.is_commit;
		record.outcome.is_forgotten = true;
		result = decision_end(store, &txn, &record.outcome, &err);
		if (result == STORE_UNAVAILABLE)
			result = STORE_UNKNOWN; /* decision_make may have aborted it */
	}
	if (result != STORE_DONE)
		log_error_cause(&err, "%.*s: cannot finish the transaction in the store",
				(int)d->gid.len, d->gid.data);
	else if (record.is_decided)
		*decision_out = record.outcome.is_commit ? TXN_RECORD_COMMIT : TXN_RECORD_ABORT;
	decision_record_release(&record);
	store_free(store);
	mem_free(url);
	if (result == STORE_UNKNOWN)
		return EXIT_UNKNOWN;
	return result == STORE_DONE ? EXIT_YES : status_of_failure(result);
}

/* --- Manual decisions. */

enum exit_code store_query_resolve(const struct store_query_decision *q, struct out *out)
{
	struct stored_transaction *t;
	struct store_view view;
	enum exit_code code = store_view_open(&view, q->url, q->tls);

	if (code == EXIT_YES)
		code = store_view_find(&view, q->gid, &t);
	if (code == EXIT_YES)
		code = store_repair_decide(&view, t, q->is_commit, q->reason);
	if (code != EXIT_YES) {
		log_failure(&view.err);
	} else {
		code = finish_and_report(q, t->id, &t->record, out);
		if (code == EXIT_NO || code == EXIT_DEADLINE)
			code = EXIT_YES; /* the abort was requested */
	}
	store_view_release(&view);
	return code;
}
