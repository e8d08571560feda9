/*
 * The loops of a kernel, in an order that keeps what they read in the caches. A template, included
 * by a source that has defined
 *	KERNEL        the name of the function
 *	INPUTS        how many are summed up in registers before an output is written
 *	OUTPUTS       for how many the tables are made at a time
 *	STEP          the bytes that add_step takes
 *	TILE_STEPS    how many steps of all inputs stay in the first-level cache
 *	struct step   a step of an input as split leaves it, and add_step takes it
 *	struct tables what tables makes of a factor
 */
#include <string.h>

#include "base/assert.h"

/* What is worked with at a time. */
struct tile_workspace {
	struct step inputs[INPUTS][TILE_STEPS];
	struct tables tables[OUTPUTS][INPUTS];
};

/* Bytes at..at + size of all regions; the last step may be a part of one. */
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

/* At most INPUTS inputs and OUTPUTS outputs. */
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
