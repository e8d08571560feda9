/*
 * Names the files and the packages of libunistring. The symbols are the same in both versions.
 */
#include "bin/ckcheck/scan/unistring_library.h"

#include "base/banned.h"

REQUIRED_LIBRARY_DEFINE(unistring, UNISTRING_SYMBOLS, "libunistring5 or libunistring2",
			"libunistring", "libunistring.so.5", "libunistring.so.2");
