/*
 * Encodes and decodes the batches of requests that log entries carry.
 */
#include "core/cluster/batch.h"

#include "base/assert.h"
#include "core/kv/request/limit.h"

#include "base/banned.h"

enum {
	FORMAT = 1
};

void cluster_batch_encode(const struct cluster_batch *batch, uint8_t *out)
{
	struct wire_writer w = wire_writer(out, CLUSTER_BATCH_HEAD_BYTES);
	int r;

	wire_put_u8(&w, FORMAT);
	wire_put_u64(&w, batch->origin);
	wire_put_u64(&w, batch->number);
	wire_put_u64(&w, batch->check_index);
	wire_put_u64(&w, batch->check_hash);
	r = wire_end(&w);
	assert(r == 0);
	assert(w.used == CLUSTER_BATCH_HEAD_BYTES);
}

bool cluster_batch_decode(struct span bytes, struct cluster_batch *out, struct wire *items)
{
	struct wire w = wire_reader(bytes);
	uint8_t format = wire_u8(&w);

	out->origin = wire_u64(&w);
	out->number = wire_u64(&w);
	out->check_index = wire_u64(&w);
	out->check_hash = wire_u64(&w);
	if (wire_error(&w) < 0 || format != FORMAT || out->number == 0)
		return false;
	*items = w;
	return true;
}

bool cluster_batch_next(struct wire *items, uint8_t *type_out, struct span *item_out)
{
	if (items->left == 0)
		return false;
	*type_out = wire_u8(items);
	*item_out = wire_bytes(items, LIMIT_KV_ENTRY_BYTES);
	return wire_error(items) == 0;
}
