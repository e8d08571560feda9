/*
 * Accounts for the memory that an HTTP server holds for its clients. There are two limits, or
 * budgets: one for incomplete requests, and one for unsent responses. Private to
 * net/http/http_server.
 *
 * One remote address may use at most half of each budget, and half of the allowed connections. That
 * rule does not apply to loopback clients, because a local user has other ways to exhaust
 * resources.
 */
#ifndef NET_HTTP_HTTP_BUDGET_H
#define NET_HTTP_HTTP_BUDGET_H

#include "net/address.h"

enum http_held {
	HTTP_REQUESTS, /* incomplete and pipelined requests */
	HTTP_ANSWERS, /* unsent responses */
	HTTP_HELD_KINDS
};

/* The usage of one client address. It exists while that address has connections. */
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
	uint64_t bytes[HTTP_HELD_KINDS]; /* totals for all clients */
};

/* Count a new connection and return its source, or NULL for a loopback address. */
struct http_source *http_budget_enter(struct http_budget *b, const struct address *from);

/* Uncount a connection, and free the source with its last one. source may be NULL. */
void http_budget_leave(struct http_budget *b, struct http_source *source);

/* Change a connection's usage from *bytes to bytes_now, and update *bytes. */
void http_budget_hold(struct http_budget *b, struct http_source *source, enum http_held kind,
		      uint64_t *bytes, uint64_t bytes_now);

/* Return whether the total exceeds LIMIT_HTTP_REQUESTS_BYTES or LIMIT_HTTP_ANSWERS_BYTES. */
bool http_budget_is_over(const struct http_budget *b, enum http_held kind);

/* Return how many more bytes a client of this source may hold. source may be NULL. */
uint64_t http_budget_room(const struct http_budget *b, const struct http_source *source,
			  enum http_held kind);

/* Return whether source uses more than half of the budget. Return false if it is NULL. */
bool http_source_is_over(const struct http_source *source, enum http_held kind);

#endif
