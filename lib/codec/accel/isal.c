/*
 * Loads ISA-L on first use, because loading it would take a third of a typical invocation's time.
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
