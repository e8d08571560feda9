/*
 * A CRC of any width in one loop: a register that is not reflected stands at the upper end of its
 * word, a reflected one at the lower end, so that widths below 8 need nothing special.
 */
#include "codec/checksum.h"

#include <string.h>
#include <strings.h>

#include "base/num.h"
#include "codec/checksum_table.h"
#include "codec/isal.h"

#include "base/banned.h"

enum {
	WORD_BITS = 128,
	ADLER_MODULUS = 65521,
	ISAL_FROM_BYTES = 64 << 10 /* in one piece: to load it takes as long as to sum them here */
};

static checksum_word reflect(checksum_word value, unsigned width)
{
	checksum_word result = 0;

	for (unsigned i = 0; i < width; i++)
		result |= (value >> i & 1) << (width - 1 - i);
	return result;
}

/* A name, with or without the "CRC-" that many of them begin with. */
static bool find_named(struct span name, struct checksum *out)
{
	for (const struct checksum *c = checksum_table; c->kind != CHECKSUM_NONE; c++) {
		const char *known = c->name;

		if ((strlen(known) == name.len && strncasecmp(known, name.data, name.len) == 0) ||
		    (c->kind == CHECKSUM_CRC && strlen(known + 4) == name.len &&
		     strncasecmp(known + 4, name.data, name.len) == 0)) {
			*out = *c;
			return true;
		}
	}
	return false;
}

/* A decimal number, or hexadecimal digits behind 0x, of at most 128 bits. */
static bool parse_word(struct span text, checksum_word *out)
{
	checksum_word value = 0;
	uint64_t small;

	if (!span_starts(text, SPAN_LITERAL("0x"))) {
		if (num_parse(text, 0, UINT64_MAX, &small) < 0)
			return false;
		*out = small;
		return true;
	}
	if (text.len < 3 || text.len > 2 + WORD_BITS / 4)
		return false;
	for (size_t i = 2; i < text.len; i++) {
		const char *digits = "0123456789abcdef0123456789ABCDEF";
		const char *digit = memchr(digits, text.data[i], 32);

		if (digit == NULL)
			return false;
		value = value << 4 | (unsigned)((digit - digits) % 16);
	}
	*out = value;
	return true;
}

static bool set_parameter(struct checksum *c, struct span text)
{
	size_t equals = span_find(text, '=');
	struct span name = span_of(text.data, equals), value = span_from(text, equals + 1);
	checksum_word number;

	if (span_equal(text, SPAN_LITERAL("refin")))
		return c->is_input_reflected = true;
	if (span_equal(text, SPAN_LITERAL("refout")))
		return c->is_output_reflected = true;
	if (!parse_word(value, &number))
		return false;
	if (span_equal(name, SPAN_LITERAL("width")) && number >= 1 && number <= WORD_BITS)
		c->width = (unsigned)number;
	else if (span_equal(name, SPAN_LITERAL("poly")))
		c->polynomial = number;
	else if (span_equal(name, SPAN_LITERAL("init")))
		c->initial = number;
	else if (span_equal(name, SPAN_LITERAL("xorout")))
		c->final_xor = number;
	else
		return false;
	return true;
}

static bool fits(checksum_word value, unsigned width)
{
	return width == WORD_BITS || value >> width == 0;
}

bool checksum_parse(struct span text, struct checksum *out, const char **why)
{
	bool has_prefix = text.len > 4 && strncasecmp(text.data, "crc:", 4) == 0;
	struct span rest = has_prefix ? span_from(text, 4) : text, part;
	struct checksum c = { .kind = CHECKSUM_CRC };

	if (find_named(rest, out))
		return true;
	*why = "not an algorithm that is known here";
	if (!has_prefix || span_find(rest, '=') == rest.len)
		return false;
	*why = "parameters are width=BITS,poly=0xHEX and, if needed, init=0xHEX,refin,refout,"
	       "xorout=0xHEX";
	if (text.len >= sizeof(c.name))
		return false;
	memcpy(c.name, text.data, text.len);
	while (span_cut(&rest, ',', &part))
		if (!set_parameter(&c, part))
			return false;
	if (c.width == 0 || c.polynomial == 0)
		return false;
	*why = "a parameter has more bits than width";
	if (!fits(c.polynomial, c.width) || !fits(c.initial, c.width) ||
	    !fits(c.final_xor, c.width))
		return false;
	*out = c;
	return true;
}

