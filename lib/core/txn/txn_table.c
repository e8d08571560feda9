/*
 * Reconstructs the state of transactions by applying log records to a table.
 *
 * Transactions are indexed by number and by name. Numbers are stored as 8-byte big-endian keys, so
 * that the tree sorts them numerically.
 */
#include "core/txn/txn_table.h"

#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "core/txn/plan.h"

#include "base/banned.h"

enum {
	KEY_BYTES = 8
};

static struct span number_key(uint64_t number, uint8_t bytes[static KEY_BYTES])
{
	struct wire_writer w = wire_writer(bytes, KEY_BYTES);

	wire_put_u64(&w, number);
	return span_of(bytes, KEY_BYTES);
}

void txn_table_init(struct txn_table *table)
{
	*table = (struct txn_table){ .txns = TREE_INIT,
				     .gids = TREE_INIT,
				     .participants = TREE_INIT };
}

static void free_txn(struct txn_entry *t)
{
	mem_free(t->reason);
	mem_free((void *)(uintptr_t)t->bytes.data);
	mem_free(t);
}

void txn_table_release(struct txn_table *table)
{
	for (struct tree_node *n = tree_first(&table->txns); n != NULL; n = tree_next(n))
		free_txn(n->value);
	tree_release(&table->txns);
	tree_release(&table->gids);
	tree_release(&table->participants);
}

static struct txn_entry *value_of(const struct tree_node *node)
{
	return node == NULL ? NULL : node->value;
}

struct txn_entry *txn_table_first(const struct txn_table *table)
{
	return value_of(tree_first(&table->txns));
}

struct txn_entry *txn_table_next(const struct txn_entry *t)
{
	return value_of(tree_next(t->node));
}

struct txn_entry *txn_table_find(const struct txn_table *table, uint64_t number)
{
	uint8_t key[KEY_BYTES];

	return value_of(tree_find(&table->txns, number_key(number, key)));
}

struct txn_entry *txn_table_find_gid(const struct txn_table *table, struct span gid)
{
	return value_of(tree_find(&table->gids, gid));
}

struct txn_entry *txn_table_find_branch(const struct txn_table *table, const struct branch_id *id)
{
	struct txn_entry *t = txn_table_find_gid(table, id->gid);

	return t != NULL && txn_description_has_branch(&t->description, id) ? t : NULL;
}

/* Return the entry with this transaction number, and create it if there is none. */
static struct txn_entry *find_or_add(struct txn_table *table, uint64_t number)
{
	uint8_t key[KEY_BYTES];
	struct tree_node *node = tree_add(&table->txns, number_key(number, key));
	struct txn_entry *t = node->value;

	if (t == NULL) {
		/*
		 * Leave the large array of participants uninitialized: a replay adds thousands of
		 * entries, which rarely use much of it.
		 */
		t = mem_alloc(sizeof(*t));
		memset(t, 0, offsetof(struct txn_entry, description.parts));
		t->number = number;
		t->node = node;
		t->is_damaged = true; /* until a description is read */
		t->agent = TXN_NO_BRANCH;
		node->value = t;
	}
	return t;
}

bool txn_entry_is_complete(const struct txn_entry *t)
{
	return t->is_ended && !t->is_mixed && !t->is_abandoned;
}

bool txn_entry_is_outcome_unknown(const struct txn_entry *t)
{
	return t->is_ended && t->last == TXN_RECORD_BEGIN && t->description.store.len > 0;
}

bool txn_entry_is_presumed_aborted(const struct txn_entry *t)
{
	if (t->is_ended || t->is_damaged || t->last == TXN_RECORD_COMMIT)
		return false;
	if (t->agent != TXN_NO_BRANCH || t->description.store.len > 0)
		return false; /* the last agent or the store has the outcome */
	return !t->description.is_dry_run;
}

bool txn_table_has_presumed_abort(const struct txn_table *table)
{
	for (struct txn_entry *t = txn_table_first(table); t != NULL; t = txn_table_next(t))
		if (txn_entry_is_presumed_aborted(t))
			return true;
	return false;
}

bool txn_entry_has_shared_name(const struct txn_entry *t)
{
	return txn_description_has_chosen_name(&t->description) && t->description.store.len > 0;
}

bool txn_entry_may_have_expired(const struct txn_entry *t, uint64_t now_ms)
{
	const struct txn_description *d = &t->description;

	if (t->is_ended || t->last != TXN_RECORD_BEGIN || d->store.len == 0)
		return false;
	return now_ms / 1000 > (d->begun_ms + d->retain_ms) / 1000;
}

