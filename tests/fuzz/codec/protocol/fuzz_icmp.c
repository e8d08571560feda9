/*
 * Fuzzes the recognition of ICMP echo replies. The input is an 8-byte nonce and a packet. An
 * accepted packet must contain the nonce.
 */
#include <string.h>

#include "codec/protocol/icmp.h"

#include "fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	uint64_t nonce = 0;
	struct span packet;

	if (size < sizeof(nonce))
		return 0;
	for (size_t i = 0; i < sizeof(nonce); i++)
		nonce = nonce << 8 | data[i];
	packet = span_from(span_of(data, size), sizeof(nonce));
	if (icmp_echo_is_answer(packet, false, nonce) || icmp_echo_is_answer(packet, true, nonce))
		fuzz_require(memmem(packet.data, packet.len, data, sizeof(nonce)) != NULL);
	return 0;
}
