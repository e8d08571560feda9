/*
 * Calls a digest function of Nettle 3, which takes the size of the digest, or of Nettle 4, which
 * does not.
 */
#ifndef CODEC_HASH_NETTLE_END_H
#define CODEC_HASH_NETTLE_END_H

#include <nettle/version.h>

#if NETTLE_VERSION_MAJOR >= 4
#define NETTLE_END(function, context, size, digest) (function)(context, digest)
#else
#define NETTLE_END(function, context, size, digest) (function)(context, size, digest)
#endif

#endif
