/*
 * Loads OpenSSL's libcrypto on first use, and looks up the digest functions that lib/codec calls.
 *
 * The library is loaded by its versioned name (soname), so its version matches the OpenSSL headers
 * that were used at compile time.
 */
#include "codec/accel/crypto.h"

#include "base/banned.h"

static const char *const functions[] = { CRYPTO_FUNCTIONS(DYNLIB_NAME) NULL };
static struct crypto crypto;
static struct dynlib library =
	DYNLIB_INIT(functions, &crypto, "libssl3", "openssl-libs", "libcrypto.so.3");

const struct crypto *crypto_load(struct err *err)
{
	return dynlib_load(&library, err) < 0 ? NULL : &crypto;
}
