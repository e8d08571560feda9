/*
 * Cryptographically secure random bytes from the kernel, for keys, identifiers and seeds.
 */
#ifndef OS_RANDOM_H
#define OS_RANDOM_H

#include <stddef.h>

/*
 * Fill bytes with size random bytes. Early in boot this blocks until the kernel's generator is
 * seeded. If the kernel refuses, report that and exit with status 74, as a failed allocation does:
 * no caller can safely continue with a predictable value.
 */
void random_fill(void *bytes, size_t size);

#endif
