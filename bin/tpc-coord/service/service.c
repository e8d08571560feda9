/*
 * Handles the requests that clients send to the socket of `tpc-coord serve`, such as those to
 * begin, add work to, commit or abort an interactive transaction.
 *
 * A request is answered when its transaction has reached the state that the request waits for;
 * advance_request checks this after every change. A finished transaction is freed when no request
 * waits for it, and later requests about it are answered from the decision log.
 */
#include "bin/tpc-coord/service/service.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "codec/wire_buf.h"
#include "collections/list.h"
#include "collections/tree.h"
#include "core/txn/plan_wire.h"
#include "daemon/control.h"
#include "os/clock.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/participant/report_queue.h"
#include "bin/tpc-coord/recovery/recovery_metrics.h"
#include "bin/tpc-coord/transaction/branch.h"
#include "bin/tpc-coord/transaction/plan_check.h"
#include "bin/tpc-coord/transaction/reply.h"

#include "base/banned.h"

enum {
	CONNECTIONS_MAX = 1024,
	TRANSACTIONS_MAX = 10000,
	FINISH_MS = 2000 /* time allowed for the second phase after the decision or the deadline */
};

static const char too_many_rows[] = "the result rows exceed 64 MiB";
static const char too_many_rows_hint[] = "use LIMIT";

struct served_transaction {
	struct service *owner;
	char *gid;
	struct transaction *transaction;
	struct txn_parameters declarations; /* of the plan; they also apply to later work */
	struct arena arena; /* holds those, and the parameters of the transaction */
	size_t waiters;
	uint64_t started_us;
	char begun_by[CONTROL_IDENTITY_BYTES];
	char ended_by[CONTROL_IDENTITY_BYTES]; /* who asked for the outcome; "": no client */
	enum transaction_outcome logged; /* the outcome in the latest log line */
};

struct request {
	struct service *owner;
	struct request *next, **prev_next;
	struct control_connection *connection;
	struct txn_request message; /* its strings belong to the connection or the arena */
	struct arena arena;
	struct loop_timer *timer;
	uint64_t end_ms; /* when the timer fires */
	struct served_transaction *served; /* the transaction that it waits for, or NULL */
	struct transaction *restored; /* set instead if a dead process began it */
	bool has_sent_work, has_timed_out;
	bool awaits_agent; /* an operator's decision is held back; see resolve_after_inquiry */
	bool has_asked_agent; /* an inquiry has begun since this request arrived */
	bool is_latest_work; /* no later request has sent work to the same participant */
	struct buf reports; /* a report_queue of rows and warnings for the reply */
	bool has_lost_rows, has_lost_warnings; /* they did not fit into `reports` */
};

struct service {
	struct session *session;
	struct loop *loop;
	struct control_server *server;
	struct request *requests;
	struct tree transactions; /* by gid: struct served_transaction */
	struct loop_timer *end;
	bool is_stopping;
	const struct daemon_log *log;
	struct audit *audit;
	uint64_t outcomes[TRANSACTION_UNKNOWN + 1]; /* of finished transactions */
	struct metrics_histogram durations;
	struct backlog unknown; /* freed transactions that stay in doubt until a restart */
};

/* --- Replies. */

static void free_request(struct request *req)
{
	LIST_UNLINK(req);
	if (req->served != NULL)
		req->served->waiters--;
	loop_timer_free(req->timer);
	arena_release(&req->arena);
	buf_release(&req->reports);
	mem_free(req);
}

static void send_reply(struct request *req, const struct txn_reply *reply)
{
	struct buf bytes = BUF_INIT(TXN_REPLY_MESSAGE_BYTES);
	struct wire_writer w = wire_buf(&bytes);

	txn_reply_write(&w, reply);
	control_reply(req->connection, wire_end(&w) == 0 ? buf_span(&bytes) : span_str(""));
	buf_release(&bytes);
	free_request(req);
}

static void refuse_with_hint(struct request *req, enum exit_code status, const char *why,
			     const char *hint)
{
	const struct txn_reply reply = { .status = (uint8_t)status,
					 .why = span_str(why),
					 .failure.hint = span_str(hint) };

	send_reply(req, &reply);
}

static void refuse(struct request *req, enum exit_code status, const char *why)
{
	refuse_with_hint(req, status, why, "");
}

static struct transaction *transaction_of(const struct request *req)
{
	return req->served != NULL ? req->served->transaction : req->restored;
}

/* Return whether the request is a commit, an abort, a resolve or a forget. */
static bool asks_to_end(const struct request *req)
{
	return req->message.kind > TXN_REQUEST_EXEC;
}

static bool is_resolve_or_forget(const struct request *req)
{
	return req->message.kind >= TXN_REQUEST_RESOLVE;
}

/*
 * Send the state of a transaction, but never call a name aborted that another host may have
 * committed, because only the store knows that. may_be_taken says that this may already have
 * happened, and may_be_reused that it may also happen later.
 */
