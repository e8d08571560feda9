/*
 * Converts between bytes and hexadecimal digits, independently of the locale.
 */
#include "codec/hex.h"

#include <errno.h>

#include "base/banned.h"

void hex_encode(struct span bytes, char *digits)
{
	static const char table[] = "0123456789abcdef";

	for (size_t i = 0; i < bytes.len; i++) {
		uint8_t byte = (uint8_t)bytes.data[i];

		digits[2 * i] = table[byte >> 4];
		digits[2 * i + 1] = table[byte & 15];
	}
}

/* Use a table, because branches on the random digits of a checksum cannot be predicted. */
static int digit_value(char c)
{
	static const uint8_t values_plus_one[256] = {
		['0'] = 1,  ['1'] = 2,  ['2'] = 3,  ['3'] = 4,  ['4'] = 5,  ['5'] = 6,
		['6'] = 7,  ['7'] = 8,  ['8'] = 9,  ['9'] = 10, ['a'] = 11, ['b'] = 12,
		['c'] = 13, ['d'] = 14, ['e'] = 15, ['f'] = 16, ['A'] = 11, ['B'] = 12,
		['C'] = 13, ['D'] = 14, ['E'] = 15, ['F'] = 16,
	};

	return values_plus_one[(uint8_t)c] - 1;
}

int hex_decode(struct span digits, void *bytes)
{
	uint8_t *to = bytes;

	if (digits.len % 2 != 0)
		return -EINVAL;
	for (size_t i = 0; i < digits.len; i += 2) {
		int high = digit_value(digits.data[i]);
		int low = digit_value(digits.data[i + 1]);

		if (high < 0 || low < 0)
			return -EINVAL;
		to[i / 2] = (uint8_t)(high << 4 | low);
	}
	return 0;
}

int hex_number(struct span digits, uint64_t *out)
{
	uint64_t number = 0;

	if (digits.len == 0 || digits.len > 16)
		return -EINVAL;
	for (size_t i = 0; i < digits.len; i++) {
		int value = digit_value(digits.data[i]);

		if (value < 0)
			return -EINVAL;
		number = number << 4 | (uint64_t)value;
	}
	*out = number;
	return 0;
}
