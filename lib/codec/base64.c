/*
 * Encodes and decodes base64.
 *
 * A fast loop decodes complete groups of four characters. A slower loop handles the rest, starting
 * at the first padding, line break or invalid character. The offset that is reported for invalid
 * input is the same as in Go's decoder, because clients of the etcd API see it in error messages.
 */
#include "codec/base64.h"

#include <endian.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "base/banned.h"

static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/* The value of each digit plus 1, or 0 for any other byte. */
static const uint8_t values_plus_1[256] = {
	['A'] = 1,  ['B'] = 2,  ['C'] = 3,  ['D'] = 4,  ['E'] = 5,  ['F'] = 6,  ['G'] = 7,
	['H'] = 8,  ['I'] = 9,  ['J'] = 10, ['K'] = 11, ['L'] = 12, ['M'] = 13, ['N'] = 14,
	['O'] = 15, ['P'] = 16, ['Q'] = 17, ['R'] = 18, ['S'] = 19, ['T'] = 20, ['U'] = 21,
	['V'] = 22, ['W'] = 23, ['X'] = 24, ['Y'] = 25, ['Z'] = 26, ['a'] = 27, ['b'] = 28,
	['c'] = 29, ['d'] = 30, ['e'] = 31, ['f'] = 32, ['g'] = 33, ['h'] = 34, ['i'] = 35,
	['j'] = 36, ['k'] = 37, ['l'] = 38, ['m'] = 39, ['n'] = 40, ['o'] = 41, ['p'] = 42,
	['q'] = 43, ['r'] = 44, ['s'] = 45, ['t'] = 46, ['u'] = 47, ['v'] = 48, ['w'] = 49,
	['x'] = 50, ['y'] = 51, ['z'] = 52, ['0'] = 53, ['1'] = 54, ['2'] = 55, ['3'] = 56,
	['4'] = 57, ['5'] = 58, ['6'] = 59, ['7'] = 60, ['8'] = 61, ['9'] = 62, ['+'] = 63,
	['/'] = 64,
};

void base64_encode(struct span bytes, char *text)
{
	const uint8_t *from = (const uint8_t *)bytes.data;
	size_t left = bytes.len;

	/* Fast path: load eight bytes, and encode the top six as eight digits of six bits each. */
	for (; left >= 8; left -= 6, from += 6) {
		uint64_t group;

		memcpy(&group, from, sizeof(group));
		group = be64toh(group);
#pragma GCC unroll 8
		for (int shift = 58; shift >= 16; shift -= 6)
			*text++ = digits[group >> shift & 63];
	}
	/* Encode the remaining complete groups, three bytes as four digits. */
	for (; left >= 3; left -= 3, from += 3) {
		uint32_t group = (uint32_t)from[0] << 16 | (uint32_t)from[1] << 8 | from[2];

		*text++ = digits[group >> 18];
		*text++ = digits[group >> 12 & 63];
		*text++ = digits[group >> 6 & 63];
		*text++ = digits[group & 63];
	}
	/* One last byte becomes "xx==", and two become "xxx=". */
	if (left > 0) {
		uint32_t group = (uint32_t)from[0] << 16 | (left > 1 ? (uint32_t)from[1] << 8 : 0);

		*text++ = digits[group >> 18];
		*text++ = digits[group >> 12 & 63];
		*text++ = left > 1 ? digits[group >> 6 & 63] : '=';
		*text = '=';
	}
}

static size_t skip_line_ends(struct span text, size_t at)
{
	while (at < text.len && (text.data[at] == '\n' || text.data[at] == '\r'))
		at++;
	return at;
}

/*
 * Check the non-digit at text[at], which follows digit_count digits of a group of four. Return 0 if
 * it starts valid padding that ends the text: "==" after two digits, or "=" after three. Otherwise
 * return -EINVAL, with the offset of the error in *bad_out.
 */
static int check_padding(struct span text, size_t at, size_t digit_count, size_t *bad_out)
{
	size_t next = skip_line_ends(text, at + 1);

	*bad_out = at;
	if (text.data[at] != '=' || digit_count < 2)
		return -EINVAL;
	if (digit_count == 2) {
		if (next == text.len) {
			*bad_out = text.len; /* the second '=' is missing */
			return -EINVAL;
		}
		if (text.data[next] != '=')
			return -EINVAL;
		next = skip_line_ends(text, next + 1);
	}
	*bad_out = next; /* nothing may follow the padding */
	return next == text.len ? 0 : -EINVAL;
}

/* Decode from offset `at` one character at a time. Return the number of bytes, or -EINVAL. */
static int64_t decode_rest(struct span text, size_t at, uint8_t *to, size_t *bad_out)
{
	const uint8_t *start = to;
	uint32_t group = 0;
	size_t digit_count = 0; /* in the current group of four */

	for (at = skip_line_ends(text, at); at < text.len; at = skip_line_ends(text, at + 1)) {
		uint8_t value = values_plus_1[(uint8_t)text.data[at]];

		if (value == 0) { /* not a digit, so it must be the final padding */
			if (check_padding(text, at, digit_count, bad_out) < 0)
				return -EINVAL;
			/*
			 * Two digits hold a byte and 4 spare bits; three hold two bytes and 2 spare
			 * bits.
			 */
			*to++ = (uint8_t)(digit_count == 2 ? group >> 4 : group >> 10);
			if (digit_count == 3)
				*to++ = (uint8_t)(group >> 2);
			return to - start;
		}
		group = group << 6 | (uint32_t)(value - 1);
		digit_count++;
		if (digit_count < 4)
			continue;
		*to++ = (uint8_t)(group >> 16);
		*to++ = (uint8_t)(group >> 8);
		*to++ = (uint8_t)group;
		group = 0;
		digit_count = 0;
	}
	/* There was no padding, so the last group must be complete. */
	*bad_out = text.len - digit_count;
	return digit_count == 0 ? to - start : -EINVAL;
}

int base64_decode(struct span text, void *bytes, size_t *size_out, size_t *bad_out)
{
	const uint8_t *from = (const uint8_t *)text.data;
	uint8_t *to = bytes;
	size_t at = 0, bad = 0;
	int64_t rest_size;

	/* The table holds each digit's value plus 1, and 0 for any other character. */
	for (; text.len - at >= 4; at += 4) {
		uint32_t a = values_plus_1[from[at]], b = values_plus_1[from[at + 1]];
		uint32_t c = values_plus_1[from[at + 2]], d = values_plus_1[from[at + 3]];
		uint32_t group;

		if (a == 0 || b == 0 || c == 0 || d == 0)
			break; /* padding, a line break or an invalid character */
		group = (a - 1) << 18 | (b - 1) << 12 | (c - 1) << 6 | (d - 1);
		*to++ = (uint8_t)(group >> 16);
		*to++ = (uint8_t)(group >> 8);
		*to++ = (uint8_t)group;
	}
	rest_size = decode_rest(text, at, to, &bad);
	if (rest_size < 0) {
		if (bad_out != NULL)
			*bad_out = bad;
		return -EINVAL;
	}
	*size_out = (size_t)(to - (uint8_t *)bytes) + (size_t)rest_size;
	return 0;
}
