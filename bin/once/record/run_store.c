/*
 * Reads and writes the store keys of a `once` script: its steps, their logs, its bindings of
 * idempotency keys, and its entry in the index of unfinished runs.
 *
 * Each write of a step is a transaction that succeeds only if the record of the run, the record of
 * the step, or both are unchanged. After another process has taken over the run, the former process
 * can therefore start no further step.
 *
 * A request that has timed out can still reach the store, even after later requests of the same
 * process. A write therefore also fails if its key is newer than the last reply that its author had
 * seen; see txn_submit_write.
 */
#include "bin/once/record/run_store.h"

#include <errno.h>
#include <limits.h>
#include <unistd.h>

#include "base/limit.h"
#include "base/num.h"
#include "client/pages.h"
#include "codec/hash/xxh.h"
#include "core/kv/request/limit.h"
#include "os/log.h"

#include "base/banned.h"

#define INDEX_PREFIX "holdfast/once-open/"

enum {
	RECORDS_PER_BATCH = 120, /* a transaction has at most 128 operations */
	OUTPUTS_PER_BATCH = 16, /* a store rewrites each value, which counts as work */
	INDEX_SEARCHED = 1000
};

enum part {
	PART_RECORD,
	PART_VALUE,
	PART_LOG,
	PART_BINDING,
	PARTS
};

static struct span key_of(const struct once_run *run, enum part part, const char *path,
			  struct arena *arena)
{
	static const char *const prefixes[] = { ONCE_STEP_PREFIX, "holdfast/once-step-value/",
						"holdfast/once-step-log/",
						"holdfast/once-step-binding/" };

	return span_str(
		arena_join(arena, prefixes[part], run->key, arena_join(arena, "\t", path, "")));
}

enum exit_code run_store_report(const struct once_run *run, enum store_result result)
{
	return store_report(result, &run->record.why);
}

enum exit_code run_store_report_change(const struct once_run *run, enum store_result result,
				       const bool *is_ours)
{
	if (result != STORE_DONE || *is_ours)
		return run_store_report(run, result);
	if (run->record.has_lost_response) {
		log_error_hint(
			LOG_TEXT("%s: the outcome is unknown: a response was lost, and another "
				 "process has changed the record",
				 run->key),
			"check the state of the key before you repeat the command");
		return EXIT_UNKNOWN;
	}
	log_error_hint(LOG_TEXT("%s: another process has changed the record", run->key),
		       "try again");
	return EXIT_RETRY;
}

enum exit_code run_store_report_foreign(const char *key)
{
	log_error_hint(
		LOG_TEXT("%s: the record is malformed, or comes from another version of once", key),
		"inspect or forget the key with the version that wrote it");
	return EXIT_MALFORMED;
}

/* --- Reading. */

enum exit_code run_store_read(struct once_run *run, bool wants_output)
{
	enum exit_code code =
		run_store_report(run, request_record_read(&run->record, wants_output));

	if (code != EXIT_YES || run->record.state != REQUEST_FOREIGN)
		return code;
	return run_store_report_foreign(run->key);
}

static enum store_result refuse_malformed(struct once_run *run)
{
	err_set_hinted(
		&run->record.why, -EBADMSG,
		ERR_TEXT("%s: the record of a step is malformed, or comes from another version of "
			 "once",
			 run->key),
		"%s",
		run->record.state == REQUEST_DONE
			? "the run has ended; use that version to see its steps"
			: "finish the run with that version; after once forget --unfinished, "
			  "its done steps would run again");
	return STORE_REFUSED;
}

static bool is_call_alive(const struct once_run *run, const struct step_details *d)
{
	return run->record.state == REQUEST_RUNNING && d->call == run->record.attempt;
}

/* Decode a step's stored item, which is NULL if there is none, into `step` and *out. */
static enum store_result decode(struct once_run *run, struct once_step *step,
				const struct kv_item *item, struct step_record *out)
{
	struct step_details details = step->details;

	*out = (struct step_record){ .state = STEP_NEW };
	if (item != NULL && step_decode(item->value, &run->arena, out, &details) < 0)
		return refuse_malformed(run);
	/* A step that is stored as running has crashed if the call that started it is gone. */
	if (details.history[0].state == STEP_RUNNING && !is_call_alive(run, &details))
		details.history[0].state = STEP_CRASHED;
	step->details = details;
	step->revision = item == NULL ? 0 : item->mod_revision;
	step->is_stored_waiting = out->state == STEP_WAITING;
	return STORE_DONE;
}

