/*
 * Builds programs. A program is a request to the store whose operations, including those of nested
 * transactions, are held in one flat array.
 *
 * Each operation records the index of its enclosing transaction, and whether it is in that
 * transaction's success or failure list. Walking a transaction therefore needs neither recursion
 * nor allocation.
 */
#include "core/kv/request/program.h"

#include "base/mem.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

void kv_program_reset(struct kv_program *p)
{
	p->op_count = 0;
	p->compare_count = 0;
}

void kv_program_release(struct kv_program *p)
{
	mem_free(p->ops);
	mem_free(p->compares);
	*p = (struct kv_program){ 0 };
}

void kv_program_add_op(struct kv_program *p, struct kv_op op)
{
	p->ops = mem_room(p->ops, p->op_count, &p->op_cap, sizeof(p->ops[0]));
	p->ops[p->op_count++] = op;
}

void kv_program_add_compare(struct kv_program *p, struct kv_compare compare)
{
	p->compares =
		mem_room(p->compares, p->compare_count, &p->compare_cap, sizeof(p->compares[0]));
	p->compares[p->compare_count++] = compare;
}

/* An open transaction, whose lists are still being filled. */
struct txn_frame {
	uint32_t op;
	uint32_t success_left, failure_left;
};

/* Pop the transactions whose lists are complete, and return the new depth. */
static size_t close_complete_txns(const struct txn_frame *frames, size_t depth)
{
	while (depth > 0 && frames[depth - 1].success_left == 0 &&
	       frames[depth - 1].failure_left == 0)
		depth--;
	return depth;
}

/* Assign op to the next position in the innermost open transaction. */
static void attach_op(struct kv_op *op, struct txn_frame *txn_frame)
{
	op->parent = txn_frame->op;
	op->in_failure = txn_frame->success_left == 0;
	if (op->in_failure)
		txn_frame->failure_left--;
	else
		txn_frame->success_left--;
}

enum kv_error kv_program_link(struct kv_program *p)
{
	struct txn_frame frames[LIMIT_KV_TXN_DEPTH]; /* transactions that await operations */
	size_t depth = 0, compares_used = 0;

	if (p->op_count > LIMIT_KV_TXN_OPS_ALL_CEILING)
		return KV_ERR_TOO_MANY_OPS;
	for (size_t i = 0; i < p->op_count; i++) {
		struct kv_op *op = &p->ops[i];

		op->parent = 0;
		op->in_failure = false;
		depth = close_complete_txns(frames, depth);
		/* Every operation except the top-level one belongs to an open transaction. */
		if (i > 0) {
			if (depth == 0)
				return KV_ERR_MALFORMED;
			attach_op(op, &frames[depth - 1]);
		}
		if (op->type != KV_OP_TXN)
			continue;
		op->txn.first_compare = (uint32_t)compares_used;
		if (op->txn.compare_count > p->compare_count - compares_used)
			return KV_ERR_MALFORMED;
		compares_used += op->txn.compare_count;
		if (op->txn.success_count == 0 && op->txn.failure_count == 0)
			continue; /* it contains no operations, so it is already complete */
		if (depth == LIMIT_KV_TXN_DEPTH)
			return KV_ERR_TOO_MANY_OPS;
		frames[depth++] = (struct txn_frame){
			.op = (uint32_t)i,
			.success_left = op->txn.success_count,
			.failure_left = op->txn.failure_count,
		};
	}
	if (p->op_count == 0)
		return KV_ERR_MALFORMED;
	if (close_complete_txns(frames, depth) > 0)
		return KV_ERR_MALFORMED; /* a transaction lacks some of its operations */
	if (compares_used < p->compare_count)
		return KV_ERR_MALFORMED; /* some compares belong to no transaction */
	return KV_OK;
}

bool kv_keys_end_after(const struct kv_keys *keys, struct span key)
{
	if (keys->end.len == 0)
		return span_equal(keys->key, key);
	if (keys->end.len == 1 && keys->end.data[0] == '\0')
		return true;
	return span_compare(key, keys->end) < 0;
}

bool kv_keys_contain(const struct kv_keys *keys, struct span key)
{
	return span_compare(key, keys->key) >= 0 && kv_keys_end_after(keys, key);
}