static void send_state(struct request *req, struct txn_reply *reply, bool may_be_taken,
		       bool may_be_reused)
{
	enum txn_request_kind kind = req->message.kind;
	bool is_doubtful = false;

	if (kind == TXN_REQUEST_ABORT || kind == TXN_REQUEST_RESOLVE)
		is_doubtful = may_be_reused && reply->pending.len == 0;
	else if (kind == TXN_REQUEST_COMMIT || kind == TXN_REQUEST_EXEC)
		is_doubtful = may_be_taken;
	if (is_doubtful && reply->outcome == TRANSACTION_ABORTED)
		refuse_with_hint(req, kind == TXN_REQUEST_RESOLVE ? EXIT_NO : EXIT_UNKNOWN,
				 "this host's attempt has aborted, but another host may have used "
				 "the name",
				 "run tpc-coord outcome with the same --log, which asks the store");
	else
		send_reply(req, reply);
}

static void reply_with_state(struct request *req)
{
	struct arena texts = ARENA_INIT;
	struct txn_reply reply;

	reply_collect(transaction_of(req), &reply, &texts);
	reply.reports = buf_span(&req->reports);
	reply.has_lost_warnings = req->has_lost_warnings;
	/* The line number of a failure would mislead the client if it refers to other work. */
	if (req->message.kind == TXN_REQUEST_EXEC && !req->is_latest_work)
		reply.failure.line = 0;
	send_state(req, &reply, transaction_may_have_lost_name(transaction_of(req)),
		   transaction_name_may_be_reused(transaction_of(req)));
	arena_release(&texts);
}

/* --- Rows and warnings. */

static bool is_work_for(const struct request *req, const struct transaction *t, struct span name)
{
	return transaction_of(req) == t && req->is_latest_work &&
	       span_equal(req->message.name, name);
}

/* Return the exec whose work a participant is doing, or else a waiting begin, commit or abort. */
static struct request *find_recipient(const struct service *s, const struct transaction *t,
				      const char *name)
{
	struct request *other = NULL;

	for (struct request *req = s->requests; req != NULL; req = req->next) {
		if (is_work_for(req, t, span_str(name)))
			return req;
		if (transaction_of(req) == t && req->message.kind != TXN_REQUEST_EXEC)
			other = req;
	}
	return other;
}

/*
 * Queue a participant's result row or warning for the reply to the request that caused it. If the
 * queue is full, a warning is dropped, but a row makes the transaction abort.
 */
static void on_report(void *arg, struct transaction *t, const char *name,
		      const struct participant_report *r)
{
	const struct served_transaction *served = arg;
	struct service *s = served->owner;
	/* During transaction_new, the recipient is the begin request, which heads the list. */
	struct request *req =
		served->transaction == NULL ? s->requests : find_recipient(s, t, name);
	bool is_row = r->kind == PARTICIPANT_ROW;

	if (req == NULL || req->has_lost_rows)
		return; /* no request is waiting, or its queue has been discarded */
	if (r->kind == PARTICIPANT_FAILURE)
		return; /* the reply takes the failure from the transaction */
	if (is_row && req->message.kind != TXN_REQUEST_EXEC)
		return; /* only an exec returns rows */
	if (report_queue_add(&req->reports, name, r))
		return;
	if (!is_row) {
		req->has_lost_warnings = true;
		return;
	}
	req->has_lost_rows = true;
	buf_release(&req->reports);
	/* A participant's callback must not abort, so let the request's timer do that. */
	loop_timer_set(req->timer, loop_now_ms(s->loop));
}

/* --- Transactions. */

static void end_if_empty(struct service *s)
{
	if (s->is_stopping && s->transactions.count == 0 && control_server_is_idle(s->server))
		loop_timer_set(s->end, loop_now_ms(s->loop));
}

static void drop(struct served_transaction *served)
{
	struct service *s = served->owner;

	tree_remove(&s->transactions, tree_find(&s->transactions, span_str(served->gid)));
	session_unlock_gid(s->session, served->gid);
	transaction_free(served->transaction);
	arena_release(&served->arena);
	mem_free(served->gid);
	mem_free(served);
	end_if_empty(s);
}

/*
 * Make the request time out FINISH_MS after the decision, or after the deadline if there is no
 * decision yet, because a participant or the store may never answer. The limit only moves earlier.
 */
static void limit_wait(struct request *req, const struct transaction *t)
{
	uint64_t from_ms = loop_now_ms(req->owner->loop);

	if (transaction_outcome(t) == TRANSACTION_OPEN && transaction_deadline_ms(t) > from_ms)
		from_ms = transaction_deadline_ms(t);
	if (from_ms + FINISH_MS < req->end_ms) {
		req->end_ms = from_ms + FINISH_MS;
		loop_timer_set(req->timer, req->end_ms);
	}
}

