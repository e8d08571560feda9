/*
 * How a transaction begins: by a plan, or by what the log knows after a crash.
 *
 * Each process asks a participant for a list before it prepares anything there. That shows whether
 * it can list at all, and whether it remembers transactions that the log has lost. One that the log
 * does not know yet is noted there, so that recovery can ask it for branches that nobody knows.
 */
#include <string.h>

#include "base/backoff.h"
#include "base/mem.h"
#include "coordinator/transaction/transaction_state.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	RETRY_MS = 100, /* the first pause; then twice as long */
	RETRY_MS_MAX = 10000,
	CLOCK_SKEW_MS = 10000 /* behind the time-out, for clocks that differ */
};

static void on_deadline(void *arg)
{
	struct transaction *t = arg;

	if (t->has_begun && t->txn.state >= TXN_DECIDING)
		return;
	t->is_late = true; /* for what is written now */
	(void)transaction_abort(t, "the deadline has passed"); /* it is not decided */
}

static void on_change(void *arg)
{
	struct transaction *t = arg;

	t->options.on_change(t->options.arg, t);
}

static void on_retry(void *arg)
{
	struct branch *b = arg;

	txn_retry(&b->owner->txn, b->number);
	transaction_turn(b->owner);
}

static struct branch *add_branch(struct transaction *t, const char *name,
				 struct pooled_participant *participant)
{
	struct branch *b = &t->branches[t->count];
	const struct txn_description d = { .gid = span_str(t->gid),
					   .epoch = t->epoch,
					   .begun_ms = t->begun_ms,
					   .retain_ms = t->retain_ms };
	const struct branch_id id = txn_description_branch(&d, t->coordinator.id, t->count);

	*b = (struct branch){ .owner = t,
			      .number = t->count++,
			      .name = mem_copy(name, strlen(name)),
			      .participant = participant,
			      .work = BUF_INIT(TXN_PLAN_BYTES),
			      .retry = loop_timer_new(t->coordinator.loop, on_retry, b) };
	branch_id_write(&id, b->id);
	return b;
}

static struct transaction *make(const struct coordinator *c,
				const struct transaction_options *options, uint32_t count)
{
	struct transaction *t = mem_zalloc(1, sizeof(*t));

	t->coordinator = *c;
	t->options = *options;
	t->gid = mem_copy(options->gid, strlen(options->gid));
	t->options.gid = t->gid;
	t->branches = mem_zalloc(count, sizeof(t->branches[0]));
	t->deadline = loop_timer_new(c->loop, on_deadline, t);
	t->change = loop_timer_new(c->loop, on_change, t);
	t->deadline_ms = loop_now_ms(c->loop) + options->timeout_ms;
	return t;
}

/* Once all participants are known. */
static void begin(struct transaction *t)
{
	unsigned capabilities[TXN_BRANCHES_MAX];

	for (uint32_t i = 0; i < t->count; i++) {
		struct branch *b = &t->branches[i];

		capabilities[i] = pooled_participant_capabilities(b->participant);
		if (b->is_new)
			pooled_participant_log(b->participant, t->coordinator.log);
		/* The beginning has to be durable, as for one that cannot list. */
		if (b->is_new || t->store != NULL)
			capabilities[i] &= ~(unsigned)TXN_CAN_LIST;
		if (t->store != NULL)
			capabilities[i] &= ~(unsigned)TXN_CAN_COMMIT_ALONE; /* the store decides */
	}
	txn_init(&t->txn, capabilities, t->count, t->options.is_named);
	t->has_begun = true;
	for (uint32_t i = 0; i < t->count; i++)
		if (t->branches[i].work.size > 0 || !t->options.is_interactive)
			(void)txn_work(&t->txn, i); /* it is open */
	if (t->wants_abort)
		(void)txn_abort(&t->txn); /* it is open */
	else if (t->wants_commit)
		txn_commit(&t->txn);
	transaction_turn(t);
}

static void on_learned(void *arg, enum txn_answer answer, const char *why)
{
	struct branch *b = arg;
	struct transaction *t = b->owner;

	if (answer != TXN_DONE) {
		transaction_explain(t, b->name, why);
		t->wants_abort = true;
	}
	if (--t->probing_count == 0)
		begin(t);
}

/* Others can finish only what waits for a decision. False: err says why. */
static bool open_store(const struct coordinator *c, const struct txn_plan *plan,
		       const unsigned *capabilities, struct decision_store **out, struct err *err)
{
	for (uint32_t i = 0; i < plan->count; i++)
		if ((capabilities[i] & TXN_CAN_PREPARE) == 0) {
			err_set(err, 0, "%s: cannot promise, as --store needs it",
				plan->parts[i].name);
			return false;
		}
	*out = decision_stores_open(c->stores, c->store, err);
	return *out != NULL;
}

