/*
 * Loaded at first use: for most calls of the tools it would take a third of their time.
 */
#include "codec/accel/isal.h"

#include "base/banned.h"

static const char *const functions[] = { ISAL_FUNCTIONS(LIBRARY_NAME) NULL };
static struct isal isal;
static struct library library = LIBRARY_INIT(functions, &isal, "libisal2", "libisal.so.2");

const struct isal *isal_load(void)
{
	return library_load(&library, NULL) < 0 ? NULL : &isal;
}
