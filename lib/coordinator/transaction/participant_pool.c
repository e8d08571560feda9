/*
 * Addresses, and the questions whether a branch is listed. While a list is under way, questions
 * wait for the next one, since theirs may be missing in it.
 */
#include "coordinator/transaction/participant_pool.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "collections/tree.h"
#include "core/txn/plan.h"
#include "os/log.h"

#include "base/banned.h"

struct question {
	struct question *next;
	const char *id; /* or NULL */
	uint64_t deadline_ms;
	resource_fn *answer;
	resource_branch_fn *on_branch; /* or NULL */
	void *arg;
	bool is_listed;
};

struct resource {
	struct resources *owner;
	const struct participant_type *type;
	char *address, *shown;
	void *participant;
	char *why_missing; /* the participant of missing_type; answers under way point to it */
	unsigned can;
	struct question *asked, *waiting; /* by the list that is under way; by the next one */
	struct participant_list list;
	char *server;
};

struct resources {
	struct resources_config config;
	char prefix[BRANCH_PREFIX_BYTES + 1];
	struct tree addresses;
	bool log_is_old;
};

struct resources *resources_new(const struct resources_config *config)
{
	struct resources *r = mem_zalloc(1, sizeof(*r));

	r->config = *config;
	branch_id_prefix(config->coordinator, r->prefix);
	tree_init(&r->addresses);
	return r;
}

static void free_questions(struct question *q)
{
	while (q != NULL) {
		struct question *next = q->next;

		mem_free(q);
		q = next;
	}
}

void resources_free(struct resources *r)
{
	if (r == NULL)
		return;
	for (struct tree_node *n = tree_first(&r->addresses); n != NULL; n = tree_next(n)) {
		struct resource *one = n->value;

		one->type->release(one->participant);
		mem_free(one->why_missing);
		free_questions(one->asked);
		free_questions(one->waiting);
		mem_free(one->address);
		mem_free(one->shown);
		mem_free(one->server);
		mem_free(one);
	}
	tree_release(&r->addresses);
	mem_free(r);
}

static struct resource *add(struct resources *r, const char *address,
			    const struct participant_type *type, void *participant)
{
	struct buf shown = BUF_INIT(2 * PLAN_ADDRESS_BYTES);
	struct resource *one = mem_zalloc(1, sizeof(*one));

	one->owner = r;
	one->type = type;
	one->can = type->can;
	one->address = mem_copy(address, strlen(address));
	one->participant = participant;
	plan_show_address(span_str(address), &shown);
	one->shown = buf_detach(&shown, NULL);
	tree_add(&r->addresses, span_str(address))->value = one;
	return one;
}

/* NULL: err says why. */
static void *create(struct resources *r, const char *address,
		    const struct participant_type **type_out, struct err *err)
{
	const char *rest;

	*type_out = participant_find(address, &rest);
	if (*type_out == NULL) {
		err_set(err, 0, "%.*s: no such kind of participant", (int)strcspn(address, ":= "),
			address);
		return NULL;
	}
	return (*type_out)->create(&r->config.host, rest, err);
}

static struct resource *make(struct resources *r, const char *address, struct err *err)
{
	const struct participant_type *type;
	void *participant = create(r, address, &type, err);

	return participant == NULL ? NULL : add(r, address, type, participant);
}

/* A participant that was missing may be back. False: it is not, and err says why. */
static bool create_if_missing(struct resource *r, struct err *err)
{
	const struct participant_type *type;
	void *participant;

	if (r->type != &missing_type)
		return true;
	participant = create(r->owner, r->address, &type, err);
	if (participant == NULL)
		return false;
	r->type = type;
	r->participant = participant;
	return true;
}

struct resource *resources_open(struct resources *r, const char *text, struct err *err)
{
	char *address = participant_address(text);
	struct tree_node *node = tree_find(&r->addresses, span_str(address));
	struct resource *one = node != NULL ? node->value : make(r, address, err);

	mem_free(address);
	return one != NULL && create_if_missing(one, err) ? one : NULL;
}

struct resource *resources_reopen(struct resources *r, const char *address)
{
	struct tree_node *node = tree_find(&r->addresses, span_str(address));
	struct err err;
	struct resource *one = node != NULL ? node->value : resources_open(r, address, &err);
	const struct participant_type *type;
	const char *rest;

	if (one != NULL)
		return one;
	log_warning("%s", err.text);
	one = add(r, address, &missing_type, mem_copy(err.text, strlen(err.text)));
	one->why_missing = one->participant;
	type = participant_find(address, &rest);
	one->can = type == NULL ? TXN_CAN_PREPARE : type->can; /* for the log */
	return one;
}

bool resources_log_is_old(const struct resources *r)
{
	return r->log_is_old;
}

const char *resource_address(const struct resource *r)
{
	return r->address;
}

const char *resource_shown(const struct resource *r)
{
	return r->shown;
}

unsigned resource_can(const struct resource *r)
{
	return r->can;
}

const char *resource_server(const struct resource *r)
{
	return r->server == NULL ? "" : r->server;
}

bool resource_is_noted(struct resource *r, struct decision_log *log)
{
	unsigned can = journal_resource_can(decision_log_journal(log), span_str(r->address));

	if (can != 0)
		r->can = can;
	return can != 0;
}

