/*
 * Computes the checksums that devices and protocols use, and parses the name or CRC parameters by
 * which a user selects one.
 *
 * Simple sums, such as XOR, Fletcher and Adler, are computed here. For a CRC, codec/crc/crc_any
 * processes the data, and this file applies the initial value, output reflection and final XOR.
 */
#include "codec/crc/checksum.h"

#include <endian.h>
#include <string.h>
#include <strings.h>

#include "base/num.h"
#include "codec/accel/inline.h"
#include "codec/crc/checksum_table.h"

#include "base/banned.h"

enum {
	ADLER_MODULUS = 65521,
	STRETCH_BYTES = 64 << 10 /* sums of this many bytes cannot overflow 64 bits */
};

/* Look up a catalog name, with or without its "CRC-" prefix. */
static bool find_named(struct span name, struct checksum *out)
{
	for (const struct checksum *c = checksum_table; c->kind != CHECKSUM_NONE; c++) {
		struct span known = span_str(c->name);

		if (span_case_equal(name, known) ||
		    (c->kind == CHECKSUM_CRC && span_case_equal(name, span_from(known, 4)))) {
			*out = *c;
			return true;
		}
	}
	return false;
}

/* Parse a decimal number of up to 64 bits, or "0x" and a hexadecimal number of up to 128 bits. */
static bool parse_word(struct span text, crc_word *out)
{
	crc_word value = 0;
	uint64_t decimal;

	if (!span_starts(text, SPAN_LITERAL("0x"))) {
		if (num_parse(text, 0, UINT64_MAX, &decimal) < 0)
			return false;
		*out = decimal;
		return true;
	}
	if (text.len < 3 || text.len > 2 + CRC_WORD_BITS / 4) /* "0x", and four bits per digit */
		return false;
	for (size_t i = 2; i < text.len; i++) {
		/* Both cases are listed, so a digit's value is its index modulo 16. */
		const char *digits = "0123456789abcdef0123456789ABCDEF";
		const char *digit = memchr(digits, text.data[i], 32);

		if (digit == NULL)
			return false;
		value = value << 4 | (unsigned)((digit - digits) % 16);
	}
	*out = value;
	return true;
}

