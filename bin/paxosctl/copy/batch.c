/*
 * Collects the changes that `paxosctl copy` makes to the destination store, and writes them as one
 * transaction, on the condition that none of the keys has changed since it was read.
 *
 * That condition makes it safe to send the transaction again after a lost response. If the
 * condition fails on such a retry, the current value of the batch's first key shows whether the
 * earlier attempt took effect.
 */
#include "bin/paxosctl/copy/batch.h"

#include "os/log.h"

#include "base/banned.h"

enum {
	BATCH_BYTES = 512 << 10, /* a larger change is written alone */
	KEY_SHOWN_BYTES = 256
};

void batch_release(struct copy_batch *b)
{
	arena_release(&b->bytes);
}

enum exit_code batch_add(struct copy_batch *b, struct batch_change change)
{
	/* The key is sent twice: in the condition, and in the operation. */
	size_t size = 2 * change.put.key.len + change.put.value.len;
	enum exit_code code = EXIT_YES;

	if (b->count == BATCH_CHANGES_MAX || b->size + size > BATCH_BYTES)
		code = batch_flush(b);
	change.put.key.data = arena_copy(&b->bytes, change.put.key);
	change.put.value.data = arena_copy(&b->bytes, change.put.value);
	b->changes[b->count++] = change;
	b->size += size;
	return code;
}

/*
 * Build the transaction of a batch. If every key still has its expected revision, it applies the
 * changes. Otherwise it reads the first key, which shows whether an earlier attempt has applied
 * them.
 */
static void build(const struct copy_batch *b, struct kv_program *p)
{
	uint32_t count = (uint32_t)b->count;

	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_TXN,
					     .txn = { .compare_count = count,
						      .success_count = count,
						      .failure_count = 1 } });
	for (size_t i = 0; i < b->count; i++) {
		const struct batch_change *change = &b->changes[i];
		struct kv_op op = { .type = KV_OP_PUT, .put = change->put };

		if (change->is_deletion)
			op = (struct kv_op){ .type = KV_OP_DELETE,
					     .del.keys.key = change->put.key };
		kv_program_add_op(p, op);
		kv_program_add_compare(p,
				       (struct kv_compare){ .keys.key = change->put.key,
							    .target = KV_COMPARE_MOD,
							    .number = (int64_t)change->revision });
	}
	kv_program_add_op(
		p, (struct kv_op){ .type = KV_OP_RANGE, .range.keys.key = b->changes[0].put.key });
}

/* Return whether `found`, the result of reading the change's key, shows that change. */
static bool is_applied(const struct batch_change *change, const struct kv_reply *found)
{
	if (found->item_count == 0)
		return change->is_deletion;
	return !change->is_deletion && span_equal(found->items[0].value, change->put.value) &&
	       found->items[0].lease == change->put.lease;
}

/* Send the transaction. On STORE_DONE, *is_written is false if a key had changed. */
static enum store_result send_changes(struct copy_batch *b, bool *is_written)
{
	struct kv_program p = { 0 };
	struct copy_side *to = b->to;
	enum store_result result;
	bool has_lost_response = false;

	build(b, &p);
	result = store_run_idempotent(to->store, &p, &to->reply, &has_lost_response, &to->err);
	kv_program_release(&p);
	/* After a lost response, the condition also fails if the first attempt has succeeded. */
	*is_written =
		result == STORE_DONE && (to->reply.results[0].succeeded ||
					 (has_lost_response && is_applied(b->changes, &to->reply)));
	return result;
}

/* Remove the changes whose lease no longer exists. */
static enum exit_code drop_expired(struct copy_batch *b)
{
	enum exit_code code = EXIT_YES;
	size_t kept = 0;

	for (size_t i = 0; i < b->count && code == EXIT_YES; i++) {
		uint64_t left_s = 1; /* a change without a lease is always kept */

		if (b->changes[i].put.lease != 0)
			code = side_lease_left(b->to, b->changes[i].put.lease, &left_s);
		if (left_s > 0)
			b->changes[kept++] = b->changes[i];
	}
	b->count = kept;
	return code;
}

/* Report why a batch was not written. STORE_DONE means that its condition did not hold. */
static enum exit_code report_failure(const struct copy_batch *b, enum store_result result)
{
	const struct kv_put *first = &b->changes[0].put;

	if (result == STORE_DONE) {
		log_error_hint("cannot complete the copy: the destination was changed during it",
			       "stop its clients, and repeat the copy");
		return EXIT_RETRY;
	}
	if (result != STORE_REFUSED || b->to->reply.error != KV_ERR_REQUEST_TOO_LARGE)
		return side_report(b->to, result);
	/* A large change is written alone, so the first one is at fault. */
	log_error_hint(
		LOG_TEXT("cannot copy %.*s: a value of %zu bytes is too large for the destination",
			 first->key.len < KEY_SHOWN_BYTES ? (int)first->key.len : KEY_SHOWN_BYTES,
			 first->key.data, first->value.len),
		"raise the destination's limit or, only if no client needs the value, delete the "
		"key from the source; then repeat the copy");
	return EXIT_NO;
}

enum exit_code batch_flush(struct copy_batch *b)
{
	enum exit_code code = EXIT_YES;
	bool is_written = false;

	for (size_t round = 0; b->count > 0 && !is_written && code == EXIT_YES; round++) {
		enum store_result result = send_changes(b, &is_written);

		/*
		 * If a lease has expired since its change was added, retry without the expired
		 * keys. There is no need for more rounds than a batch has changes.
		 */
		if (result == STORE_REFUSED && b->to->reply.error == KV_ERR_LEASE_NOT_FOUND &&
		    round < BATCH_CHANGES_MAX)
			code = drop_expired(b);
		else if (!is_written)
			code = report_failure(b, result);
	}
	b->count = b->size = 0;
	arena_reset(&b->bytes);
	return code;
}
