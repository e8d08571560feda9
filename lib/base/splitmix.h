/*
 * Numbers that look random, from a seed: splitmix64 (Steele, Lea and Flood, OOPSLA 2014). The same
 * seed gives the same numbers everywhere and for good. Who could guess them must not gain by it:
 * keys and tokens come from os/random.
 *
 *	uint64_t state = seed;
 *	wait_ms = splitmix_below(&state, 100);
 */
#ifndef BASE_SPLITMIX_H
#define BASE_SPLITMIX_H

#include <stdint.h>

#define SPLITMIX_STEP 0x9e3779b97f4a7c15U

/* Another number for each x, every bit of which depends on every bit of x. */
static inline uint64_t splitmix_of(uint64_t x)
{
	x += SPLITMIX_STEP;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

static inline uint64_t splitmix_next(uint64_t *state)
{
	uint64_t x = *state;

	*state += SPLITMIX_STEP;
	return splitmix_of(x);
}

/* From 0 to bound - 1, which is not 0. */
static inline uint64_t splitmix_below(uint64_t *state, uint64_t bound)
{
	return splitmix_next(state) % bound;
}

#endif
