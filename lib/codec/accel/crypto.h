/*
 * Gives access to the digest functions of OpenSSL's libcrypto through a table of function pointers.
 * Its user is codec/digest/digest_crypto.
 *
 * Loading the library takes longer than most invocations of a tool, so it is loaded only on first
 * use. It then stays loaded until the process exits.
 *
 *	const struct crypto *lib = crypto_load(&err);
 *	lib->EVP_MD_CTX_new();
 */
#ifndef CODEC_ACCEL_CRYPTO_H
#define CODEC_ACCEL_CRYPTO_H

#include <openssl/evp.h>

#include "os/dynlib.h"

/* This X-macro generates both the struct members and the list of symbol names. */
#define CRYPTO_FUNCTIONS(X) \
	X(EVP_MD_CTX_new) \
	X(EVP_MD_CTX_free) \
	X(EVP_MD_CTX_copy_ex) \
	X(EVP_DigestInit_ex) \
	X(EVP_DigestUpdate) \
	X(EVP_DigestFinal_ex) \
	X(EVP_MD_fetch) \
	X(EVP_MD_free)

struct crypto {
	CRYPTO_FUNCTIONS(DYNLIB_MEMBER)
};

/* Return the function table, or set err and return NULL if libcrypto is missing. Thread-safe. */
const struct crypto *crypto_load(struct err *err);

#endif
