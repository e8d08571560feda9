/*
 * Protects the gRPC server from floods of HTTP/2 frames, with a token bucket that charges the
 * client for each frame.
 *
 * This module parses the frame headers (RFC 9113, 4.1) itself, because libnghttp2 has no callback
 * for the frames that it discards.
 */
#include "net/grpc/grpc_meter.h"

#include "net/limit.h"

#include "base/banned.h"

enum {
	PREFACE_BYTES = 24,
	TYPE_DATA = 0,
	TYPE_HEADERS = 1,
	TYPE_SETTINGS = 4,
	TYPE_CONTINUATION = 9,
	SETTING_BYTES = 6, /* one entry of a SETTINGS frame */
	STREAMS_PER_CREDIT = 64, /* of the streams whose windows a setting may adjust */
	DATA_BYTES_PER_CREDIT = 256,
	FATAL_COST = 2 * GRPC_CREDIT_MAX /* more than any client can pay */
};

void grpc_meter_init(struct grpc_meter *m, uint64_t now_ms)
{
	*m = (struct grpc_meter){ .credit = GRPC_CREDIT_MAX,
				  .refilled_ms = now_ms,
				  .payload_left = PREFACE_BYTES };
}

/* Return the credit that a frame costs. Its header has just been read into m->header. */
static int64_t frame_cost(struct grpc_meter *m, size_t stream_count)
{
	uint8_t type = m->header[3];
	uint32_t size = m->payload_left;

	if (type == TYPE_HEADERS || type == TYPE_CONTINUATION) {
		/* HEADERS starts a block of headers, and CONTINUATION extends it. */
		m->block_bytes = size + (type == TYPE_HEADERS ? 0 : m->block_bytes);
		/* Refuse a large block here: libnghttp2 would first buffer 128 KiB of it. */
		if (m->block_bytes > LIMIT_HTTP_HEAD_BYTES)
			return FATAL_COST;
		return grpc_meter_headers_cost(size);
	}
	/* Each setting may adjust the window of every stream. */
	if (type == TYPE_SETTINGS)
		return 1 +
		       (int64_t)(size / SETTING_BYTES * (1 + stream_count / STREAMS_PER_CREDIT));
	return 1;
}

/*
 * Give credit for the payload of DATA frames. It counts however a proxy has split it, and even if
 * its call has just been refused, which the client cannot know yet.
 */
static void credit_data(struct grpc_meter *m, size_t size)
{
	m->data_bytes += (uint32_t)size;
	grpc_meter_add(m, m->data_bytes / DATA_BYTES_PER_CREDIT);
	m->data_bytes %= DATA_BYTES_PER_CREDIT;
}

size_t grpc_meter_scan(struct grpc_meter *m, struct span input, size_t stream_count,
		       uint64_t now_ms)
{
	size_t used = 0;
	int64_t cost = 0; /* positive once a frame header has been read */

	/* Add the credit for the time that has passed. */
	grpc_meter_add(m, (int64_t)(now_ms - m->refilled_ms) * GRPC_CREDIT_PER_MS);
	m->refilled_ms = now_ms;
	/* Stop at the end of the input, or once a header and all of its payload have been seen. */
	while (used < input.len && (m->payload_left > 0 || cost == 0)) {
		size_t left = input.len - used;
		size_t skipped = left < m->payload_left ? left : m->payload_left;

		/* Skip the payload of the current frame, if any remains. */
		used += skipped;
		m->payload_left -= (uint32_t)skipped;
		if (m->header[3] == TYPE_DATA)
			credit_data(m, skipped);
		if (skipped > 0)
			continue;
		/* Otherwise collect the next frame's header, one byte at a time. */
		m->header[m->header_size++] = (uint8_t)input.data[used++];
		if (m->header_size < GRPC_FRAME_HEADER_BYTES)
			continue;
		m->header_size = 0;
		/* The header starts with the payload's length, in 24 bits. */
		m->payload_left = (uint32_t)(m->header[0] << 16 | m->header[1] << 8 | m->header[2]);
		cost = frame_cost(m, stream_count);
	}
	grpc_meter_add(m, -cost);
	return used;
}

void grpc_meter_add(struct grpc_meter *m, int64_t credit)
{
	m->credit = credit < GRPC_CREDIT_MAX - m->credit ? m->credit + credit : GRPC_CREDIT_MAX;
}

bool grpc_meter_is_spent(const struct grpc_meter *m)
{
	return m->credit < 0;
}

int64_t grpc_meter_headers_cost(size_t size)
{
	return 1 + (int64_t)(size / 128);
}
