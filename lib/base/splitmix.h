/*
 * The splitmix64 pseudorandom number generator (Steele, Lea and Flood, OOPSLA 2014). A seed yields
 * the same sequence on every platform and in every release.
 *
 * The output is predictable. Use os/random for keys, tokens and other secrets.
 *
 *	uint64_t state = seed;
 *	wait_ms = splitmix_below(&state, 100);
 */
#ifndef BASE_SPLITMIX_H
#define BASE_SPLITMIX_H

#include <stdint.h>

#define SPLITMIX_STEP 0x9e3779b97f4a7c15U

/* Scramble x. The mapping is a bijection in which every output bit depends on every input bit. */
static inline uint64_t splitmix_of(uint64_t x)
{
	x += SPLITMIX_STEP;
	x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9;
	x = (x ^ x >> 27) * 0x94d049bb133111eb;
	return x ^ x >> 31;
}

/* Advance the state and return the next 64-bit number. */
static inline uint64_t splitmix_next(uint64_t *state)
{
	uint64_t x = *state;

	*state += SPLITMIX_STEP;
	return splitmix_of(x);
}

/* Return a number from 0 to bound - 1. bound must not be 0. */
static inline uint64_t splitmix_below(uint64_t *state, uint64_t bound)
{
	return splitmix_next(state) % bound;
}

#endif
