/*
 * Fuzzes the decoder of a database store's replies. The input is a reply with one field on each
 * line, which is decoded as the answer to a program, to a poll, and to an inspection.
 */
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "client/database/database_reply.h"

#include "fuzz/fuzz.h"

enum {
	FROM_REVISION = 5,
	RANGE_LIMIT = 2
};

static void decode_program(struct database_reply r)
{
	struct span a = SPAN_LITERAL("a"), b = SPAN_LITERAL("b");
	struct kv_op ops[] = {
		{ .type = KV_OP_TXN, .txn = { 0, 2, 1 } },
		{ .type = KV_OP_PUT, .put = { .key = a, .wants_prev = true } },
		{ .type = KV_OP_TXN, .txn = { 0, 0, 1 } },
		{ .type = KV_OP_DELETE, .del = { .keys.key = b, .wants_prev = true } },
		{ .type = KV_OP_RANGE, .range = { .keys = { a, b }, .limit = RANGE_LIMIT } },
	};
	struct kv_program program = { .ops = ops, .op_count = ARRAY_COUNT(ops) };
	struct kv_reply reply;
	size_t items = 0;

	fuzz_require(kv_program_check(&program) == KV_OK);
	kv_reply_init(&reply);
	database_reply_program(&r, &program, &reply);
	database_reply_recovery(&r);
	for (size_t i = 0; database_reply_is_complete(&r) && i < reply.result_count; i++) {
		const struct kv_result *result = &reply.results[i];

		fuzz_require(reply.results[0].succeeded ? reply.result_count >= 3
							: reply.result_count == 2);
		fuzz_require(result->first_item == items && result->revision <= r.revision);
		fuzz_require(result->type != KV_OP_PUT || result->item_count <= 1);
		fuzz_require(result->type != KV_OP_RANGE || result->item_count <= RANGE_LIMIT);
		items += result->item_count;
		fuzz_require(items <= reply.item_count);
	}
	kv_reply_release(&reply);
}

static void decode_changes(struct database_reply r)
{
	struct database_changes changes = { 0 };
	uint64_t revision = FROM_REVISION;

	database_reply_changes(&r, FROM_REVISION, &changes);
	for (size_t i = 0; database_reply_is_complete(&r) && i < changes.count; i++) {
		fuzz_require(changes.events[i].item.mod_revision >= revision);
		revision = changes.events[i].item.mod_revision;
		fuzz_require(revision < changes.next_revision);
	}
	mem_free(changes.events);
}

static void decode_info(struct database_reply r)
{
	struct store_info info = { .revision = 0 };

	database_reply_info(&r, "Product", &info);
	fuzz_require(strlen(info.product) < sizeof(info.product));
	fuzz_require(info.warning_count <= STORE_WARNINGS_MAX);
	for (size_t i = 0; i < info.warning_count; i++)
		fuzz_require(strlen(info.warnings[i]) < STORE_WARNING_BYTES &&
			     strchr(info.warnings[i], '\033') == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct span *fields = mem_zalloc(size + 1, sizeof(fields[0]));
	struct span rest = span_of(data, size), field;
	struct database_reply r;
	size_t count = 0;

	while (span_cut(&rest, '\n', &field))
		fields[count++] = field;
	if (database_reply_begin(&r, (struct database_fields){ fields, count })) {
		fuzz_require((r.status == DATABASE_STATUS_ERROR) == (r.error != KV_OK));
		fuzz_require(r.error < KV_ERR_COUNT);
		decode_program(r);
		decode_changes(r);
		decode_info(r);
	}
	mem_free(fields);
	return 0;
}
