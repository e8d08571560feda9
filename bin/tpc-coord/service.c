/*
 * A request waits until its transaction has come as far as it wants: `look` is called after each
 * change. What has ended is freed once nobody waits for it; who asks later is answered from the
 * log.
 */
#include "service.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "codec/hash/xxh.h"
#include "collections/tree.h"
#include "coordinator/log/log_directory.h"
#include "connection.h"
#include "report.h"

#include "base/banned.h"

enum {
	TRANSACTIONS_MAX = 10000,
	FINISH_MS = 2000 /* behind a decision or the deadline, for participants to be told */
};

struct served {
	struct service *owner;
	char *gid;
	struct transaction *transaction;
	size_t waiters;
};

struct request {
	struct service *owner;
	struct request *next;
	struct connection *connection;
	struct txn_request ask; /* its texts belong to the connection, or to the arena */
	struct arena arena;
	struct loop_timer *timer;
	uint64_t end_ms; /* of the timer */
	struct served *served; /* that it waits for; or */
	struct transaction *left; /* by a dead process; or both are NULL */
	bool has_worked, is_late;
};

struct service {
	struct session *session;
	struct loop *loop;
	struct connections *connections;
	struct request *requests;
	struct tree transactions; /* by gid: struct served */
	struct loop_timer *end;
	bool is_stopping;
};

/* --- Replies. */

static void free_request(struct request *r)
{
	struct request **at = &r->owner->requests;

	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	if (r->served != NULL)
		r->served->waiters--;
	loop_timer_free(r->timer);
	arena_release(&r->arena);
	mem_free(r);
}

static void send_reply(struct request *r, const struct txn_reply *reply)
{
	connection_reply(r->connection, reply);
	free_request(r);
}

static void refuse(struct request *r, enum exit_code status, const char *why)
{
	const struct txn_reply reply = { .status = (uint8_t)status, .why = span_str(why) };

	send_reply(r, &reply);
}

static struct transaction *transaction_of(const struct request *r)
{
	return r->served != NULL ? r->served->transaction : r->left;
}

static void report(struct request *r)
{
	struct arena texts = ARENA_INIT;
	struct txn_reply reply;

	report_collect(transaction_of(r), &reply, &texts);
	send_reply(r, &reply);
	arena_release(&texts);
}

/* --- Transactions. */

static void end_if_empty(struct service *s)
{
	if (s->is_stopping && s->transactions.count == 0 && connections_are_closed(s->connections))
		loop_timer_set(s->end, loop_now_ms(s->loop));
}

static void drop(struct served *t)
{
	struct service *s = t->owner;

	tree_remove(&s->transactions, tree_find(&s->transactions, span_str(t->gid)));
	session_drop(s->session, t->gid);
	transaction_free(t->transaction);
	mem_free(t->gid);
	mem_free(t);
	end_if_empty(s);
}

/* A store or a last agent may never answer. Later changes do not prolong the wait. */
static void limit_wait(struct request *r, const struct transaction *t)
{
	uint64_t from_ms = loop_now_ms(r->owner->loop);

	if (transaction_outcome(t) == TRANSACTION_OPEN && transaction_deadline_ms(t) > from_ms)
		from_ms = transaction_deadline_ms(t);
	if (from_ms + FINISH_MS < r->end_ms) {
		r->end_ms = from_ms + FINISH_MS;
		loop_timer_set(r->timer, r->end_ms);
	}
}

