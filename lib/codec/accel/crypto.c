/*
 * Loads libcrypto on first use, and resolves the functions that the codecs call.
 *
 * The header determines the libcrypto version at compile time, and the soname enforces it at run
 * time.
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
