/*
 * Computes the lost blocks of a PAR2 set by Reed-Solomon erasure decoding.
 *
 * Subtracting the contribution of the surviving blocks from a recovery block leaves a linear
 * combination of the lost blocks. With one such sum per lost block, multiplying by the inverse of
 * the coefficient matrix yields the lost blocks.
 */
#include "bin/ckcheck/par2/reconstruct.h"

#include <errno.h>
#include <string.h>

#include "base/mem.h"
#include "base/num.h"
#include "core/erasure/gf16.h"
#include "core/erasure/reed_solomon.h"
#include "os/fd.h"
#include "bin/ckcheck/repair/encode.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 64,
	BATCH = 64 /* sums per multiplication, few enough to stay in the cache */
};

struct reconstruction {
	const struct blocks *blocks;
	int fd;
	struct recovery_block *chosen; /* one for each lost block */
	uint16_t *exponents; /* of the chosen blocks */
	uint16_t *factors; /* coefficient of sum i in lost block o: factors[i * lost + o] */
	struct par2_slice *results; /* checksums of the computed blocks */
	struct slice_reader reader, recovery_reader;
};

/* Transpose the inverse matrix in place, into the layout that struct gf16_sums expects. */
static void transpose_inverse(uint16_t *matrix, size_t count)
{
	for (size_t r = 0; r < count; r++) {
		for (size_t c = 0; c < r; c++) {
			uint16_t kept = matrix[r * count + c];

			matrix[r * count + c] = matrix[c * count + r];
			matrix[c * count + r] = kept;
		}
	}
}

/*
 * Choose one recovery block for each lost block, so that their matrix is invertible, and leave its
 * inverse in reconstruction->factors. Return false if the recovery blocks run out.
 */
static bool choose_recovery_blocks(struct reconstruction *reconstruction,
				   const uint16_t *lost_constants)
{
	const struct volumes *v = reconstruction->blocks->volumes;
	size_t count = reconstruction->blocks->lost, next_spare = count, dependent_row;

	/* Start with the first `count` blocks; the others are spares. */
	memcpy(reconstruction->chosen, v->recovery, count * sizeof(*reconstruction->chosen));
	for (;;) {
		for (size_t i = 0; i < count; i++)
			reconstruction->exponents[i] = (uint16_t)reconstruction->chosen[i].exponent;
		reed_solomon_matrix(lost_constants, reconstruction->exponents, count,
				    reconstruction->factors);
		dependent_row = reed_solomon_invert(reconstruction->factors, count);
		if (dependent_row == count)
			break; /* no row is dependent, so the matrix has been inverted */
		if (next_spare == v->recovery_count)
			return false;
		/* Drop the linearly dependent equation, and append a spare one. */
		memmove(reconstruction->chosen + dependent_row,
			reconstruction->chosen + dependent_row + 1,
			(count - dependent_row - 1) * sizeof(*reconstruction->chosen));
		reconstruction->chosen[count - 1] = v->recovery[next_spare++];
	}
	transpose_inverse(reconstruction->factors, count);
	return true;
}

/*
 * The `load` callback of struct encode_job. Return 1, 0 to omit a lost slice, or a negative errno.
 */
static int load(void *context, size_t slice, uint64_t at, char *to, size_t size)
{
	struct reconstruction *reconstruction = context;
	int r;

	if (!reconstruction->blocks->locations[slice].is_known)
		return 0;
	r = blocks_read(reconstruction->blocks, &reconstruction->reader, slice, at, to, size);
	return r < 0 ? r : 1;
}

/*
 * Add bytes [at, at + size) of each chosen recovery block to its element of `sums`, which holds the
 * contribution of the surviving blocks. In GF(2^16), adding also subtracts, so only the
 * contribution of the lost blocks remains.
 */
static int add_recovery(struct reconstruction *reconstruction, uint64_t at, char *const *sums,
			size_t size)
{
	const struct volumes *v = reconstruction->blocks->volumes;
	char *bytes = mem_alloc_aligned(ALIGNMENT, size);
	int r = 0;

	for (size_t i = 0; i < reconstruction->blocks->lost && r == 0; i++) {
		const struct recovery_block *from = &reconstruction->chosen[i];

		r = slice_read(&reconstruction->recovery_reader, v->paths[from->volume],
			       from->offset + at, UINT64_MAX, bytes, size);
		if (r == 0)
			gf16_add_one(sums[i], bytes, size, 1); /* with the factor 1 */
	}
	mem_free(bytes);
	return r;
}

/*
 * Compute bytes [at, at + size) of every lost block, hash them, and write them to the output.
 * `sums` holds the contribution of the surviving blocks to each chosen recovery block.
 */
static int solve_column(void *context, uint64_t at, char *const *sums, size_t size,
			struct thread_pool *pool)
{
	struct reconstruction *reconstruction = context;
	const uint64_t slice_size = reconstruction->blocks->volumes->set->slice_size;
	size_t count = reconstruction->blocks->lost;
	char *buffer, **lost_blocks;
	int r = add_recovery(reconstruction, at, sums, size);

