/*
 * Requests to HTTP servers, many at once on one thread, over connections that are kept. A server
 * with a name, or one that speaks TLS, needs libcurl (of any flavour), which is loaded for the
 * first request to one: that takes longer than most tools run. Where it is not installed the
 * outcome of such a request is HTTP_NOT_SENT.
 *
 *	http_client_open(&client, &err);
 *	http_client_start(client, &(struct http_call){ .url = url, .body = body, .timeout_ms = 5000,
 *						       .on_done = done, .arg = me });
 *	while (!me->is_done)
 *		http_client_run(client, UINT64_MAX);
 *
 * The answer says what a client of a store must know: whether the server may have seen the request.
 * Proxies of the environment are not used.
 */
#ifndef NET_HTTP_HTTP_CLIENT_H
#define NET_HTTP_HTTP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"

struct http_client;
struct http_exchange; /* a request under way, owned by its client */

enum http_outcome {
	HTTP_ANSWERED, /* whole, with a status */
	HTTP_NOT_SENT, /* no connection: the server has seen nothing */
	HTTP_UNKNOWN /* sent at least in part, and no whole answer came */
};

struct http_answer {
	enum http_outcome outcome;
	unsigned status; /* 0 where none came */
	bool is_late; /* the time of the call is over */
	struct span body; /* valid during the call; empty where on_body took it */
	const char *reason; /* for people, where outcome is not HTTP_ANSWERED */
};

/* Called once for each call that was started and not cancelled; may start new ones. */
typedef void http_done_fn(void *arg, const struct http_answer *answer);

/* A piece of the answer, as soon as it is there. False ends the exchange. */
typedef bool http_body_fn(void *arg, struct span piece);

struct http_call {
	const char *url; /* copied */
	struct span body; /* of a POST, not copied: valid until on_done; data NULL makes a GET */
	const char *authorization; /* the header's value, or NULL; copied */
	const char *headers; /* more of them, each with its "\r\n"; or NULL; copied */
	uint64_t timeout_ms; /* for all of it; 0: none */
	uint64_t connect_timeout_ms; /* 0: the whole time */
	/*
	 * A kept connection may turn out to be dead when the request is sent. May it be sent again
	 * then? Without this the outcome is HTTP_UNKNOWN.
	 */
	bool is_repeatable;
	/* Use a new connection and close it afterwards; reuse no TLS session or cached address. */
	bool is_isolated;
	http_body_fn *on_body; /* for answers that stream; NULL: collected */
	http_done_fn *on_done;
	void *arg; /* of both */
};

int http_client_open(struct http_client **out, struct err *err) __attribute__((warn_unused_result));

/* Drops what is under way without a word; NULL is fine. */
void http_client_free(struct http_client *client);

/* The exchange is valid until its on_done. */
struct http_exchange *http_client_start(struct http_client *client, const struct http_call *call);

/* Ends it; on_done is not called. Not for use in on_body. */
void http_client_cancel(struct http_client *client, struct http_exchange *exchange);

enum {
	HTTP_CLIENT_WOKEN = 1
};

/*
 * Waits until something happens, or at most this long, and does what is to be done. 0, or
 * HTTP_CLIENT_WOKEN, or a negative errno of the wait itself.
 */
int http_client_run(struct http_client *client, uint64_t timeout_ms);

/* From now on http_client_run ends with HTTP_CLIENT_WOKEN while fd can be read; -1: no longer. */
void http_client_wake_on(struct http_client *client, int fd);

/*
 * For who waits elsewhere, as net/http/http_loop does: http_client_run has something to do when
 * this descriptor can be read, and at this point of clock_now_ms.
 */
int http_client_fd(const struct http_client *client);
uint64_t http_client_due_ms(const struct http_client *client);

#endif
