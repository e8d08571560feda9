/*
 * Executes a request and its nested transactions against the store.
 *
 * A request is a flat array of operations (a program; see program.h). As in etcd's Txn
 * (server/etcdserver/txn), it runs in three passes over that array:
 *
 * - Pass 1 selects the success or failure branch of each transaction. All comparisons, including
 *   nested ones, see the store as it was before the request.
 * - Pass 2 checks the preconditions of the selected operations: that leases and keys exist and that
 *   revisions are readable.
 * - Pass 3 executes the selected operations in order. Each sees the writes of the earlier ones.
 *
 * A request may do only a limited amount of work (core/kv/work.h). Passes 1 and 3 charge that
 * budget. If it runs out, the changes are rolled back, so a request is applied completely or not at
 * all.
 */
#include "core/kv/run.h"

#include "base/assert.h"
#include "core/kv/lease.h"
#include "core/kv/range.h"
#include "core/kv/request/compare.h"
#include "core/kv/request/limit.h"
#include "core/kv/state.h"
#include "core/kv/work.h"
#include "core/kv/write.h"

#include "base/banned.h"

/* The results of pass 1, indexed by operation. */
struct selection {
	bool is_selected[LIMIT_KV_TXN_OPS_ALL_CEILING];
	bool succeeded[LIMIT_KV_TXN_OPS_ALL_CEILING];
	struct kv_work work;
};

/*
 * Return the work of a comparison. Comparing two values reads as many bytes as the shorter value
 * has.
 */
static uint64_t cost_of(const struct kv_compare *c, const struct kv_record *record)
{
	if (c->target != KV_COMPARE_VALUE)
		return 0;
	return c->value.len < record->value_size ? c->value.len : record->value_size;
}

/*
 * Return whether a comparison holds for every key in its range. If the range has no keys, numbers
 * count as 0 and a value comparison is false. The result is also false if the work budget runs out.
 */
static bool holds(const struct kv *kv, const struct kv_compare *compare, struct kv_work *work)
{
	const struct tree_node *node = tree_first_from(&kv->keys, compare->keys.key);
	bool has_live_key = false;

	for (; node != NULL && kv_keys_end_after(&compare->keys, tree_key(node));
	     node = tree_next(node)) {
		const struct kv_record *record = kv_history_newest(node);
		struct kv_item item;

		if (record == NULL)
			continue; /* the key is compacted, and only an open snapshot retains it */
		if (!kv_work_visit(work, node) || !kv_work_spend(work, cost_of(compare, record)))
			return false;
		if (kv_record_is_deletion(record))
			continue;
		item = kv_item_of(record);
		if (!kv_compare_holds(compare, &item))
			return false;
		has_live_key = true;
	}
	return has_live_key || kv_compare_holds(compare, NULL);
}

static bool all_hold(const struct kv *kv, const struct kv_program *p, const struct kv_txn *txn,
		     struct kv_work *work)
{
	for (uint32_t i = 0; i < txn->compare_count; i++)
		if (!holds(kv, &p->compares[txn->first_compare + i], work))
			return false;
	return true;
}

/* Select the operations to run (pass 1). */
static void select_operations(const struct kv *kv, const struct kv_program *p,
			      struct selection *selection)
{
	selection->work.left = kv_work_budget(kv);
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		/*
		 * The top-level operation always runs. Any other runs if its transaction (parent)
		 * runs and takes the operation's branch: the success list if the comparisons have
		 * succeeded, and otherwise the failure list.
		 */
		selection->is_selected[i] =
			i == 0 || (selection->is_selected[op->parent] &&
				   selection->succeeded[op->parent] != op->in_failure);
		if (op->type == KV_OP_TXN)
			selection->succeeded[i] = selection->is_selected[i] &&
						  all_hold(kv, p, &op->txn, &selection->work);
	}
}

static const struct kv_record *find_live(const struct kv *kv, struct span key)
{
	struct tree_node *node = tree_find(&kv->keys, key);

	return node == NULL ? NULL : kv_live(node);
}

/*
 * Return true if attaching key would give the lease so many keys that revoking it, which deletes
 * them all, would exceed the work budget.
 */
static bool is_full(const struct kv *kv, const struct kv_lease *lease, struct span key)
{
	const struct kv_record *before;

	if (lease->key_count < kv_work_budget(kv) / KV_DELETION_COST)
		return false;
	before = find_live(kv, key);
	return before == NULL || before->lease != lease->id;
}

static enum kv_error check_put(const struct kv *kv, const struct kv_put *put)
{
	const struct kv_lease *lease = put->lease == 0 ? NULL : kv_lease_find(kv, put->lease);

	if (put->lease != 0 && lease == NULL)
		return KV_ERR_LEASE_NOT_FOUND;
	if (lease != NULL && is_full(kv, lease, put->key))
		return KV_ERR_LEASE_FULL;
	if ((put->ignores_value || put->ignores_lease) && find_live(kv, put->key) == NULL)
		return KV_ERR_KEY_NOT_FOUND;
	return KV_OK;
}

