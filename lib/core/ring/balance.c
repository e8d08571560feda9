/*
 * Parses and applies haproxy's "balance source" and "balance uri", which select the bytes of a
 * client address or URI that haproxy hashes to choose a server.
 */
#include "core/ring/balance.h"

#include <arpa/inet.h>
#include <string.h>

#include "base/assert.h"
#include "base/num.h"

#include "base/banned.h"

static bool parse_limit(struct span *text, uint32_t *out)
{
	struct span word;
	uint64_t number;

	if (!span_word(text, &word) || num_parse(word, 1, INT32_MAX, &number) < 0)
		return false;
	*out = (uint32_t)number;
	return true;
}

bool balance_parse(struct span text, struct balance *out)
{
	struct balance b = { .method = BALANCE_URI };
	struct span word;
	bool is_valid = true;

	if (span_equal(span_trim(text), SPAN_LITERAL("source"))) {
		*out = (struct balance){ .method = BALANCE_SOURCE };
		return true;
	}
	if (!span_word(&text, &word) || !span_equal(word, SPAN_LITERAL("uri")))
		return false;
	while (is_valid && span_word(&text, &word)) {
		if (span_equal(word, SPAN_LITERAL("whole")))
			b.is_whole = true;
		else if (span_equal(word, SPAN_LITERAL("path-only")))
			b.is_path_only = true;
		else if (span_equal(word, SPAN_LITERAL("len")))
			is_valid = parse_limit(&text, &b.len);
		else if (span_equal(word, SPAN_LITERAL("depth")))
			is_valid = parse_limit(&text, &b.depth);
		else
			is_valid = false;
	}
	if (is_valid)
		*out = b;
	return is_valid;
}

void balance_format(const struct balance *b, struct buf *out)
{
	assert(b->method != BALANCE_KEY);
	buf_add_str(out, b->method == BALANCE_SOURCE ? "source" : "uri");
	if (b->is_whole)
		buf_add_str(out, " whole");
	if (b->is_path_only)
		buf_add_str(out, " path-only");
	if (b->len > 0)
		buf_addf(out, " len %u", b->len);
	if (b->depth > 0)
		buf_addf(out, " depth %u", b->depth);
}

bool balance_equal(const struct balance *a, const struct balance *b)
{
	return a->method == b->method && a->is_whole == b->is_whole &&
	       a->is_path_only == b->is_path_only && a->len == b->len && a->depth == b->depth;
}

/* Return the URI from the first slash after its authority, or an empty span if there is none. */
static struct span without_authority(struct span uri)
{
	size_t colon = span_find(uri, ':');

	if (span_starts(uri, SPAN_LITERAL("/")))
		return uri;
	if (!span_starts(span_from(uri, colon), SPAN_LITERAL("://")))
		return span_of(uri.data, 0);
	uri = span_from(uri, colon + 3);
	return span_from(uri, span_find(uri, '/'));
}

struct span balance_uri_part(const struct balance *b, struct span uri)
{
	uint32_t slashes = 0;

	if (b->is_path_only)
		uri = without_authority(uri);
	if (b->len > 0 && uri.len > b->len)
		uri.len = b->len;
	if (!b->is_whole)
		uri.len = span_find(uri, '?');
	/* "depth N" keeps N path components, so cut the URI before slash number N + 1. */
	for (size_t i = 0; b->depth > 0 && i < uri.len; i++)
		if (uri.data[i] == '/' && ++slashes > b->depth)
			return span_of(uri.data, i);
	return uri;
}

size_t balance_parse_address(struct span address, uint8_t bytes[static 16])
{
	char text[INET6_ADDRSTRLEN];
	bool is_ipv6 = span_find(address, ':') < address.len;

	if (address.len == 0 || address.len >= sizeof(text) ||
	    span_find(address, '\0') < address.len)
		return 0;
	memcpy(text, address.data, address.len);
	text[address.len] = '\0';
	if (inet_pton(is_ipv6 ? AF_INET6 : AF_INET, text, bytes) != 1)
		return 0;
	return is_ipv6 ? 16 : 4;
}

bool balance_source_hash(struct span address, uint32_t *hash_out)
{
	uint8_t bytes[16] = { 0 };
	uint32_t hash = 0;

	if (balance_parse_address(address, bytes) == 0)
		return false;
	for (unsigned i = 0; i < sizeof(bytes); i++)
		hash ^= (uint32_t)bytes[i] << (24 - 8 * (i % 4));
	*hash_out = hash;
	return true;
}
