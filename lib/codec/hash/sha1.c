/*
 * Computes SHA-1 with Nettle.
 */
#include "codec/hash/sha1.h"

#include <endian.h>

#include "codec/hash/nettle_library.h"

#include "base/banned.h"

void sha1(struct span text, uint32_t words[static 5])
{
	struct sha1_ctx context;

	nettle()->sha1_init(&context);
	if (text.len > 0)
		nettle()->sha1_update(&context, text.len, (const uint8_t *)text.data);
	NETTLE_END(nettle()->sha1_digest, &context, SHA1_DIGEST_SIZE, (uint8_t *)words);
	for (size_t i = 0; i < 5; i++)
		words[i] = be32toh(words[i]);
}
