/*
 * Writes ICMP echo requests, and recognizes their replies.
 *
 * An echo message has a type, a code, a checksum, an identifier, a sequence number and data that
 * the reply repeats (RFC 792 and RFC 4443). The kernel computes the ICMPv6 checksum, and may
 * replace the identifier.
 */
#include "codec/protocol/icmp.h"

#include "codec/wire.h"

#include "base/banned.h"

enum {
	REQUEST = 8,
	ANSWER = 0,
	REQUEST_V6 = 128,
	ANSWER_V6 = 129,
	HEAD_BYTES = 8
};

static uint16_t checksum(const uint8_t *bytes, size_t size)
{
	uint32_t sum = 0;

	for (size_t i = 0; i + 1 < size; i += 2)
		sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
	while (sum >> 16 != 0)
		sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

void icmp_echo_write(bool is_v6, uint64_t nonce, uint8_t out[static ICMP_ECHO_BYTES])
{
	struct wire_writer w = wire_writer(out, ICMP_ECHO_BYTES);
	uint16_t sum;

	wire_put_u8(&w, is_v6 ? REQUEST_V6 : REQUEST);
	wire_put_u8(&w, 0); /* code */
	wire_put_u16(&w, 0); /* checksum, filled in below */
	wire_put_u16(&w, (uint16_t)nonce); /* identifier */
	wire_put_u16(&w, 1); /* sequence number */
	wire_put_u64(&w, nonce);
	sum = checksum(out, ICMP_ECHO_BYTES);
	out[2] = (uint8_t)(sum >> 8);
	out[3] = (uint8_t)sum;
}

bool icmp_echo_is_answer(struct span packet, bool is_v6, uint64_t nonce)
{
	struct wire w;
	uint8_t type;

	/* Skip an IPv4 header. Its first byte has the version and the length in 32-bit words. */
	if (!is_v6 && packet.len > 0 && (uint8_t)packet.data[0] >> 4 == 4)
		packet = span_from(packet, (size_t)(packet.data[0] & 15) * 4);
	w = wire_reader(packet);
	type = wire_u8(&w);
	(void)wire_raw(&w, HEAD_BYTES - 1);
	return wire_u64(&w) == nonce && wire_error(&w) == 0 && type == (is_v6 ? ANSWER_V6 : ANSWER);
}