/* Load one stored item into the run: the step with this path, or the header if path is empty. */
static enum store_result restore(struct once_run *run, struct span path, const struct kv_item *item)
{
	struct step_record record;
	enum store_result result;
	uint32_t step;

	if (path.len > LIMIT_NAME_BYTES || span_find(path, '\0') < path.len)
		return refuse_malformed(run);
	if (path.len == 0) {
		if (run_header_decode(item->value, &run->header) < 0)
			return refuse_malformed(run);
		run->steps[RUNBOOK_SCRIPT]->revision = item->mod_revision;
		return STORE_DONE;
	}
	step = once_run_add(run, path);
	result = decode(run, run->steps[step], item, &record);
	if (result != STORE_DONE)
		return result;
	runbook_restore(&run->rules, step, &record, is_call_alive(run, &run->steps[step]->details));
	run->rules.steps[step].is_manual = run->steps[step]->details.program[0] == '\0';
	return STORE_DONE;
}

/* The keys arrive in order, so the header comes first, and a step before those inside it. */
enum store_result run_store_load(struct once_run *run)
{
	struct span prefix = buf_span(&run->record.steps_prefix);
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct pages pages = pages_of((struct kv_range){ .keys = store_prefix(prefix, &end) });
	enum store_result result = STORE_DONE;

	once_run_clear(run);
	/* The prefix is empty for a key that cannot have steps. */
	while (result == STORE_DONE && run->record.has_steps && prefix.len > 0 && !pages.is_over) {
		result = pages_next(&pages, run->store, &run->reply, &run->record.why);
		if (result == STORE_DONE)
			run->seen_revision = run->reply.revision;
		for (size_t i = 0; result == STORE_DONE && i < run->reply.item_count; i++) {
			const struct kv_item *item = &run->reply.items[i];

			result = restore(run, span_from(item->key, prefix.len), item);
		}
	}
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

static void txn_require_no_newer(struct step_txn *t, struct span key, uint64_t revision)
{
	kv_program_add_compare(&t->program,
			       store_not_written_after((struct kv_keys){ .key = key }, revision));
}

static void txn_release(struct step_txn *t)
{
	kv_program_release(&t->program);
	arena_release(&t->keys);
}

/*
 * Run the transaction t, and leave its reply in run->reply. The last failure_count operations of t
 * run if a condition fails, and the others if all hold.
 */
static enum store_result txn_run(struct once_run *run, struct step_txn *t, uint32_t failure_count)
{
	struct kv_program *p = &t->program;
	enum store_result result;
	bool has_lost_response = false;

	/* The first operation is the transaction itself, which txn_begin has reserved. */
	p->ops[0].txn = (struct kv_txn){ .compare_count = (uint32_t)p->compare_count,
					 .success_count = (uint32_t)p->op_count - 1 - failure_count,
					 .failure_count = failure_count };
	result = store_run_idempotent(run->store, p, &run->reply, &has_lost_response,
				      &run->record.why);
	run->record.has_lost_response |= has_lost_response;
	if (result == STORE_DONE)
		run->seen_revision = run->reply.revision;
	/* After a lost response, the transaction may have been applied despite the failure. */
	return result != STORE_DONE && has_lost_response ? STORE_UNKNOWN : result;
}

/* Run and release t, which has no operations for a failed condition. */
static enum store_result txn_submit(struct once_run *run, struct step_txn *t)
{
	enum store_result result = txn_run(run, t, 0);