/* Try to send the work of an exec. Return false if it must wait, or was refused and is freed. */
static bool submit_work(struct request *req, struct transaction *t)
{
	struct branch_work work = { .text = req->message.text,
				    .is_verbatim = req->message.is_verbatim,
				    .parameters = req->message.parameters };
	struct err err;
	struct arena arena = ARENA_INIT;
	int r = 0;

	if (req->served != NULL) /* a restored transaction has no declarations */
		r = txn_parameters_set_types(&work.parameters, req->served->declarations, &arena,
					     &err);
	if (r == 0)
		r = transaction_work(t, req->message.name, &work, &err);
	arena_release(&arena);
	if (r < 0) {
		if (r == -EBUSY)
			return false; /* the participant is busy; retry after the next change */
		/* -ENOENT: the transaction has no participant with this name. */
		refuse_with_hint(req, r == -ENOENT ? EXIT_NO_INPUT : EXIT_MALFORMED, err.text,
				 err.hint);
		return false;
	}
	/* From now on, the participant's rows and warnings go to this request. */
	for (struct request *other = req->owner->requests; other != NULL; other = other->next)
		if (is_work_for(other, t, req->message.name))
			other->is_latest_work = false;
	req->has_sent_work = req->is_latest_work = true;
	return true;
}

static bool resolve_after_inquiry(struct request *req, struct transaction *t);

/*
 * Submit the request's work if possible, and reply if the transaction has progressed enough. A
 * commit, an abort or a resolve (asks_to_end) waits until the transaction has ended, for a limited
 * time. So does any request after a retryable abort. Otherwise, a begin or an exec waits only until
 * its work is done or the transaction is decided.
 */
static void advance_request(struct request *req)
{
	struct transaction *t = transaction_of(req);
	bool is_decided, is_wait_over, awaits_end, has_unsent_work;

	/* An operator's decision waits while a participant is asked if it has committed alone. */
	if (req->awaits_agent && !resolve_after_inquiry(req, t))
		return;
	is_decided = transaction_outcome(t) != TRANSACTION_OPEN;
	is_wait_over = transaction_is_ended(t) || req->has_timed_out;
	/* After a retryable abort, the client needs the name to be free for its next attempt. */
	awaits_end = asks_to_end(req) || transaction_is_retryable(t);
	/* The begin has been aborted because another transaction has its name in the store. */
	if (req->message.kind == TXN_REQUEST_BEGIN && is_decided && transaction_is_name_taken(t)) {
		refuse(req, EXIT_KEY_REUSED, transaction_abort_reason(t));
		return;
	}
	if (req->message.kind == TXN_REQUEST_BEGIN && is_wait_over &&
	    transaction_is_stopped_by_loss(t)) {
		refuse_with_hint(req, EXIT_UNAVAILABLE, transaction_abort_reason(t),
				 transaction_failure(t).hint.data);
		return;
	}
	has_unsent_work = req->message.kind == TXN_REQUEST_EXEC && !req->has_sent_work;
	if (has_unsent_work && !is_decided && !transaction_is_aborting(t)) {
		if (!submit_work(req, t))
			return; /* the request must wait, or was refused and has been freed */
	}
	/* Too many result rows abort the transaction. If it is too late, only the request fails. */
	if (req->has_lost_rows && !transaction_abort(t, too_many_rows, too_many_rows_hint)) {
		refuse_with_hint(req, EXIT_IO, too_many_rows, too_many_rows_hint);
		return;
	}
	if (awaits_end) {
		if (is_wait_over)
			reply_with_state(req);
		else
			limit_wait(req, t);
	} else if (is_decided || transaction_work_is_done(t)) {
		reply_with_state(req); /* a begin or an exec waits only for the work */
	}
}

/* Log the decision without waiting for the participants, and again if the outcome turns mixed. */
static void log_outcome(struct served_transaction *served)
{
	enum transaction_outcome outcome = transaction_outcome(served->transaction);
	bool is_clean = outcome == TRANSACTION_COMMITTED || outcome == TRANSACTION_ABORTED;
	char duration[NUM_TEXT_BYTES]; /* filled in below */
	const char *const words[] = {
		/* clang-format off */
		"transaction", "decided",
		"gid", served->gid,
		"outcome", transaction_outcome_names[outcome],
		"begun_by", served->begun_by,
		"ended_by", served->ended_by[0] == '\0' ? "server" : served->ended_by,
		"duration_ms", duration,
		outcome == TRANSACTION_ABORTED ? "reason" : NULL, /* NULL ends the list early */
		transaction_abort_reason(served->transaction),
		NULL
		/* clang-format on */
	};

	if (outcome == served->logged)
		return; /* still undecided, or already logged */
	served->logged = outcome;
	duration[num_put((clock_now_us() - served->started_us) / 1000, duration)] = '\0';
	daemon_log_line(served->owner->log, is_clean ? DAEMON_LOG_INFO : DAEMON_LOG_WARNING, words);
}

