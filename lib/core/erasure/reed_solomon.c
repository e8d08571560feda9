/*
 * Computes the factors of PAR2's Reed-Solomon code, and builds and inverts the matrix for a repair.
 *
 * See "Reed-Solomon" in the Parity Volume Set Specification 2.0. Each data block has a constant,
 * and its factors are powers of that constant. The constants are those powers of 2 in GF(2^16)
 * whose multiplicative order is 65535, in order of increasing exponent.
 *
 * Unlike a Vandermonde matrix, a PAR2 matrix can be singular. This is rare, and reed_solomon_invert
 * reports it.
 */
#include "core/erasure/reed_solomon.h"

#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "core/erasure/gf16.h"

#include "base/banned.h"

constexpr size_t BUFFER_FACTORS_MIN = 32; /* fewer are multiplied faster one by one */

void reed_solomon_constants(uint16_t *constants, size_t count)
{
	uint16_t power = 1;
	size_t found = 0;

	assert(count <= REED_SOLOMON_SLICES);
	/* 2^n has the order 65535 if n shares no factor with 65535 = 3 * 5 * 17 * 257. */
	for (unsigned n = 0; found < count; n++, power = gf16_multiply(power, 2))
		if (n % 3 != 0 && n % 5 != 0 && n % 17 != 0 && n % 257 != 0)
			constants[found++] = power;
}

/* Return how many of the exponents from index `at` on exceed those from index 0 on by one step. */
static size_t count_shifted(const uint16_t *exponents, size_t at, size_t count)
{
	const int step = exponents[at] - exponents[0];
	size_t n = 0;

	while (step > 0 && n < at && at + n < count && exponents[at + n] - exponents[n] == step)
		n++;
	return n;
}

void reed_solomon_factors(uint16_t constant, const uint16_t *exponents, size_t count,
			  uint16_t *factors)
{
	for (size_t i = 0; i < count;) {
		const size_t shifted = count_shifted(exponents, i, count);

		if (shifted >= BUFFER_FACTORS_MIN) { /* these are multiples of the first factors */
			memset(factors + i, 0, shifted * sizeof(*factors));
			gf16_add_one((char *)(factors + i), (const char *)factors,
				     shifted * sizeof(*factors),
				     gf16_power(constant, (uint32_t)(exponents[i] - exponents[0])));
			i += shifted;
			continue;
		}
		if (i > 0 && exponents[i] == exponents[i - 1] + 1)
			factors[i] = gf16_multiply(factors[i - 1], constant);
		else
			factors[i] = gf16_power(constant, exponents[i]);
		i++;
	}
}

void reed_solomon_matrix(const uint16_t *lost, const uint16_t *exponents, size_t count,
			 uint16_t *matrix)
{
	uint16_t *column = mem_zalloc(count, sizeof(*column));

	for (size_t c = 0; c < count; c++) {
		reed_solomon_factors(lost[c], exponents, count, column);
		for (size_t r = 0; r < count; r++)
			matrix[r * count + c] = column[r];
	}
	mem_free(column);
}

/* Multiply a row by factor in place. */
static void scale(uint16_t *row, size_t count, uint16_t factor)
{
	for (size_t i = 0; i < count; i++)
		row[i] = gf16_multiply(row[i], factor);
}

/*
 * Perform one step of Gauss-Jordan elimination on a matrix that is being inverted in place: use the
 * element at `row` and `column` to eliminate that column from all other rows. `others` and
 * `factors` are scratch arrays of at least count - 1 elements.
 */
static void pivot(uint16_t *matrix, size_t count, size_t row, size_t column, char **others,
		  uint16_t *factors)
{
	uint16_t *pivot = matrix + row * count;
	uint16_t inverse = gf16_inverse(pivot[column]);
	/* Describes the final step: add a multiple of the pivot row to each other row. */
	const struct gf16_sums sums = { .outputs = others,
					.inputs = (const char *const[]){ (char *)pivot },
					.input_count = 1,
					.factors = factors,
					.stride = count - 1,
					.size = count * sizeof(*pivot) };
	size_t other_count = 0;

	/*
	 * Divide the pivot row by the pivot element. The eliminated column is reused for the
	 * inverse, so it starts as a column of the identity matrix: 1 here, and 0 in the other
	 * rows.
	 */
	pivot[column] = 1;
	scale(pivot, count, inverse);
	/* List the other rows, and the multiple of the pivot row that each needs. */
	for (size_t r = 0; r < count; r++) {
		uint16_t *other = matrix + r * count;

		if (r == row)
			continue;
		factors[other_count] = other[column];
		others[other_count++] = (char *)other;
		other[column] = 0;
	}
	gf16_add(&sums, 0, other_count);
}

/* Undo the permutation caused by pivoting. Row r solves for the unknown column_of[r]. */
static void reorder_rows(uint16_t *matrix, size_t count, const size_t *column_of)
{
	uint16_t *ordered = mem_zalloc(count * count, sizeof(*ordered));

	for (size_t r = 0; r < count; r++)
		for (size_t known = 0; known < count; known++)
			ordered[column_of[r] * count + known] =
				matrix[r * count + column_of[known]];
	memcpy(matrix, ordered, count * count * sizeof(*matrix));
	mem_free(ordered);
}

size_t reed_solomon_invert(uint16_t *matrix, size_t count)
{
	size_t *column_of = mem_zalloc(count, sizeof(*column_of));
	bool *is_used = mem_zalloc(count, sizeof(*is_used));
	char **others = mem_zalloc(count, sizeof(*others));
	uint16_t *factors = mem_zalloc(count, sizeof(*factors));
	size_t row;

	for (row = 0; row < count; row++) {
		size_t column = 0;

		/* Choose as the pivot the first nonzero element in a column that has none yet. */
		while (column < count && (is_used[column] || matrix[row * count + column] == 0))
			column++;
		if (column == count)
			break; /* there is none, so the matrix is singular */
		pivot(matrix, count, row, column, others, factors);
		is_used[column] = true;
		column_of[row] = column;
	}
	if (row == count)
		reorder_rows(matrix, count, column_of);
	mem_free(column_of);
	mem_free(is_used);
	mem_free(others);
	mem_free(factors);
	return row;
}
