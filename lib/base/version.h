/*
 * Defines the version number of holdfast, which is that of the current or upcoming release. The
 * Makefile reads it for `make dist`.
 *
 * Each protocol between holdfast processes has a separate version number, and this header also has
 * the function that checks a peer's number; see docs/design/PROTOCOL-VERSIONS.md.
 */
#ifndef BASE_VERSION_H
#define BASE_VERSION_H

#include <errno.h>

#include "base/err.h"

#define HOLDFAST_VERSION "1.0.0-rc.13"

/* Return 0 if a peer's version is ours, or -EPROTONOSUPPORT with a message that names both. */
static inline int version_check(const char *protocol, int theirs, int ours, struct err *err)
{
	if (theirs == ours)
		return 0;
	return err_set(err, -EPROTONOSUPPORT,
		       "uses version %d of the %s protocol, but this program uses version %d",
		       theirs, protocol, ours);
}

#endif
