/*
 * Computes the delay before a retry: exponential backoff, and random jitter that keeps many clients
 * from retrying at the same moment.
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* Return the delay after `retries` earlier retries: first_ms, doubled for each, at most max_ms. */
static inline uint64_t backoff_ms(uint64_t first_ms, uint64_t max_ms, uint64_t retries)
{
	return retries >= 64 || first_ms > max_ms >> retries ? max_ms : first_ms << retries;
}

/* Return a time from half of delay_ms to delay_ms, chosen by the caller's random bits. */
static inline uint64_t backoff_jitter_ms(uint64_t delay_ms, uint64_t random_bits)
{
	return delay_ms - random_bits % (delay_ms / 2 + 1);
}

#endif