bool resource_is_checked(const struct resource *r)
{
	return r->server != NULL && !r->owner->log_is_old;
}

/* The record that begins the transaction comes behind it, and is durable with it. */
void resource_note(const struct resource *r, struct decision_log *log)
{
	struct buf body = BUF_INIT(PLAN_ADDRESS_BYTES + 1);
	struct journal_record record = { .kind = JOURNAL_RESOURCE };

	buf_add_char(&body, (char)r->can);
	buf_add_str(&body, r->address);
	record.body = buf_span(&body);
	decision_log_write(log, &record, NULL, NULL);
	buf_release(&body);
}

void resource_call(struct resource *r, const struct participant_call *call)
{
	struct err err;

	(void)create_if_missing(r, &err); /* or the answer says why not */
	r->type->call(r->participant, call);
}

/* --- Lists. */

static void on_id(void *arg, struct span id)
{
	struct resource *r = arg;
	const struct resources_config *ours = &r->owner->config;
	uint64_t epoch = ours->log != NULL ? decision_log_epoch(ours->log) : UINT64_MAX;
	char text[BRANCH_ID_BYTES + 1] = "";
	struct branch_id branch;

	if (!branch_id_read(id, &branch))
		return;
	if (branch.coordinator != ours->coordinator || branch.epoch > epoch) {
		r->owner->log_is_old = true;
		if (ours->log != NULL && branch.coordinator == ours->coordinator)
			decision_log_note_old(ours->log, true);
		return;
	}
	memcpy(text, id.data, id.len);
	for (struct question *q = r->asked; q != NULL; q = q->next) {
		if (q->id != NULL && strcmp(q->id, text) == 0)
			q->is_listed = true;
		if (q->on_branch != NULL)
			q->on_branch(q->arg, text, &branch);
	}
}

static void start_list(struct resource *r);

static void on_list_end(void *arg, enum txn_answer answer, const char *why)
{
	struct resource *r = arg;
	struct question *asked = r->asked;

	if (answer == TXN_REFUSED)
		r->can &= ~(unsigned)TXN_CAN_LIST;
	if (answer == TXN_DONE) {
		mem_free(r->server);
		r->server = mem_copy(why, strlen(why));
	}
	r->asked = NULL;
	for (struct question *q = asked; q != NULL; q = q->next) {
		if (r->owner->log_is_old) /* what is listed has to be rolled back */
			q->answer(q->arg, q->id == NULL || q->is_listed ? TXN_UNKNOWN : TXN_REFUSED,
				  "it knows decisions that are not in the log");
		else if (answer != TXN_DONE || q->id == NULL || q->is_listed)
			q->answer(q->arg, answer == TXN_REFUSED ? TXN_DONE : answer, why);
		else
			q->answer(q->arg, TXN_REFUSED,
				  "it voted yes, but does not list the branch");
	}
	free_questions(asked);
	start_list(r);
}

static void start_list(struct resource *r)
{
	uint64_t deadline_ms = 0;

	if (r->asked != NULL || r->waiting == NULL)
		return;
	r->asked = r->waiting;
	r->waiting = NULL;
	for (const struct question *q = r->asked; q != NULL; q = q->next)
		if (q->deadline_ms > deadline_ms)
			deadline_ms = q->deadline_ms;
	r->list = (struct participant_list){ .prefix = span_of(r->owner->prefix,
							       RESOURCE_FAMILY_BYTES),
					     .deadline_ms = deadline_ms,
					     .on_branch = on_id,
					     .on_end = on_list_end,
					     .arg = r };
	r->type->list(r->participant, &r->list);
}

static void ask(struct resource *r, const struct question *question)
{
	struct question *q;

	if ((r->can & TXN_CAN_LIST) == 0) {
		question->answer(question->arg, TXN_DONE, "");
		return;
	}
	q = mem_alloc(sizeof(*q));
	*q = *question;
	q->next = r->waiting;
	r->waiting = q;
	start_list(r);
}

void resource_verify(struct resource *r, const char *id, uint64_t deadline_ms, resource_fn *answer,
		     void *arg)
{
	const struct question q = {
		.id = id, .deadline_ms = deadline_ms, .answer = answer, .arg = arg
	};

	ask(r, &q);
}

/* A new session may be with another server than those before, whose name the log has to know. */
void resource_confirm(struct resource *r, const struct participant_call *call, resource_fn *answer,
		      void *arg)
{
	bool lists_itself = r->type->is_named != NULL;
	bool is_prepared = call->verb == TXN_PREPARE;

	if (is_prepared ? !lists_itself || r->owner->log_is_old
			: lists_itself && !r->type->is_named(r->participant, call->id))
		resource_verify(r, is_prepared ? call->id : NULL, call->deadline_ms, answer, arg);
	else
		answer(arg, TXN_DONE, "");
}

void resource_list(struct resource *r, uint64_t deadline_ms, resource_branch_fn *on_branch,
		   resource_fn *answer, void *arg)
{
	const struct question q = {
		.deadline_ms = deadline_ms, .answer = answer, .on_branch = on_branch, .arg = arg
	};

	ask(r, &q);
}