	txn_release(t);
	return result;
}

static const struct kv_item *item_of(const struct once_run *run, size_t result)
{
	const struct kv_result *found = &run->reply.results[result];

	return found->item_count == 0 ? NULL : &run->reply.items[found->first_item];
}

/* The results of txn_submit_write if a condition has failed. */
enum {
	RESULT_WRITTEN_KEY = 1,
	RESULT_RUN_RECORD = 2
};

/*
 * Run and release the transaction t, which writes key.
 *
 * A request that has timed out may still arrive later, and must not replace a later write of the
 * key. This function therefore adds a condition: the key must not be newer than the latest revision
 * that this process has seen. An older key is accepted, because a failover can undo writes.
 *
 * That condition is meant to stop only late copies. If it stops the current request, as it does
 * after a lost response, the request is sent again with the key's new revision. The caller's own
 * conditions therefore decide the outcome.
 */
static enum store_result txn_submit_write(struct once_run *run, struct step_txn *t, struct span key)
{
	uint64_t seen_revision = num_max(run->seen_revision, run->record.revision);
	const struct kv_keys keys = { .key = key };
	const uint32_t failure_count = 2; /* the two reads below run only if a condition fails */
	size_t condition_index = t->program.compare_count;
	enum store_result result;
	bool is_resent = false;

	txn_require_no_newer(t, key, seen_revision);
	txn_get(t, key);
	txn_get(t, buf_span(&run->record.key));
	for (;;) {
		const struct kv_item *stored;

		result = txn_run(run, t, failure_count);
		if (result != STORE_DONE || run->reply.results[0].succeeded)
			break;
		stored = item_of(run, RESULT_WRITTEN_KEY);
		if (stored == NULL || stored->mod_revision <= seen_revision)
			break; /* one of the caller's conditions has failed */
		seen_revision = stored->mod_revision;
		t->program.compares[condition_index] = store_not_written_after(keys, seen_revision);
		is_resent = true;
	}
	txn_release(t);
	/* The newer write may have been an earlier copy of this request. */
	return result != STORE_DONE && is_resent ? STORE_UNKNOWN : result;
}

enum store_result run_store_read_step(struct once_run *run, uint32_t number,
				      struct step_reading *out)
{
	struct buf *const outputs[PARTS] = { [PART_VALUE] = out->value, [PART_LOG] = out->log };
	struct once_step *step = run->steps[number];
	struct step_txn t = txn_begin();
	enum store_result result;
	/* Result 0 is that of the transaction. The record follows, and then each wanted output. */
	const size_t record_result = 1, first_output_result = 2;
	size_t next_result = first_output_result;

	for (enum part part = PART_RECORD; part < PARTS; part++)
		if (part == PART_RECORD || outputs[part] != NULL)
			txn_get(&t, key_of(run, part, step->path, &t.keys));
	result = txn_submit(run, &t);
	if (result != STORE_DONE)
		return result;
	for (enum part part = PART_VALUE; part < PARTS; part++) {
		const struct kv_item *item =
			outputs[part] == NULL ? NULL : item_of(run, next_result++);

		if (item != NULL)
			buf_add(outputs[part], item->value);
	}
	result = decode(run, step, item_of(run, record_result), &out->record);
	/* If the value was wanted, it is the first output. */
	if (out->value != NULL && item_of(run, first_output_result) == NULL)
		step->details.has_value = false;
	return result;
}

/* --- Writing. */

/* The line of a claim survives request_record_restore, but its revision does not. */
static void txn_require_run(struct step_txn *t, const struct once_run *run)
{
	kv_program_add_compare(&t->program,
			       (struct kv_compare){ .keys.key = buf_span(&run->record.key),
						    .target = KV_COMPARE_VALUE,
						    .value = span_str(run->record.line) });
}

/* Add the put of a step or of the header, and return the bytes. */
static struct span txn_set_record(struct step_txn *t, struct once_run *run, uint32_t number)
{
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	struct span copy;

	if (number == RUNBOOK_SCRIPT)
		run_header_encode(&run->header, &bytes);
	else
		step_encode(once_run_record(run, number), &run->steps[number]->details, &bytes);
	copy = span_of(arena_copy(&t->keys, buf_span(&bytes)), bytes.size);
	txn_set(t, key_of(run, PART_RECORD, run->steps[number]->path, &t->keys), copy,
		request_record_lease(&run->record));
	buf_release(&bytes);
	return copy;
}

/*
 * Determine the outcome of a step's write from the reply, and update the step's revision.
 * written_hash is the hash of the record that was sent.
 */
static enum write_outcome judge_write(const struct once_run *run, struct once_step *step,
				      uint64_t written_hash)
{
	const struct kv_item *stored, *run_record;

	if (run->reply.results[0].succeeded) {
		step->revision = run->reply.revision;
		return WRITE_DONE;
	}
	/* A condition has failed, so the reply has the current records of the step and the run. */
	stored = item_of(run, RESULT_WRITTEN_KEY);
	run_record = item_of(run, RESULT_RUN_RECORD);
	if (run_record == NULL || !span_equal(run_record->value, span_str(run->record.line)))
		return WRITE_RUN_CHANGED;
	if (stored == NULL || xxh3(stored->value, 0) != written_hash)
		return WRITE_STEP_CHANGED;
	/* The store already has these bytes, so an earlier copy of the request has succeeded. */
	step->revision = stored->mod_revision;
	return WRITE_DONE;
}

/* Add the write of a step with its conditions, and return the bytes of its record. */
static struct span txn_set_step(struct step_txn *t, struct once_run *run, uint32_t number,
				struct step_change change)
{
	const struct once_step *step = run->steps[number];
	uint64_t lease = request_record_lease(&run->record);
	struct span key = key_of(run, PART_RECORD, step->path, &t->keys);
	struct span record = txn_set_record(t, run, number);

