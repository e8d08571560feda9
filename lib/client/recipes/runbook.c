/*
 * Each write of a step is a transaction that is conditional on the record of the run, on that of
 * the step, or on both. A call that has been taken over can therefore start no further step.
 */
#include "client/recipes/runbook.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limit.h"
#include "base/mem.h"
#include "base/num.h"
#include "client/pages.h"
#include "core/kv/limit.h"
#include "os/clock.h"

#include "base/banned.h"

#define INDEX_PREFIX "holdfast/once-open/"

enum {
	RECORDS_PER_BATCH = 120, /* a transaction has at most 128 operations */
	OUTPUTS_PER_BATCH = 16, /* a store rewrites each value, which counts as work */
	UNKNOWN_MAX = 5, /* lost responses, after which the outcome is reported as unknown */
	INDEX_SEARCHED = 1000
};

enum part {
	PART_RECORD,
	PART_VALUE,
	PART_LOG,
	PARTS
};

bool runbook_key_is_valid(const char *key)
{
	return strchr(key, '\t') == NULL;
}

static struct span key_of(const struct runbook *b, enum part part, const char *path,
			  struct arena *arena)
{
	static const char *const prefixes[] = { "holdfast/once-step/", "holdfast/once-step-value/",
						"holdfast/once-step-log/" };

	return span_str(
		arena_join(arena, prefixes[part], b->key, arena_join(arena, "\t", path, "")));
}

void runbook_init(struct runbook *b, struct store *s, const char *key)
{
	*b = (struct runbook){ .store = s, .key = key };
	request_record_init(&b->run, s, RUNBOOK_RUN_KIND, key);
	if (runbook_key_is_valid(key))
		buf_add(&b->run.steps_prefix, key_of(b, PART_RECORD, "", &b->arena));
	map_init(&b->indexes, 0);
	kv_reply_init(&b->reply);
}

void runbook_release(struct runbook *b)
{
	request_record_release(&b->run);
	map_release(&b->indexes);
	arena_release(&b->arena);
	kv_reply_release(&b->reply);
	mem_free(b->steps);
}

/* --- Steps in memory. */

struct runbook_step *runbook_find(const struct runbook *b, struct span path)
{
	const uint64_t *index = map_find(&b->indexes, path);

	return index == NULL ? NULL : b->steps[*index];
}

struct runbook_step *runbook_add(struct runbook *b, struct span path)
{
	struct runbook_step *step;
	const char *slash;

	if (!map_add(&b->indexes, path, b->count))
		return runbook_find(b, path);
	step = arena_zalloc(&b->arena, 1, sizeof(*step));
	step->path = arena_copy(&b->arena, path);
	slash = strrchr(step->path, '/');
	if (slash != NULL)
		step->outer = runbook_find(b, span_of(step->path, (size_t)(slash - step->path)));
	if (step->outer != NULL)
		step->outer->has_steps = true;
	b->steps = mem_room(b->steps, b->count, &b->cap, sizeof(b->steps[0]));
	b->steps[b->count++] = step;
	return step;
}

bool runbook_is_within(const struct runbook_step *step, const struct runbook_step *outer)
{
	while (step != NULL && step != outer)
		step = step->outer;
	return step != NULL;
}

bool runbook_is_covered(const struct runbook_step *step)
{
	do
		step = step->outer;
	while (step != NULL && !step_record_is_finished(&step->record));
	return step != NULL;
}

struct runbook_step *runbook_current(const struct runbook *b)
{
	struct runbook_step *found = runbook_next_undo(b);

	if (found != NULL)
		return found;
	for (size_t i = 0; i < b->count; i++)
		if (b->steps[i]->outer == found && step_record_is_unfinished(&b->steps[i]->record))
			found = b->steps[i];
	return found;
}

struct runbook_step *runbook_next_undo(const struct runbook *b)
{
	struct runbook_step *last = NULL;
	bool has_begun = false;

	for (size_t i = 0; i < b->count; i++) {
		const struct step_record *r = &b->steps[i]->record;

		if (b->steps[i]->outer != NULL || !step_record_is_finished(r))
			continue;
		has_begun = has_begun || r->state == STEP_UNDOING;
		if (last == NULL || r->sequence > last->record.sequence)
			last = b->steps[i];
	}
	return has_begun ? last : NULL;
}