struct transaction *transaction_new(const struct coordinator *c, const struct txn_plan *plan,
				    const struct transaction_options *options, struct err *err)
{
	struct pooled_participant *participants[TXN_BRANCHES_MAX];
	unsigned capabilities[TXN_BRANCHES_MAX];
	struct decision_store *store = NULL;
	struct transaction *t;

	if (decision_log_is_stale(c->log)) {
		err_set(err, 0, "the log was found to be an old copy; see tpc-coord(1), Damage");
		return NULL;
	}
	for (uint32_t i = 0; i < plan->count; i++) {
		participants[i] =
			participant_pool_open(c->participants, plan->parts[i].address, err);
		if (participants[i] == NULL) {
			err_wrap(err, 0, "%s", plan->parts[i].name);
			return NULL;
		}
		capabilities[i] = pooled_participant_capabilities(participants[i]);
	}
	if (!txn_can_combine(capabilities, plan->count)) {
		err_set(err, 0, "only one participant may be without prepare");
		return NULL;
	}
	if (c->store != NULL && !open_store(c, plan, capabilities, &store, err))
		return NULL;
	t = make(c, options, plan->count);
	t->store = store;
	t->epoch = decision_log_epoch(c->log);
	t->number = decision_log_number(c->log);
	t->begun_ms = clock_wall_ms();
	t->retain_ms = c->retain_ms;
	t->takeover_ms = t->begun_ms + options->timeout_ms + CLOCK_SKEW_MS;
	loop_timer_set(t->deadline, t->deadline_ms);
	for (uint32_t i = 0; i < plan->count; i++) {
		(void)add_branch(t, plan->parts[i].name, participants[i]);
		buf_add(&t->branches[i].work, plan->parts[i].work);
	}
	t->probing_count = 1;
	for (uint32_t i = 0; i < t->count; i++) {
		struct branch *b = &t->branches[i];

		b->is_new = !pooled_participant_is_logged(b->participant, c->log);
		if (t->store != NULL || !pooled_participant_is_checked(b->participant)) {
			t->probing_count++;
			pooled_participant_verify(b->participant, NULL, t->deadline_ms, on_learned,
						  b);
		}
	}
	if (--t->probing_count == 0)
		begin(t);
	return t;
}

static bool restore_store(struct transaction *t, struct span url, struct err *err)
{
	char *text = mem_copy(url.data, url.len);

	t->store = decision_stores_open(t->coordinator.stores, text, err);
	mem_free(text);
	return t->store != NULL;
}

static void restore_branch(struct transaction *t, const struct txn_participant *part)
{
	char *address = mem_copy(part->address.data, part->address.len);
	char *name = mem_copy(part->name.data, part->name.len);
	struct branch *b =
		add_branch(t, name, participant_pool_reopen(t->coordinator.participants, address));

	b->server = mem_copy(part->server.data, part->server.len);
	b->evidence = mem_copy(part->evidence.data, part->evidence.len);
	mem_free(name);
	mem_free(address);
}

struct transaction *transaction_restore(const struct coordinator *c, const struct txn_entry *known,
					const struct transaction_options *options, struct err *err)
{
	const struct txn_description *d = &known->description;
	struct transaction_options restored = *options;
	char gid[BRANCH_GID_BYTES + 1] = "";
	struct transaction *t;

	memcpy(gid, d->gid.data, d->gid.len);
	restored.gid = gid;
	restored.is_named = d->is_named;
	restored.plan_hash = d->plan_hash;
	t = make(c, &restored, d->count);
	t->epoch = d->epoch;
	t->number = known->number;
	t->begun_ms = d->begun_ms;
	t->retain_ms = d->retain_ms;
	t->takeover_ms = d->takeover_ms;
	t->is_restored = true;
	if (d->store.len > 0 && !restore_store(t, d->store, err)) {
		transaction_free(t);
		return NULL;
	}
	for (uint32_t i = 0; i < d->count; i++)
		restore_branch(t, &d->parts[i]);
	if (!txn_entry_restore(known, &t->txn)) {
		err_set(err, 0, "its records are damaged");
		transaction_free(t);
		return NULL;
	}
	if (t->store != NULL && known->last != TXN_RECORD_COMMIT &&
	    known->last != TXN_RECORD_ABORT) {
		transaction_learn_decision(t);
		return t;
	}
	t->has_begun = true;
	transaction_turn(t);
	return t;
}

void transaction_pause(struct transaction *t, uint32_t branch)
{
	struct branch *b = &t->branches[branch];
	uint64_t pause_ms =
		backoff_ms(RETRY_MS, RETRY_MS_MAX, b->attempts > 0 ? b->attempts - 1 : 0);

	loop_timer_set(b->retry, loop_now_ms(t->coordinator.loop) + pause_ms);
}