uint64_t txn_entry_rank(const struct txn_entry *t)
{
	const uint64_t rank_releasing = TXN_RANK_FINAL - 1;

	/* Order these by their start. Halving the time keeps them below the other ranks. */
	if (t->is_released)
		return 1 + t->description.begun_ms / 2;
	/*
	 * An abort that frees the name when it ends must not hide another attempt. Its end record
	 * is not forced, so a crash can lose that record after the name was used again.
	 */
	if (t->description.is_repeatable && t->last == TXN_RECORD_ABORT)
		return rank_releasing;
	return t->description.is_retryable ? rank_releasing : TXN_RANK_FINAL;
}

void txn_table_remove(struct txn_table *table, struct txn_entry *t)
{
	struct tree_node *name = tree_find(&table->gids, t->description.gid);
	uint8_t key[KEY_BYTES];

	if (name != NULL && name->value == t)
		tree_remove(&table->gids, name);
	tree_remove(&table->txns, tree_find(&table->txns, number_key(t->number, key)));
	free_txn(t);
}

/*
 * Give a name to the attempt with the highest number. The order of the records does not decide,
 * because a compaction can copy an earlier attempt behind the records of a later one.
 */
static void claim_name(struct txn_table *table, struct txn_entry *t)
{
	struct tree_node *name = tree_add(&table->gids, t->description.gid);
	const struct txn_entry *owner = name->value;

	if (owner == NULL || owner->number < t->number)
		name->value = t;
}

/*
 * Replace the entry's description with the one in `bytes`, because later records contain more
 * evidence. Ignore it if it is missing, malformed, or has another name. Return whether the entry
 * has a description afterwards; is_damaged means that it has none.
 */
static bool update_description(struct txn_table *table, struct txn_entry *t, struct span bytes)
{
	struct txn_description d;
	char *body;

	if (bytes.len == 0)
		return !t->is_damaged;
	body = mem_copy(bytes.data, bytes.len);
	/* Keep the old description if the new one is malformed, or has another name. */
	if (txn_description_read(span_of(body, bytes.len), &d) < 0 ||
	    (!t->is_damaged && !span_equal(d.gid, t->description.gid))) {
		mem_free(body);
		return !t->is_damaged;
	}
	mem_free((void *)(uintptr_t)t->bytes.data);
	t->bytes = span_of(body, bytes.len);
	txn_description_copy(&t->description, &d);
	if (t->is_damaged)
		claim_name(table, t); /* this is the entry's first description */
	t->is_damaged = false;
	return true;
}

void txn_log_write_end(struct wire_writer *w, uint64_t now_ms, const struct txn *t, unsigned flags)
{
	wire_put_u64(w, now_ms);
	for (uint32_t i = 0; i < t->count; i++)
		wire_put_u8(w, (uint8_t)t->branches[i].answer);
	wire_put_u8(w, (uint8_t)flags);
}

struct txn_log_record txn_log_forgotten(uint64_t number, uint64_t now_ms,
					uint8_t room[TXN_LOG_TIME_BYTES])
{
	struct wire_writer w = wire_writer(room, TXN_LOG_TIME_BYTES);

	wire_put_u64(&w, now_ms);
	return (struct txn_log_record){ .kind = TXN_LOG_FORGOTTEN,
					.number = number,
					.body = span_of(room, TXN_LOG_TIME_BYTES) };
}

/*
 * Apply a TXN_LOG_FORGOTTEN record: clear a mixed outcome, or end an unfinished transaction at the
 * time in the record. An unfinished commit then counts as abandoned.
 */
static void forget(struct txn_entry *t, const struct txn_log_record *r)
{
	struct wire w = wire_reader(r->body);

	if (!t->is_ended)
		t->ended_ms = wire_u64(&w);
	t->is_abandoned |= !t->is_ended && !t->is_damaged && t->last == TXN_RECORD_COMMIT;
	t->is_mixed = false;
	t->is_ended = true;
}

/*
 * Apply an END or MIXED record: the time, the final answer of each branch, and the flags. Return
 * false if the record is damaged.
 */
static bool apply_end(struct txn_entry *t, const struct txn_log_record *r)
{
	struct wire w = wire_reader(r->body);
	/*
	 * An operator (who leaves a reason) may have aborted in place of a last agent that has in
	 * fact committed. Such an abort has is_repeatable cleared, or follows an agent record.
	 */
	bool may_override_agent =
		t->reason != NULL && (!t->description.is_repeatable || t->agent != TXN_NO_BRANCH);
	bool is_certain_abort =
		r->kind == TXN_RECORD_END && t->last == TXN_RECORD_ABORT && !may_override_agent;
	uint8_t flags;

	t->is_ended = true;
	t->is_mixed = r->kind == TXN_RECORD_MIXED;
	t->ended_ms = wire_u64(&w);
	for (uint32_t i = 0; i < t->description.count; i++) {
		uint8_t answer = wire_u8(&w);

		/* An invalid answer counts as an unknown outcome. */
		t->answers[i] = answer <= TXN_HEURISTIC_HAZARD ? answer : TXN_HEURISTIC_HAZARD;
		is_certain_abort = is_certain_abort && answer < TXN_HEURISTIC_COMMIT;
	}
	flags = wire_u8(&w);
	t->is_late = (flags & TXN_END_LATE) != 0;
	/* The name is free for reuse only after a certain abort without heuristic outcomes. */
	t->is_released = (flags & TXN_END_RELEASED) != 0 && is_certain_abort && !r->is_lost;
	return !r->is_lost && wire_error(&w) == 0;
}

