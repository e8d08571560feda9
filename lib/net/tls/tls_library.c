/*
 * Loads libssl on first use, and resolves the functions that net/tls calls.
 *
 * Loading libssl also loads libcrypto, on which it depends.
 */
#include "net/tls/tls_library.h"

#include "base/banned.h"

static const char *const functions[] = { TLS_FUNCTIONS(DYNLIB_NAME) NULL };
static struct tls_library tls;
static struct dynlib library =
	DYNLIB_INIT(functions, &tls, "libssl3", "openssl-libs", "libssl.so.3");

const struct tls_library *tls_library_load(struct err *err)
{
	return dynlib_load(&library, err) < 0 ? NULL : &tls;
}