void runbook_begin_event(struct runbook *b, struct runbook_step *step, enum step_event_kind kind,
			 pid_t pid)
{
	struct step_record *r = &step->record;
	struct step_event *e = r->history;

	memmove(e + 1, e, (STEP_HISTORY_MAX - 1) * sizeof(*e));
	r->history_count = (uint8_t)num_min(r->history_count + 1U, STEP_HISTORY_MAX);
	*e = (struct step_event){ .kind = kind,
				  .state = kind == STEP_EVENT_WAIT ? STEP_WAITING : STEP_RUNNING,
				  .start_ms = clock_wall_ms() };
	request_format_where(e->where, pid);
	r->call = b->run.attempt;
	if (kind == STEP_EVENT_UNDO) {
		r->state = STEP_UNDOING;
		return;
	}
	r->sequence = ++b->sequence;
	if (r->state == STEP_NONE)
		r->position = r->sequence;
	if (r->state == STEP_NONE || r->is_void)
		request_generate_id(r->id);
	r->state = e->state;
	r->attempts += kind == STEP_EVENT_ATTEMPT;
	r->code = 0;
	r->is_void = r->is_due = r->has_value = false;
}

void runbook_end_event(struct runbook *b, struct runbook_step *step, enum step_state state,
		       unsigned code)
{
	struct step_record *r = &step->record;
	struct step_event *e = r->history;

	e->state = state;
	e->code = (uint8_t)code;
	e->duration_ms = num_max(clock_wall_ms(), e->start_ms) - e->start_ms;
	if (e->kind == STEP_EVENT_UNDO)
		return;
	r->state = state;
	r->code = e->code;
	r->sequence = ++b->sequence;
}

/* --- Reading. */

static enum store_result decode(struct runbook *b, struct runbook_step *step,
				const struct kv_item *item)
{
	struct step_record r = { .state = STEP_NONE };

	if (item != NULL && step_record_decode(item->value, &r) < 0) {
		err_set(&b->run.why, -EBADMSG, "%s: step %s: malformed record in the store", b->key,
			step->path);
		return STORE_REFUSED;
	}
	if (b->run.state != REQUEST_RUNNING || r.call != b->run.attempt) {
		if (r.state == STEP_RUNNING)
			r.state = STEP_CRASHED;
		if (r.history[0].state == STEP_RUNNING)
			r.history[0].state = STEP_CRASHED;
	}
	step->record = r;
	step->revision = item == NULL ? 0 : item->mod_revision;
	b->sequence = num_max(b->sequence, r.sequence);
	return STORE_DONE;
}

static int by_position(const void *a, const void *b)
{
	uint64_t p = (*(struct runbook_step *const *)a)->record.position;
	uint64_t q = (*(struct runbook_step *const *)b)->record.position;

	return (p > q) - (p < q);
}

/* The keys arrive in order, so a step is added before those inside it. */
enum store_result runbook_load(struct runbook *b)
{
	struct span prefix = buf_span(&b->run.steps_prefix);
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct pages pages = pages_of((struct kv_range){ .keys = store_prefix(prefix, &end) });
	enum store_result result = STORE_DONE;

	b->count = 0;
	map_release(&b->indexes);
	arena_reset(&b->arena);
	while (result == STORE_DONE && prefix.len > 0 && !pages.is_over) {
		result = pages_next(&pages, b->store, &b->reply, &b->run.why);
		for (size_t i = 0; result == STORE_DONE && i < b->reply.item_count; i++) {
			const struct kv_item *item = &b->reply.items[i];
			struct span path = span_from(item->key, prefix.len);

			if (span_find(path, '\0') == path.len)
				result = decode(b, runbook_add(b, path), item);
		}
	}
	if (b->count > 1)
		qsort(b->steps, b->count, sizeof(b->steps[0]), by_position);
	map_release(&b->indexes);
	for (size_t i = 0; i < b->count; i++)
		(void)map_add(&b->indexes, span_str(b->steps[i]->path), i);
	pages_release(&pages);
	buf_release(&end);
	return result;
}

/* A transaction that is being built. */
struct step_txn {
	struct kv_program program;
	struct arena keys;
};

static struct step_txn txn_begin(void)
{
	struct step_txn t = { .keys = ARENA_INIT };

