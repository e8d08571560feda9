/*
 * Runs the blocking requests to the stores that hold commit decisions (--store) in a worker thread,
 * on behalf of the event loop.
 *
 * Each store has a queue of requests. Only the worker thread uses the store's connection, and only
 * the loop changes the queue. The request at the head of the queue belongs to the worker thread
 * until that request is done.
 */
#include "bin/tpc-coord/log/decision_store.h"

#include <errno.h>
#include <string.h>

#include "base/printable.h"
#include "base/mem.h"
#include "base/redact.h"
#include "base/shell_quote.h"
#include "client/open/store_open.h"
#include "client/store_loss.h"
#include "client/store_trace.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

struct queued_request {
	struct queued_request *next;
	struct decision_request request;
	struct decision_record record;
	char *description, *reason, *gid;
	enum decision_answer answer;
	bool has_failed; /* the store did not carry out the request */
	bool is_at_risk; /* a decision was recovered from a store that can lose decisions */
	bool has_expired, is_stopped_by_loss; /* see struct decision_reply */
	struct err why; /* the reason for any of these flags */
};

struct decision_store {
	struct decision_store *next;
	const struct decision_stores *all;
	char *url, *public_url; /* the latter has no password */
	struct store *store;
	bool must_reconnect; /* the TLS options have been replaced */
	bool has_warned; /* about is_at_risk */
	struct queued_request *first;
	decision_store_observer *observer; /* may be NULL */
	void *observer_arg;
};

struct decision_stores {
	struct loop *loop;
	struct tls_options tls; /* owned */
	struct decision_store *first;
};

int decision_store_connect(struct store **out, const char *url, struct tls_options tls,
			   struct err *err)
{
	const struct store_settings settings = { .url = url,
						 .timeout_ms = DECISION_STORE_TIMEOUT_MS,
						 .tls = tls };

	store_trace_url(url, "transaction");
	return store_open_with(out, settings, err);
}

int decision_store_check(const char *url, struct tls_options tls, struct err *err)
{
	const struct store_settings settings = { .url = url,
						 .timeout_ms = DECISION_STORE_TIMEOUT_MS,
						 .tls = tls,
						 .requires_tls = tls_options_is_specified(tls) };
	struct store *store = NULL;
	int r = url == NULL ? 0 : store_open_with(&store, settings, err);

	store_free(store);
	return r;
}

enum store_result decision_store_check_durable(struct store *store, struct err *err)
{
	struct store_info info;
	enum store_result result;

	if (!store_has_failover_wait(store))
		return STORE_DONE; /* the store is not a database server */
	result = store_inspect(store, &info, err);
	if (result == STORE_DONE && info.revision == 0) { /* the store does not exist yet */
		result = store_raise_revision(store, 1, err); /* creates the store */
		if (result == STORE_DONE)
			result = store_inspect(store, &info, err);
	}
	/* The caller would take STORE_REFUSED to mean that the store can lose writes. */
	if (result != STORE_DONE)
		return result == STORE_REFUSED ? STORE_UNAVAILABLE : result;
	if (!info.can_lose_writes)
		return STORE_DONE;
	(void)err_set_hinted(
		err, 0,
		ERR_TEXT("the store can lose an acknowledged decision: %s",
			 info.warning_count > 0 ? info.warnings[0] : "its writes are not durable"),
		"use a store for which paxosctl health reports no risk of lost writes; see "
		"holdfast-stores(7)");
	return STORE_REFUSED;
}

struct decision_stores *decision_stores_new(struct loop *loop, struct tls_options tls)
{
	struct decision_stores *all = mem_zalloc(1, sizeof(*all));

	all->loop = loop;
	all->tls = tls_options_copy(tls);
	return all;
}

void decision_stores_set_tls(struct decision_stores *all, struct tls_options tls)
{
	tls_options_release(&all->tls);
	all->tls = tls_options_copy(tls);
	for (struct decision_store *s = all->first; s != NULL; s = s->next)
		s->must_reconnect = true;
}

static void free_request(struct queued_request *queued)
{
	decision_record_release(&queued->record);
	mem_free(queued->gid);
	mem_free(queued->reason);
	mem_free(queued->description);
	mem_free(queued);
}

void decision_stores_free(struct decision_stores *all)
{
	struct decision_store *s;

	if (all == NULL)
		return;
	while ((s = all->first) != NULL) {
		all->first = s->next;
		while (s->first != NULL) {
			struct queued_request *next = s->first->next;

			free_request(s->first);
			s->first = next;
		}
		store_free(s->store);
		mem_free(s->url);
		mem_free(s->public_url);
		mem_free(s);
	}
	tls_options_release(&all->tls);
	mem_free(all);
}