/* Log a new outcome. If the transaction has ended and no request waits, count it and free it. */
static void drop_if_finished(struct served_transaction *served)
{
	struct service *s = served->owner;

	log_outcome(served);
	if (!transaction_is_ended(served->transaction) || served->waiters > 0)
		return;
	s->outcomes[transaction_outcome(served->transaction)]++;
	metrics_observe(&s->durations, clock_now_us() - served->started_us);
	backlog_add_transaction(&s->unknown, served->transaction);
	drop(served);
}

void service_notify(struct service *s, const struct transaction *t)
{
	struct request *next;

	for (struct request *req = s->requests; req != NULL; req = next) {
		next = req->next;
		if (transaction_of(req) == t)
			advance_request(req);
	}
}

static void on_change(void *arg, struct transaction *t)
{
	struct served_transaction *served = arg;

	log_outcome(served); /* before a client can learn it */
	service_notify(served->owner, t);
	drop_if_finished(served);
}

/*
 * Return whether a connected client is waiting for this transaction. Otherwise an abort must keep
 * the name, because the client would send its next request to the next user of that name.
 */
static bool is_awaited(void *arg)
{
	const struct served_transaction *served = arg;

	for (const struct request *req = served->owner->requests; req != NULL; req = req->next)
		if (req->served == served && !control_has_hung_up(req->connection))
			return true;
	return served->transaction == NULL; /* the begin is not attached yet */
}

/* Handle a request's timer, which fires at end_ms, or earlier if on_report has dropped its rows. */
static void on_request_timer(void *arg)
{
	struct request *req = arg;
	struct served_transaction *served = req->served;

	req->has_timed_out = loop_now_ms(req->owner->loop) >= req->end_ms;
	if (!req->has_timed_out && req->end_ms != UINT64_MAX)
		loop_timer_set(req->timer, req->end_ms); /* on_report has moved it */
	advance_request(req);
	if (served != NULL)
		drop_if_finished(served);
}

/* --- Requests. */

/*
 * Decode and check the plan of a begin request, start its transaction, and attach the request to
 * it. A failure unlocks the name, and refuses the request.
 */
static void begin(struct request *req)
{
	struct service *s = req->owner;
	struct served_transaction *served = mem_zalloc(1, sizeof(*served));
	struct arena arena = ARENA_INIT;
	/*
	 * Even a random name counts as named, because later requests look it up in the log. The
	 * plan's hash must not be 0, which means unknown.
	 */
	struct transaction_options options = { .is_named = true,
					       .is_interactive = true,
					       .plan_hash =
						       req->message.is_named
							       ? xxh64(req->message.text, 0) | 1
							       : TXN_PLAN_HASH_RANDOM_NAME,
					       .timeout_ms = req->message.timeout_ms,
					       .lock_timeout_ms = req->message.lock_timeout_ms,
					       .on_report = on_report,
					       .is_awaited = is_awaited,
					       .on_change = on_change,
					       .arg = served };
	struct txn_parameters parameters = req->message.parameters;
	struct txn_plan plan;
	struct err err;
	int r = txn_plan_wire_read(&plan, req->message.text, &arena, &err);

	for (uint32_t i = 0; r == 0 && i < plan.count; i++)
		r = participant_make_absolute(plan.parts[i].address, req->message.directory,
					      &plan.parts[i].work, &arena, &err);
	if (r == 0)
		r = plan_check_store(&plan, session_coordinator(s->session)->store, &err);
	if (r == 0)
		r = plan_check(&plan, /* is_interactive */ true, &parameters, &arena, &err);
	/* Copy both lists to the transaction's arena, by merging each into an empty list. */
	if (r == 0)
		r = txn_parameters_merge(served->declarations, plan.declarations, &served->arena,
					 &served->declarations);
	if (r == 0)
		r = txn_parameters_merge(options.parameters, parameters, &served->arena,
					 &options.parameters);
	served->owner = s;
	served->started_us = clock_now_us();
	control_identity(req->connection, served->begun_by);
	served->gid = mem_copy(req->message.gid.data, req->message.gid.len);
	options.gid = served->gid;
	if (r == 0)
		served->transaction =
			transaction_new(session_coordinator(s->session), &plan, &options, &err);
	arena_release(&arena);
	if (served->transaction == NULL) {
		session_unlock_gid(s->session, served->gid);
		arena_release(&served->arena);
		mem_free(served->gid);
		mem_free(served);
		/* Either the plan is invalid, or transaction_new could not start it. */
		refuse_with_hint(req, r < 0 ? EXIT_MALFORMED : EXIT_UNAVAILABLE, err.text,
				 err.hint);
		return;
	}
	tree_add(&s->transactions, span_str(served->gid))->value = served;
	req->served = served;
	served->waiters++;
	advance_request(req);
}

