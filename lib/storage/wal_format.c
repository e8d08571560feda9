/*
 * Encodes and decodes the two kinds of header in the write-ahead log: the header of a record, and
 * the header of a segment file (its head). Each begins with a checksum of its remaining bytes.
 */
#include "storage/wal_format.h"

#include "base/assert.h"
#include "codec/crc/crc.h"
#include "codec/hash/xxh.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	SUM_BYTES = 4,
	HEAD_FORMAT = 0x48465731 /* "HFW1" */
};

static uint32_t sum_of(const uint8_t *bytes, uint64_t seed)
{
	return crc32c((uint32_t)(seed ^ seed >> 32),
		      span_of(bytes + SUM_BYTES, WAL_HEADER_BYTES - SUM_BYTES));
}

static void put_sum(uint8_t *bytes, uint64_t seed)
{
	struct wire_writer w = wire_writer(bytes, SUM_BYTES);

	wire_put_u32(&w, sum_of(bytes, seed));
}

static bool has_sum(const uint8_t *bytes, uint64_t seed)
{
	struct wire w = wire_reader(span_of(bytes, SUM_BYTES));

	return wire_u32(&w) == sum_of(bytes, seed);
}

void wal_header_encode(const struct wal_header *h, uint64_t seed, uint8_t *out)
{
	struct wire_writer w = wire_writer(out, WAL_HEADER_BYTES);
	int r;

	wire_put_u32(&w, 0); /* the checksum, filled in below */
	wire_put_u32(&w, h->body_sum);
	wire_put_u32(&w, h->size);
	wire_put_u32(&w, h->offset);
	wire_put_u8(&w, h->type);
	wire_put_u8(&w, (uint8_t)h->kind); /* low byte first */
	wire_put_u8(&w, (uint8_t)(h->kind >> 8));
	wire_put_u8(&w, 0); /* five reserved bytes */
	wire_put_u32(&w, 0);
	wire_put_u64(&w, h->number);
	wire_put_u64(&w, h->index);
	wire_put_u64(&w, h->epoch);
	wire_put_u64(&w, h->durable);
	wire_put_u64(&w, h->chain);
	r = wire_end(&w);
	assert(r == 0);
	assert(w.used == WAL_HEADER_BYTES);
	put_sum(out, seed);
}

bool wal_header_decode(const uint8_t *bytes, uint64_t seed, struct wal_header *out)
{
	struct wire w = wire_reader(span_of(bytes, WAL_HEADER_BYTES));

	if (!has_sum(bytes, seed))
		return false;
	(void)wire_u32(&w); /* checksum */
	out->body_sum = wire_u32(&w);
	out->size = wire_u32(&w);
	out->offset = wire_u32(&w);
	out->type = wire_u8(&w);
	out->kind = wire_u8(&w); /* low byte first */
	out->kind = (uint16_t)(out->kind | wire_u8(&w) << 8);
	(void)wire_u8(&w); /* five reserved bytes */
	(void)wire_u32(&w);
	out->number = wire_u64(&w);
	out->index = wire_u64(&w);
	out->epoch = wire_u64(&w);
	out->durable = wire_u64(&w);
	out->chain = wire_u64(&w);
	return wire_done(&w) == 0;
}

uint64_t wal_chain(const uint8_t *header_bytes)
{
	return xxh64(span_of(header_bytes, WAL_HEADER_BYTES), 0);
}

void wal_head_encode(const struct wal_head *h, uint64_t seed, uint8_t *out)
{
	struct wire_writer w = wire_writer(out, WAL_HEADER_BYTES);
	int r;

	wire_put_u32(&w, 0); /* the checksum, filled in below */
	wire_put_u32(&w, HEAD_FORMAT);
	wire_put_u64(&w, h->segment);
	wire_put_u64(&w, h->first);
	wire_put_u64(&w, h->chain);
	wire_put_u64(&w, h->durable);
	wire_put_u32(&w, h->size);
	wire_put_u64(&w, h->before);
	wire_put_bool(&w, h->has_state);
	while (w.used < WAL_HEADER_BYTES)
		wire_put_u8(&w, 0);
	r = wire_end(&w);
	assert(r == 0);
	put_sum(out, seed);
}

bool wal_head_decode(const uint8_t *bytes, uint64_t seed, struct wal_head *out)
{
	struct wire w = wire_reader(span_of(bytes, WAL_HEADER_BYTES));

	if (!has_sum(bytes, seed))
		return false;
	(void)wire_u32(&w); /* checksum */
	if (wire_u32(&w) != HEAD_FORMAT)
		return false;
	out->segment = wire_u64(&w);
	out->first = wire_u64(&w);
	out->chain = wire_u64(&w);
	out->durable = wire_u64(&w);
	out->size = wire_u32(&w);
	out->before = wire_u64(&w);
	out->has_state = wire_bool(&w);
	return wire_error(&w) == 0;
}
