/*
 * Gives access to the hash functions of Nettle, as in nettle()->md5_init(...).
 */
#ifndef CODEC_HASH_NETTLE_LIBRARY_H
#define CODEC_HASH_NETTLE_LIBRARY_H

#include <nettle/hmac.h>
#include <nettle/md5.h>
#include <nettle/memops.h>
#include <nettle/nettle-meta.h>
#include <nettle/sha1.h>
#include <nettle/sha2.h>
#include <nettle/version.h>

#include "os/required_library.h"

#undef hmac_set_key /* Nettle defines a macro with the name of a function of codec/digest/hmac */

/* Call a digest function of Nettle 3, which takes the size of the digest, or of Nettle 4. */
#if NETTLE_VERSION_MAJOR >= 4
#define NETTLE_END(function, context, size, digest) (function)(context, digest)
#else
#define NETTLE_END(function, context, size, digest) (function)(context, size, digest)
#endif

/* Nettle's macros add the prefix "nettle_" to the usual names. */
#define NETTLE_SYMBOLS(X) \
	X(nettle_hmac_sha256_digest) \
	X(nettle_hmac_sha256_set_key) \
	X(nettle_hmac_sha256_update) \
	X(nettle_md5) \
	X(nettle_md5_compress) \
	X(nettle_md5_digest) \
	X(nettle_md5_init) \
	X(nettle_md5_update) \
	X(nettle_memeql_sec) \
	X(nettle_sha1) \
	X(nettle_sha1_compress) \
	X(nettle_sha1_digest) \
	X(nettle_sha1_init) \
	X(nettle_sha1_update) \
	X(nettle_sha256_digest) \
	X(nettle_sha256_init) \
	X(nettle_sha256_update)
REQUIRED_LIBRARY_DECLARE(nettle, NETTLE_SYMBOLS);

#endif