/* Return the decision that a TXN_REQUEST_RESOLVE asks for. */
static enum txn_record wanted_record(const struct request *req)
{
	return span_equal(req->message.name, SPAN_LITERAL("commit")) ? TXN_RECORD_COMMIT
								     : TXN_RECORD_ABORT;
}

static void refuse_decided(struct request *req, enum transaction_outcome outcome)
{
	struct err err;

	(void)err_set(&err, 0, "the transaction is already %s", transaction_outcome_names[outcome]);
	refuse_with_hint(req, EXIT_NO, err.text, err.hint);
}

static void refuse_work(struct request *req)
{
	refuse(req, EXIT_KEY_REUSED, "cannot add work: another process began the transaction");
}

/* Reply from a log entry, for a transaction that this process is not running. */
static void reply_from_log(struct request *req, const struct txn_entry *known)
{
	struct buf names = BUF_INIT(TXN_REPLY_BYTES);
	bool is_shared = txn_entry_has_shared_name(known);
	struct txn_reply reply;

	if (req->message.kind == TXN_REQUEST_RESOLVE && !known->is_ended) {
		refuse(req, EXIT_RETRY, "the transaction is being recovered after a crash");
		return;
	}
	/* The operator asks for the opposite of the logged decision. */
	if (req->message.kind == TXN_REQUEST_RESOLVE && known->last != wanted_record(req) &&
	    !txn_entry_is_outcome_unknown(known)) {
		refuse_decided(req, known->last == TXN_RECORD_COMMIT ? TRANSACTION_COMMITTED
								     : TRANSACTION_ABORTED);
		return;
	}
	reply_collect_logged(known, &reply, &names);
	if (txn_entry_may_have_expired(known, clock_wall_ms()))
		reply_mark_expired(&reply);
	if (req->message.kind == TXN_REQUEST_EXEC && reply.outcome == TRANSACTION_OPEN)
		refuse_work(req); /* a reply of "open" would mean that the work was done */
	else
		send_state(req, &reply, is_shared, is_shared);
	buf_release(&names);
}

/*
 * Answer a request from the other logs in the directory, because an earlier server may have used
 * one of them. `released` is NULL, or an aborted transaction in this server's log that has freed
 * the name, which another process may have used since.
 */
static void answer_from_other_log(struct request *req, const char *gid,
				  const struct txn_entry *released)
{
	const struct txn_entry *known = NULL;
	struct decision_log *log = NULL;
	struct err err;
	int peek_result = -ENOENT;

	/* After "no such transaction", resolve and forget open the other log themselves. */
	if (!is_resolve_or_forget(req))
		peek_result = session_peek_other(req->owner->session, gid, &log, &err);
	if (peek_result == 0)
		peek_result = decision_log_find(log, req->message.gid, &known, &err);
	/* Fall back to `released`, unless another log has a later attempt, which ranks higher. */
	if (released != NULL && !is_resolve_or_forget(req)) {
		if (peek_result == -ENOENT)
			known = released; /* no other log has the name */
		else if (known != NULL && txn_entry_rank(known) < txn_entry_rank(released))
			known = released; /* the other log has only an older attempt */
	}
	if (known != NULL)
		reply_from_log(req, known);
	else if (peek_result == 0 || peek_result == -ENOENT)
		refuse(req, EXIT_NO_INPUT, "no such transaction");
	else if (peek_result == -EBUSY && req->message.kind == TXN_REQUEST_EXEC)
		refuse_work(req); /* another process is running the transaction */
	else
		refuse_with_hint(req, EXIT_UNKNOWN, err.text, err.hint); /* it may be committed */
	decision_log_close(log);
}

static void warn_if_damaged(struct request *req, const char *gid)
{
	static const struct participant_report warning = { .kind = PARTICIPANT_WARNING,
							   .message = LOG_DIRECTORY_DAMAGE_WARNING,
							   .hint = DECISION_LOG_DAMAGE_HINT };
	struct decision_log_health health;

	decision_log_health(session_coordinator(req->owner->session)->log, &health);
	if (health.damaged > 0)
		req->has_lost_warnings = !report_queue_add(&req->reports, gid, &warning);
}

/*
 * Begin a transaction if the server has room for it and its name is free, or else refuse the
 * request. `known` is the latest transaction with the name in this log, or NULL. is_running says
 * that this server is running a transaction with the name.
 */