/* Answers a request whose transaction has come so far. */
static void look(struct request *r)
{
	struct transaction *t = transaction_of(r);
	bool is_decided = transaction_outcome(t) != TRANSACTION_OPEN;
	bool is_over = transaction_is_ended(t) || r->is_late;

	if (r->ask.kind == TXN_REQUEST_BEGIN && is_decided && transaction_is_name_taken(t)) {
		refuse(r, EXIT_KEY_REUSED, transaction_why(t));
		return;
	}
	if (r->ask.kind == TXN_REQUEST_EXEC && !r->has_worked && !is_decided &&
	    !transaction_is_aborting(t)) {
		int error = transaction_work(t, r->ask.name, r->ask.text);

		if (error == -EBUSY)
			return; /* with earlier work */
		if (error < 0) {
			refuse(r, error == -ENOENT ? EXIT_NO_INPUT : EXIT_MALFORMED,
			       error == -ENOENT ? "the transaction has no such participant"
						: "it is too late, or too much work");
			return;
		}
		r->has_worked = true;
	}
	if (r->ask.kind <= TXN_REQUEST_EXEC ? is_decided || transaction_has_worked(t) : is_over)
		report(r);
	else if (r->ask.kind > TXN_REQUEST_EXEC)
		limit_wait(r, t);
}

static void drop_if_over(struct served *t)
{
	if (transaction_is_ended(t->transaction) && t->waiters == 0)
		drop(t);
}

void service_look(struct service *s, const struct transaction *t)
{
	struct request *next;

	for (struct request *r = s->requests; r != NULL; r = next) {
		next = r->next;
		if (transaction_of(r) == t)
			look(r);
	}
}

static void on_change(void *arg, struct transaction *t)
{
	struct served *served = arg;

	service_look(served->owner, t);
	drop_if_over(served);
}

static void on_time(void *arg)
{
	struct request *r = arg;
	struct served *t = r->served;

	r->is_late = true;
	look(r);
	if (t != NULL)
		drop_if_over(t);
}

/* --- Requests. */

static void begin(struct request *r)
{
	struct service *s = r->owner;
	struct served *t = mem_zalloc(1, sizeof(*t));
	struct arena arena = ARENA_INIT;
	struct transaction_options options = { .is_named = true,
					       .is_interactive = true,
					       .plan_sum = xxh64(r->ask.text, 0) | 1,
					       .timeout_ms = r->ask.timeout_ms,
					       .on_change = on_change,
					       .arg = t };
	struct plan plan;
	struct err err;
	int error = plan_read(&plan, r->ask.text, &arena, &err);

	for (uint32_t i = 0; error == 0 && i < plan.count; i++)
		error = participant_make_absolute(plan.parts[i].address, r->ask.folder,
						  &plan.parts[i].work, &arena, &err);
	t->owner = s;
	t->gid = mem_copy(r->ask.gid.data, r->ask.gid.len);
	options.gid = t->gid;
	if (error == 0)
		t->transaction =
			transaction_new(session_coordinator(s->session), &plan, &options, &err);
	arena_release(&arena);
	if (t->transaction == NULL) {
		session_drop(s->session, t->gid);
		mem_free(t->gid);
		mem_free(t);
		refuse(r, error < 0 ? EXIT_MALFORMED : EXIT_UNAVAILABLE, err.text);
		return;
	}
	tree_add(&s->transactions, span_str(t->gid))->value = t;
	r->served = t;
	t->waiters++;
	look(r);
}

/* Of TXN_REQUEST_RESOLVE. */
static enum txn_record wanted_record(const struct request *r)
{
	return span_equal(r->ask.name, SPAN_LITERAL("commit")) ? TXN_RECORD_COMMIT
							       : TXN_RECORD_ABORT;
}

static void refuse_decided(struct request *r, enum transaction_outcome outcome)
{
	struct err err;

	(void)err_set(&err, 0, "it is decided already: %s", transaction_outcome_names[outcome]);
	refuse(r, EXIT_NO, err.text);
}

static void refuse_work(struct request *r)
{
	refuse(r, EXIT_KEY_REUSED, "another process has begun it; it takes no more work");
}

/* Of a transaction that is not open here: what a log knows. */
static void answer_known(struct request *r, const struct journal_txn *known)
{
	struct buf names = BUF_INIT(TXN_REPLY_BYTES);
	struct txn_reply reply;

	if (r->ask.kind == TXN_REQUEST_RESOLVE && !known->is_ended) {
		refuse(r, EXIT_RETRY, "a process that died has left it; it is being finished");
		return;
	}
	if (r->ask.kind == TXN_REQUEST_RESOLVE && known->last != wanted_record(r)) {
		refuse_decided(r, known->last == TXN_RECORD_COMMIT ? TRANSACTION_COMMITTED
								   : TRANSACTION_ABORTED);
		return;
	}
	report_collect_known(known, &reply, &names);
	if (r->ask.kind == TXN_REQUEST_EXEC && reply.outcome == TRANSACTION_OPEN)
		refuse_work(r);
	else
		send_reply(r, &reply);
	buf_release(&names);
}

