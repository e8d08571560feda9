/*
 * Names the file and the packages of Nettle.
 */
#include "codec/hash/nettle_library.h"

#include "base/banned.h"

#if NETTLE_VERSION_MAJOR >= 4
REQUIRED_LIBRARY_DEFINE(nettle, NETTLE_SYMBOLS, "libnettle9", "nettle", "libnettle.so.9");
#else
REQUIRED_LIBRARY_DEFINE(nettle, NETTLE_SYMBOLS, "libnettle8", "nettle", "libnettle.so.8");
#endif