static void begin_new(struct request *req, const char *gid, const struct txn_entry *known,
		      bool is_running)
{
	struct service *s = req->owner;
	/* An aborted transaction may have released its name for reuse. */
	bool is_name_taken = is_running || (known != NULL && !known->is_released);
	struct err err;
	int lock_result = 0;

	if (s->transactions.count == TRANSACTIONS_MAX)
		audit_refusal(s->audit,
			      &(struct audit_event){ .what = "too many open transactions" });
	if (s->is_stopping || s->transactions.count == TRANSACTIONS_MAX) {
		refuse(req, EXIT_RETRY,
		       s->is_stopping ? "tpc-coord serve is shutting down"
				      : "too many transactions are open");
		return;
	}
	/* A retryable abort frees the name as soon as its rollback has ended. */
	if (is_name_taken && known != NULL && known->description.is_retryable && !known->is_ended) {
		refuse(req, EXIT_RETRY, "the previous attempt is still being rolled back");
		return;
	}
	/* The name is being reused. A new epoch gives this attempt different branch IDs. */
	if (!is_name_taken && known != NULL)
		decision_log_leave_epoch(session_coordinator(s->session)->log,
					 known->description.epoch);
	/* A name that the user chose may also be taken in another process or log (-EEXIST). */
	if (!is_name_taken && req->message.is_named) {
		warn_if_damaged(req, gid);
		lock_result = session_lock_gid(s->session, gid, &err);
	}
	if (is_name_taken || lock_result == -EEXIST)
		refuse_with_hint(req, EXIT_KEY_REUSED, "the name is already in use",
				 "run tpc-coord list --all with the same --log");
	else if (lock_result < 0)
		refuse_with_hint(req, log_directory_exit_code(lock_result), err.text, err.hint);
	else
		begin(req);
}

/* --- Operator decisions. */

static void audit_resolve(const struct request *req)
{
	const struct txn_request *request = &req->message;
	struct err detail; /* truncates a long reason */

	(void)err_set(&detail, 0, "%.*s %s: %.*s", (int)request->gid.len, request->gid.data,
		      wanted_record(req) == TXN_RECORD_COMMIT ? "commit" : "abort",
		      (int)request->text.len, request->text.data);
	control_audit_admin(req->connection, "transaction resolved", detail.text);
}

static void audit_forget(const struct request *req)
{
	char *gid = mem_copy(req->message.gid.data, req->message.gid.len);

	control_audit_admin(req->connection, "transaction forgotten", gid);
	mem_free(gid);
}

/* Apply an operator's decision. Return false if the request was refused and has been freed. */
static bool resolve(struct request *req, struct transaction *t)
{
	bool is_commit = wanted_record(req) == TXN_RECORD_COMMIT;
	enum transaction_outcome outcome = transaction_outcome(t);

	if (outcome == (is_commit ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED))
		return true; /* it has already been decided that way */
	if (transaction_resolve(t, is_commit, req->message.text)) {
		audit_resolve(req);
		return true;
	}
	if (outcome == TRANSACTION_OPEN)
		refuse_with_hint(req, EXIT_NO, "the transaction is not in doubt",
				 "run tpc-coord commit or tpc-coord abort");
	else
		refuse_decided(req, outcome);
	return false;
}

/* Like resolve, but hold the decision back while recovery or the last agent may still decide. */
static bool start_resolve(struct request *req, struct transaction *t)
{
	bool is_recovering = req->restored != NULL && transaction_outcome(t) == TRANSACTION_OPEN;

	if (!transaction_is_agent_in_doubt(t) && !is_recovering)
		return resolve(req, t);
	req->awaits_agent = true;
	req->end_ms = loop_now_ms(req->owner->loop) + req->message.timeout_ms;
	loop_timer_set(req->timer, req->end_ms);
	return true;
}

/*
 * Apply an operator's decision that was held back because the last agent, a participant that
 * commits without preparing, may have committed. The wait ends when the agent answers an inquiry, a
 * new inquiry fails, or the request times out. An inquiry from before the request does not count,
 * because the agent may have returned since then. In a stale log, a transaction without an agent
 * waits here too, but only for the calls and writes in progress.
 *
 * Return false if the request must wait, or was refused and has been freed.
 */
static bool resolve_after_inquiry(struct request *req, struct transaction *t)
{
	if (transaction_outcome(t) == TRANSACTION_OPEN && !req->has_timed_out) {
		if (!transaction_is_waiting(t))
			return false; /* a call or a write is still in progress */
		if (!req->has_asked_agent && transaction_is_agent_in_doubt(t)) {
			req->has_asked_agent = true;
			transaction_ask_agent(t);
			return false;
		}
	}
	/* The operator has interrupted the command, and may since have decided otherwise. */
	if (control_has_hung_up(req->connection)) {
		refuse(req, EXIT_RETRY, "the request was interrupted");
		return false;
	}
	/* The agent has answered, or cannot be reached, so stop holding the decision back. */
	req->awaits_agent = req->has_timed_out = false;
	req->end_ms = UINT64_MAX; /* the second phase has a limit of its own; see limit_wait */
	return resolve(req, t);
}

/* A reply with the status EXIT_YES is a success, whose text the client ignores. */
static void on_forgotten(void *arg, enum decision_log_result result)
{
	refuse(arg, result == DECISION_LOG_DURABLE ? EXIT_YES : EXIT_IO, "cannot write the log");
}

/*
 * Discard a decided transaction. The request waits only for the log write, so it is not attached to
 * the transaction, whose changes would answer it too early.
 */
