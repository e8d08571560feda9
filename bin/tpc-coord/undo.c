/*
 * One list for each participant, one rollback for each branch that is left over.
 */
#include "undo.h"

#include <string.h>

#include "base/log.h"
#include "base/mem.h"

#include "base/banned.h"

struct undo_branch {
	struct undo_list *list;
	struct undo_branch *next;
	char id[BRANCH_ID_BYTES + 1], gid[BRANCH_GID_BYTES + 1];
	struct participant_call call;
};

struct undo_list {
	struct undo *owner;
	struct resource *resource;
	size_t done, failed;
	size_t kept; /* nobody knows what was decided */
	struct err why; /* the first one failed */
};

struct undo {
	struct coordinator coordinator;
	struct undo_options options;
	struct undo_list *lists; /* one for each participant */
	struct undo_branch *branches;
	struct tree unfinished; /* names at the start: one may end while its branch is listed */
	size_t list_count;
	bool has_spared; /* a branch of the epoch in which transactions begin */
	size_t pending; /* lists and rollbacks that are under way */
	size_t failures; /* participants that could not be asked */
	struct loop_timer *end;
};

/* No participant has anything that a damaged or lost transaction could need. */
static void forget_damage(struct decision_log *log)
{
	struct journal_txn *next;

	decision_log_note_old(log, false);
	for (struct journal_txn *t = journal_first(decision_log_journal(log)); t != NULL;
	     t = next) {
		struct journal_record r = { .kind = JOURNAL_FORGOTTEN, .number = t->number };

		next = journal_next(t);
		if (t->is_damaged)
			decision_log_write(log, &r, NULL, NULL);
	}
}

static void end_one(struct undo *u)
{
	if (--u->pending > 0)
		return;
	if (undo_kept(u) + undo_failures(u) == 0 && !u->has_spared)
		forget_damage(u->coordinator.log);
	loop_timer_set(u->end, loop_now_ms(u->coordinator.loop));
}

/* Whether nobody knows what was decided for a branch of this epoch, which is a part of numbers. */
static bool is_in_doubt(struct decision_log *log, uint64_t epoch)
{
	struct journal_txn *t = journal_first(decision_log_journal(log));

	for (; t != NULL; t = journal_next(t))
		if (t->is_damaged && !t->is_ended && t->number >> 32 == epoch)
			return true;
	return decision_log_is_old(log);
}

static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct undo_list *list = ((struct undo_branch *)arg)->list;

	if (answer == TXN_DONE || answer == TXN_REFUSED || answer == TXN_READ_ONLY)
		list->done++;
	else if (list->failed++ == 0)
		(void)err_set(&list->why, 0, "%s", why);
	end_one(list->owner);
}

/* One that a transaction still needs gets its answer from there. */
static bool is_needed(const struct undo *u, const struct branch_id *id)
{
	const struct journal_txn *t =
		journal_find_gid(decision_log_journal(u->coordinator.log), id->gid);

	if (t == NULL)
		return tree_find(&u->unfinished, id->gid) != NULL;
	return t->description.epoch == id->epoch && (!t->is_ended || t->last == TXN_RECORD_COMMIT);
}

static void on_branch(void *arg, const char *id, const struct branch_id *branch)
{
	struct undo_list *list = arg;
	struct undo *u = list->owner;
	struct undo_branch *b;

	if (is_needed(u, branch))
		return;
	if (u->options.is_in_use && branch->epoch == decision_log_epoch(u->coordinator.log)) {
		u->has_spared = true;
		return;
	}
	if (is_in_doubt(u->coordinator.log, branch->epoch)) {
		list->kept++;
		return;
	}
	b = mem_zalloc(1, sizeof(*b));
	b->list = list;
	b->next = u->branches;
	u->branches = b;
	memcpy(b->id, id, strlen(id));
	memcpy(b->gid, branch->gid.data, branch->gid.len);
}