	/*
	 * STEP_IF_SAME_RUN requires the run's record to be unchanged, STEP_IF_SAME_STEP the step's,
	 * and STEP_IF_SAME_BOTH both. Even the first must not overwrite a newer record of a waiting
	 * step, which an operator may have marked as done.
	 */
	if (change.condition != STEP_IF_SAME_STEP)
		txn_require_run(t, run);
	if (change.condition != STEP_IF_SAME_RUN)
		txn_require(t, key, step->revision);
	else if (step->is_stored_waiting || once_run_record(run, number)->state == STEP_WAITING)
		txn_require_no_newer(t, key, step->revision);
	if (change.value != NULL)
		txn_set(t, key_of(run, PART_VALUE, step->path, &t->keys), *change.value, lease);
	if (change.log != NULL)
		txn_set(t, key_of(run, PART_LOG, step->path, &t->keys), *change.log, lease);
	return record;
}

enum store_result run_store_write(struct once_run *run, uint32_t number, struct step_change change,
				  enum write_outcome *out)
{
	struct once_step *step = run->steps[number], *header = run->steps[RUNBOOK_SCRIPT];
	enum step_state state = once_run_record(run, number)->state;
	struct step_txn t = txn_begin();
	struct span key = key_of(run, PART_RECORD, step->path, &t.keys);
	uint64_t written_hash = xxh3(txn_set_step(&t, run, number, change), 0);
	enum store_result result;

	/* The run's header is not stored yet, so it goes with this first step. */
	if (header->revision == 0)
		(void)txn_set_record(&t, run, RUNBOOK_SCRIPT);
	result = txn_submit_write(run, &t, key);
	if (result == STORE_DONE)
		*out = judge_write(run, step, written_hash);
	if (result == STORE_DONE && *out == WRITE_DONE) {
		step->is_stored_waiting = state == STEP_WAITING;
		if (header->revision == 0) /* it was written in the same transaction */
			header->revision = step->revision;
	}
	return result;
}

enum store_result run_store_write_all(struct once_run *run, const struct step_write *writes,
				      size_t count, enum write_outcome *out)
{
	const uint64_t seen_revision = num_max(run->seen_revision, run->record.revision);
	struct step_txn t = txn_begin();
	enum store_result result;

	for (size_t i = 0; i < count; i++) {
		const char *path = run->steps[writes[i].step]->path;

		(void)txn_set_step(&t, run, writes[i].step, writes[i].change);
		/* This stops a late copy of the request; see txn_submit_write. */
		txn_require_no_newer(&t, key_of(run, PART_RECORD, path, &t.keys), seen_revision);
	}
	if (run->steps[RUNBOOK_SCRIPT]->revision == 0)
		(void)txn_set_record(&t, run, RUNBOOK_SCRIPT);
	result = txn_submit(run, &t);
	*out = WRITE_DONE;
	if (result == STORE_DONE && run->reply.results[0].succeeded)
		return STORE_DONE;
	if (result == STORE_REFUSED)
		result = STORE_DONE; /* the transaction may have been too large */
	/* Single writes can tell another process's change from an earlier copy of the request. */
	for (size_t i = 0; i < count && result == STORE_DONE && *out == WRITE_DONE; i++)
		result = run_store_write(run, writes[i].step, writes[i].change, out);
	return result;
}

enum store_result run_store_write_log(struct once_run *run, uint32_t number, struct span log)
{
	const struct once_step *step = run->steps[number];
	struct step_txn t = txn_begin();
	struct span key = key_of(run, PART_LOG, step->path, &t.keys);