static void forget(struct request *req, const struct txn_entry *known, struct transaction *t)
{
	struct decision_log *log = session_coordinator(req->owner->session)->log;
	bool is_undecided;

	if (t != NULL) /* this process is running it */
		is_undecided = transaction_outcome(t) == TRANSACTION_OPEN;
	else /* its log entry has neither a commit nor an abort record */
		is_undecided = !known->is_ended && known->last < TXN_RECORD_COMMIT;
	if (is_undecided) {
		const char *hint = "abort or resolve it first";

		/* A server abandons only decided transactions; this one may never be decided. */
		if (txn_entry_may_have_expired(known, clock_wall_ms()))
			hint = "if its decision has expired from the store, stop tpc-coord serve, "
			       "and repeat this command";
		refuse_with_hint(req, EXIT_NO, "the transaction is undecided", hint);
		return;
	}
	audit_forget(req);
	decision_log_forget(log, known->number, on_forgotten, req);
	if (t != NULL)
		transaction_abandon(t);
}

/* --- Dispatch. */

/* Record the first client that asks for a commit or an abort, or the operator who resolves. */
static void note_requester(const struct request *req, struct served_transaction *served)
{
	if (req->message.kind != TXN_REQUEST_RESOLVE) {
		if (transaction_is_aborting(served->transaction))
			return; /* it is ending for another reason */
		if (served->ended_by[0] != '\0')
			return; /* another client has asked first */
	}
	control_identity(req->connection, served->ended_by);
}

/* Decode the work of an exec, and resolve its paths against the client's working directory. */
static int adapt_work(struct request *req, const struct transaction *t, struct err *err)
{
	const char *address = transaction_address(t, req->message.name);
	int r = participant_decode_work(address, &req->message.text, &req->arena, err);

	if (r < 0)
		return r;
	return participant_make_absolute(address, req->message.directory, &req->message.text,
					 &req->arena, err);
}

/* Attach a request to a transaction that this server has begun, and carry out what it asks for. */
static void join_served(struct request *req, struct served_transaction *served)
{
	struct err err;

	if (req->message.kind == TXN_REQUEST_EXEC &&
	    adapt_work(req, served->transaction, &err) < 0) {
		refuse_with_hint(req, EXIT_MALFORMED, err.text, err.hint);
		return;
	}
	if (req->message.kind == TXN_REQUEST_RESOLVE && !start_resolve(req, served->transaction))
		return; /* the request was refused and has been freed */
	/* Until the outcome has been logged, remember who asked for it, for that log line. */
	if (asks_to_end(req) && served->logged == TRANSACTION_OPEN)
		note_requester(req, served);
	req->served = served;
	served->waiters++;
	if (req->message.kind == TXN_REQUEST_COMMIT)
		transaction_commit(served->transaction);
	else if (req->message.kind == TXN_REQUEST_ABORT)
		(void)transaction_abort(served->transaction, "requested by the client", "");
	advance_request(req);
	drop_if_finished(served);
}

/* Wait for the outcome of a restored transaction. Only resolve can still change it. */
static void join_restored(struct request *req, struct transaction *t)
{
	req->restored = t;
	if (req->message.kind == TXN_REQUEST_EXEC && transaction_outcome(t) == TRANSACTION_OPEN) {
		refuse_work(req);
		return;
	}
	if (req->message.kind == TXN_REQUEST_RESOLVE && !start_resolve(req, t))
		return; /* the request was refused and has been freed */
	advance_request(req);
}

/* Return whether a request needs the log's entry for its name. `served` may be NULL. */
static bool needs_log_entry(const struct request *req, const struct served_transaction *served)
{
	return served == NULL || req->message.kind == TXN_REQUEST_FORGET ||
	       req->message.kind == TXN_REQUEST_BEGIN;
}

/*
 * Route a request by where its transaction is found:
 * - served: this server has begun it and is still running it;
 * - restored: a dead process has left it unfinished, and this server is recovering it;
 * - known: this server's log has an entry for it;
 * - otherwise, it may be in another log.
 */