	kv_program_add_op(&t.program, (struct kv_op){ .type = KV_OP_TXN });
	return t;
}

static void txn_get(struct step_txn *t, struct span key)
{
	kv_program_add_op(&t->program,
			  (struct kv_op){ .type = KV_OP_RANGE, .range.keys.key = key });
}

/* A value without data, as opposed to an empty one, deletes the key. */
static void txn_set(struct step_txn *t, struct span key, struct span value, uint64_t lease)
{
	struct kv_op put = { .type = KV_OP_PUT,
			     .put = { .key = key, .value = value, .lease = lease } };
	struct kv_op del = { .type = KV_OP_DELETE, .del.keys.key = key };

	kv_program_add_op(&t->program, value.data != NULL ? put : del);
}

static void txn_require(struct step_txn *t, struct span key, uint64_t revision)
{
	kv_program_add_compare(&t->program, (struct kv_compare){ .keys.key = key,
								 .target = KV_COMPARE_MOD,
								 .number = (int64_t)revision });
}

/* Run and release t, whose last failure_count operations are for a failed condition. */
static enum store_result txn_submit(struct runbook *b, struct step_txn *t, uint32_t failure_count)
{
	struct kv_program *p = &t->program;
	enum store_result result;
	unsigned unknown = 0;

	p->ops[0].txn = (struct kv_txn){ .compare_count = (uint32_t)p->compare_count,
					 .success_count = (uint32_t)p->op_count - 1 - failure_count,
					 .failure_count = failure_count };
	do
		result = store_run(b->store, p, &b->reply, &b->run.why);
	while (result == STORE_UNKNOWN && ++unknown < UNKNOWN_MAX);
	kv_program_release(p);
	arena_release(&t->keys);
	return result != STORE_DONE && unknown > 0 ? STORE_UNKNOWN : result;
}

static const struct kv_item *item_of(const struct runbook *b, size_t result)
{
	const struct kv_result *found = &b->reply.results[result];

	return found->item_count == 0 ? NULL : &b->reply.items[found->first_item];
}

enum store_result runbook_read(struct runbook *b, struct runbook_step *step, struct buf *value,
			       struct buf *log)
{
	struct buf *const outputs[PARTS] = { [PART_VALUE] = value, [PART_LOG] = log };
	struct step_txn t = txn_begin();
	enum store_result result;
	size_t next = 2;

	for (enum part part = PART_RECORD; part < PARTS; part++)
		if (part == PART_RECORD || outputs[part] != NULL)
			txn_get(&t, key_of(b, part, step->path, &t.keys));
	result = txn_submit(b, &t, 0);
	if (result != STORE_DONE)
		return result;
	for (enum part part = PART_VALUE; part < PARTS; part++) {
		const struct kv_item *item = outputs[part] == NULL ? NULL : item_of(b, next++);

		if (item != NULL)
			buf_add(outputs[part], item->value);
	}
	result = decode(b, step, item_of(b, 1));
	if (value != NULL && item_of(b, 2) == NULL)
		step->record.has_value = false;
	return result;
}

/* --- Writing. */

/* If the condition has failed, the stored record shows whether an earlier request succeeded. */
static enum runbook_outcome judge_write(const struct runbook *b, struct runbook_step *step,
					struct span written)
{
	const struct kv_item *stored, *run;

	if (b->reply.results[0].succeeded) {
		step->revision = b->reply.revision;
		return RUNBOOK_WRITTEN;
	}
	stored = item_of(b, 1);
	run = item_of(b, 2);
	if (run == NULL || !span_equal(run->value, span_str(b->run.line)))
		return RUNBOOK_RUN_CHANGED;
	if (stored == NULL || !span_equal(stored->value, written))
		return RUNBOOK_STEP_CHANGED;
	step->revision = stored->mod_revision;
	return RUNBOOK_WRITTEN;
}

enum store_result runbook_write(struct runbook *b, struct runbook_step *step,
				struct runbook_change change, enum runbook_outcome *out)
{
	/* The line of a claim survives request_record_restore, but its revision does not. */
	const struct kv_compare same_run = { .keys.key = buf_span(&b->run.key),
					     .target = KV_COMPARE_VALUE,
					     .value = span_str(b->run.line) };
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	uint64_t lease = request_record_lease(&b->run);
	struct step_txn t = txn_begin();
	struct span key = key_of(b, PART_RECORD, step->path, &t.keys);
	enum store_result result;