const char *decision_store_url_validate(const char *url)
{
	if (strncmp(url, "local:", strlen("local:")) == 0)
		return "a local store cannot be reached by other hosts";
	if (strlen(url) > TXN_STORE_BYTES)
		return "the URL is too long";
	if (redact_has_password(url))
		return "the URL is recorded with each transaction, so it cannot contain a "
		       "password; see holdfast-stores(7)";
	return store_url_validate(url);
}

struct decision_store *decision_stores_open(struct decision_stores *all, const char *url,
					    struct err *err)
{
	struct decision_store *s;
	struct store *store;

	for (s = all->first; s != NULL; s = s->next)
		if (strcmp(s->url, url) == 0)
			return s;
	if (decision_store_connect(&store, url, all->tls, err) < 0)
		return NULL;
	s = mem_zalloc(1, sizeof(*s));
	s->all = all;
	s->url = mem_copy(url, strlen(url));
	s->public_url = mem_copy(url, strlen(url));
	redact_remove_passwords(s->public_url);
	s->store = store;
	s->next = all->first;
	all->first = s;
	return s;
}

const char *decision_store_url(const struct decision_store *s)
{
	return s->public_url;
}

bool decision_store_has_loss(const struct decision_store *s)
{
	return store_loss_is_pending(s->store);
}

void decision_store_ask_operator(const char *url, struct span gid, struct err *err)
{
	(void)err_set_hinted(
		err, 0, "the decision may be among its lost writes, so nothing is rolled back",
		"before paxosctl accept-loss, check the participants' data; if any has committed "
		"its part, run tpc-coord resolve --store %s --reason TEXT %s commit; otherwise, "
		"run that with abort",
		HINT_WORD(url), HINT_OPERAND(ERR_TEXT("%.*s", (int)gid.len, gid.data)));
}

static enum decision_answer begin(struct store *store, struct queued_request *queued)
{
	bool is_begun;

	queued->has_failed =
		decision_store_check_durable(store, &queued->why) != STORE_DONE ||
		decision_begin(store, &queued->request.txn, &is_begun, &queued->why) != STORE_DONE;
	if (queued->has_failed)
		return DECISION_IS_UNKNOWN;
	if (!is_begun)
		return DECISION_IS_ABORT; /* it is already decided, or its name is taken */
	/* The abort that follows frees the name again. */
	queued->is_stopped_by_loss =
		queued->request.has_chosen_name &&
		decision_check_names_complete(store, &queued->why) != STORE_DONE;
	return queued->is_stopped_by_loss ? DECISION_IS_UNKNOWN : DECISION_DONE;
}

/*
 * Leave a transaction undecided because of a loss. If the store has lost the whole transaction,
 * register it again, so that the operator can list and decide it like any other.
 */
static void leave_to_operator(const struct decision_store *s, struct queued_request *queued)
{
	bool is_begun;

	queued->has_failed = !queued->record.is_unfinished &&
			     decision_begin(s->store, &queued->request.txn, &is_begun,
					    &queued->why) != STORE_DONE;
	if (queued->has_failed)
		return;
	queued->is_stopped_by_loss = true;
	decision_store_ask_operator(s->public_url, queued->request.gid, &queued->why);
}

/* Propose the request's commit or abort to the store, and return the decision that holds. */
static enum decision_answer decide(const struct decision_store *s, struct queued_request *queued)
{
	const struct decision_request *request = &queued->request;
	struct decision_record *record = &queued->record;
	enum store_result result =
		request->verb == DECISION_COMMIT
			? decision_make(s->store, &request->txn, /* wants_commit */ true, record,
					&queued->why)
			: decision_presume_abort(s->store, &request->txn, record, &queued->why);

	queued->has_failed = result != STORE_DONE;
	if (queued->has_failed)
		return DECISION_IS_UNKNOWN;
	if (record->is_decided)
		return record->outcome.is_commit ? DECISION_IS_COMMIT : DECISION_IS_ABORT;
	queued->has_expired = !record->is_unfinished && clock_wall_ms() / 1000 > request->expires_s;
	if (queued->has_expired) {
		(void)err_set(&queued->why, 0,
			      "the decision has expired; see tpc-coord forget --unfinished");
		return DECISION_IS_UNKNOWN;
	}
	if (record->awaits_operator) {
		leave_to_operator(s, queued);
		return DECISION_IS_UNKNOWN;
	}
	return DECISION_IS_ABORT; /* it never began in the store, and so cannot have committed */
}