	txn_require(&t, key_of(run, PART_RECORD, step->path, &t.keys), step->revision);
	txn_set(&t, key, log, 0);
	return txn_submit_write(run, &t, key);
}

/* --- Bindings. */

static struct span binding_key(const struct once_run *run, uint64_t hash, struct arena *arena)
{
	char digits[NUM_TEXT_BYTES] = "";

	digits[num_put(hash, digits)] = '\0';
	return key_of(run, PART_BINDING, digits, arena);
}

enum store_result run_store_read_binding(struct once_run *run, uint64_t hash,
					 struct stored_binding *out)
{
	struct step_txn t = txn_begin();
	enum store_result result;

	*out = (struct stored_binding){ .uses = 0 };
	txn_get(&t, binding_key(run, hash, &t.keys));
	result = txn_submit(run, &t);
	if (result == STORE_DONE && run->reply.item_count > 0 &&
	    stored_binding_decode(run->reply.items[0].value, out) < 0)
		return refuse_malformed(run);
	return result;
}

enum store_result run_store_write_binding(struct once_run *run, uint64_t hash,
					  const struct stored_binding *binding, bool *is_ours)
{
	struct buf bytes = BUF_INIT(LIMIT_RECORD_BYTES);
	struct step_txn t = txn_begin();
	struct span key = binding_key(run, hash, &t.keys);
	enum store_result result;

	stored_binding_encode(binding, &bytes);
	txn_require_run(&t, run);
	txn_set(&t, key, buf_span(&bytes), 0);
	result = txn_submit_write(run, &t, key);
	*is_ours = result == STORE_DONE && run->reply.results[0].succeeded;
	buf_release(&bytes);
	return result;
}

/* --- Changing all steps, in batches, because a store limits the size of a transaction. */

/*
 * Apply op, a put or a delete, to each key in run->reply, in one transaction that requires the
 * run's record to be unchanged. Set `from` to the key at which the next listing starts.
 */
static enum store_result change_batch(struct once_run *run, struct kv_op op, struct buf *from)
{
	/* The member of op that gets each key in turn. */
	struct span *key = op.type == KV_OP_PUT ? &op.put.key : &op.del.keys.key;
	struct step_txn t = txn_begin();
	struct span first = run->reply.items[0].key;

	first.data = arena_copy(&t.keys, first); /* the next request overwrites run->reply */
	run->seen_revision = run->reply.revision;
	txn_require(&t, buf_span(&run->record.key), run->record.revision);
	for (size_t i = 0; i < run->reply.item_count; i++) {
		*key = run->reply.items[i].key;
		key->data = arena_copy(&t.keys, *key);
		kv_program_add_op(&t.program, op);
	}
	(void)store_key_after(*key, from);
	/*
	 * txn_submit_write checks only one key to stop a late copy of this request. The first one
	 * is enough, because any later change of these keys also starts with it.
	 */
	return txn_submit_write(run, &t, first);
}

/*
 * Apply op to all of the run's keys of one kind (records, values, logs or bindings), in batches.
 * Stop with *is_ours set to false if the run's record has changed.
 */
static enum store_result change_part(struct once_run *run, enum part part, struct kv_op op,
				     bool *is_ours)
{
	struct buf from = BUF_INIT(LIMIT_KV_KEY_BYTES), end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	/* A put makes the store rewrite the whole value, so outputs need smaller batches. */
	bool is_small = part == PART_RECORD || op.type == KV_OP_DELETE;
	struct kv_op list = { .type = KV_OP_RANGE,
			      .range = { .keys = store_prefix(key_of(run, part, "", &run->arena),
							      &end),
					 .limit = is_small ? RECORDS_PER_BATCH : OUTPUTS_PER_BATCH,
					 .is_keys_only = true } };
	enum store_result result;

	do {
		result = store_run_op(run->store, list, &run->reply, &run->record.why);
		if (result != STORE_DONE || run->reply.item_count == 0)
			break;
		result = change_batch(run, op, &from);
		*is_ours = result == STORE_DONE && run->reply.results[0].succeeded;
		list.range.keys.key = buf_span(&from); /* continue after this batch */
	} while (*is_ours);
	buf_release(&from);
	buf_release(&end);
	return result;
}

/* The records come last, so that an interrupted deletion leaves no value without its record. */
static enum store_result change_steps(struct once_run *run, struct kv_op op, bool *is_ours)
{
	enum store_result result = STORE_DONE;