/* An earlier serve may have had another log. resolve and forget open that one themselves. */
static void answer_from_other_log(struct request *r, const char *gid)
{
	const struct journal_txn *known = NULL;
	struct decision_log *log = NULL;
	struct err err;
	int error = r->ask.kind >= TXN_REQUEST_RESOLVE
			    ? -ENOENT
			    : session_peek_other(r->owner->session, gid, &log, &err);

	if (error == 0)
		error = decision_log_find(log, r->ask.gid, &known, &err);
	if (known != NULL)
		answer_known(r, known);
	else if (error == 0 || error == -ENOENT)
		refuse(r, EXIT_NO_INPUT, "there is no such transaction");
	else if (error == -EBUSY && r->ask.kind == TXN_REQUEST_EXEC)
		refuse_work(r);
	else
		refuse(r, EXIT_UNKNOWN, err.text); /* it may be committed */
	decision_log_close(log);
}

static void begin_new(struct request *r, const char *gid, bool is_used)
{
	struct service *s = r->owner;
	struct err err;
	int claim = 0;

	if (s->is_stopping || s->transactions.count == TRANSACTIONS_MAX) {
		refuse(r, EXIT_RETRY,
		       s->is_stopping ? "tpc-coord serve is ending"
				      : "too many transactions are open");
		return;
	}
	if (!is_used && r->ask.is_named)
		claim = session_claim(s->session, gid, &err);
	if (is_used || claim == -EEXIST)
		refuse(r, EXIT_KEY_REUSED, "the name was used before; see tpc-coord list --all");
	else if (claim < 0)
		refuse(r, log_folder_status(claim), err.text);
	else
		begin(r);
}

/* --- What an operator decides. */

/* False: it was refused. */
static bool resolve(struct request *r, struct transaction *t)
{
	bool is_commit = wanted_record(r) == TXN_RECORD_COMMIT;
	enum transaction_outcome outcome = transaction_outcome(t);

	if (outcome == (is_commit ? TRANSACTION_COMMITTED : TRANSACTION_ABORTED) ||
	    transaction_resolve(t, is_commit, r->ask.text))
		return true;
	if (outcome == TRANSACTION_OPEN)
		refuse(r, EXIT_NO,
		       "it can still be decided without you: call tpc-coord commit or abort");
	else
		refuse_decided(r, outcome);
	return false;
}

static void on_forgotten(void *arg, enum decision_log_result result)
{
	refuse(arg, result == DECISION_LOG_DURABLE ? EXIT_YES : EXIT_IO, "cannot write the log");
}

/* The request waits for the log alone: a change of the transaction must not answer it. */
static void forget(struct request *r, const struct journal_txn *known, struct transaction *t)
{
	struct decision_log *log = session_coordinator(r->owner->session)->log;
	bool is_open = t != NULL ? transaction_outcome(t) == TRANSACTION_OPEN
				 : !known->is_ended && known->last < TXN_RECORD_COMMIT;

	if (is_open) {
		refuse(r, EXIT_NO, "it is not decided: abort or resolve it first");
		return;
	}
	decision_log_forget(log, known->number, on_forgotten, r);
	if (t != NULL)
		transaction_give_up(t);
}

/* --- The beginning of a request. */

