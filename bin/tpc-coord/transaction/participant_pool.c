/*
 * Keeps one open participant for each address, and verifies a participant's vote to commit by
 * asking it to list its prepared transactions.
 *
 * Only one listing runs at a time for each participant. A vote that must be verified during a
 * listing waits for the next listing, because the running one may have started before the
 * transaction was prepared.
 */
#include "bin/tpc-coord/transaction/participant_pool.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "core/txn/plan.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/allow_list.h"

#include "base/banned.h"

struct list_query {
	struct list_query *next;
	const char *id; /* NULL: no particular branch */
	uint64_t deadline_ms;
	pooled_participant_fn *answer;
	pooled_participant_branch_fn *on_branch; /* may be NULL */
	void *arg;
	bool is_listed;
};

struct pooled_participant {
	struct participant_pool *owner;
	const struct participant_type *type;
	char *address, *redacted;
	void *instance;
	/* The instance of participant_missing. It is kept because answers may point to it. */
	char *missing_reason;
	unsigned capabilities;
	struct list_query *active, *waiting; /* queries for the running list and for the next */
	struct participant_list list;
	bool has_outage; /* according to the latest list */
	char *server;
	struct participant_replication replication;
};

struct participant_pool {
	struct participant_pool_config config;
	char prefix[BRANCH_PREFIX_BYTES + 1];
	struct tree addresses;
	bool log_is_stale;
};

struct participant_pool *participant_pool_new(const struct participant_pool_config *config)
{
	struct participant_pool *p = mem_zalloc(1, sizeof(*p));

	p->config = *config;
	branch_id_prefix(config->coordinator, p->prefix);
	tree_init(&p->addresses);
	return p;
}

static void free_queries(struct list_query *q)
{
	while (q != NULL) {
		struct list_query *next = q->next;

		mem_free(q);
		q = next;
	}
}

void participant_pool_free(struct participant_pool *p)
{
	if (p == NULL)
		return;
	for (struct tree_node *n = tree_first(&p->addresses); n != NULL; n = tree_next(n)) {
		struct pooled_participant *entry = n->value;

		entry->type->release(entry->instance);
		mem_free(entry->missing_reason);
		free_queries(entry->active);
		free_queries(entry->waiting);
		mem_free(entry->address);
		mem_free(entry->redacted);
		mem_free(entry->server);
		mem_free(entry);
	}
	tree_release(&p->addresses);
	mem_free(p);
}

static struct pooled_participant *add_participant(struct participant_pool *p, const char *address,
						  const struct participant_type *type,
						  void *instance)
{
	struct buf redacted = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);
	struct pooled_participant *entry = mem_zalloc(1, sizeof(*entry));

	entry->owner = p;
	entry->type = type;
	entry->capabilities = type->capabilities;
	entry->address = mem_copy(address, strlen(address));
	entry->instance = instance;
	txn_plan_redact_address(span_str(address), &redacted);
	entry->redacted = buf_detach(&redacted, NULL);
	tree_add(&p->addresses, span_str(address))->value = entry;
	return entry;
}

/* Create the participant for an address. On failure, set err and return NULL. */
static void *create_instance(struct participant_pool *p, const char *address,
			     const struct participant_type **type_out, struct err *err)
{
	const char *rest;

	*type_out = participant_type_find(address, &rest);
	if (*type_out == NULL) {
		err_set(err, 0, "%.*s: unknown participant type", (int)strcspn(address, ":= "),
			address);
		return NULL;
	}
	/* Without a log, the address has come from a store. */
	if (p->config.log == NULL &&
	    allow_list_check(p->config.allowed, span_str(address), err) < 0)
		return NULL;
	return (*type_out)->create(&p->config.host, rest, err);
}

static struct pooled_participant *open_participant(struct participant_pool *p, const char *address,
						   struct err *err)
{
	const struct participant_type *type;
	void *instance = create_instance(p, address, &type, err);

	return instance == NULL ? NULL : add_participant(p, address, type, instance);
}

/* Try again to create a missing participant. If it is still missing, set err and return false. */
static bool create_if_missing(struct pooled_participant *p, struct err *err)
{
	const struct participant_type *type;
	void *instance;

	if (p->type != &participant_missing)
		return true;
	instance = create_instance(p->owner, p->address, &type, err);
	if (instance == NULL)
		return false;
	p->type = type;
	p->instance = instance;
	return true;
}

struct pooled_participant *participant_pool_open(struct participant_pool *p, const char *text,
						 struct err *err)
{
	char *address = participant_normalize_address(text);
	struct tree_node *node = tree_find(&p->addresses, span_str(address));
	struct pooled_participant *entry =
		node != NULL ? node->value : open_participant(p, address, err);

