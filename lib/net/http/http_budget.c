/*
 * Counts an HTTP server's connections and buffered bytes for each client address, so that the
 * server can limit the share of one client.
 *
 * The counters are kept in a chained hash table. Its key is the client's IPv4 address or IPv6 /64
 * prefix (address_network).
 */
#include "net/http/http_budget.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/hash/xxh.h"
#include "net/limit.h"

#include "base/banned.h"

static const uint64_t bytes_max[HTTP_HELD_KINDS] = {
	[HTTP_REQUESTS] = LIMIT_HTTP_REQUESTS_BYTES, [HTTP_ANSWERS] = LIMIT_HTTP_ANSWERS_BYTES
};

static struct http_source **find(struct http_budget *b, uint64_t network)
{
	uint64_t hash = xxh3(span_of(&network, sizeof(network)), 0);
	struct http_source **at = &b->chains[hash % HTTP_SOURCE_CHAINS];

	while (*at != NULL && (*at)->network != network)
		at = &(*at)->next;
	return at;
}

struct http_source *http_budget_enter(struct http_budget *b, const struct address *from)
{
	struct http_source **at;

	if (address_is_loopback(from))
		return NULL;
	at = find(b, address_network(from));
	if (*at == NULL) {
		*at = mem_zalloc(1, sizeof(**at));
		(*at)->network = address_network(from);
	}
	(*at)->connections++;
	return *at;
}

void http_budget_leave(struct http_budget *b, struct http_source *source)
{
	struct http_source **at;

	if (source == NULL || --source->connections > 0)
		return;
	at = find(b, source->network);
	assert(*at == source);
	*at = source->next;
	mem_free(source);
}

void http_budget_hold(struct http_budget *b, struct http_source *source, enum http_held kind,
		      uint64_t *bytes, uint64_t bytes_now)
{
	b->bytes[kind] += bytes_now - *bytes; /* unsigned wraparound handles a decrease */
	if (source != NULL)
		source->bytes[kind] += bytes_now - *bytes;
	*bytes = bytes_now;
}

bool http_budget_is_over(const struct http_budget *b, enum http_held kind)
{
	return b->bytes[kind] > bytes_max[kind];
}

uint64_t http_budget_room(const struct http_budget *b, const struct http_source *source,
			  enum http_held kind)
{
	uint64_t room = bytes_max[kind] - num_min(b->bytes[kind], bytes_max[kind]);
	uint64_t share = bytes_max[kind] / 2;

	return source == NULL ? room : num_min(room, share - num_min(source->bytes[kind], share));
}

bool http_source_is_over(const struct http_source *source, enum http_held kind)
{
	return source != NULL && source->bytes[kind] > bytes_max[kind] / 2;
}