/*
 * Apply a record that refers to an existing transaction. Return false if it is damaged or invalid.
 */
static bool update(struct txn_entry *t, const struct txn_log_record *r)
{
	switch (r->kind) {
	case TXN_RECORD_MIXED:
	case TXN_RECORD_END:
		return apply_end(t, r);
	case TXN_LOG_FORGOTTEN:
		forget(t, r);
		return true;
	case TXN_LOG_RESOLVED: /* the body is the reason for an operator's decision */
		mem_free(t->reason);
		t->reason = mem_copy(r->body.len == 0 ? "" : r->body.data, r->body.len);
		return !r->is_lost;
	default: /* the kind comes from disk, so it may be invalid */
		return false;
	}
}

/*
 * Return false if the outcome depends on a last agent, but the agent record names a branch that
 * cannot be one. Querying that branch could give the wrong outcome.
 */
static bool is_agent_valid(const struct txn_entry *t)
{
	return t->last != TXN_RECORD_AGENT ||
	       (t->agent < t->description.count &&
		(t->description.parts[t->agent].capabilities & TXN_CAN_COMMIT_ALONE) != 0);
}

/* Note a begin, agent, commit or abort record. Return false if it leaves an invalid agent. */
static bool advance_last_record(struct txn_entry *t, enum txn_record last, uint32_t agent)
{
	/* An operator, who leaves a reason, may commit what an old copy of the log has aborted. */
	bool overrides_abort = last == TXN_RECORD_COMMIT && t->reason != NULL;

	/* A compaction repeats earlier records, so never move backward otherwise. */
	if (last > t->last || overrides_abort)
		t->last = last;
	if (last == TXN_RECORD_AGENT)
		t->agent = agent;
	return t->is_damaged || is_agent_valid(t);
}

/*
 * Apply a TXN_LOG_PARTICIPANT record, whose body is a byte of capabilities and an address. Return
 * false if its size is invalid. If this record is lost, the participant is simply logged again on
 * its next use.
 */
static bool add_participant(struct txn_table *table, struct span body)
{
	struct tree_node *node;

	/* The address that follows the first byte must be neither empty nor too long. */
	if (body.len < 2 || body.len > TXN_PLAN_ADDRESS_BYTES + 1)
		return false;
	node = tree_find(&table->participants, span_from(body, 1));
	if (body.data[0] == 0) { /* no capabilities: the participant is removed */
		if (node != NULL)
			tree_remove(&table->participants, node);
		return true;
	}
	/* The node stores the capabilities in place of a pointer. */
	tree_add(&table->participants, span_from(body, 1))->value =
		(void *)(uintptr_t)(uint8_t)body.data[0];
	return true;
}

unsigned txn_table_capabilities(const struct txn_table *table, struct span address)
{
	const struct tree_node *node = tree_find(&table->participants, address);

	return node == NULL ? 0 : (unsigned)(uintptr_t)node->value;
}

void txn_log_write_lost(struct wire_writer *w, const struct txn_entry *t)
{
	wire_put_bytes(w, t->bytes);
	txn_entry_copy_end(t, w);
}

/*
 * Apply a TXN_LOG_LOST record, which says that a participant has lost a finished commit. Its body
 * is a description followed by the body of a MIXED record, and it acts like a COMMIT and a MIXED
 * record. They are combined because recovery would take a lone commit record for an unfinished
 * commit.
 */
static bool apply_lost(struct txn_table *table, const struct txn_log_record *r)
{
	struct wire w = wire_reader(r->body);
	struct span description = wire_bytes(&w, TXN_DESCRIPTION_BYTES);
	struct txn_log_record mixed = { .kind = TXN_RECORD_MIXED, .number = r->number };
	struct txn_description d;
	struct txn_entry *t;

	if (wire_error(&w) < 0 || txn_description_read(description, &d) < 0)
		return false;
	mixed.body =
		span_from(r->body, (size_t)(description.data - r->body.data) + description.len);
	t = find_or_add(table, r->number);
	(void)update_description(table, t, description); /* it is valid */
	return advance_last_record(t, TXN_RECORD_COMMIT, /* agent, unused */ 0) &&
	       apply_end(t, &mixed);
}

