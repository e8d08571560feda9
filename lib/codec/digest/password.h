/*
 * Passwords as they are stored: PBKDF2 with HMAC-SHA256 (RFC 8018), with a salt and a count of
 * rounds in front, so that what is stored stays good when the count grows.
 *
 *	r = password_hash(text, salt, PASSWORD_ROUNDS, stored);    // not on an event loop
 *	r = password_check(text, stored_bytes);         // 1: right, 0: wrong
 */
#ifndef CODEC_DIGEST_PASSWORD_H
#define CODEC_DIGEST_PASSWORD_H

#include <stdint.h>

#include "base/span.h"

enum {
	PASSWORD_ROUNDS = 100000, /* some 100 ms */
	PASSWORD_SALT_BYTES = 16,
	PASSWORD_STORED_BYTES = 4 + PASSWORD_SALT_BYTES + 32
};

/* 0, or -ELIBACC where libcrypto is not installed, or -EIO where it fails. */
int password_hash(struct span text, const uint8_t salt[static PASSWORD_SALT_BYTES], uint32_t rounds,
		  uint8_t stored[static PASSWORD_STORED_BYTES]) __attribute__((warn_unused_result));

/* 1, or 0; -EBADMSG where nothing was stored that is one, else as above. */
int password_check(struct span text, struct span stored) __attribute__((warn_unused_result));

#endif