/* Not before the list has ended: then nobody changes what is listed. */
static void on_listed(void *arg, enum txn_answer answer, const char *why)
{
	struct undo_list *list = arg;
	struct undo *u = list->owner;

	for (struct undo_branch *b = u->branches; b != NULL && answer == TXN_DONE; b = b->next) {
		if (b->list != list)
			continue;
		b->call =
			(struct participant_call){ .verb = TXN_ROLLBACK,
						   .id = b->id,
						   .gid = b->gid,
						   .name = "",
						   .server = "",
						   .evidence = "",
						   .deadline_ms = loop_now_ms(u->coordinator.loop) +
								  u->options.timeout_ms,
						   .attempt = 2,
						   .on_answer = on_answer,
						   .arg = b };
		u->pending++;
		resource_call(list->resource, &b->call);
	}
	if (answer != TXN_DONE) {
		u->failures++;
		log_warning("%s: cannot list what is prepared: %s", resource_shown(list->resource),
			    why);
	}
	end_one(u);
}

static void ask_all(struct undo *u)
{
	const struct journal *journal = decision_log_journal(u->coordinator.log);
	uint64_t deadline_ms = loop_now_ms(u->coordinator.loop) + u->options.timeout_ms;

	u->lists = mem_zalloc(journal->resources.count, sizeof(u->lists[0]));
	for (struct tree_node *n = tree_first(&journal->resources); n != NULL; n = tree_next(n)) {
		struct undo_list *list = &u->lists[u->list_count];
		struct span key = tree_key(n);
		char *address = mem_copy(key.data, key.len);
		struct err err;

		list->owner = u;
		list->resource = resources_open(u->coordinator.resources, address, &err);
		if (list->resource == NULL) {
			u->failures++;
			log_warning("%s: %s", address, err.text);
		} else {
			u->pending++;
			u->list_count++;
			resource_list(list->resource, deadline_ms, on_branch, on_listed, list);
		}
		mem_free(address);
	}
}

struct undo *undo_start(const struct coordinator *c, const struct undo_options *options)
{
	struct journal_txn *t = journal_first(decision_log_journal(c->log));
	struct undo *u = mem_zalloc(1, sizeof(*u));

	u->coordinator = *c;
	u->options = *options;
	u->end = loop_timer_new(c->loop, options->on_end, options->arg);
	u->pending = 1;
	tree_init(&u->unfinished);
	for (; t != NULL; t = journal_next(t))
		if (!t->is_ended && !t->is_damaged)
			(void)tree_add(&u->unfinished, t->description.gid);
	ask_all(u);
	end_one(u);
	return u;
}

void undo_free(struct undo *u)
{
	if (u == NULL)
		return;
	while (u->branches != NULL) {
		struct undo_branch *next = u->branches->next;

		mem_free(u->branches);
		u->branches = next;
	}
	loop_timer_free(u->end);
	tree_release(&u->unfinished);
	mem_free(u->lists);
	mem_free(u);
}

void undo_report(const struct undo *u)
{
	for (size_t i = 0; i < u->list_count; i++) {
		const struct undo_list *list = &u->lists[i];
		const char *shown = resource_shown(list->resource);

		if (list->done > 0)
			log_warning("%s: rolled back what was prepared and no transaction needs: "
				    "%zu",
				    shown, list->done);
		if (list->failed > 0)
			log_warning("%s: cannot roll back what no transaction needs: %zu: %s",
				    shown, list->failed, list->why.text);
		if (list->kept > 0)
			log_error("%s: prepared branches stay, since the records of their "
				  "transactions are damaged or lost: %zu; see tpc-coord(1), Damage",
				  shown, list->kept);
	}
}

bool undo_has_spared(const struct undo *u)
{
	return u->has_spared;
}

size_t undo_kept(const struct undo *u)
{
	size_t count = 0;

	for (size_t i = 0; i < u->list_count; i++)
		count += u->lists[i].kept;
	return count;
}

size_t undo_failures(const struct undo *u)
{
	size_t count = u->failures;

	for (size_t i = 0; i < u->list_count; i++)
		count += u->lists[i].failed;
	return count;
}
