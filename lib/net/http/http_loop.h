/*
 * Runs net/http/http_client on net/loop, for daemons that probe URLs. It is a
 * separate module so that short-lived tools need not load libuv.
 *
 *	http_loop_open(&http, loop, &err);
 *	http_client_start(http_loop_client(http),
 *		&(struct http_call){ .url = "https://example.org/health", .timeout_ms = 5000,
 *				     .on_done = done, .arg = me });
 *	loop_run(loop);
 */
#ifndef NET_HTTP_HTTP_LOOP_H
#define NET_HTTP_HTTP_LOOP_H

#include "net/http/http_client.h"
#include "net/loop.h"

struct http_loop;

/*
 * Create the client of a loop, using one of its LOOP_HOOKS_MAX hooks. Return 0 or a negative errno.
 */
int http_loop_open(struct http_loop **out, struct loop *loop, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Free the client, and cancel its requests without callbacks. Do not call it from on_done or
 * on_body. Accepts NULL.
 */
void http_loop_free(struct http_loop *l);

/* Return the client, for starting and cancelling requests. Do not call http_client_run on it. */
struct http_client *http_loop_client(const struct http_loop *l);

#endif
