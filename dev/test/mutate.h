/*
 * The switches that dev/test/mutate compiles into its copy of the sources.
 *
 * They are in System V shared memory, which a process finds even after a test has changed its
 * environment, user or root directory. Each run has its own IPC namespace. There is one byte for
 * each mutant: bit 0 activates the mutant, and bit 1 records that a process has reached it.
 */
#ifndef MUTATE_H
#define MUTATE_H

#include <errno.h>
#include <sys/shm.h>

__attribute__((weak)) unsigned char *mutant_switches;

/* Record that the mutant was reached, and return 1 if it is active. errno is preserved. */
static inline int mutant(int number)
{
	unsigned char *switches = mutant_switches;

	if (switches == 0) {
		int saved = errno;

		switches = shmat(shmget(0x6d757461, 0, 0), 0, 0);
		mutant_switches = switches;
		errno = saved;
	}
	if (switches == (void *)-1)
		return 0;
	if (!(switches[number] & 2))
		switches[number] |= 2;
	return switches[number] & 1;
}

/* These two count as reached only if the mutant would change the value. 64 is a usage error. */
static inline int mutant_status(int number, int status)
{
	return status != 0 && status != 64 && mutant(number) ? 0 : status;
}

static inline int mutant_force(int number, int forced, int value)
{
	return value != forced && mutant(number) ? forced : value;
}

#define MUTANT_SWAP(number, a, old, new, b) (mutant(number) ? (a new b) : (a old b))

/* A condition of a store transaction that always holds, because no version is negative. */
#define MUTANT_HOLDS(id, compare) \
	(mutant(id) ? (struct kv_compare){ .keys = compare.keys, \
					   .result = KV_COMPARE_GREATER, \
					   .number = -1 } \
		    : compare)

#endif
