/*
 * Fuzzes the per-request work limit. The first byte sets the limit, and the rest describes
 * transactions on a few keys. They are applied to a store with the limit and to one without.
 *
 * A transaction that exceeds the limit must change nothing. Any other must have the same result in
 * both stores, with a response that is within the limit.
 */
#include "codec/wire_buf.h"
#include "core/kv/kv.h"

#include "fuzz/fuzz.h"

enum {
	ENTRY_BYTES = 1 << 20,
	OPS_MAX = 40,
	UNIT = 40 /* bytes of work per unit of the first byte */
};

/* The remaining input. take() returns 0 once it is exhausted. */
struct input {
	const uint8_t *data;
	size_t size;
};

static uint8_t take(struct input *in)
{
	if (in->size == 0)
		return 0;
	in->size--;
	return *in->data++;
}

static struct span key_of(uint8_t number)
{
	return span_of(&"0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcd"[number % OPS_MAX], 1);
}

static struct kv_keys keys_of(uint8_t byte)
{
	struct kv_keys keys = { .key = key_of(byte) };

	keys.end = byte & 128 ? SPAN_LITERAL("\0") : byte & 64 ? SPAN_LITERAL("Z") : keys.end;
	return keys;
}

/* Add a read or a write of type change. Putting and deleting the same key would be rejected. */
static void add_op(struct kv_program *p, struct input *in, enum kv_op_type change)
{
	uint8_t type = take(in), byte = take(in), more = take(in);
	struct kv_op op = { .type = type & 1 ? change : KV_OP_RANGE };

	if (op.type == KV_OP_PUT)
		op.put = (struct kv_put){ .key = key_of((uint8_t)p->op_count),
					  .value = span_of("0123456789abcdef", more % 16),
					  .wants_prev = more & 128 };
	else if (op.type == KV_OP_DELETE)
		op.del = (struct kv_delete){ .keys = keys_of(byte), .wants_prev = more & 128 };
	else
		op.range = (struct kv_range){ .keys = keys_of(byte),
					      .limit = more % 4,
					      .order = more % 3,
					      .target = (more >> 2) % 5,
					      .is_keys_only = more & 64,
					      .is_count_only = more & 128 };
	kv_program_add_op(p, op);
}

/* Build a transaction with comparisons, a success branch and an empty failure branch. */
static void add_txn(struct kv_program *p, struct input *in)
{
	uint8_t type = take(in), ops = take(in) % OPS_MAX, compares = take(in) % OPS_MAX;

	kv_program_reset(p);
	kv_program_add_op(p, (struct kv_op){ .type = KV_OP_TXN, .txn = { compares, ops, 0, 0 } });
	for (uint8_t i = 0; i < compares; i++)
		kv_program_add_compare(p, (struct kv_compare){ .keys = keys_of(take(in)),
							       .result = KV_COMPARE_LESS,
							       .number = 3 });
	for (uint8_t i = 0; i < ops; i++)
		add_op(p, in, type % 4 == 0 ? KV_OP_DELETE : KV_OP_PUT);
}

static void apply(struct kv *kv, const struct kv_entry *entry, struct kv_reply *reply)
{
	struct buf bytes = BUF_INIT(ENTRY_BYTES);
	struct wire_writer w = wire_buf(&bytes);
	struct kv_status status;

	kv_entry_encode(entry, &w);
	fuzz_require(wire_end(&w) == 0);
	kv_status(kv, &status);
	kv_apply(kv, status.applied_index + 1, buf_span(&bytes), reply);
	buf_release(&bytes);
}

static uint64_t answered_bytes(const struct kv_reply *reply)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < reply->item_count; i++)
		bytes += reply->items[i].key.len + reply->items[i].value.len;
	return bytes;
}

static void check(struct kv *limited, struct kv *free_one, const struct kv_entry *entry)
{
	struct kv_status before, after;
	struct kv_reply a, b;

	kv_reply_init(&a);
	kv_reply_init(&b);
	kv_status(limited, &before);
	apply(limited, entry, &a);
	kv_status(limited, &after);
	if (a.error == KV_ERR_WORK_LIMIT) {
		fuzz_require(after.revision == before.revision);
		fuzz_require(after.bytes == before.bytes);
		fuzz_require(a.item_count == 0);
	} else {
		apply(free_one, entry, &b);
		fuzz_require(a.error == b.error);
		fuzz_require(a.revision == b.revision);
		fuzz_require(a.item_count == b.item_count);
		fuzz_require(answered_bytes(&a) < before.work_max);
	}
	kv_reply_release(&a);
	kv_reply_release(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct kv_entry entry = { .type = KV_ENTRY_LIMIT };
	struct kv *limited = kv_new(), *free_one = kv_new();
	struct input in = { data, size };
	struct kv_reply reply;

	kv_reply_init(&reply);
	entry.work_max = UNIT * (1 + (uint64_t)take(&in));
	apply(limited, &entry, &reply);
	entry.type = KV_ENTRY_WRITE;
	while (in.size > 0) {
		add_txn(&entry.program, &in);
		check(limited, free_one, &entry);
	}
	fuzz_require(kv_check_invariants(limited) == NULL);
	kv_entry_release(&entry);
	kv_reply_release(&reply);
	kv_free(limited);
	kv_free(free_one);
	return 0;
}