	step_record_encode(&step->record, &bytes);
	if (!change.ignores_run)
		kv_program_add_compare(&t.program, same_run);
	if (!change.ignores_step)
		txn_require(&t, key, step->revision);
	txn_set(&t, key, buf_span(&bytes), lease);
	if (change.value != NULL)
		txn_set(&t, key_of(b, PART_VALUE, step->path, &t.keys), *change.value, lease);
	if (change.log != NULL)
		txn_set(&t, key_of(b, PART_LOG, step->path, &t.keys), *change.log, lease);
	txn_get(&t, key);
	txn_get(&t, buf_span(&b->run.key));
	result = txn_submit(b, &t, 2);
	if (result == STORE_DONE)
		*out = judge_write(b, step, buf_span(&bytes));
	buf_release(&bytes);
	return result;
}

enum store_result runbook_write_log(struct runbook *b, const struct runbook_step *step,
				    struct span log)
{
	struct step_txn t = txn_begin();

	txn_require(&t, key_of(b, PART_RECORD, step->path, &t.keys), step->revision);
	txn_set(&t, key_of(b, PART_LOG, step->path, &t.keys), log, 0);
	return txn_submit(b, &t, 0);
}

static enum store_result make_void(struct runbook *b, struct runbook_step *step, bool is_due,
				   bool *is_ours)
{
	enum runbook_outcome outcome = RUNBOOK_WRITTEN;
	enum store_result result;

	if (step->record.state != STEP_FAILED)
		step->record.state = STEP_UNDONE;
	step->record.is_void = true;
	step->record.is_due = is_due;
	result = runbook_write(b, step, (struct runbook_change){ .ignores_step = true }, &outcome);
	*is_ours = outcome == RUNBOOK_WRITTEN;
	return result;
}

/* Return whether any step will stay in effect after the rollback that is in progress. */
static bool is_rollback_partial(const struct runbook *b)
{
	uint64_t earliest = UINT64_MAX;

	for (size_t i = 0; i < b->count; i++)
		if (b->steps[i]->record.state == STEP_UNDOING)
			earliest = num_min(earliest, b->steps[i]->record.sequence);
	for (size_t i = 0; i < b->count; i++) {
		const struct step_record *r = &b->steps[i]->record;

		if (r->is_repeated || (r->state == STEP_DONE && r->sequence < earliest &&
				       !runbook_is_covered(b->steps[i])))
			return true;
	}
	return false;
}

/* The step itself is changed last, because that may end the rollback. */
enum store_result runbook_finish_undo(struct runbook *b, struct runbook_step *step, bool *is_ours)
{
	bool is_partial = is_rollback_partial(b);
	enum store_result result = STORE_DONE;

	*is_ours = true;
	for (size_t i = 0; i < b->count && result == STORE_DONE && *is_ours; i++) {
		struct runbook_step *other = b->steps[i];
		const struct step_record *r = &other->record;

		if ((step_record_is_unfinished(r) && !r->is_repeated) ||
		    (r->state == STEP_DONE && runbook_is_within(other->outer, step)) ||
		    (r->is_due && !is_partial))
			result = make_void(b, other, is_partial, is_ours);
	}
	return result == STORE_DONE && *is_ours ? make_void(b, step, is_partial, is_ours) : result;
}

/* --- Changing all steps, in batches, because a store limits the size of a transaction. */

/* Apply op to the keys that were just listed, and set `from` to the key after them. */
static enum store_result change_batch(struct runbook *b, struct kv_op op, struct buf *from)
{
	struct span *key = op.type == KV_OP_PUT ? &op.put.key : &op.del.keys.key;
	struct step_txn t = txn_begin();

	txn_require(&t, buf_span(&b->run.key), b->run.revision);
	for (size_t i = 0; i < b->reply.item_count; i++) {
		*key = b->reply.items[i].key;
		key->data = arena_copy(&t.keys, *key);
		kv_program_add_op(&t.program, op);
	}
	buf_reset(from);
	buf_add(from, *key);
	buf_add_char(from, '\0');
	return txn_submit(b, &t, 0);
}

