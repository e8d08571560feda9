/*
 * SHA-256, SHA-1 and MD5 of many texts at once. One text keeps a processor waiting for itself at
 * every step; several, in the lanes of its vectors or side by side, do not. The results are those
 * of codec/digest/digest.
 */
#ifndef CODEC_DIGEST_DIGEST_MANY_H
#define CODEC_DIGEST_DIGEST_MANY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/span.h"
#include "codec/digest/digest.h"

/* Whether it is one of the three. */
bool digest_many_has(enum digest_id id);

/* What is known of a text between its pieces. All zeros before the first one. */
struct digest_stream {
	uint32_t words[8]; /* private */
	uint64_t size; /* so far */
};

/* The next bytes of a text. All pieces but the last have a multiple of 64 bytes, and not 0. */
struct digest_piece {
	struct span bytes;
	struct digest_stream *stream;
	uint8_t *result; /* gets the digest; NULL: it is not the last piece */
};

/* Adds pieces of different texts. Fastest with 16 or more of similar length. */
void digest_many(enum digest_id id, const struct digest_piece *pieces, size_t count);

#endif