	mem_free(address);
	return entry != NULL && create_if_missing(entry, err) ? entry : NULL;
}

bool pooled_participant_is_missing(struct pooled_participant *p, uint64_t deadline_ms,
				   struct err *err)
{
	return p->type->is_missing != NULL && p->type->is_missing(p->instance, deadline_ms, err);
}

struct pooled_participant *participant_pool_reopen(struct participant_pool *p, const char *address)
{
	struct tree_node *node = tree_find(&p->addresses, span_str(address));
	struct err err;
	struct pooled_participant *entry =
		node != NULL ? node->value : participant_pool_open(p, address, &err);
	const struct participant_type *type;
	const char *rest;

	if (entry != NULL)
		return entry;
	/* Add a stand-in that answers every call with the reason for this failure. */
	log_warning_hint(err.text, "%s", err.hint);
	entry = add_participant(p, address, &participant_missing,
				mem_copy(err.text, strlen(err.text)));
	entry->missing_reason = entry->instance;
	type = participant_type_find(address, &rest);
	/* The log records the capabilities, so keep those of the real type if it is known. */
	entry->capabilities = type == NULL ? TXN_CAN_PREPARE : type->capabilities;
	return entry;
}

bool participant_pool_log_is_stale(const struct participant_pool *p)
{
	return p->log_is_stale;
}

const char *pooled_participant_address(const struct pooled_participant *p)
{
	return p->address;
}

const char *pooled_participant_redacted(const struct pooled_participant *p)
{
	return p->redacted;
}

unsigned pooled_participant_capabilities(const struct pooled_participant *p)
{
	return p->capabilities;
}

const char *pooled_participant_server(const struct pooled_participant *p)
{
	return p->server == NULL ? "" : p->server;
}

struct participant_replication pooled_participant_replication(const struct pooled_participant *p)
{
	return p->replication;
}

bool pooled_participant_has_outage(const struct pooled_participant *p)
{
	return p->has_outage && !p->owner->log_is_stale;
}

bool pooled_participant_is_logged(struct pooled_participant *p, struct decision_log *log)
{
	unsigned capabilities =
		txn_table_capabilities(decision_log_table(log), span_str(p->address));

	if (capabilities != 0)
		p->capabilities = capabilities;
	return capabilities != 0;
}

bool pooled_participant_is_checked(const struct pooled_participant *p)
{
	return p->server != NULL && !p->owner->log_is_stale;
}

/* The transaction's begin record follows, and its sync makes this record durable too. */
void pooled_participant_log(const struct pooled_participant *p, struct decision_log *log)
{
	struct buf body = BUF_INIT(TXN_PLAN_ADDRESS_BYTES + 1);
	struct txn_log_record record = { .kind = TXN_LOG_PARTICIPANT };

	buf_add_char(&body, (char)p->capabilities);
	buf_add_str(&body, p->address);
	record.body = buf_span(&body);
	decision_log_write(log, &record, NULL, NULL);
	buf_release(&body);
}

void pooled_participant_call(struct pooled_participant *p, const struct participant_call *call)
{
	struct err err;

	(void)create_if_missing(p, &err); /* a failure is reported in the answer */
	p->type->call(p->instance, call);
}

/* --- Lists. */

/*
 * Handle one branch ID of a listing, which has the branches of all logs that were created at this
 * log's location. Pass it to the active queries, unless it shows that this log is stale.
 */
static void on_id(void *arg, struct span id)
{
	struct pooled_participant *p = arg;
	const struct participant_pool_config *config = &p->owner->config;
	char text[BRANCH_ID_BYTES + 1] = "";
	struct branch_id branch;

	if (!branch_id_read(id, &branch))
		return;
	/*
	 * Another coordinator means that this log has replaced a lost one. Only the other case, an
	 * old copy, is also recorded in the log.
	 */
	if (branch.coordinator != config->coordinator ||
	    (config->log != NULL && decision_log_is_behind(config->log, &branch))) {
		p->owner->log_is_stale = true;
		if (config->log != NULL && branch.coordinator == config->coordinator)
			decision_log_set_stale(config->log, true);
		return;
	}
	memcpy(text, id.data, id.len);
	for (struct list_query *q = p->active; q != NULL; q = q->next) {
		if (q->id != NULL && strcmp(q->id, text) == 0)
			q->is_listed = true;
		if (q->on_branch != NULL)
			q->on_branch(q->arg, text, &branch);
	}
}

static void on_replication(void *arg, struct participant_replication replication)
{
	struct pooled_participant *p = arg;

	p->replication = replication;
}

static void on_outage(void *arg)
{
	struct pooled_participant *p = arg;

	p->has_outage = true;
}

static void start_list(struct pooled_participant *p);

/*
 * Answer one query from the result of a listing. A query with an ID verifies that a branch that
 * voted yes is listed; one without an ID only needs the listing to succeed.
 */
