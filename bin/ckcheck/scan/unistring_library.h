/*
 * Gives access to the normalization and case folding of libunistring.
 */
#ifndef CKCHECK_SCAN_UNISTRING_LIBRARY_H
#define CKCHECK_SCAN_UNISTRING_LIBRARY_H

#include <unicase.h>
#include <uninorm.h>

#include "os/required_library.h"

#define UNISTRING_SYMBOLS(X) \
	X(u8_casefold) \
	X(u8_normalize) \
	X(uninorm_nfd)
REQUIRED_LIBRARY_DECLARE(unistring, UNISTRING_SYMBOLS);

#endif