static void dispatch(struct request *req)
{
	struct service *s = req->owner;
	struct tree_node *node = tree_find(&s->transactions, req->message.gid);
	bool is_random = req->message.kind == TXN_REQUEST_BEGIN && !req->message.is_named;
	const struct txn_entry *known = NULL;
	char gid[BRANCH_GID_BYTES + 1] = "";
	struct served_transaction *served = node == NULL ? NULL : node->value;
	struct transaction *restored;
	bool is_forget;
	struct err err;

	/* A random name is new, so it cannot be in the log. */
	if (!is_random && needs_log_entry(req, served) &&
	    decision_log_find(session_coordinator(s->session)->log, req->message.gid, &known,
			      &err) < 0) {
		err_wrap(&err, 0, "cannot search the log");
		refuse_with_hint(
			req, req->message.kind == TXN_REQUEST_BEGIN ? EXIT_MALFORMED : EXIT_UNKNOWN,
			err.text, err.hint);
		return;
	}
	memcpy(gid, req->message.gid.data, req->message.gid.len);
	if (req->message.kind == TXN_REQUEST_BEGIN) {
		begin_new(req, gid, known, /* is_running */ served != NULL);
		return;
	}
	restored = session_find_restored(s->session, gid);
	is_forget = req->message.kind == TXN_REQUEST_FORGET;
	if (served != NULL) {
		if (!is_forget)
			join_served(req, served);
		else if (known != NULL)
			forget(req, known, served->transaction);
		else /* its participants are still being probed, so it has no record yet */
			refuse(req, EXIT_NO, "the transaction is undecided");
	} else if (known != NULL && known->is_released) {
		answer_from_other_log(req, gid, known); /* the freed name may have been reused */
	} else if (known != NULL && is_forget) {
		forget(req, known, restored);
	} else if (known != NULL && (known->is_ended || restored == NULL)) {
		reply_from_log(req, known); /* there is nothing to wait for */
	} else if (restored != NULL && !is_forget) {
		join_restored(req, restored); /* wait for its recovery */
	} else { /* this server's log does not have it */
		answer_from_other_log(req, gid, NULL);
	}
}

static void reply_with_retention(struct request *req)
{
	const struct coordinator *c = session_coordinator(req->owner->session);
	char text[NUM_TEXT_BYTES];
	size_t size = c->store != NULL ? 0 : num_put(c->retain_ms, text);

	send_reply(req, &(struct txn_reply){ .why = span_of(text, size) });
}

static void on_request(void *arg, struct control_connection *c, struct span bytes)
{
	struct service *s = arg;
	struct request *req = mem_alloc(sizeof(*req));

	*req = (struct request){ .owner = s,
				 .connection = c,
				 .arena = ARENA_INIT,
				 .reports = BUF_INIT(TXN_REPORTS_BYTES),
				 .end_ms = UINT64_MAX };
	LIST_PUSH(&s->requests, req);
	req->timer = loop_timer_new(s->loop, on_request_timer, req);
	if (txn_request_read(bytes, &req->arena, &req->message) < 0)
		refuse(req, EXIT_MALFORMED, "malformed request");
	else if (req->message.kind == TXN_REQUEST_RETENTION)
		reply_with_retention(req);
	else
		dispatch(req);
}

struct service *service_new(struct session *session, const char *path, const struct daemon_log *log,
			    struct audit *audit, struct err *err)
{
	struct service *s = mem_zalloc(1, sizeof(*s));
	const struct control_server_config config = { .loop = session_coordinator(session)->loop,
						      .path = path,
						      .request_bytes = TXN_REQUEST_BYTES,
						      .connections_max = CONNECTIONS_MAX,
						      .audit = audit,
						      .on_request = on_request,
						      .arg = s };

	s->session = session;
	s->log = log;
	s->audit = audit;
	s->loop = config.loop;
	tree_init(&s->transactions);
	if (control_server_open(&s->server, &config, err) < 0) {
		mem_free(s);
		return NULL;
	}
	return s;
}

struct backlog service_backlog(const struct service *s)
{
	struct backlog backlog = s->unknown;

	for (struct tree_node *n = tree_first(&s->transactions); n != NULL; n = tree_next(n)) {
		const struct served_transaction *served = n->value;

		backlog_add_transaction(&backlog, served->transaction);
	}
	return backlog;
}

void service_write_metrics(const struct service *s, struct metrics_writer *w)
{
	metrics_gauge(w, "active_transactions", "Transactions that have begun and not finished.",
		      s->transactions.count);
	metrics_begin(w, "transactions_total", METRICS_COUNTER, "Finished transactions.");
	recovery_metrics_write_outcomes(w, s->outcomes);
	metrics_histogram(w, "transaction_duration_seconds",
			  "Time from the beginning of a transaction until it has finished.",
			  &s->durations);
}

void service_stop(struct service *s, loop_fn *on_end, void *arg)
{
	struct tree_node *next;

	if (s->is_stopping)
		return;
	s->is_stopping = true;
	control_server_stop(s->server);
	s->end = loop_timer_new(s->loop, on_end, arg);
	loop_timer_set(s->end, loop_now_ms(s->loop) + 2 * FINISH_MS);
	for (struct tree_node *n = tree_first(&s->transactions); n != NULL; n = next) {
		struct served_transaction *served = n->value;

		next = tree_next(n);
		(void)transaction_abort(served->transaction, "the coordinator was stopped", "");
	}
	end_if_empty(s);
}

void service_free(struct service *s)
{
	if (s == NULL)
		return;
	while (s->requests != NULL)
		free_request(s->requests);
	while (s->transactions.count > 0)
		drop(tree_first(&s->transactions)->value);
	control_server_free(s->server);
	loop_timer_free(s->end);
	mem_free(s);
}
