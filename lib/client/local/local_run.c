/*
 * Evaluates the conditions of a program and executes its operations on a local store.
 *
 * All conditions see the store as it was before the program, and all errors are found before the
 * first operation runs. Each operation then sees the writes of the earlier ones.
 */
#include "client/local/local_run.h"

#include "client/local/local_range.h"
#include "core/kv/request/compare.h"

#include "base/banned.h"

static struct local_scan scan_current(struct local_leases *leases, struct kv_keys keys)
{
	return local_scan_of(leases->state, keys, 0, ROWS_FORWARD);
}

/* Step to the next key whose lease is not over. Return 1, or 0 if there is none. */
static int next_live(struct local_leases *leases, struct local_scan *scan, struct err *err)
{
	int r;

	while ((r = local_scan_next(scan, err)) > 0) {
		r = local_leases_check(leases, &scan->version, true, err);
		if (r <= 0) /* 0: the key has no lease, or one that is not over */
			return r < 0 ? r : 1;
	}
	return r;
}

/* --- Conditions. */

/*
 * Return 1 if a condition holds for every key in its range, 0 if it does not, or a negative errno.
 */
static int evaluate_condition(struct local_leases *leases, const struct kv_compare *c,
			      struct err *err)
{
	struct local_scan scan = scan_current(leases, c->keys);
	struct buf value = BUF_INIT(LIMIT_KV_ENTRY_BYTES);
	bool is_true = kv_compare_holds(c, NULL); /* the answer if the range has no keys */
	int r;

	while ((r = next_live(leases, &scan, err)) > 0) {
		struct kv_item item = scan.version.item;

		if (c->target == KV_COMPARE_VALUE) { /* a scan does not load large values */
			buf_reset(&value);
			r = local_keys_value(leases->state, &scan.version, &value, err);
			item.value = buf_span(&value);
		}
		is_true = kv_compare_holds(c, &item);
		if (r < 0 || !is_true)
			break;
	}
	buf_release(&value);
	local_scan_release(&scan);
	return r < 0 ? r : is_true;
}

/* Return whether an operation's parent transaction runs, and takes the branch that has it. */
static bool is_in_chosen_branch(const struct local_run *run, const struct kv_op *op)
{
	return run->is_taken[op->parent] && run->succeeded[op->parent] != op->in_failure;
}

int local_run_choose(struct local_leases *leases, struct local_run *run, struct err *err)
{
	const struct kv_program *p = run->program;

	run->has_write = false;
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];
		bool is_taken = i == 0 || is_in_chosen_branch(run, op); /* 0 is the root */
		int r = is_taken ? 1 : 0;

		run->is_taken[i] = is_taken;
		if (is_taken && (op->type == KV_OP_PUT || op->type == KV_OP_DELETE))
			run->has_write = true;
		/*
		 * r is 1 for an operation that runs, and otherwise 0. If it is a transaction,
		 * evaluate its conditions; the first that does not hold sets r to 0.
		 */
		for (uint32_t k = 0; op->type == KV_OP_TXN && r > 0 && k < op->txn.compare_count;
		     k++)
			r = evaluate_condition(leases, &p->compares[op->txn.first_compare + k],
					       err);
		if (r < 0)
			return r;
		run->succeeded[i] = r > 0;
	}
	return 0;
}

/* --- Checks. */

/*
 * Set *error if a put names a lease that does not exist, or keeps the value or lease of a key that
 * does not exist. Return 0 or a negative errno.
 */
static int check_put(struct local_leases *leases, const struct kv_put *put, enum kv_error *error,
		     struct err *err)
{
	struct local_lease lease;
	/* 1: the lease exists, or none is needed. */
	int r = put->lease == 0 ? 1 : local_leases_find(leases, put->lease, &lease, err);

	if (r == 0)
		*error = KV_ERR_LEASE_NOT_FOUND;
	if (r > 0 && (put->ignores_value || put->ignores_lease)) {
		struct local_scan scan = scan_current(leases, (struct kv_keys){ .key = put->key });

		r = next_live(leases, &scan, err);
		if (r == 0)
			*error = KV_ERR_KEY_NOT_FOUND;
		local_scan_release(&scan);
	}
	return r < 0 ? r : 0;
}

static enum kv_error check_range(const struct local_head *head, const struct kv_range *range)
{
	if (range->revision > head->revision)
		return KV_ERR_FUTURE_REVISION;
	return range->revision != 0 && range->revision < head->compacted ? KV_ERR_COMPACTED : KV_OK;
}

/* Set *error if an operation is invalid. Return -ENOSPC if the puts would not fit on the disk. */
static int check_chosen_ops(struct local_leases *leases, const struct local_run *run,
			    enum kv_error *error, struct err *err)
{
	uint64_t put_bytes = 0;
	int r = 0;

