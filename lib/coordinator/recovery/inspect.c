/*
 * Logs first, then the participants: so a branch that is listed and whose transaction is in no log
 * was not begun in between.
 */
#include "coordinator/recovery/inspect.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "coordinator/log/pending_note.h"
#include "coordinator/participant/participant.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	BRANCHES_MAX = 1 << 20
};

/* One participant that is asked. */
struct question {
	struct survey *survey;
	const struct participant_type *type;
	void *participant;
	const struct tree_node *address;
	struct participant_list list;
	struct loop *loop;
	size_t *pending; /* of all */
};

static void note_silence(struct survey *s, struct span address, const char *why)
{
	struct tree_node *node = tree_add(&s->silent, address);

	if (node->value == NULL)
		node->value = mem_copy(why, strlen(why));
}

static void on_branch(void *arg, struct span id)
{
	struct question *q = arg;

	if (q->survey->branches.count < BRANCHES_MAX)
		tree_add(&q->survey->branches, id)->value = q->address->value;
}

static void on_end(void *arg, enum txn_answer answer, const char *why)
{
	struct question *q = arg;

	if (answer != TXN_DONE)
		note_silence(q->survey, tree_key(q->address),
			     answer == TXN_REFUSED ? "it cannot list what is prepared" : why);
	if (--*q->pending == 0)
		loop_stop(q->loop);
}

static void ask(struct question *q, const struct participant_host *host, uint64_t timeout_ms)
{
	const char *address = q->address->value, *rest;
	struct err err;

	q->type = participant_find(address, &rest);
	if (q->type == NULL) {
		note_silence(q->survey, tree_key(q->address), "no such kind of participant");
		return;
	}
	if (q->type->list == NULL)
		return; /* it never has anything that is prepared */
	q->participant = q->type->create(host, rest, &err);
	if (q->participant == NULL) {
		note_silence(q->survey, tree_key(q->address), err.text);
		return;
	}
	q->list = (struct participant_list){ .prefix = SPAN_LITERAL("tpc."),
					     .deadline_ms = loop_now_ms(host->loop) + timeout_ms,
					     .on_branch = on_branch,
					     .on_end = on_end,
					     .arg = q };
	++*q->pending;
	q->type->list(q->participant, &q->list);
}

static void ask_all(struct survey *s, uint64_t timeout_ms)
{
	struct question *questions = mem_zalloc(s->addresses.count, sizeof(questions[0])), *q;
	struct participant_host host = { .loop = loop_new() };
	size_t pending = 1;

	host.children = child_loop_new(host.loop);
	q = questions;
	for (struct tree_node *n = tree_first(&s->addresses); n != NULL; n = tree_next(n)) {
		*q = (struct question){
			.survey = s, .address = n, .loop = host.loop, .pending = &pending
		};
		ask(q++, &host, timeout_ms);
	}
	if (--pending > 0)
		loop_run(host.loop);
	child_loop_free(host.children);
	while (q-- > questions)
		if (q->participant != NULL)
			q->type->release(q->participant);
	loop_free(host.loop);
	mem_free(questions);
}

static void add_address(struct survey *s, struct span address)
{
	struct tree_node *node = tree_add(&s->addresses, address);

	if (node->value == NULL)
		node->value = mem_copy(address.data, address.len);
}

static void read_logs(struct survey *s, const struct log_folder *folder)
{
	s->dir = mem_copy(folder->dir, strlen(folder->dir));
	s->next_ms = log_folder_next(folder);
	for (unsigned i = 0; i < LOG_FOLDER_LOGS; i++) {
		struct survey_log *log = &s->logs[s->count];
		const struct journal *journal;
		struct err err;
		int r = log_folder_peek(folder, i, &log->log, &err);

		s->places[i] = log_folder_place(folder, i);
		if (r < 0 && r != -ENOENT) {
			s->unreadable++;
			log_error("%s", err.text);
		}
		if (r < 0)
			continue;
		log->number = i;
		log->is_used = log_folder_is_used(folder, i);
		log->coordinator = decision_log_coordinator(log->log);
		s->count++;
		journal = decision_log_journal(log->log);
		for (struct tree_node *n = tree_first(&journal->resources); n != NULL;
		     n = tree_next(n))
			add_address(s, tree_key(n));
	}
}

int survey_make(struct survey *s, const char *dir, char *const *addresses, uint64_t timeout_ms,
		struct err *err)
{
	struct log_folder folder;
	int r = log_folder_look(&folder, dir, err);

	*s = (struct survey){ .branches = TREE_INIT, .silent = TREE_INIT, .addresses = TREE_INIT };
	if (r == 0)
		read_logs(s, &folder);
	log_folder_release(&folder);
	if (r < 0)
		return r;
	for (size_t i = 0; addresses != NULL && addresses[i] != NULL; i++) {
		char *address = participant_address(addresses[i]);

		add_address(s, span_str(address));
		mem_free(address);
	}
	if (timeout_ms > 0)
		ask_all(s, timeout_ms);
	return 0;
}

void survey_ask(struct survey *s, const struct tree *addresses, uint64_t timeout_ms)
{
	*s = (struct survey){ .branches = TREE_INIT, .silent = TREE_INIT, .addresses = TREE_INIT };
	for (struct tree_node *n = tree_first(addresses); n != NULL; n = tree_next(n))
		add_address(s, tree_key(n));
	ask_all(s, timeout_ms);
}

static void release_texts(struct tree *t)
{
	for (struct tree_node *n = tree_first(t); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(t);
}

void survey_release(struct survey *s)
{
	tree_release(&s->branches); /* its values are the addresses */
	release_texts(&s->silent);
	release_texts(&s->addresses);
	mem_free(s->dir);
	for (size_t i = 0; i < s->count; i++)
		decision_log_close(s->logs[i].log);
}

bool survey_is_prepared(const struct survey *s, const struct survey_log *log,
			const struct journal_txn *t, uint32_t branch)
{
	const struct branch_id id =
		txn_description_branch(&t->description, log->coordinator, branch);
	char text[BRANCH_ID_BYTES + 1];

	branch_id_write(&id, text);
	return tree_find(&s->branches, span_str(text)) != NULL;
}

void survey_reason(const struct survey *s, const struct survey_log *log,
		   const struct journal_txn *t, struct buf *out)
{
	const struct pending_note note = { .dir = s->dir,
					   .coordinator = log->coordinator,
					   .number = t->number };

	if (!t->is_ended)
		pending_note_read(&note, out);
}

bool survey_is_silent(const struct survey *s, struct span address)
{
	return tree_find(&s->silent, address) != NULL;
}

void survey_warn_of_silence(const struct survey *s)
{
	for (struct tree_node *n = tree_first(&s->silent); n != NULL; n = tree_next(n)) {
		struct buf shown = BUF_INIT(2 * PLAN_ADDRESS_BYTES);

		plan_show_address(tree_key(n), &shown);
		log_warning("%s: %s", shown.data, (const char *)n->value);
		buf_release(&shown);
	}
}

const struct survey_log *survey_log_of(const struct survey *s, const struct branch_id *id)
{
	for (size_t i = 0; i < s->count; i++)
		if (s->logs[i].coordinator == id->coordinator)
			return &s->logs[i];
	return NULL;
}

bool survey_is_of_folder(const struct survey *s, const struct branch_id *id)
{
	for (unsigned i = 0; i < LOG_FOLDER_LOGS; i++)
		if (id->coordinator >> 32 == s->places[i])
			return true;
	return false;
}
