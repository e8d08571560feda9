/*
 * The text forms of programs, replies and events.
 */
#include "stores/model/describe.h"

#include <inttypes.h>

static void describe_bytes(struct buf *b, const char *name, struct span bytes)
{
	buf_addf(b, " %s=", name);
	for (size_t i = 0; i < bytes.len; i++) {
		unsigned char byte = (unsigned char)bytes.data[i];

		if (byte > ' ' && byte < 0x7f && byte != '%')
			buf_addf(b, "%c", byte);
		else
			buf_addf(b, "%%%02x", byte);
	}
}

static void describe_number(struct buf *b, const char *name, uint64_t number)
{
	if (number != 0)
		buf_addf(b, " %s=%" PRIu64, name, number);
}

static void describe_keys(struct buf *b, const char *verb, struct kv_keys keys)
{
	buf_addf(b, "#   %s", verb);
	describe_bytes(b, "key", keys.key);
	describe_bytes(b, "end", keys.end);
}

static void describe_range(struct buf *b, const struct kv_range *range)
{
	describe_keys(b, "range", range->keys);
	describe_number(b, "revision", range->revision);
	describe_number(b, "limit", range->limit);
	describe_number(b, "order", range->order);
	describe_number(b, "target", range->target);
	describe_number(b, "keys_only", range->is_keys_only);
	describe_number(b, "count_only", range->is_count_only);
	describe_number(b, "min_mod", range->min_mod);
	describe_number(b, "max_mod", range->max_mod);
	describe_number(b, "min_create", range->min_create);
	describe_number(b, "max_create", range->max_create);
}

static void describe_put(struct buf *b, const struct kv_put *put)
{
	describe_keys(b, "put", (struct kv_keys){ .key = put->key });
	describe_bytes(b, "value", put->value);
	describe_number(b, "lease", put->lease);
	describe_number(b, "prev", put->wants_prev);
	describe_number(b, "ignore_value", put->ignores_value);
	describe_number(b, "ignore_lease", put->ignores_lease);
}

void describe_program(struct buf *b, const struct kv_program *p)
{
	for (size_t i = 0; i < p->op_count; i++) {
		const struct kv_op *op = &p->ops[i];

		if (op->type == KV_OP_RANGE) {
			describe_range(b, &op->range);
		} else if (op->type == KV_OP_PUT) {
			describe_put(b, &op->put);
		} else if (op->type == KV_OP_DELETE) {
			describe_keys(b, "delete", op->del.keys);
			describe_number(b, "prev", op->del.wants_prev);
		} else {
			buf_addf(b, "#   txn if=%u then=%u else=%u", op->txn.compare_count,
				 op->txn.success_count, op->txn.failure_count);
		}
		buf_addf(b, "\n");
	}
	for (size_t i = 0; i < p->compare_count; i++) {
		const struct kv_compare *c = &p->compares[i];

		describe_keys(b, "compare", c->keys);
		describe_bytes(b, "value", c->value);
		buf_addf(b, " target=%u result=%u number=%" PRId64 "\n", c->target, c->result,
			 c->number);
	}
}

static void describe_item(struct buf *b, const char *label, const struct kv_item *item)
{
	buf_addf(b, "#     %s", label);
	describe_bytes(b, "key", item->key);
	describe_bytes(b, "value", item->value);
	describe_number(b, "create", item->create_revision);
	describe_number(b, "mod", item->mod_revision);
	describe_number(b, "version", item->version);
	describe_number(b, "lease", item->lease);
	buf_addf(b, "\n");
}

void describe_reply(struct buf *b, const struct kv_reply *reply)
{
	if (reply->error != KV_OK) {
		buf_addf(b, "#   %s\n", kv_error_text(reply->error));
		return;
	}
	buf_addf(b, "#   revision %" PRIu64 "\n", reply->revision);
	for (size_t i = 0; i < reply->result_count; i++) {
		const struct kv_result *result = &reply->results[i];

		buf_addf(b, "#   result type=%u", result->type);
		describe_number(b, "succeeded", result->succeeded);
		describe_number(b, "more", result->has_more);
		describe_number(b, "revision", result->type == KV_OP_TXN ? 0 : result->revision);
		/* A store may stop counting at the limit. */
		describe_number(b, "count", result->has_more ? 0 : result->count);
		buf_addf(b, "\n");
		for (size_t j = 0; j < result->item_count; j++)
			describe_item(b, "item", &reply->items[result->first_item + j]);
	}
}

void describe_events(struct buf *b, const struct kv_event *events, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		describe_item(b, events[i].is_deletion ? "deleted" : "put", &events[i].item);
		if (events[i].has_prev)
			describe_item(b, "  previous", &events[i].prev);
	}
}