static void answer_query(const struct pooled_participant *p, const struct list_query *q,
			 enum txn_answer answer, const char *why)
{
	if (p->owner->log_is_stale) {
		/*
		 * With a stale log, every query fails. TXN_REFUSED says that nothing is prepared,
		 * so only a branch that is not listed gets it. A listed one must be rolled back.
		 */
		q->answer(q->arg, q->id == NULL || q->is_listed ? TXN_UNKNOWN : TXN_REFUSED,
			  "the participant has branches that are missing from the log");
	} else if (answer == TXN_REFUSED) {
		q->answer(q->arg, TXN_DONE, why); /* it cannot list, so its vote is trusted */
	} else if (answer == TXN_DONE && q->id != NULL && !q->is_listed) {
		q->answer(q->arg, TXN_REFUSED,
			  "the participant voted yes but does not list the branch");
	} else {
		q->answer(q->arg, answer, why);
	}
}

/* Handle the end of a listing: answer its queries, and start the next listing if any wait. */
static void on_list_end(void *arg, enum txn_answer answer, const char *why)
{
	struct pooled_participant *p = arg;
	struct list_query *active = p->active;

	if (answer == TXN_REFUSED) /* the participant does not support listing */
		p->capabilities &= ~(unsigned)TXN_CAN_LIST;
	if (answer == TXN_DONE) { /* `why` then identifies the server */
		mem_free(p->server);
		p->server = mem_copy(why, strlen(why));
	}
	p->active = NULL;
	for (struct list_query *q = active; q != NULL; q = q->next)
		answer_query(p, q, answer, why);
	free_queries(active);
	start_list(p);
}

/* Unless a listing is running, start one for all waiting queries, with their latest deadline. */
static void start_list(struct pooled_participant *p)
{
	uint64_t deadline_ms = 0;
	struct err err;

	if (p->active != NULL || p->waiting == NULL)
		return;
	(void)create_if_missing(p, &err); /* a failure is reported in the answer */
	p->active = p->waiting;
	p->waiting = NULL;
	p->has_outage = false;
	for (const struct list_query *q = p->active; q != NULL; q = q->next)
		if (q->deadline_ms > deadline_ms)
			deadline_ms = q->deadline_ms;
	p->list = (struct participant_list){ .prefix = span_of(p->owner->prefix,
							       PARTICIPANT_POOL_PREFIX_BYTES),
					     .deadline_ms = deadline_ms,
					     .on_branch = on_id,
					     .on_replication = on_replication,
					     .on_outage = on_outage,
					     .on_end = on_list_end,
					     .arg = p };
	p->type->list(p->instance, &p->list);
}

static void submit_query(struct pooled_participant *p, const struct list_query *query)
{
	struct list_query *q;

	if ((p->capabilities & TXN_CAN_LIST) == 0) {
		query->answer(query->arg, TXN_DONE, "");
		return;
	}
	q = mem_alloc(sizeof(*q));
	*q = *query;
	q->next = p->waiting;
	p->waiting = q;
	start_list(p);
}

void pooled_participant_verify(struct pooled_participant *p, const char *id, uint64_t deadline_ms,
			       pooled_participant_fn *answer, void *arg)
{
	const struct list_query q = {
		.id = id, .deadline_ms = deadline_ms, .answer = answer, .arg = arg
	};

	submit_query(p, &q);
}

void pooled_participant_confirm(struct pooled_participant *p, const struct participant_call *call,
				pooled_participant_fn *answer, void *arg)
{
	/* Only types that check their own prepare against the server's list have this function. */
	bool verifies_own_vote = p->type->is_on_listed_server != NULL;
	bool is_vote = call->verb == TXN_PREPARE;
	bool needs_listing;

	/*
	 * A vote needs a listing unless the participant has verified it; with a stale log, the
	 * listing makes it fail. Work needs one if it has reached another server than the latest
	 * listing, because the log must record that server's identity.
	 */
	if (is_vote)
		needs_listing = !verifies_own_vote || p->owner->log_is_stale;
	else
		needs_listing =
			verifies_own_vote && !p->type->is_on_listed_server(p->instance, call->id);
	if (needs_listing)
		pooled_participant_verify(p, is_vote ? call->id : NULL, call->deadline_ms, answer,
					  arg);
	else
		answer(arg, TXN_DONE, "");
}

void pooled_participant_list(struct pooled_participant *p, uint64_t deadline_ms,
			     pooled_participant_branch_fn *on_branch, pooled_participant_fn *answer,
			     void *arg)
{
	const struct list_query q = {
		.deadline_ms = deadline_ms, .answer = answer, .on_branch = on_branch, .arg = arg
	};

	submit_query(p, &q);
}
