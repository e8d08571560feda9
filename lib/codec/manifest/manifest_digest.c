/*
 * Parses and formats the textual forms of a digest, such as hexadecimal and base64.
 *
 * A string of hexadecimal digits can also be valid base64. To avoid misreading a digest, text that
 * consists entirely or almost entirely of hexadecimal digits is never decoded as base64.
 */
#include "codec/manifest/manifest_digest.h"

#include <ctype.h>
#include <string.h>

#include "codec/base64.h"
#include "codec/hex.h"

#include "base/banned.h"

enum {
	BASE64_BYTES_MAX = (LIMIT_DIGEST_BYTES + 2) / 3 * 4
};

static bool parse_hex(struct span text, struct manifest_entry *e)
{
	e->encoding = MANIFEST_HEX;
	e->digest_size = text.len / 2;
	return text.len > 0 && text.len <= 2 * LIMIT_DIGEST_BYTES &&
	       hex_decode(text, e->digest) == 0;
}

/*
 * Return whether unpadded text is a damaged hexadecimal digest or an ordinary word, rather than
 * base64. Only 48-byte digests need no padding, and the chance that 56 of their 64 characters are
 * hexadecimal digits is below 2^-58.
 */
static bool resembles_other_text(struct span text)
{
	size_t digits = 0;

	if (span_ends(text, SPAN_LITERAL("=")))
		return false;
	for (size_t i = 0; i < text.len; i++)
		digits += isxdigit((unsigned char)text.data[i]) != 0;
	return text.len != 64 || digits >= 56;
}

/*
 * Parse a digest in base64 into e. Accept only the canonical encoding, so that every character is
 * significant: encoding the bytes again must yield the same text.
 */
static bool parse_base64(struct span text, struct manifest_entry *e)
{
	uint8_t bytes[BASE64_BYTES_MAX];
	char reencoded[BASE64_BYTES_MAX];
	size_t size = 0;

	if (text.len == 0 || text.len > BASE64_BYTES_MAX)
		return false;
	if (base64_decode(text, bytes, &size, NULL) < 0 || size > LIMIT_DIGEST_BYTES)
		return false;
	if (base64_size(size) != text.len)
		return false; /* the decoder has skipped line breaks */
	base64_encode(span_of(bytes, size), reencoded);
	memcpy(e->digest, bytes, size);
	e->digest_size = size;
	e->encoding = MANIFEST_BASE64;
	return memcmp(reencoded, text.data, text.len) == 0;
}

/* Parse the two halves of "sha512-BASE64", and set e->algs to the algorithm that it names. */
static bool parse_integrity(struct span alg_name, struct span base64, struct manifest_entry *e)
{
	for (unsigned id = 0; id < DIGEST_COUNT; id++) {
		if ((MANIFEST_INTEGRITY_ALGS >> id & 1) == 0 ||
		    !span_equal(alg_name, span_str(digest_alg(id)->name)))
			continue;
		if (!parse_base64(base64, e) || e->digest_size != digest_alg(id)->size)
			return false;
		e->encoding = MANIFEST_INTEGRITY;
		e->algs = (uint32_t)1 << id;
		return true;
	}
	return false;
}

bool manifest_digest_parse(struct span text, struct manifest_entry *e)
{
	struct span before_dash, after_dash;

	e->part_count = 0;
	if (parse_hex(text, e))
		return true; /* the common case: no quotes and no dash */
	if (text.len > 2 && text.data[0] == '"' && text.data[text.len - 1] == '"')
		text = span_of(text.data + 1, text.len - 2);
	before_dash = span_of(text.data, span_find(text, '-'));
	after_dash = span_from(text, before_dash.len + 1);
	/* A dash is followed either by a number of parts, or by the digest in "sha512-BASE64". */
	if (before_dash.len < text.len && num_parse(after_dash, 1, UINT64_MAX, &e->part_count) < 0)
		return parse_integrity(before_dash, after_dash, e);
	/* A shorter "HEX-N" is more likely a file name, such as 20240101-1. */
	if (parse_hex(before_dash, e))
		return e->part_count == 0 || e->digest_size >= digest_alg(DIGEST_MD5)->size;
	return !resembles_other_text(before_dash) && parse_base64(before_dash, e);
}

struct span manifest_digest_format(const struct manifest_line *l,
				   char text[static MANIFEST_DIGEST_TEXT_BYTES])
{
	size_t size = 0;

	if (l->encoding == MANIFEST_INTEGRITY) { /* the prefix of "sha512-BASE64" */
		for (; l->tag[size] != '\0'; size++)
			text[size] = (char)tolower((unsigned char)l->tag[size]);
		text[size++] = '-';
	}
	if (l->encoding == MANIFEST_HEX) {
		hex_encode(l->digest, text);
		size = 2 * l->digest.len;
	} else {
		base64_encode(l->digest, text + size);
		size += base64_size(l->digest.len);
	}
	if (l->part_count > 0) { /* the suffix "-N" of a multipart digest */
		text[size++] = '-';
		size += num_put(l->part_count, text + size);
	}
	return span_of(text, size);
}