static void join_served(struct request *r, struct served *t)
{
	struct err err;

	if (r->ask.kind == TXN_REQUEST_EXEC &&
	    participant_make_absolute(transaction_address(t->transaction, r->ask.name),
				      r->ask.folder, &r->ask.text, &r->arena, &err) < 0) {
		refuse(r, EXIT_MALFORMED, err.text);
		return;
	}
	if (r->ask.kind == TXN_REQUEST_RESOLVE && !resolve(r, t->transaction))
		return;
	r->served = t;
	t->waiters++;
	if (r->ask.kind == TXN_REQUEST_COMMIT)
		transaction_commit(t->transaction);
	else if (r->ask.kind == TXN_REQUEST_ABORT)
		(void)transaction_abort(t->transaction, "as it was asked for");
	look(r);
	drop_if_over(t);
}

/* A script cannot change what a dead process left. It hears the outcome. */
static void join_left(struct request *r, struct transaction *t)
{
	r->left = t;
	if (r->ask.kind == TXN_REQUEST_EXEC && transaction_outcome(t) == TRANSACTION_OPEN)
		refuse_work(r);
	else if (r->ask.kind != TXN_REQUEST_RESOLVE || resolve(r, t))
		look(r);
}

static void start(struct request *r)
{
	struct service *s = r->owner;
	struct tree_node *node = tree_find(&s->transactions, r->ask.gid);
	bool is_random = r->ask.kind == TXN_REQUEST_BEGIN && !r->ask.is_named;
	const struct journal_txn *known = NULL;
	char gid[BRANCH_GID_BYTES + 1] = "";
	struct served *t = node == NULL ? NULL : node->value;
	struct transaction *left;
	struct err err;

	if (!is_random && (t == NULL || r->ask.kind == TXN_REQUEST_FORGET) &&
	    decision_log_find(session_coordinator(s->session)->log, r->ask.gid, &known, &err) < 0) {
		err_wrap(&err, 0, "the log may know it");
		refuse(r, r->ask.kind == TXN_REQUEST_BEGIN ? EXIT_MALFORMED : EXIT_UNKNOWN,
		       err.text);
		return;
	}
	memcpy(gid, r->ask.gid.data, r->ask.gid.len);
	if (r->ask.kind == TXN_REQUEST_BEGIN) {
		begin_new(r, gid, t != NULL || known != NULL);
		return;
	}
	left = session_find(s->session, gid);
	if (r->ask.kind == TXN_REQUEST_FORGET && known != NULL)
		forget(r, known, t != NULL ? t->transaction : left);
	else if (t != NULL)
		join_served(r, t);
	else if (known != NULL && (known->is_ended || left == NULL))
		answer_known(r, known);
	else if (left != NULL && r->ask.kind != TXN_REQUEST_FORGET)
		join_left(r, left);
	else
		answer_from_other_log(r, gid);
}

static void on_request(void *arg, struct connection *c, const struct txn_request *ask)
{
	struct service *s = arg;
	struct request *r = mem_alloc(sizeof(*r));

	*r = (struct request){ .owner = s,
			       .next = s->requests,
			       .connection = c,
			       .ask = *ask,
			       .arena = ARENA_INIT,
			       .end_ms = UINT64_MAX };
	s->requests = r;
	r->timer = loop_timer_new(s->loop, on_time, r);
	start(r);
}

struct service *service_new(struct session *session, const char *path, struct err *err)
{
	struct service *s = mem_zalloc(1, sizeof(*s));

	s->session = session;
	s->loop = session_coordinator(session)->loop;
	tree_init(&s->transactions);
	s->connections = connections_new(s->loop, path, on_request, s, err);
	if (s->connections == NULL) {
		mem_free(s);
		return NULL;
	}
	return s;
}

void service_stop(struct service *s, loop_fn *on_end, void *arg)
{
	struct tree_node *next;

	if (s->is_stopping)
		return;
	s->is_stopping = true;
	connections_stop(s->connections);
	s->end = loop_timer_new(s->loop, on_end, arg);
	loop_timer_set(s->end, loop_now_ms(s->loop) + 2 * FINISH_MS);
	for (struct tree_node *n = tree_first(&s->transactions); n != NULL; n = next) {
		struct served *t = n->value;

		next = tree_next(n);
		(void)transaction_abort(t->transaction, "the coordinator was ended");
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
	connections_free(s->connections);
	loop_timer_free(s->end);
	mem_free(s);
}