	for (size_t i = 0; r == 0 && *error == KV_OK && i < run->program->op_count; i++) {
		const struct kv_op *op = &run->program->ops[i];

		if (run->is_taken[i] && op->type == KV_OP_RANGE)
			*error = check_range(&leases->state->head, &op->range);
		if (run->is_taken[i] && op->type == KV_OP_PUT) {
			put_bytes += op->put.key.len + op->put.value.len;
			r = check_put(leases, &op->put, error, err);
		}
	}
	if (r < 0 || *error != KV_OK || put_bytes == 0)
		return r;
	return rows_reserve_space(leases->state->rows, put_bytes, err);
}

/* --- Operations. */

static int add_previous(struct local_state *l, const struct local_version *v,
			struct kv_reply *reply, struct err *err)
{
	struct kv_item item;
	int r = local_keys_item(l, v, false, &item, err);

	if (r == 0) {
		kv_reply_add_item(reply, &item);
		reply->results[reply->result_count - 1].item_count++;
	}
	return r;
}

/*
 * Write the key of a put. `before` is the key's current version, or NULL. With ignores_lease or
 * ignores_value, the new version keeps the lease or the value of `before`.
 */
static int write_key(struct local_leases *leases, const struct kv_put *put,
		     const struct local_version *before, struct err *err)
{
	struct local_version after = {
		.item = { .key = put->key, .value = put->value, .lease = put->lease }
	};
	struct buf value = BUF_INIT(LIMIT_KV_ENTRY_BYTES);
	struct local_lease lease;
	int r = 0;

	if (put->lease != 0) {
		r = local_leases_find(leases, put->lease, &lease, err);
		after.is_ephemeral = r > 0 && lease.is_ephemeral;
	}
	if (put->ignores_lease && before != NULL) {
		after.item.lease = before->item.lease;
		after.is_ephemeral = before->is_ephemeral;
	}
	if (r >= 0 && put->ignores_value && before != NULL) {
		r = local_keys_value(leases->state, before, &value, err);
		after.item.value = buf_span(&value);
	}
	if (r >= 0)
		r = local_keys_put(leases->state, before, after, err);
	buf_release(&value);
	return r;
}

static int run_put(struct local_leases *leases, const struct kv_put *put, struct kv_reply *reply,
		   struct err *err)
{
	struct local_scan scan = scan_current(leases, (struct kv_keys){ .key = put->key });
	int r = next_live(leases, &scan, err);
	const struct local_version *before = r > 0 ? &scan.version : NULL;

	kv_reply_add_result(reply, KV_OP_PUT)->revision = leases->state->head.revision + 1;
	if (before != NULL && put->wants_prev)
		r = add_previous(leases->state, before, reply, err);
	if (r >= 0)
		r = write_key(leases, put, before, err);
	local_scan_release(&scan);
	return r;
}

/* Delete the keys in a range, and add the result to the reply. */
static int run_delete(struct local_leases *leases, const struct kv_delete *del,
		      struct kv_reply *reply, struct err *err)
{
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_DELETE);
	struct local_scan scan = scan_current(leases, del->keys);
	struct local_state *l = leases->state;
	int r;

	while ((r = next_live(leases, &scan, err)) > 0) {
		r = del->wants_prev ? add_previous(l, &scan.version, reply, err) : 0;
		if (r == 0)
			r = local_keys_delete(l, &scan.version, err);
		if (r < 0)
			break;
		result->count++;
	}
	/* If this program has changed anything so far, that belongs to the next revision. */
	result->revision = l->head.revision + (l->change_count > 0 ? 1 : 0);
	local_scan_release(&scan);
	return r;
}

static void run_txn(const struct kv_txn *txn, bool succeeded, struct kv_reply *reply)
{
	struct kv_result *result = kv_reply_add_result(reply, KV_OP_TXN);

	result->succeeded = succeeded;
	result->count = succeeded ? txn->success_count : txn->failure_count;
}

int local_run_execute(struct local_leases *leases, const struct local_run *run,
		      struct kv_reply *reply, struct err *err)
{
	int r = check_chosen_ops(leases, run, &reply->error, err);

	for (size_t i = 0; r == 0 && reply->error == KV_OK && i < run->program->op_count; i++) {
		const struct kv_op *op = &run->program->ops[i];

		if (!run->is_taken[i])
			continue; /* it is in a branch that was not chosen */
		switch (op->type) {
		case KV_OP_NONE:
			break;
		case KV_OP_RANGE:
			r = local_range_read(leases, &op->range, reply, err);
			break;
		case KV_OP_PUT:
			r = run_put(leases, &op->put, reply, err);
			break;
		case KV_OP_DELETE:
			r = run_delete(leases, &op->del, reply, err);
			break;
		case KV_OP_TXN:
			run_txn(&op->txn, run->succeeded[i], reply);
			break;
		}
	}
	local_state_end_revision(leases->state);
	reply->revision = leases->state->head.revision;
	return r;
}
