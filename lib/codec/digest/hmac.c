/*
 * Computes and compares HMAC-SHA256 authentication codes.
 *
 * A key is stored as the two SHA-256 states that follow its inner and outer pad blocks (RFC 2104,
 * section 4). A MAC then costs only one block more than a plain hash of the message.
 */
#include "codec/digest/hmac.h"

#include "base/mem.h"
#include "codec/hash/sha256.h"

#include "base/banned.h"

struct hmac {
	struct hmac_key key;
	struct sha256 inner;
};

static void add_padded(struct sha256 *s, const uint8_t key[static SHA256_BLOCK_BYTES], uint8_t pad)
{
	uint8_t block[SHA256_BLOCK_BYTES];

	for (size_t i = 0; i < sizeof(block); i++)
		block[i] = key[i] ^ pad;
	sha256_add(s, span_of(block, sizeof(block)));
}

void hmac_use(struct hmac *h, const struct hmac_key *key)
{
	h->key = *key;
	memcpy(h->inner.state, key->inner, sizeof(key->inner));
	h->inner.size = SHA256_BLOCK_BYTES;
}

void hmac_prepare(struct span key, struct hmac_key *out)
{
	struct sha256 s = sha256_start(sha256_kernel()), inner = s, outer = s;
	uint8_t block[SHA256_BLOCK_BYTES] = { 0 };

	if (key.len > sizeof(block)) { /* a long key is replaced by its hash */
		sha256_add(&s, key);
		sha256_end(&s, block);
	} else if (key.len > 0) {
		memcpy(block, key.data, key.len);
	}
	add_padded(&inner, block, 0x36); /* ipad of RFC 2104 */
	add_padded(&outer, block, 0x5c); /* opad */
	memcpy(out->inner, inner.state, sizeof(out->inner));
	memcpy(out->outer, outer.state, sizeof(out->outer));
}

struct hmac *hmac_new(struct span key)
{
	struct hmac *h = mem_zalloc(1, sizeof(*h));

	h->inner = sha256_start(sha256_kernel());
	hmac_set_key(h, key);
	return h;
}

void hmac_set_key(struct hmac *h, struct span key)
{
	struct hmac_key prepared;

	hmac_prepare(key, &prepared);
	hmac_use(h, &prepared);
}

void hmac_add(struct hmac *h, struct span bytes)
{
	sha256_add(&h->inner, bytes);
}

void hmac_end(struct hmac *h, uint8_t sum[static HMAC_BYTES])
{
	struct sha256 outer = { .kernel = h->inner.kernel, .size = SHA256_BLOCK_BYTES };

	sha256_end(&h->inner, sum);
	memcpy(outer.state, h->key.outer, sizeof(outer.state));
	sha256_add(&outer, span_of(sum, HMAC_BYTES));
	sha256_end(&outer, sum);
	memcpy(h->inner.state, h->key.inner, sizeof(h->key.inner));
	h->inner.size = SHA256_BLOCK_BYTES;
}

void hmac_free(struct hmac *h)
{
	mem_free(h);
}

bool hmac_equal(const uint8_t *a, const uint8_t *b, size_t size)
{
	uint8_t difference = 0;

	for (size_t i = 0; i < size; i++)
		difference |= a[i] ^ b[i];
	return difference == 0;
}