	if (r < 0)
		return r;
	buffer = mem_alloc_aligned(ALIGNMENT, count * size);
	memset(buffer, 0, count * size);
	lost_blocks = mem_zalloc(count, sizeof(*lost_blocks));
	for (size_t i = 0; i < count; i++)
		lost_blocks[i] = buffer + i * size;
	/* Multiply the sums by the inverse matrix, a batch of them at a time. */
	for (size_t i = 0; i < count; i += BATCH) {
		const struct gf16_sums products = {
			.outputs = lost_blocks,
			.inputs = (const char *const *)(sums + i),
			.input_count = count - i < BATCH ? count - i : BATCH,
			.factors = reconstruction->factors + i * count,
			.stride = count,
			.size = size,
		};

		encode_add(pool, &products, count);
	}
	/* Update the MD5s of the lost blocks, which are verified after the last column. */
	for (size_t i = 0; i < count; i += SLICES_BATCH)
		slices_hash(reconstruction->results + i, (const char *const *)(lost_blocks + i),
			    count - i < SLICES_BATCH ? count - i : SLICES_BATCH, at, size,
			    slice_size);
	for (size_t i = 0; i < count && r == 0; i++)
		r = fd_write_at(reconstruction->fd, span_of(lost_blocks[i], size),
				i * slice_size + at);
	mem_free(lost_blocks);
	mem_free(buffer);
	return r;
}

/* Return whether every reconstructed block has its expected MD5. */
static bool verify_results(const struct reconstruction *reconstruction)
{
	const struct par2_set *set = reconstruction->blocks->volumes->set;
	const struct par2_slice *result = reconstruction->results;

	for (size_t f = 0; f < set->file_count; f++) {
		const struct par2_file *file = &set->files[f];

		for (size_t i = 0; i < file->slice_count; i++) {
			if (reconstruction->blocks->locations[file->slice_first + i].is_known)
				continue; /* only the lost blocks have results */
			if (memcmp(&result->md5, &file->slices[i].md5, sizeof(struct md5)) != 0)
				return false;
			result++;
		}
	}
	return true;
}

/* Compute and write the lost blocks, one byte range at a time, and then verify their MD5s. */
static int reconstruct(struct reconstruction *reconstruction, uint64_t jobs, struct err *err)
{
	const struct par2_set *set = reconstruction->blocks->volumes->set;
	struct encode_job job = { .jobs = jobs,
				  .slice_count = set->slice_count,
				  .slice_size = set->slice_size,
				  .exponents = reconstruction->exponents,
				  .sum_count = reconstruction->blocks->lost,
				  .context = reconstruction,
				  .load = load,
				  .done = solve_column };
	int r;

	/* For each slice, either the slice itself or one recovery block is read. */
	progress_expect(reconstruction->blocks->volumes->progress,
			set->slice_count * set->slice_size);
	r = encode_run(&job);
	if (r < 0)
		return err_set_errno(err, r);
	if (!verify_results(reconstruction))
		return err_set_hinted(err, -EAGAIN, "a file changed during the repair",
				      "run the repair again");
	return 0;
}

int reconstruct_blocks(const struct blocks *b, int fd, uint64_t jobs, struct err *err)
{
	const struct par2_set *set = b->volumes->set;
	struct reconstruction reconstruction = {
		.blocks = b,
		.fd = fd,
		.reader = SLICE_READER_INIT(b->volumes->tree, b->volumes->progress),
		.recovery_reader = SLICE_READER_INIT(b->volumes->volume_tree, b->volumes->progress)
	};
	uint16_t *constants, *lost_constants;
	size_t lost_index = 0;
	int r;

	if (b->lost > b->volumes->recovery_count)
		return err_set(err, -ENODATA, "%zu block%s lost, only %zu recovery block%s",
			       b->lost, num_plural(b->lost), b->volumes->recovery_count,
			       num_plural(b->volumes->recovery_count));
	constants = mem_zalloc(set->slice_count, sizeof(*constants));
	lost_constants = mem_zalloc(b->lost, sizeof(*lost_constants));
	reconstruction.chosen = mem_zalloc(b->lost, sizeof(*reconstruction.chosen));
	reconstruction.results = mem_zalloc(b->lost, sizeof(*reconstruction.results));
	reconstruction.exponents = mem_zalloc(b->lost, sizeof(*reconstruction.exponents));
	reconstruction.factors = mem_zalloc(b->lost * b->lost, sizeof(*reconstruction.factors));
	/* Each slice has a Reed-Solomon constant. Those of the lost slices define the matrix. */
	reed_solomon_constants(constants, set->slice_count);
	for (size_t i = 0; i < set->slice_count; i++)
		if (!b->locations[i].is_known)
			lost_constants[lost_index++] = constants[i];
	if (choose_recovery_blocks(&reconstruction, lost_constants))
		r = fd < 0 ? 0 : reconstruct(&reconstruction, jobs, err);
	else
		r = err_set(err, -ENODATA,
			    "the recovery blocks are linearly dependent, so more are needed");
	mem_free(constants);
	mem_free(lost_constants);
	mem_free(reconstruction.chosen);
	mem_free(reconstruction.results);
	mem_free(reconstruction.exponents);
	mem_free(reconstruction.factors);
	slice_reader_release(&reconstruction.reader);
	slice_reader_release(&reconstruction.recovery_reader);
	return r;
}
