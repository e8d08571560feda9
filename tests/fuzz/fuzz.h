/*
 * Interface of the fuzz targets. Each fuzz_*.c file defines one target, which aborts if a property
 * is violated. libFuzzer calls it with generated inputs. replay.c calls it with files, so that the
 * corpus can be run with any compiler.
 */
#ifndef FUZZ_FUZZ_H
#define FUZZ_FUZZ_H

#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/abort_hook.h"

/* Run the target on one arbitrary input. Always returns 0. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Abort unless the property holds. */
static inline void fuzz_require(int holds)
{
	if (!holds)
		abort();
}

static void fuzz_abort(const char *reason)
{
	(void)!write(STDERR_FILENO, reason, strlen(reason));
	abort();
}

/* A failed assertion normally exits, but libFuzzer saves the input only after a crash. */
__attribute__((constructor)) static void fuzz_abort_on_assertions(void)
{
	abort_set_writer(fuzz_abort);
}

#endif
