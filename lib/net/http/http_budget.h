/*
 * What the clients of a server hold of its memory: requests that are not whole yet, and answers
 * that they have not taken. No address may hold more than half of it all, nor of the connections;
 * this host itself may, for whoever is here has other ways to be a nuisance. Private to
 * net/http/http_server.
 */
#ifndef NET_HTTP_HTTP_BUDGET_H
#define NET_HTTP_HTTP_BUDGET_H

#include "net/address.h"

enum http_held {
	HTTP_REQUESTS,
	HTTP_ANSWERS,
	HTTP_HELD_KINDS
};

/* One address that clients come from, as long as there are some. */
struct http_source {
	struct http_source *next; /* private */
	uint64_t network; /* private */
	uint32_t connections;
	uint64_t bytes[HTTP_HELD_KINDS];
};

enum {
	HTTP_SOURCE_CHAINS = 1024
};

struct http_budget {
	struct http_source *chains[HTTP_SOURCE_CHAINS]; /* private */
	uint64_t bytes[HTTP_HELD_KINDS]; /* of all */
};

/* A connection comes, and goes. NULL: from this host. */
struct http_source *http_budget_enter(struct http_budget *b, const struct address *from);
void http_budget_leave(struct http_budget *b, struct http_source *source);

/* What a connection holds becomes another size; *bytes is what was told of it last. */
void http_budget_hold(struct http_budget *b, struct http_source *source, enum http_held kind,
		      uint64_t *bytes, uint64_t bytes_now);

/* Whether all hold too much together, or one address does. */
bool http_budget_is_over(const struct http_budget *b, enum http_held kind);
bool http_source_is_over(const struct http_source *source, enum http_held kind);

#endif
