/*
 * Fuzzes heartbeat datagrams and sender key files. An accepted datagram must have the length given
 * in its header, and both datagrams and keys must round-trip.
 */
#include <string.h>

#include "codec/protocol/heartbeat.h"

#include "fuzz/fuzz.h"

/* Check that the views in a query can be re-encoded, since the response must repeat them. */
static void check_views(struct span rest)
{
	struct buf again = BUF_INIT(HEARTBEAT_VIEWS_BYTES);
	struct span all = rest;
	struct heartbeat_view v;

	while (heartbeat_view_next(&rest, &v))
		fuzz_require(heartbeat_view_add(&again, &v));
	fuzz_require(span_starts(all, buf_span(&again)));
	buf_release(&again);
}

static void check_frame(struct span bytes)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	struct heartbeat h, again;
	size_t size;

	if (heartbeat_read(&h, bytes) < 0)
		return;
	fuzz_require(heartbeat_size(bytes) == bytes.len);
	fuzz_require(bytes.len <= HEARTBEAT_BYTES_MAX);
	(void)heartbeat_verify(NULL, bytes);
	size = heartbeat_sign(&h, NULL, frame);
	fuzz_require(heartbeat_read(&again, span_of(frame, size)) == 0);
	fuzz_require(heartbeat_verify(NULL, span_of(frame, size)));
	fuzz_require(again.type == h.type && again.incarnation == h.incarnation);
	fuzz_require(again.number == h.number && again.sent_us == h.sent_us);
	fuzz_require(again.interval_us == h.interval_us && span_equal(again.name, h.name));
	fuzz_require(again.flags == h.flags && span_equal(again.views, h.views));
	fuzz_require(h.type != HEARTBEAT_PONG || again.token == h.token);
	check_views(h.views);
	if (h.type == HEARTBEAT_JOB_END) {
		fuzz_require(again.status == h.status);
		fuzz_require(span_equal(again.output, h.output));
	}
}

static void check_key(struct span bytes)
{
	uint8_t key[HMAC_BYTES], again[HMAC_BYTES];
	char text[HEARTBEAT_KEY_TEXT_BYTES];
	struct span name, name_again;
	size_t size;

	if (!heartbeat_key_read(bytes, &name, key))
		return;
	size = heartbeat_key_write(name, key, text);
	fuzz_require(heartbeat_key_read(span_of(text, size), &name_again, again));
	fuzz_require(span_equal(name, name_again));
	fuzz_require(memcmp(key, again, sizeof(key)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check_frame(span_of(data, size));
	check_key(span_of(data, size));
	return 0;
}