bool txn_table_apply(struct txn_table *table, const struct txn_log_record *r)
{
	/* The kind of an agent record is TXN_LOG_AGENT plus the number of the agent's branch. */
	bool is_agent = r->kind >= TXN_LOG_AGENT && r->kind < TXN_LOG_AGENT + TXN_BRANCHES_MAX;
	struct txn_entry *t;
	bool has_description;

	if (r->kind == TXN_LOG_PARTICIPANT)
		return add_participant(table, r->body);
	if (r->kind == TXN_LOG_LOST)
		return apply_lost(table, r);
	if (r->kind == TXN_LOG_TIMELINE)
		return true; /* another module reads it */
	/* These records carry the full description, so any of them can create the entry. */
	if (is_agent || r->kind == TXN_RECORD_BEGIN || r->kind == TXN_RECORD_COMMIT ||
	    r->kind == TXN_RECORD_ABORT) {
		enum txn_record record;
		uint32_t agent;

		t = find_or_add(table, r->number);
		has_description = update_description(table, t, r->body);
		record = is_agent ? TXN_RECORD_AGENT : (enum txn_record)r->kind;
		agent = is_agent ? (uint32_t)(r->kind - TXN_LOG_AGENT) : 0;
		return advance_last_record(t, record, agent) && has_description;
	}
	t = txn_table_find(table, r->number);
	if (t == NULL)
		return true; /* a closing record of an unknown transaction is ignored */
	return update(t, r);
}

bool txn_entry_restore(const struct txn_entry *t, struct txn *out)
{
	unsigned capabilities[TXN_BRANCHES_MAX];

	if (t->is_damaged || !is_agent_valid(t))
		return false;
	for (uint32_t i = 0; i < t->description.count; i++)
		capabilities[i] = t->description.parts[i].capabilities;
	txn_init(out, capabilities, t->description.count, t->description.is_named);
	out->is_dry_run = t->description.is_dry_run;
	for (uint32_t i = 0; i < t->description.count; i++)
		if (t->description.parts[i].is_out)
			txn_restore_out(out, i);
	txn_restore(out, t->last, t->agent);
	return true;
}

void txn_table_copy_participants(const struct txn_table *table, txn_table_copy_fn *copy, void *arg)
{
	for (struct tree_node *n = tree_first(&table->participants); n != NULL; n = tree_next(n)) {
		struct buf body = BUF_INIT(TXN_PLAN_ADDRESS_BYTES + 1);
		struct txn_log_record r = { .kind = TXN_LOG_PARTICIPANT };

		buf_add_char(&body, (char)txn_table_capabilities(table, tree_key(n)));
		buf_add(&body, tree_key(n));
		r.body = buf_span(&body);
		copy(arg, &r);
		buf_release(&body);
	}
}

void txn_entry_copy_end(const struct txn_entry *t, struct wire_writer *w)
{
	wire_put_u64(w, t->ended_ms);
	wire_put_raw(w, span_of(t->answers, t->description.count));
	wire_put_u8(w, (uint8_t)((t->is_late ? TXN_END_LATE : 0) |
				 (t->is_released ? TXN_END_RELEASED : 0)));
}

void txn_entry_copy(const struct txn_entry *t, txn_table_copy_fn *copy, void *arg)
{
	struct txn_log_record r = { .kind = (uint16_t)(TXN_LOG_AGENT + t->agent),
				    .number = t->number,
				    .body = t->bytes };
	uint8_t room[TXN_LOG_TIME_BYTES + TXN_BRANCHES_MAX + 1]; /* time, answers and flags */
	struct wire_writer w = wire_writer(room, sizeof(room));

	/*
	 * The agent record, if it is the latest record or the transaction has not ended. Recovery
	 * needs to know the agent even after the decision.
	 */
	if (t->agent != TXN_NO_BRANCH && (t->last == TXN_RECORD_AGENT || !t->is_ended))
		copy(arg, &r);

	/* The latest of the begin, commit and abort records, with the same description. */
	r.kind = (uint8_t)t->last;
	if (t->last != TXN_RECORD_AGENT)
		copy(arg, &r);

	/* The reason for an operator's decision, if there was one. */
	r = (struct txn_log_record){ .kind = TXN_LOG_RESOLVED, .number = t->number };
	r.body = span_str(t->reason == NULL ? "" : t->reason);
	if (t->reason != NULL)
		copy(arg, &r);

	/* The record that has ended the transaction. */
	if (!t->is_ended)
		return;
	txn_entry_copy_end(t, &w);
	if (t->is_abandoned)
		r.kind = TXN_LOG_FORGOTTEN;
	else
		r.kind = t->is_mixed ? TXN_RECORD_MIXED : TXN_RECORD_END;
	r.body = span_of(room, w.used);
	copy(arg, &r);
}
