/*
 * Encodes and decodes the frames (messages) that cluster members exchange, including the hello
 * frame with which each side of a connection identifies itself.
 *
 * Each frame ends with a CRC, which covers the frame's sequence number, header and payload.
 */
#include "net/peer/frame.h"

#include "base/assert.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	CRC_BYTES = 4,
	MAGIC = 0x68667078 /* "hfpx" */
};

/* Return the CRC of the next frame, and advance the sequence number. */
static uint32_t next_crc(struct frame_sequence *sequence, struct span head,
			 const struct span *parts, size_t count)
{
	uint8_t number[8];
	struct wire_writer w = wire_writer(number, sizeof(number));
	uint32_t sum;

	wire_put_u64(&w, sequence->number++);
	sum = crc32c(crc32c(0, span_of(number, sizeof(number))), head);
	for (size_t i = 0; i < count; i++)
		sum = crc32c(sum, parts[i]);
	return sum;
}

void frame_write(struct frame_sequence *sequence, struct buf *out, uint8_t type,
		 const struct span *parts, size_t count)
{
	uint8_t head[FRAME_HEAD_BYTES], crc[CRC_BYTES];
	struct wire_writer w = wire_writer(head, sizeof(head));
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += parts[i].len;
	assert(size <= LIMIT_FRAME_BYTES);
	wire_put_u32(&w, (uint32_t)size);
	wire_put_u8(&w, type);
	w = wire_writer(crc, sizeof(crc));
	wire_put_u32(&w, next_crc(sequence, span_of(head, sizeof(head)), parts, count));
	buf_add(out, span_of(head, sizeof(head)));
	for (size_t i = 0; i < count; i++)
		buf_add(out, parts[i]);
	buf_add(out, span_of(crc, sizeof(crc)));
}

enum frame_result frame_read(struct frame_sequence *sequence, struct span bytes, struct frame *out)
{
	struct wire w = wire_reader(bytes);
	uint32_t size = wire_u32(&w);
	uint8_t type = wire_u8(&w);
	struct span payload;
	uint32_t crc;

	if (wire_error(&w) < 0)
		return FRAME_MORE;
	if (size > LIMIT_FRAME_BYTES)
		return FRAME_BAD;
	payload = wire_raw(&w, size);
	crc = wire_u32(&w);
	if (wire_error(&w) < 0)
		return FRAME_MORE;
	if (crc != next_crc(sequence, span_of(bytes.data, FRAME_HEAD_BYTES), &payload, 1))
		return FRAME_BAD;
	*out = (struct frame){ .type = type,
			       .payload = payload,
			       .size = FRAME_HEAD_BYTES + size + CRC_BYTES };
	return FRAME_COMPLETE;
}

size_t frame_hello_encode(const struct frame_hello *hello, uint8_t bytes[FRAME_HELLO_BYTES_MAX])
{
	struct wire_writer w = wire_writer(bytes, FRAME_HELLO_BYTES_MAX);
	int r;

	wire_put_u32(&w, MAGIC);
	wire_put_u16(&w, hello->version);
	wire_put_u64(&w, hello->cluster);
	wire_put_u64(&w, hello->from);
	wire_put_u64(&w, hello->to);
	wire_put_bytes(&w, span_str(hello->protocol));
	wire_put_u64(&w, hello->incarnation);
	wire_put_u64(&w, hello->renewal);
	r = wire_end(&w);
	assert(r == 0);
	return w.used;
}

int frame_hello_decode(struct frame_hello *out, struct span bytes)
{
	struct wire w = wire_reader(bytes);
	struct frame_hello hello = { .version = 0 };
	struct span protocol;

	if (wire_u32(&w) != MAGIC)
		wire_fail(&w);
	hello.version = wire_u16(&w);
	if (wire_error(&w) == 0 && hello.version != FRAME_VERSION) {
		*out = hello; /* the rest has an unknown format */
		return 0;
	}
	hello.cluster = wire_u64(&w);
	hello.from = wire_u64(&w);
	hello.to = wire_u64(&w);
	protocol = wire_bytes(&w, FRAME_PROTOCOL_BYTES);
	hello.incarnation = wire_u64(&w);
	hello.renewal = wire_u64(&w);
	if (wire_done(&w) < 0)
		return wire_done(&w);
	if (protocol.len > 0)
		memcpy(hello.protocol, protocol.data, protocol.len);
	*out = hello;
	return 0;
}
