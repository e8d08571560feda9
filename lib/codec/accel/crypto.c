/*
 * Its version is checked at compile time by the header and at run time by the soname.
 */
#include "codec/accel/crypto.h"

#include "base/banned.h"

static const char *const functions[] = { CRYPTO_FUNCTIONS(LIBRARY_NAME) NULL };
static struct crypto crypto;
static struct library library = LIBRARY_INIT(functions, &crypto, "libssl3", "libcrypto.so.3");

const struct crypto *crypto_load(struct err *err)
{
	return library_load(&library, err) < 0 ? NULL : &crypto;
}
