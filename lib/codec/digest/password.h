/*
 * Password hashing with PBKDF2-HMAC-SHA256 (RFC 8018). The stored form contains the iteration
 * count, the salt and the hash, so it remains valid if the default count is raised.
 *
 *	r = password_hash(text, salt, PASSWORD_ROUNDS, stored);    // too slow for an event loop
 *	r = password_check(text, stored_bytes);                    // 1 if the password matches
 */
#ifndef CODEC_DIGEST_PASSWORD_H
#define CODEC_DIGEST_PASSWORD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/span.h"

enum {
	PASSWORD_ROUNDS = 100000, /* takes about 100 ms */
	PASSWORD_SALT_BYTES = 16,
	PASSWORD_STORED_BYTES = 4 + PASSWORD_SALT_BYTES + 32
};

/*
 * Hash a password into its stored form. The caller supplies a random salt. rounds must be from 1 to
 * 10,000,000, or password_check rejects the result. Return 0, -ELIBACC if libcrypto is not
 * installed, or -EIO if it fails.
 */
int password_hash(struct span text, const uint8_t salt[static PASSWORD_SALT_BYTES], uint32_t rounds,
		  uint8_t stored[static PASSWORD_STORED_BYTES]) __attribute__((warn_unused_result));

/* Return whether stored has the size of a hash from password_hash, or is a usable bcrypt hash. */
bool password_is_stored_form(struct span stored);

/*
 * Return 1 if the password matches the stored form, 0 if it does not, -EBADMSG if the stored form
 * is invalid, or an error of password_hash. The stored form may also be a bcrypt hash
 * (codec/digest/bcrypt.h).
 */
int password_check(struct span text, struct span stored) __attribute__((warn_unused_result));

#endif
