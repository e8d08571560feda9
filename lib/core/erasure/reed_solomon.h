/*
 * The Reed-Solomon erasure code of PAR2 2.0, with which ckcheck creates recovery data and repairs
 * files. PAR2 divides the files into blocks of equal size, called slices.
 *
 * Each data slice i has a constant c[i]. The recovery slice with exponent e is the sum of c[i]^e *
 * slice[i] over all data slices. If k slices are lost, subtracting the surviving slices from k
 * recovery slices gives k linear equations, which are solved by matrix inversion.
 *
 *	reed_solomon_constants(constants, count);
 *	reed_solomon_factors(constants[i], exponents, k, factors);     // for slice i
 *	reed_solomon_matrix(lost_constants, exponents, k, matrix);
 *	reed_solomon_invert(matrix, k);
 */
#ifndef CORE_ERASURE_REED_SOLOMON_H
#define CORE_ERASURE_REED_SOLOMON_H

#include <stddef.h>
#include <stdint.h>

enum {
	REED_SOLOMON_SLICES = 32768, /* maximum number of data slices, one per constant */
};

/* Store the constants of the first `count` slices. count is at most REED_SOLOMON_SLICES. */
void reed_solomon_constants(uint16_t *constants, size_t count);

/*
 * Set factors[i] to constant^exponents[i] for each of the `count` exponents. Consecutive exponents
 * are fastest.
 */
void reed_solomon_factors(uint16_t constant, const uint16_t *exponents, size_t count,
			  uint16_t *factors);

/*
 * Fill a row-major matrix of count by count elements. Row r, column c is lost[c]^exponents[r],
 * where `lost` holds the constants of the lost slices.
 */
void reed_solomon_matrix(const uint16_t *lost, const uint16_t *exponents, size_t count,
			 uint16_t *matrix);

/*
 * Invert a matrix of count by count elements in place, and return count.
 *
 * If the matrix is singular, return the index of a row that depends linearly on the earlier rows.
 * The matrix has then been overwritten; rebuild it with another exponent for that row and try
 * again.
 */
size_t reed_solomon_invert(uint16_t *matrix, size_t count);

#endif