	*is_ours = true;
	for (enum part part = PARTS; part > PART_RECORD && result == STORE_DONE && *is_ours; part--)
		result = change_part(run, part - 1, op, is_ours);
	return result;
}

enum store_result run_store_set_lease(struct once_run *run, uint64_t lease, bool *is_ours)
{
	struct kv_op put = { .type = KV_OP_PUT, .put = { .lease = lease, .ignores_value = true } };

	return change_steps(run, put, is_ours);
}

enum store_result run_store_delete_steps(struct once_run *run, bool *is_ours)
{
	enum store_result result = run_index_remove(run);

	if (result != STORE_DONE)
		return result;
	return change_steps(run, (struct kv_op){ .type = KV_OP_DELETE }, is_ours);
}

/* --- The index of unfinished runbooks. */

static struct span index_key(const struct once_run *run, struct arena *arena)
{
	return span_str(arena_join(arena, INDEX_PREFIX, run->key, ""));
}

enum store_result run_index_add(struct once_run *run, uint64_t family, const char *directory,
				struct buf *others)
{
	const struct span prefix = SPAN_LITERAL(INDEX_PREFIX);
	struct buf end = BUF_INIT(LIMIT_KV_KEY_BYTES);
	struct kv_range all = { .keys = store_prefix(prefix, &end), .limit = INDEX_SEARCHED };
	char digits[NUM_TEXT_BYTES] = "";
	struct span own_family = span_of(digits, num_put(family, digits));
	struct step_txn t = txn_begin();
	enum store_result result;

	txn_require_run(&t, run); /* a late copy must not add a run that has ended */
	/* List the index, and add our own entry, whose value is "FAMILY DIRECTORY". */
	kv_program_add_op(&t.program, (struct kv_op){ .type = KV_OP_RANGE, .range = all });
	txn_set(&t, index_key(run, &t.keys), span_str(arena_join(&t.keys, digits, " ", directory)),
		0);
	result = txn_submit(run, &t);
	for (size_t i = 0; result == STORE_DONE && i < run->reply.item_count; i++) {
		struct span key = span_from(run->reply.items[i].key, prefix.len);
		struct span rest = run->reply.items[i].value, its_family;

		if (!span_cut(&rest, ' ', &its_family) || key.len > LIMIT_NAME_BYTES)
			continue; /* a malformed entry */
		if (!span_equal(key, span_str(run->key)) && span_equal(its_family, own_family)) {
			buf_add(others, key);
			buf_add_char(others, '\0');
		}
	}
	buf_release(&end);
	return result;
}

/* Return the directory in the run's entry, or an empty span. */
static struct span read_directory(struct once_run *run)
{
	struct step_txn t = txn_begin();
	struct span rest = SPAN_LITERAL(""), family;

	txn_get(&t, index_key(run, &t.keys));
	if (txn_submit(run, &t) == STORE_DONE && run->reply.item_count > 0)
		rest = run->reply.items[0].value;
	return span_cut(&rest, ' ', &family) ? rest : SPAN_LITERAL("");
}

const char *run_index_check_directory(struct once_run *run)
{
	char path[PATH_MAX];
	struct span current = span_str(getcwd(path, sizeof(path)) == NULL ? "" : path);
	struct span original = run->record.has_steps ? read_directory(run) : current;

	if (original.len == 0)
		original = current;
	if (!span_equal(original, current) && !once_run_exempts_variable(run, SPAN_LITERAL("PWD")))
		log_warning("%s: the run began in %.*s, so relative paths now name other files",
			    run->key, (int)original.len, original.data);
	return arena_copy(&run->texts, original);
}

enum store_result run_index_remove(struct once_run *run)
{
	struct step_txn t = txn_begin();

	txn_require(&t, buf_span(&run->record.key), run->record.revision);
	txn_set(&t, index_key(run, &t.keys), span_of(NULL, 0), 0);
	return txn_submit(run, &t);
}