size_t checksum_size(const struct checksum *c)
{
	return (c->width + 7) / 8;
}

static void begin_crc(struct checksum_run *run, const struct checksum *c)
{
	unsigned above = WORD_BITS - c->width;
	checksum_word polynomial =
		c->is_input_reflected ? reflect(c->polynomial, c->width) : c->polynomial << above;

	run->value = c->is_input_reflected ? reflect(c->initial, c->width) : c->initial << above;
	for (unsigned byte = 0; byte < 256; byte++) {
		checksum_word value = c->is_input_reflected
					      ? (checksum_word)byte
					      : (checksum_word)byte << (WORD_BITS - 8);

		for (unsigned bit = 0; bit < 8; bit++) {
			if (c->is_input_reflected)
				value = value >> 1 ^ ((value & 1) != 0 ? polynomial : 0);
			else
				value = value << 1 ^
					(value >> (WORD_BITS - 1) != 0 ? polynomial : 0);
		}
		run->table[byte] = value;
	}
}

void checksum_begin(struct checksum_run *run, const struct checksum *c)
{
	run->checksum = c;
	run->value = 0;
	run->low = c->kind == CHECKSUM_ADLER ? 1 : 0;
	run->high = run->position = run->word = 0;
	if (c->kind == CHECKSUM_CRC || c->kind == CHECKSUM_CKSUM)
		begin_crc(run, c);
}

/* ISA-L knows three polynomials of 64 bits. Its sums are inverted before and after. */
typedef uint64_t crc64_fn(uint64_t sum, const unsigned char *bytes, uint64_t size);

static crc64_fn *find_crc64(const struct checksum *c)
{
	const struct isal *isal = c->width == 64 ? isal_load() : NULL;

	if (isal == NULL)
		return NULL;
	switch ((uint64_t)c->polynomial) {
	case 0x42f0e1eba9ea3693:
		return c->is_input_reflected ? isal->crc64_ecma_refl : isal->crc64_ecma_norm;
	case 0x1b:
		return c->is_input_reflected ? isal->crc64_iso_refl : isal->crc64_iso_norm;
	case 0xad93d23594c935a9:
		return c->is_input_reflected ? isal->crc64_jones_refl : isal->crc64_jones_norm;
	default:
		return NULL;
	}
}

/* And that of cksum and bzip2. */
static const struct isal *find_crc32(const struct checksum *c)
{
	return c->width == 32 && c->polynomial == 0x04c11db7 ? isal_load() : NULL;
}

static void add_crc(struct checksum_run *run, struct span bytes)
{
	crc64_fn *crc64 = bytes.len >= ISAL_FROM_BYTES ? find_crc64(run->checksum) : NULL;
	const struct isal *isal = bytes.len >= ISAL_FROM_BYTES ? find_crc32(run->checksum) : NULL;
	checksum_word value = run->value;

	if (crc64 != NULL) {
		unsigned below = run->checksum->is_input_reflected ? 0 : WORD_BITS - 64;
		uint64_t sum = ~(uint64_t)(value >> below);

		value = (checksum_word)~crc64(sum, (const uint8_t *)bytes.data, bytes.len) << below;
	} else if (isal != NULL) {
		unsigned below = run->checksum->is_input_reflected ? 0 : WORD_BITS - 32;
		uint32_t sum = (below == 0 ? isal->crc32_gzip_refl : isal->crc32_ieee)(
			~(uint32_t)(value >> below), (const uint8_t *)bytes.data, bytes.len);

		value = (checksum_word)~sum << below;
	} else if (run->checksum->is_input_reflected) {
		for (size_t i = 0; i < bytes.len; i++)
			value = value >> 8 ^ run->table[(uint8_t)value ^ (uint8_t)bytes.data[i]];
	} else {
		for (size_t i = 0; i < bytes.len; i++)
			value = value << 8 ^ run->table[(uint8_t)(value >> (WORD_BITS - 8)) ^
							(uint8_t)bytes.data[i]];
	}
	run->value = value;
}

