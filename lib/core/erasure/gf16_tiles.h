/*
 * A template for the outer loops of a SIMD function (kernel) that multiplies buffers in GF(2^16).
 * The loops process the buffers in tiles that are small enough to stay in the cache.
 *
 * Before it includes this header, a source file defines three functions: `split` preprocesses a
 * piece of input, `tables` builds the lookup tables for a factor, and `add_step` adds the products
 * to a piece of output. It also defines these names:
 *
 *	KERNEL        the name of the function to generate
 *	INPUTS        inputs accumulated in registers before an output is written
 *	OUTPUTS       outputs whose tables are built together
 *	STEP          bytes processed by one call of add_step
 *	TILE_STEPS    steps per tile, chosen so that a tile of all inputs fits in the L1 cache
 *	struct step   one step of an input, as produced by split and consumed by add_step
 *	struct tables the lookup tables that the function `tables` builds for a factor
 */
#include <string.h>

#include "base/assert.h"

/* The preprocessed inputs and lookup tables for the current tile. */
struct tile_workspace {
	struct step inputs[INPUTS][TILE_STEPS];
	struct tables tables[OUTPUTS][INPUTS];
};

/* Process `size` bytes at offset `at` of every region. The last step may be partial. */
static void add_tile(struct tile_workspace *workspace, const struct gf16_sums *sums, size_t at,
		     size_t size, size_t first, size_t end)
{
	size_t whole = size / STEP, rest = size % STEP;
	char padded[STEP] = { 0 };

	for (size_t i = 0; i < sums->input_count; i++) {
		const char *in = sums->inputs[i] + at;

		for (size_t s = 0; s < whole; s++)
			split(in + s * STEP, &workspace->inputs[i][s]);
		if (rest > 0) {
			memcpy(padded, in + whole * STEP, rest);
			split(padded, &workspace->inputs[i][whole]);
		}
	}
	for (size_t o = first; o < end; o++) {
		const struct tables *t = workspace->tables[o - first];
		char *out = sums->outputs[o] + at;

		for (size_t s = 0; s < whole; s++)
			add_step(out + s * STEP, &workspace->inputs[0][s], t, sums->input_count);
		if (rest > 0) {
			memcpy(padded, out + whole * STEP, rest);
			add_step(padded, &workspace->inputs[0][whole], t, sums->input_count);
			memcpy(out + whole * STEP, padded, rest);
		}
	}
}

/* Process a block of at most INPUTS inputs and OUTPUTS outputs. */
static void add_tile_block(struct tile_workspace *workspace, const struct gf16_sums *sums,
			   size_t first, size_t end)
{
	for (size_t o = first; o < end; o++)
		for (size_t i = 0; i < sums->input_count; i++)
			workspace->tables[o - first][i] =
				tables(sums->factors[i * sums->stride + o]);
	for (size_t at = 0; at < sums->size; at += TILE_STEPS * STEP) {
		size_t left = sums->size - at;

		add_tile(workspace, sums, at, left < TILE_STEPS * STEP ? left : TILE_STEPS * STEP,
			 first, end);
	}
}

void KERNEL(const struct gf16_sums *sums, size_t first, size_t end)
{
	struct gf16_sums part_of = *sums;
	struct tile_workspace workspace;

	assert(sums->size % 2 == 0);
	for (size_t i = 0; i < sums->input_count; i += INPUTS) {
		size_t left = sums->input_count - i;

		part_of.inputs = sums->inputs + i;
		part_of.input_count = left < INPUTS ? left : INPUTS;
		part_of.factors = sums->factors + i * sums->stride;
		for (size_t o = first; o < end; o += OUTPUTS)
			add_tile_block(&workspace, &part_of, o,
				       end - o < OUTPUTS ? end : o + OUTPUTS);
	}
}
