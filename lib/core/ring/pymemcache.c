/*
 * Ranks the servers for a key as pymemcache's rendezvous hashing does.
 *
 * pymemcache hashes a Python string, taking the low byte of each code point. Names and keys are
 * therefore decoded from UTF-8 first. The hash state after "HOST:PORT-" is computed once per
 * server.
 */
#include "core/ring/pymemcache.h"

#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/buf.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/utf8.h"

#include "base/banned.h"

/* The state of an incremental 32-bit MurmurHash3 with seed 0. */
struct murmur {
	uint32_t hash, size;
	uint32_t tail; /* the last size % 4 bytes, little-endian */
};

struct server {
	char *name;
	struct murmur prefix;
	uint32_t node;
};

struct pymemcache {
	struct server *servers; /* by descending name, because the greatest name wins a tie */
	uint32_t count;
};

static uint32_t scramble(uint32_t word)
{
	word *= 0xcc9e2d51;
	return (word << 15 | word >> 17) * 0x1b873593;
}

/* Consume a character and return the low byte of its code point, or an invalid byte as it is. */
static uint32_t cut_character(struct span text, size_t *at)
{
	const unsigned char *bytes = (const unsigned char *)text.data + *at;
	size_t size = bytes[0] < 0x80 ? 1 : utf8_length(span_from(text, *at));

	*at += size > 0 ? size : 1;
	return size < 2 ? bytes[0] : (bytes[size - 2] & 3u) << 6 | (bytes[size - 1] & 0x3fu);
}

static struct murmur murmur_add(struct murmur m, struct span text)
{
	for (size_t at = 0; at < text.len;) {
		m.tail |= cut_character(text, &at) << 8 * (m.size % 4);
		if (++m.size % 4 != 0)
			continue;
		m.hash ^= scramble(m.tail);
		m.hash = (m.hash << 13 | m.hash >> 19) * 5 + 0xe6546b64;
		m.tail = 0;
	}
	return m;
}

static uint32_t murmur_finish(struct murmur m)
{
	uint32_t hash = m.hash ^ scramble(m.tail) ^ m.size;

	hash = (hash ^ hash >> 16) * 0x85ebca6b;
	hash = (hash ^ hash >> 13) * 0xc2b2ae35;
	return hash ^ hash >> 16;
}

/*
 * Return pymemcache's name for a server: the path of a Unix socket, or HOST:PORT without brackets.
 * The caller frees it.
 */
static char *server_name(struct span address)
{
	struct buf text = BUF_INIT(2 * LIMIT_NAME_BYTES);
	const size_t scheme_len = sizeof("unix:") - 1;
	char *name;

	if (span_starts(address, SPAN_LITERAL("unix:")))
		return mem_copy(address.data + scheme_len, address.len - scheme_len);
	if (span_starts(address, SPAN_LITERAL("/")))
		return mem_copy(address.data, address.len);
	for (size_t i = 0; i < address.len; i++)
		if (address.data[i] != '[' && address.data[i] != ']')
			buf_add_char(&text, address.data[i]);
	/* Add the default port if there is none, as in "host" or "[::1]". */
	if (span_find(address, ':') == address.len || span_ends(address, SPAN_LITERAL("]")))
		buf_add_str(&text, ":11211");
	name = mem_copy(buf_span(&text).data, text.size);
	buf_release(&text);
	return name;
}

static int compare_servers(const void *left, const void *right)
{
	const struct server *a = left, *b = right;
	int order = strcmp(b->name, a->name);

	return order != 0 ? order : (a->node > b->node) - (a->node < b->node);
}

struct pymemcache *pymemcache_new(const struct ring_spec *spec)
{
	struct pymemcache *p = mem_zalloc(1, sizeof(*p));

	p->servers = mem_zalloc(spec->node_count, sizeof(p->servers[0]));
	for (uint32_t i = 0; i < spec->node_count; i++) {
		struct server *s = &p->servers[p->count];

		if (spec->nodes[i].state != RING_STATE_UP)
			continue;
		s->name = server_name(span_str(spec->nodes[i].address));
		s->prefix = murmur_add(murmur_add(s->prefix, span_str(s->name)), SPAN_LITERAL("-"));
		s->node = i;
		p->count++;
	}
	qsort(p->servers, p->count, sizeof(p->servers[0]), compare_servers);
	return p;
}

void pymemcache_free(struct pymemcache *p)
{
	if (p == NULL)
		return;
	for (uint32_t i = 0; i < p->count; i++)
		mem_free(p->servers[i].name);
	mem_free(p->servers);
	mem_free(p);
}

uint32_t pymemcache_nodes(const struct pymemcache *p, struct span key, uint32_t count,
			  uint32_t *nodes)
{
	uint32_t scores[LIMIT_RING_REPLICAS] = { 0 }, found = 0;

	assert(count <= p->count);
	for (uint32_t i = 0; i < p->count; i++) {
		uint32_t score = murmur_finish(murmur_add(p->servers[i].prefix, key));
		uint32_t rank;

		if (found == count && score <= scores[count - 1])
			continue; /* enough other servers score at least as high */
		/* Insert the server by its score. If the list is full, the last one drops out. */
		if (found < count)
			found++;
		for (rank = found - 1; rank > 0 && scores[rank - 1] < score; rank--) {
			scores[rank] = scores[rank - 1];
			nodes[rank] = nodes[rank - 1];
		}
		scores[rank] = score;
		nodes[rank] = p->servers[i].node;
	}
	return scores[0];
}
