/*
 * The Reed-Solomon encoder that computes the recovery blocks of PAR2 and parity sets.
 *
 * Each input block ("slice") has a constant in GF(2^16), and each recovery block has an exponent. A
 * recovery block is the sum, over all slices, of slice * constant^exponent.
 *
 * The slices are processed in columns, where a column is the same byte range of every slice. This
 * bounds memory use for sets of any size.
 */
#ifndef CKCHECK_REPAIR_ENCODE_H
#define CKCHECK_REPAIR_ENCODE_H

#include <stddef.h>
#include <stdint.h>

struct thread_pool;

enum {
	ENCODE_BATCH = 32 /* number of slices that are loaded and multiplied together */
};

struct encode_job {
	uint64_t jobs; /* number of threads; 0: one per processor */
	size_t slice_count;
	uint64_t slice_size; /* in bytes */
	const uint16_t *exponents; /* in ascending order */
	size_t sum_count; /* number of exponents; at least 1 */
	void *context;
	/*
	 * Read `size` bytes of a slice, starting at offset `at`. Return 1 on success, 0 to leave
	 * the slice out of the sums, or a negative errno.
	 */
	int (*load)(void *context, size_t slice, uint64_t at, char *to, size_t size);
	/*
	 * Optional. Called on a worker thread with each loaded batch: at most ENCODE_BATCH slices,
	 * starting at slice `first`. The columns of a slice arrive in order. Use this only if
	 * `load` never leaves a slice out.
	 */
	void (*loaded)(void *context, size_t first, const char *const *rows, size_t count,
		       uint64_t at, size_t size);
	/*
	 * Called with the finished sums of the column at `at`: one buffer of `size` bytes per
	 * exponent, valid during the call. `pool` is idle, and may be passed to encode_add. Return
	 * 0 or a negative errno.
	 */
	int (*done)(void *context, uint64_t at, char *const *sums, size_t size,
		    struct thread_pool *pool);
};

/* Compute all sums. Return 0, or the first error that a callback returned. */
[[nodiscard]] int encode_run(const struct encode_job *job);

struct gf16_sums;

/* Run gf16_add for `count` outputs on all threads of the pool, and wait for it to finish. */
void encode_add(struct thread_pool *pool, const struct gf16_sums *sums, size_t count);

#endif
