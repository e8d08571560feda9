/*
 * Loads Intel's ISA-L, a library of fast CRC and compression routines, on first use. Loading it at
 * start-up would take a third of the time of a typical invocation of a tool.
 */
#include "codec/accel/isal.h"

#include "base/banned.h"

static const char *const functions[] = { ISAL_FUNCTIONS(DYNLIB_NAME) NULL };
static struct isal isal;
static struct dynlib library = DYNLIB_INIT(functions, &isal, "libisal2", "isa-l", "libisal.so.2");

const struct isal *isal_load(void)
{
	return dynlib_load(&library, NULL) < 0 ? NULL : &isal;
}