/* Execute the first request. This runs in a worker thread. */
static void run_request(void *arg)
{
	struct decision_store *s = arg;
	struct queued_request *queued = s->first;
	const struct decision_request *request = &queued->request;

	queued->answer = DECISION_IS_UNKNOWN;
	switch (request->verb) {
	case DECISION_BEGIN:
		queued->answer = begin(s->store, queued);
		break;
	case DECISION_COMMIT:
	case DECISION_ABORT:
		queued->answer = decide(s, queued);
		/*
		 * Only recovery proposes an abort. It goes ahead even if the store can lose
		 * decisions, but on_done then warns, once for each store.
		 */
		if (request->verb == DECISION_ABORT && queued->answer != DECISION_IS_UNKNOWN &&
		    !s->has_warned)
			queued->is_at_risk = decision_store_check_durable(s->store, &queued->why) ==
					     STORE_REFUSED;
		break;
	case DECISION_END:
		queued->has_failed = decision_end(s->store, &request->txn, &request->outcome,
						  &queued->why) != STORE_DONE;
		if (!queued->has_failed)
			queued->answer = DECISION_DONE;
		break;
	case DECISION_PROBE:
		queued->has_failed =
			decision_probe(s->store, &queued->why) != STORE_DONE ||
			decision_store_check_durable(s->store, &queued->why) != STORE_DONE;
		if (!queued->has_failed)
			queued->answer = DECISION_DONE;
		break;
	}
}

static void reconnect(struct decision_store *s)
{
	struct store *store;
	struct err err;

	s->must_reconnect = false;
	if (decision_store_connect(&store, s->url, s->all->tls, &err) < 0) {
		log_warning_cause(&err, "keeping the previous TLS options for a store");
		return;
	}
	store_free(s->store);
	s->store = store;
}

static void on_done(void *arg);

static void start_request(struct decision_store *s)
{
	if (s->must_reconnect)
		reconnect(s);
	loop_work(s->all->loop, run_request, on_done, s);
}

/*
 * Back on the loop, remove the request that the worker thread has finished, start the next one, and
 * pass the result to the store's observer and to the requester.
 */
static void on_done(void *arg)
{
	struct decision_store *s = arg;
	struct queued_request *queued = s->first;
	bool is_unknown = queued->answer == DECISION_IS_UNKNOWN;
	const struct decision_reply reply = { .answer = queued->answer,
					      .has_expired = queued->has_expired,
					      .is_stopped_by_loss = queued->is_stopped_by_loss,
					      .why = queued->why.text,
					      .hint = is_unknown ? queued->why.hint : "",
					      .description =
						      buf_span(&queued->record.description) };

	if (queued->is_at_risk) { /* recovery has used a store that can lose decisions */
		log_warning_hint(LOG_TEXT("recovering although %s", queued->why.text), "%s",
				 queued->why.hint);
		s->has_warned = true;
	}
	s->first = queued->next;
	if (s->first != NULL)
		start_request(s);
	if (s->observer != NULL)
		s->observer(s->observer_arg,
			    queued->has_failed ? PRINTABLE_ERR(&queued->why) : NULL);
	if (queued->request.on_answer != NULL)
		queued->request.on_answer(queued->request.arg, &reply);
	free_request(queued);
}

void decision_store_submit(struct decision_store *s, const struct decision_request *request)
{
	struct queued_request *queued = mem_zalloc(1, sizeof(*queued)), **at = &s->first;

	queued->request = *request;
	queued->description = mem_copy(request->txn.description.data, request->txn.description.len);
	queued->request.txn.description.data = queued->description;
	queued->reason = mem_copy(request->txn.reason.data, request->txn.reason.len);
	queued->request.txn.reason.data = queued->reason;
	queued->request.gid.data = queued->gid = mem_copy(request->gid.data, request->gid.len);
	queued->record = (struct decision_record)DECISION_RECORD_INIT;
	while (*at != NULL)
		at = &(*at)->next;
	*at = queued;
	if (s->first == queued)
		start_request(s);
}

int decision_store_list(struct decision_store *s, decision_fn *each, void *arg, struct err *err)
{
	return decision_list(s->store, each, arg, err) == STORE_DONE ? 0 : -EIO;
}

static void count_one(void *arg, struct span id, struct span description)
{
	(void)id;
	(void)description;
	++*(size_t *)arg;
}

int decision_store_count_mixed(struct decision_store *s, size_t *count, struct err *err)
{
	return decision_list_mixed(s->store, count_one, count, err) == STORE_DONE ? 0 : -EIO;
}

void decision_store_observe(struct decision_store *s, decision_store_observer *observer, void *arg)
{
	s->observer = observer;
	s->observer_arg = arg;
}

bool decision_store_is_idle(const struct decision_store *s)
{
	return s->first == NULL;
}

void decision_store_cancel_callbacks(struct decision_store *s, const void *arg)
{
	for (struct queued_request *queued = s->first; queued != NULL; queued = queued->next)
		if (queued->request.arg == arg)
			queued->request.on_answer = NULL;
}