static enum store_result change_part(struct runbook *b, enum part part, struct kv_op op,
				     bool *is_ours)
{
	struct buf from = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	bool is_small = part == PART_RECORD || op.type == KV_OP_DELETE;
	struct kv_op list = { .type = KV_OP_RANGE,
			      .range = { .keys = store_prefix(key_of(b, part, "", &b->arena), &end),
					 .limit = is_small ? RECORDS_PER_BATCH : OUTPUTS_PER_BATCH,
					 .is_keys_only = true } };
	enum store_result result;

	do {
		result = store_run_op(b->store, list, &b->reply, &b->run.why);
		if (result != STORE_DONE || b->reply.item_count == 0)
			break;
		result = change_batch(b, op, &from);
		*is_ours = result == STORE_DONE && b->reply.results[0].succeeded;
		list.range.keys.key = buf_span(&from);
	} while (*is_ours);
	buf_release(&from);
	buf_release(&end);
	return result;
}

/* The records come last, so that an interrupted deletion leaves no value without its record. */
static enum store_result change_steps(struct runbook *b, struct kv_op op, bool *is_ours)
{
	enum store_result result = STORE_DONE;

	*is_ours = true;
	for (enum part part = PARTS; part > PART_RECORD && result == STORE_DONE && *is_ours; part--)
		result = change_part(b, part - 1, op, is_ours);
	return result;
}

enum store_result runbook_set_lease(struct runbook *b, uint64_t lease, bool *is_ours)
{
	struct kv_op put = { .type = KV_OP_PUT, .put = { .lease = lease, .ignores_value = true } };

	return change_steps(b, put, is_ours);
}

enum store_result runbook_delete_steps(struct runbook *b, bool *is_ours)
{
	enum store_result result = runbook_index_remove(b);

	if (result != STORE_DONE)
		return result;
	return change_steps(b, (struct kv_op){ .type = KV_OP_DELETE }, is_ours);
}

/* --- The index of unfinished runbooks. */

enum store_result runbook_index_add(struct runbook *b, uint64_t family, const char *directory,
				    struct buf *others)
{
	const struct span prefix = SPAN_LITERAL(INDEX_PREFIX);
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_range all = { .keys = store_prefix(prefix, &end), .limit = INDEX_SEARCHED };
	char digits[NUM_TEXT_BYTES] = "";
	struct span own_family = span_of(digits, num_put(family, digits));
	struct step_txn t = txn_begin();
	enum store_result result;

	kv_program_add_op(&t.program, (struct kv_op){ .type = KV_OP_RANGE, .range = all });
	txn_set(&t, span_str(arena_join(&t.keys, INDEX_PREFIX, b->key, "")),
		span_str(arena_join(&t.keys, digits, " ", directory)), 0);
	result = txn_submit(b, &t, 0);
	for (size_t i = 0; result == STORE_DONE && i < b->reply.item_count; i++) {
		struct span key = span_from(b->reply.items[i].key, prefix.len);
		struct span rest = b->reply.items[i].value, word;

		if (!span_cut(&rest, ' ', &word) || key.len > LIMIT_NAME_BYTES)
			continue;
		if (!span_equal(key, span_str(b->key)) && span_equal(word, own_family)) {
			buf_add(others, key);
			buf_add_char(others, '\0');
		}
	}
	buf_release(&end);
	return result;
}

enum store_result runbook_index_directory(struct runbook *b, struct buf *out)
{
	struct step_txn t = txn_begin();
	struct kv_range own = { .keys.key =
					span_str(arena_join(&t.keys, INDEX_PREFIX, b->key, "")) };
	enum store_result result;

	kv_program_add_op(&t.program, (struct kv_op){ .type = KV_OP_RANGE, .range = own });
	result = txn_submit(b, &t, 0);
	if (result == STORE_DONE && b->reply.item_count > 0) {
		struct span rest = b->reply.items[0].value, family;

		if (span_cut(&rest, ' ', &family))
			buf_add(out, rest);
	}
	return result;
}

enum store_result runbook_index_remove(struct runbook *b)
{
	struct step_txn t = txn_begin();

	txn_require(&t, buf_span(&b->run.key), b->run.revision);
	txn_set(&t, span_str(arena_join(&t.keys, INDEX_PREFIX, b->key, "")), span_of(NULL, 0), 0);
	return txn_submit(b, &t, 0);
}