/* Check the preconditions of the operations that were selected to run (pass 2). */
static enum kv_error check_selected(const struct kv *kv, const struct kv_program *p,
				    const struct selection *selection)
{
	enum kv_error error = KV_OK;

	for (size_t i = 0; error == KV_OK && i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		if (!selection->is_selected[i])
			continue;
		if (op->type == KV_OP_PUT)
			error = check_put(kv, &op->put);
		else if (op->type == KV_OP_RANGE)
			error = kv_range_check(kv, &op->range);
	}
	return error;
}

static void add_previous(struct kv_reply *reply, const struct kv_record *record,
			 struct kv_work *work)
{
	struct kv_item item = kv_item_of(record);

	(void)kv_work_spend(work, kv_record_cost(record)); /* the caller checks the budget */
	kv_reply_add_item(reply, &item);
}

/*
 * Put a key, and add the result to reply. Pass 2 has checked that the key exists if the put keeps
 * its current value (ignores_value) or lease (ignores_lease).
 */
static void run_put(struct kv *kv, const struct kv_put *put, struct kv_work *work,
		    struct kv_reply *reply)
{
	const struct kv_record *before = find_live(kv, put->key);
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_PUT);
	struct span value = put->value;
	uint64_t lease = put->lease;

	if (put->ignores_value) {
		assert(before != NULL);
		value = kv_record_value(before);
		(void)kv_work_spend(work, value.len); /* the caller checks the budget */
	}
	if (put->ignores_lease) {
		assert(before != NULL);
		lease = before->lease;
	}
	if (put->wants_prev && before != NULL)
		add_previous(reply, before, work);
	kv_write_put(kv, put->key, value, lease);
	result->revision = kv_write_revision(kv);
	result->item_count = reply->item_count - result->first_item;
}

/* Delete the live keys of a range, and add the result to reply. */
static void run_delete(struct kv *kv, const struct kv_delete *del, struct kv_work *work,
		       struct kv_reply *reply)
{
	struct tree_node *node = tree_first_from(&kv->keys, del->keys.key);
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_DELETE);

	for (; node != NULL && kv_keys_end_after(&del->keys, tree_key(node));
	     node = tree_next(node)) {
		const struct kv_record *before = kv_live(node);

		if (!kv_work_delete(work, node))
			return; /* the budget is spent, so the request will be rolled back */
		if (before == NULL)
			continue; /* already deleted */
		if (del->wants_prev)
			add_previous(reply, before, work);
		kv_write_delete(kv, node);
		result->count++;
	}
	result->revision = kv_write_revision(kv);
	result->item_count = reply->item_count - result->first_item;
}

static void run_txn(const struct kv_txn *txn, bool succeeded, struct kv_reply *reply)
{
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_TXN);

	result->succeeded = succeeded;
	result->count = succeeded ? txn->success_count : txn->failure_count;
}

/*
 * Run the selected operations (pass 3), and return false if the work budget ran out. The caller
 * then commits the revision or rolls it back.
 */
static bool run_selected(struct kv *kv, const struct kv_program *p, struct selection *selection,
			 struct kv_reply *reply)
{
	struct kv_work *work = &selection->work;

	for (size_t i = 0; i < p->op_count && work->left > 0; i++) {
		const struct kv_op *op = &p->ops[i];

		if (!selection->is_selected[i])
			continue;
		switch (op->type) {
		case KV_OP_NONE:
			break;
		case KV_OP_RANGE:
			kv_range_add(kv, &op->range, work, reply);
			break;
		case KV_OP_PUT:
			run_put(kv, &op->put, work, reply);
			break;
		case KV_OP_DELETE:
			run_delete(kv, &op->del, work, reply);
			break;
		case KV_OP_TXN:
			run_txn(&op->txn, selection->succeeded[i], reply);
			break;
		}
	}
	return work->left > 0;
}

uint64_t kv_copied_bytes(const struct kv *kv, const struct kv_program *program)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < program->op_count; i++) {
		const struct kv_op *op = &program->ops[i];
		bool keeps_value = op->type == KV_OP_PUT && op->put.ignores_value;
		const struct kv_record *record = keeps_value ? find_live(kv, op->put.key) : NULL;

		if (record != NULL)
			bytes += record->value_size;
	}
	return bytes < kv_work_budget(kv) ? bytes : kv_work_budget(kv);
}

enum kv_error kv_run(struct kv *kv, struct kv_program *program, struct kv_reply *reply)
{
	enum kv_error error = kv_program_check_within(program, LIMIT_KV_TXN_OPS_CEILING);
	struct selection selection;

	if (error != KV_OK)
		return error;
	select_operations(kv, program, &selection);
	if (selection.work.left == 0)
		return KV_ERR_WORK_LIMIT; /* the comparisons alone have spent the budget */
	error = check_selected(kv, program, &selection);
	if (error != KV_OK)
		return error;
	if (!run_selected(kv, program, &selection, reply)) {
		kv_write_roll_back(kv);
		kv_reply_reset(reply);
		return KV_ERR_WORK_LIMIT;
	}
	kv_write_end(kv);
	return KV_OK;
}
