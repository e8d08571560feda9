/*
 * Exponential backoff. Callers add jitter where many clients may retry together.
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* Return the delay after `retries` earlier retries: first_ms, doubled for each, at most max_ms. */
static inline uint64_t backoff_ms(uint64_t first_ms, uint64_t max_ms, uint64_t retries)
{
	return retries >= 64 || first_ms > max_ms >> retries ? max_ms : first_ms << retries;
}

#endif