/* Apply one CRC parameter, such as "refin" or "width=16". Return false if it is invalid. */
static bool set_parameter(struct checksum *c, struct span text)
{
	size_t equals = span_find(text, '=');
	struct span name = span_of(text.data, equals), value = span_from(text, equals + 1);
	crc_word number;

	if (span_equal(text, SPAN_LITERAL("refin"))) {
		c->is_input_reflected = true;
		return true;
	}
	if (span_equal(text, SPAN_LITERAL("refout"))) {
		c->is_output_reflected = true;
		return true;
	}
	if (!parse_word(value, &number))
		return false;
	if (span_equal(name, SPAN_LITERAL("width")) && number >= 1 && number <= CRC_WORD_BITS)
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

static bool fits(crc_word value, unsigned width)
{
	return width == CRC_WORD_BITS || value >> width == 0;
}

bool checksum_parse(struct span text, struct checksum *out, const char **why)
{
	bool has_prefix = text.len > 4 && strncasecmp(text.data, "crc:", 4) == 0;
	struct span rest = has_prefix ? span_from(text, 4) : text, part;
	struct checksum c = { .kind = CHECKSUM_CRC };

	if (find_named(rest, out))
		return true;
	/* Each *why describes a failure of the checks that follow it. */
	*why = "unknown algorithm";
	if (!has_prefix || span_find(rest, '=') == rest.len)
		return false; /* not a list of parameters */
	*why = "parameters are width=BITS,poly=0xHEX and, if needed, init=0xHEX,refin,refout,"
	       "xorout=0xHEX";
	if (text.len >= sizeof(c.name))
		return false;
	memcpy(c.name, text.data, text.len);
	while (span_cut(&rest, ',', &part))
		if (!set_parameter(&c, part))
			return false;
	if (c.width == 0 || c.polynomial == 0)
		return false; /* both are required */
	*why = "a parameter does not fit in the specified width";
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

static bool is_crc(const struct checksum *c)
{
	return c->kind == CHECKSUM_CRC || c->kind == CHECKSUM_CKSUM;
}

void checksum_begin(struct checksum_run *run, const struct checksum *c)
{
	run->checksum = c;
	run->low = c->kind == CHECKSUM_ADLER ? 1 : 0;
	run->high = run->position = run->word = 0;
	if (!is_crc(c))
		return;
	crc_any_prepare(&run->crc, c->width, c->polynomial, c->is_input_reflected);
	run->reg = crc_any_register(&run->crc, c->initial);
	run->part_size = 0;
	run->factor = 1;
}

/* --- Fletcher and Adler: a running sum, and the sum of its successive values. */

static unsigned word_bytes(const struct checksum *c)
{
	return c->kind == CHECKSUM_ADLER ? 1 : c->width / 16;
}

static uint64_t modulus(const struct checksum *c)
{
	return c->kind == CHECKSUM_ADLER ? ADLER_MODULUS : ((uint64_t)1 << c->width / 2) - 1;
}

/* Add the pending word, padded with zeros if it is incomplete. */
static void end_word(struct checksum_run *run)
{
	run->low += run->word;
	run->high += run->low;
	run->word = 0;
}

/* Add one byte of a word that spans two pieces of input. */
static void add_to_word(struct checksum_run *run, uint64_t position, char byte, unsigned size)
{
	run->word |= (uint64_t)(uint8_t)byte << 8 * (position % size);
	if ((position + 1) % size == 0)
		end_word(run);
}

/*
 * Add bytes to the two sums of a Fletcher or Adler checksum: low is the sum of the little-endian
 * words of `size` bytes, and high is the sum of the successive values of low. This is inlined so
 * that each word size gets a specialized loop.
 */
INLINE void add_to_both_sums(struct checksum_run *run, struct span bytes, unsigned size)
{
	uint64_t low, high;
	size_t at = 0;

	/* Complete a word that began in the previous piece of input. */
	for (; at < bytes.len && (run->position + at) % size != 0; at++)
		add_to_word(run, run->position + at, bytes.data[at], size);
#pragma GCC unroll 4
	for (low = run->low, high = run->high; at + size <= bytes.len; at += size) {
		uint32_t word = 0;

		memcpy(&word, bytes.data + at, size);
		low += le32toh(word);
		high += low;
	}
	run->low = low % modulus(run->checksum);
	run->high = high % modulus(run->checksum);
	/* Begin a word that the next piece will complete. */
	for (; at < bytes.len; at++)
		add_to_word(run, run->position + at, bytes.data[at], size);
}

/* --- Single sums. */

/* Return the XOR of all bytes. Combine eight bytes at a time, and then fold them into one. */
static uint64_t xor_all(struct span bytes)
{
	uint64_t sum = 0, word;
	size_t at = 0;

	for (; at + sizeof(word) <= bytes.len; at += sizeof(word)) {
		memcpy(&word, bytes.data + at, sizeof(word));
		sum ^= word;
	}
	for (; at < bytes.len; at++)
		sum ^= (uint8_t)bytes.data[at];
	for (unsigned bits = 32; bits >= 8; bits /= 2)
		sum ^= sum >> bits;
	return sum & 0xff;
}

/* Sum the bytes, multiplying those at even positions in the input by even_weight. */
static uint64_t sum_all(struct span bytes, uint64_t position, unsigned even_weight)
{
	uint64_t first = 0, second = 0;

#pragma GCC unroll 4
	for (size_t at = 0; at + 1 < bytes.len; at += 2) {
		first += (uint8_t)bytes.data[at];
		second += (uint8_t)bytes.data[at + 1];
	}
	if (bytes.len % 2 != 0)
		first += (uint8_t)bytes.data[bytes.len - 1];
	return position % 2 == 0 ? even_weight * first + second : first + even_weight * second;
}

/*
 * Add up to STRETCH_BYTES of input to the running state: run->reg for a CRC, and run->low for a
 * simple sum.
 */
static void add_stretch(struct checksum_run *run, struct span bytes)
{
	switch (run->checksum->kind) {
	case CHECKSUM_PARITY_EVEN:
	case CHECKSUM_PARITY_ODD:
	case CHECKSUM_XOR:
		run->low ^= xor_all(bytes);
		break;
	case CHECKSUM_LRC: /* the plain sum of the bytes */
		run->low += sum_all(bytes, run->position, /* even_weight */ 1);
		break;
	case CHECKSUM_INTERNET: /* the sum of big-endian 16-bit words, with carries added back */
		run->low += sum_all(bytes, run->position, /* even_weight */ 256);
		while (run->low > 0xffff)
			run->low = (run->low & 0xffff) + (run->low >> 16);
		break;
	case CHECKSUM_FLETCHER:
	case CHECKSUM_ADLER:
		/* Pass the word size as a constant, so that each call gets a specialized loop. */
		if (word_bytes(run->checksum) == 1)
			add_to_both_sums(run, bytes, 1);
		else if (word_bytes(run->checksum) == 2)
			add_to_both_sums(run, bytes, 2);
		else
			add_to_both_sums(run, bytes, 4);
		break;
	case CHECKSUM_CRC:
	case CHECKSUM_CKSUM:
		run->reg = crc_any_add(&run->crc, run->reg, bytes);
		break;
	case CHECKSUM_NONE:
		break;
	}
	run->position += bytes.len;
}

void checksum_add(struct checksum_run *run, struct span bytes)
{
	for (; bytes.len > STRETCH_BYTES; bytes = span_from(bytes, STRETCH_BYTES))
		add_stretch(run, span_of(bytes.data, STRETCH_BYTES));
	add_stretch(run, bytes);
}

bool checksum_has_parts(const struct checksum_run *run)
{
	return is_crc(run->checksum);
}

crc_word checksum_of_part(const struct checksum_run *run, struct span bytes)
{
	return crc_any_add(&run->crc, 0, bytes);
}

void checksum_add_part(struct checksum_run *run, crc_word part, uint64_t size)
{
	if (size != run->part_size)
		run->factor = crc_any_factor(&run->crc, size);
	run->part_size = size;
	run->reg = crc_any_join(&run->crc, run->reg, part, run->factor);
	run->position += size;
}

/* --- Results. */

static crc_word value_of_crc(const struct checksum_run *run)
{
	const struct checksum *c = run->checksum;
	crc_word value = crc_any_number(&run->crc, run->reg);

	return (c->is_output_reflected ? crc_any_reflect(value, c->width) : value) ^ c->final_xor;
}

/* Append the input length in as few octets as possible, least significant first, and finish. */
static crc_word value_of_cksum(struct checksum_run *run)
{
	for (uint64_t left = run->position; left > 0; left >>= 8) {
		char octet = (char)(left & 0xff);

		run->reg = crc_any_add(&run->crc, run->reg, span_of(&octet, 1));
	}
	return value_of_crc(run);
}

static crc_word value_of_both_sums(struct checksum_run *run)
{
	const struct checksum *c = run->checksum;

	if (run->position % word_bytes(c) != 0)
		end_word(run);
	return run->high % modulus(c) << c->width / 2 | run->low % modulus(c);
}

/*
 * Compute the final checksum from the running state. For the parities, run->low is the XOR of all
 * bytes; for LRC and the Internet checksum, it is their sum.
 */
static crc_word value_of(struct checksum_run *run)
{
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
		return (uint8_t)(0 - run->low); /* two's complement */
	case CHECKSUM_INTERNET:
		return (uint16_t)~run->low; /* ones' complement */
	case CHECKSUM_FLETCHER:
	case CHECKSUM_ADLER:
		return value_of_both_sums(run);
	case CHECKSUM_NONE:
		break;
	}
	return 0;
}

void checksum_end(struct checksum_run *run, uint8_t result[static CHECKSUM_BYTES])
{
	size_t size = checksum_size(run->checksum);
	crc_word value = value_of(run);

	for (size_t i = 0; i < size; i++)
		result[i] = (uint8_t)(value >> (8 * (size - 1 - i)));
}
