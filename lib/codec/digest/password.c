/*
 * Uses libcrypto's PBKDF2 to derive one output block, which has the size of an HMAC-SHA256.
 */
#include "codec/digest/password.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "codec/accel/crypto.h"
#include "codec/digest/bcrypt.h"
#include "codec/digest/hmac.h"
#include "codec/wire.h"

#include "base/banned.h"

enum {
	ROUNDS_MAX = 10000000 /* limits the work that a stored hash can demand */
};

static_assert(PASSWORD_STORED_BYTES == 4 + PASSWORD_SALT_BYTES + HMAC_BYTES, "the stored form");

static int derive(struct span text, struct span salt, uint32_t rounds,
		  uint8_t key[static HMAC_BYTES])
{
	const struct crypto *lib = crypto_load(NULL);
	EVP_MD *digest = lib == NULL ? NULL : lib->EVP_MD_fetch(NULL, "SHA256", NULL);
	int is_ok;

	if (digest == NULL)
		return -ELIBACC;
	is_ok = lib->PKCS5_PBKDF2_HMAC(text.len == 0 ? "" : text.data, (int)text.len,
				       (const unsigned char *)salt.data, (int)salt.len, (int)rounds,
				       digest, HMAC_BYTES, key);
	lib->EVP_MD_free(digest);
	lib->OPENSSL_thread_stop(); /* free per-thread state, which a pool thread would keep */
	return is_ok ? 0 : -EIO;
}

int password_hash(struct span text, const uint8_t salt[static PASSWORD_SALT_BYTES], uint32_t rounds,
		  uint8_t stored[static PASSWORD_STORED_BYTES])
{
	struct wire_writer w = wire_writer(stored, PASSWORD_STORED_BYTES);

	wire_put_u32(&w, rounds);
	wire_put_raw(&w, span_of(salt, PASSWORD_SALT_BYTES));
	return derive(text, span_of(salt, PASSWORD_SALT_BYTES), rounds, stored + w.used);
}

bool password_is_stored_form(struct span stored)
{
	return stored.len == PASSWORD_STORED_BYTES || bcrypt_is_supported(stored);
}

int password_check(struct span text, struct span stored)
{
	struct wire w = wire_reader(stored);
	uint32_t rounds = wire_u32(&w);
	struct span salt = wire_raw(&w, PASSWORD_SALT_BYTES), wanted = wire_raw(&w, HMAC_BYTES);
	uint8_t key[HMAC_BYTES];
	int r;

	if (stored.len == BCRYPT_HASH_BYTES)
		return bcrypt_check(text, stored);
	if (wire_done(&w) < 0 || rounds == 0 || rounds > ROUNDS_MAX)
		return -EBADMSG;
	r = derive(text, salt, rounds, key);
	return r < 0 ? r : hmac_equal(key, (const uint8_t *)wanted.data, HMAC_BYTES);
}
