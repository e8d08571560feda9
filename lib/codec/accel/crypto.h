/*
 * The functions of libcrypto that are used, for the files of codec that dev/third-party names. The
 * library is loaded when the first of them is wanted, because loading it costs more than most
 * calls do otherwise. It stays loaded until the process ends.
 *
 *	const struct crypto *lib = crypto_load(&err);
 *	lib->EVP_MD_CTX_new();
 */
#ifndef CODEC_ACCEL_CRYPTO_H
#define CODEC_ACCEL_CRYPTO_H

#include <openssl/evp.h>

#include "os/dynlib.h"

/* An X-macro, so that none can be forgotten. */
#define CRYPTO_FUNCTIONS(X) \
	X(EVP_MD_CTX_new) \
	X(EVP_MD_CTX_free) \
	X(EVP_MD_CTX_copy_ex) \
	X(EVP_DigestInit_ex) \
	X(EVP_DigestUpdate) \
	X(EVP_DigestFinal_ex) \
	X(EVP_MD_fetch) \
	X(EVP_MD_free) \
	X(PKCS5_PBKDF2_HMAC) \
	X(OPENSSL_thread_stop)

struct crypto {
	CRYPTO_FUNCTIONS(DYNLIB_MEMBER)
};

/* On any thread. NULL, with a reason, where libcrypto is not installed. */
const struct crypto *crypto_load(struct err *err);

#endif
