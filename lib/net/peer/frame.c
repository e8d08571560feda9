/*
 * The check value covers the frame's sequence number, header and payload.
 */
#include "net/peer/frame.h"

#include "base/assert.h"
#include "codec/crc/crc.h"
#include "codec/wire.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	HEAD_BYTES = 5,
	CRC_BYTES = 4,
	MAC_BYTES = 16,
	MAGIC = 0x68667078 /* "hfpx" */
};

static size_t check_size(const struct frame_auth *auth)
{
	return auth->hmac == NULL ? CRC_BYTES : MAC_BYTES;
}

/* Compute the check value of the next frame, and advance the sequence number. */
static void compute_check(struct frame_auth *auth, struct span head, const struct span *parts,
			  size_t count, uint8_t check[static HMAC_BYTES])
{
	uint8_t number[8];
	struct wire_writer w = wire_writer(number, sizeof(number));
	uint32_t sum;

	wire_put_u64(&w, auth->number++);
	if (auth->hmac == NULL) {
		sum = crc32c(crc32c(0, span_of(number, sizeof(number))), head);
		for (size_t i = 0; i < count; i++)
			sum = crc32c(sum, parts[i]);
		w = wire_writer(check, CRC_BYTES);
		wire_put_u32(&w, sum);
		return;
	}
	hmac_add(auth->hmac, span_of(number, sizeof(number)));
	hmac_add(auth->hmac, head);
	for (size_t i = 0; i < count; i++)
		hmac_add(auth->hmac, parts[i]);
	hmac_end(auth->hmac, check);
}

void frame_write(struct frame_auth *auth, struct buf *out, uint8_t type, const struct span *parts,
		 size_t count)
{
	uint8_t head[HEAD_BYTES], check[HMAC_BYTES];
	struct wire_writer w = wire_writer(head, sizeof(head));
	size_t size = 0;

	for (size_t i = 0; i < count; i++)
		size += parts[i].len;
	assert(size <= LIMIT_FRAME_BYTES);
	wire_put_u32(&w, (uint32_t)size);
	wire_put_u8(&w, type);
	compute_check(auth, span_of(head, sizeof(head)), parts, count, check);
	buf_add(out, span_of(head, sizeof(head)));
	for (size_t i = 0; i < count; i++)
		buf_add(out, parts[i]);
	buf_add(out, span_of(check, check_size(auth)));
}

enum frame_result frame_read(struct frame_auth *auth, struct span bytes, struct frame *out)
{
	struct wire w = wire_reader(bytes);
	uint32_t size = wire_u32(&w);
	uint8_t type = wire_u8(&w), check[HMAC_BYTES];
	struct span payload, found;

	if (wire_error(&w) < 0)
		return FRAME_MORE;
	if (size > LIMIT_FRAME_BYTES)
		return FRAME_BAD;
	payload = wire_raw(&w, size);
	found = wire_raw(&w, check_size(auth));
	if (wire_error(&w) < 0)
		return FRAME_MORE;
	compute_check(auth, span_of(bytes.data, HEAD_BYTES), &payload, 1, check);
	if (!hmac_equal(check, (const uint8_t *)found.data, found.len))
		return FRAME_BAD;
	*out = (struct frame){ .type = type,
			       .payload = payload,
			       .size = HEAD_BYTES + size + check_size(auth) };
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
	wire_put_bool(&w, hello->has_key);
	wire_put_bytes(&w, span_str(hello->protocol));
	wire_put_u64(&w, hello->boot);
	wire_put_u64(&w, hello->session);
	wire_put_u64(&w, hello->incarnation);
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
	hello.has_key = wire_bool(&w);
	protocol = wire_bytes(&w, FRAME_PROTOCOL_BYTES);
	hello.boot = wire_u64(&w);
	hello.session = wire_u64(&w);
	hello.incarnation = wire_u64(&w);
	if (wire_done(&w) < 0)
		return wire_done(&w);
	if (protocol.len > 0)
		memcpy(hello.protocol, protocol.data, protocol.len);
	*out = hello;
	return 0;
}

void frame_auth_derive_key(struct frame_auth *auth, struct span shared_key,
			   struct span dialer_hello, struct span other_hello, bool is_dialer)
{
	uint8_t key[HMAC_BYTES];
	struct hmac *h = hmac_new(shared_key);

	hmac_add(h, dialer_hello);
	hmac_add(h, other_hello);
	hmac_add(h, is_dialer ? SPAN_LITERAL("dialer") : SPAN_LITERAL("other"));
	hmac_end(h, key);
	hmac_free(h);
	frame_auth_release(auth);
	auth->hmac = hmac_new(span_of(key, sizeof(key)));
}

void frame_auth_release(struct frame_auth *auth)
{
	hmac_free(auth->hmac);
	*auth = (struct frame_auth){ .hmac = NULL };
}
