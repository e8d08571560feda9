/*
 * The client of net/http/http_client on net/loop, for daemons that probe addresses and call
 * webhooks. It is in a file of its own, so that short tools do not load libuv.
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

/* One serves all calls of a loop: it uses one of the LOOP_HOOKS_MAX hooks. */
int http_loop_open(struct http_loop **out, struct loop *loop, struct err *err)
	__attribute__((warn_unused_result));

/* Drops what is under way without a word. Not for use in on_done and on_body; NULL is fine. */
void http_loop_free(struct http_loop *l);

/* Where calls are started and cancelled; the loop runs it, so http_client_run is not for it. */
struct http_client *http_loop_client(const struct http_loop *l);

#endif
