/*
 * Sums over all slices of a set, as PAR2 makes them: one for each exponent. Slices are read in
 * columns, so that sets of any size fit into memory.
 */
#ifndef INTEGRITY_REPAIR_ENCODE_H
#define INTEGRITY_REPAIR_ENCODE_H

#include <stddef.h>
#include <stdint.h>

struct thread_pool;

enum {
	ENCODE_BATCH = 32 /* slices that are loaded before their products are added */
};

struct encode_job {
	uint64_t jobs; /* threads; 0: one for each processor */
	size_t slice_count;
	uint64_t slice_size;
	const uint16_t *exponents; /* rising */
	size_t sum_count; /* as many as exponents */
	void *context;
	/*
	 * Bytes of a slice from `at` on: 1 where they are read, 0 for a slice that takes no part,
	 * or a negative errno.
	 */
	int (*load)(void *context, size_t slice, uint64_t at, char *to, size_t size);
	/*
	 * NULL, or called on a thread of the pool for the slices from `first` on, at most
	 * ENCODE_BATCH, once they are loaded; for each of them in the order of its bytes. Only
	 * where each slice takes part.
	 */
	void (*loaded)(void *context, size_t first, const char *const *rows, size_t count,
		       uint64_t at, size_t size);
	/* The sums from `at` on are ready. 0 or a negative errno. */
	int (*done)(void *context, uint64_t at, char *const *sums, size_t size,
		    struct thread_pool *pool);
};

/* 0, or the first error of a callback. */
int encode_run(const struct encode_job *r) __attribute__((warn_unused_result));

struct gf16_sums;

/* gf16_add for `count` outputs, on all threads of the pool. */
void encode_add(struct thread_pool *pool, const struct gf16_sums *sums, size_t count);

#endif