/* Two sums, the second one of the values of the first. */
static void add_to_both(struct checksum_run *run, uint64_t word, uint64_t modulus)
{
	run->low = (run->low + word) % modulus;
	run->high = (run->high + run->low) % modulus;
}

static void add_fletcher(struct checksum_run *run, uint8_t byte)
{
	unsigned half = run->checksum->width / 2, bits = (unsigned)(run->position * 8 % half);

	run->word |= (uint64_t)byte << bits;
	if (bits + 8 == half) {
		add_to_both(run, run->word, ((uint64_t)1 << half) - 1);
		run->word = 0;
	}
}

static void add_byte(struct checksum_run *run, uint8_t byte)
{
	switch (run->checksum->kind) {
	case CHECKSUM_PARITY_EVEN:
	case CHECKSUM_PARITY_ODD:
	case CHECKSUM_XOR:
		run->low ^= byte;
		break;
	case CHECKSUM_LRC:
		run->low += byte;
		break;
	case CHECKSUM_INTERNET:
		run->low += run->position % 2 == 0 ? (uint64_t)byte << 8 : byte;
		run->low = (run->low & 0xffff) + (run->low >> 16);
		break;
	case CHECKSUM_FLETCHER:
		add_fletcher(run, byte);
		break;
	case CHECKSUM_ADLER:
		add_to_both(run, byte, ADLER_MODULUS);
		break;
	case CHECKSUM_CRC:
	case CHECKSUM_CKSUM:
	case CHECKSUM_NONE:
		break;
	}
	run->position++;
}

void checksum_add(struct checksum_run *run, struct span bytes)
{
	if (run->checksum->kind == CHECKSUM_CRC || run->checksum->kind == CHECKSUM_CKSUM) {
		add_crc(run, bytes);
		run->position += bytes.len;
		return;
	}
	for (size_t i = 0; i < bytes.len; i++)
		add_byte(run, (uint8_t)bytes.data[i]);
}

static checksum_word value_of_crc(const struct checksum_run *run)
{
	const struct checksum *c = run->checksum;
	checksum_word value =
		c->is_input_reflected ? run->value : run->value >> (WORD_BITS - c->width);

	if (c->is_input_reflected != c->is_output_reflected)
		value = reflect(value, c->width);
	return value ^ c->final_xor;
}

/* The number of bytes follows them, the lowest octet first, and no more octets than it has. */
static checksum_word value_of_cksum(struct checksum_run *run)
{
	for (uint64_t left = run->position; left > 0; left >>= 8) {
		char octet = (char)(left & 0xff);

		add_crc(run, span_of(&octet, 1));
	}
	return value_of_crc(run);
}

static checksum_word value_of(struct checksum_run *run)
{
	unsigned half = run->checksum->width / 2;

	switch (run->checksum->kind) {
	case CHECKSUM_CRC:
		return value_of_crc(run);
	case CHECKSUM_CKSUM:
		return value_of_cksum(run);
	case CHECKSUM_PARITY_EVEN:
		return (unsigned)__builtin_parityll(run->low);
	case CHECKSUM_PARITY_ODD:
		return 1 - (unsigned)__builtin_parityll(run->low);
	case CHECKSUM_XOR:
		return run->low;
	case CHECKSUM_LRC:
		return (uint8_t)(0 - run->low);
	case CHECKSUM_INTERNET:
		return (uint16_t)~run->low;
	case CHECKSUM_FLETCHER:
		if (run->position * 8 % half != 0)
			add_to_both(run, run->word, ((uint64_t)1 << half) - 1);
		return run->high << half | run->low;
	case CHECKSUM_ADLER:
		return run->high << half | run->low;
	case CHECKSUM_NONE:
		break;
	}
	return 0;
}

void checksum_end(struct checksum_run *run, uint8_t result[static CHECKSUM_BYTES])
{
	size_t size = checksum_size(run->checksum);
	checksum_word value = value_of(run);

	for (size_t i = 0; i < size; i++)
		result[i] = (uint8_t)(value >> (8 * (size - 1 - i)));
}
