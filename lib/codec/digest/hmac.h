/*
 * HMAC-SHA256 (RFC 2104) over pieces, with one key for many messages.
 *
 *	h = hmac_new(key);
 *	hmac_add(h, piece);
 *	hmac_end(h, sum);                // and ready for the next one
 *	hmac_free(h);
 *
 * Each belongs to one thread at a time.
 */
#ifndef CODEC_DIGEST_HMAC_H
#define CODEC_DIGEST_HMAC_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

enum {
	HMAC_BYTES = 32
};

struct hmac;

/* The key is copied. */
struct hmac *hmac_new(struct span key);

/* Another key from here on; what was added is forgotten. */
void hmac_set_key(struct hmac *h, struct span key);

/* A key that is ready for use: for whoever changes keys with each message. */
struct hmac_key {
	uint32_t inner[8], outer[8];
};

void hmac_prepare(struct span key, struct hmac_key *out);
void hmac_use(struct hmac *h, const struct hmac_key *key);

void hmac_add(struct hmac *h, struct span bytes);
void hmac_end(struct hmac *h, uint8_t sum[static HMAC_BYTES]);

/* NULL is fine. */
void hmac_free(struct hmac *h);

/* Whether two sums are the same, in a time that does not tell where they differ. */
bool hmac_equal(const uint8_t *a, const uint8_t *b, size_t size);

#endif
