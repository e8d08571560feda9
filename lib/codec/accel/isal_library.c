/*
 * Names the file and the packages of ISA-L.
 */
#include "codec/accel/isal_library.h"

#include "base/banned.h"

REQUIRED_LIBRARY_DEFINE(isal, ISAL_FUNCTIONS, "libisal2", "isa-l", "libisal.so.2");
