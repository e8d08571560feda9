/*
 * The loop polls the client's epoll descriptor.
 */
#include "net/http/http_loop.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/url.h"
#include "net/http/curl_library.h"
#include "net/http/http_curl.h"

#include "base/banned.h"

struct http_loop {
	struct http_client *client;
	struct loop_poll *poll;
	struct loop_timer *timer;
};

static void run(void *arg)
{
	const struct http_loop *l = arg;

	(void)http_client_run(l->client, 0); /* cannot fail without a wait */
	loop_timer_set(l->timer, http_client_due_ms(l->client));
}

static void on_event(void *arg, unsigned events)
{
	(void)events;
	run(arg);
}

const char *http_loop_validate_url(const char *text)
{
	struct url url = url_split(span_str(text));

	if (!url_scheme_is_http(url.scheme) || url.authority.len == 0)
		return "expected http://HOST/PATH or https://HOST/PATH";
	if (strchr(text, ' ') != NULL)
		return "the URL contains a space; hint: write it as %20";
	/* What looks like a host or a port may be part of a password with an unescaped slash. */
	if (strchr(url.authority.data, '@') != NULL &&
	    (url.user.data != NULL || span_find(url.authority, ':') < url.authority.len))
		return "the URL is ambiguous; hint: percent-encode the password, and write @ as "
		       "%40 after the host";
	return url_parse(span_str(text), &url);
}

const char *http_loop_validate_proxy(const char *text)
{
	struct url url;

	/* Programs disagree about the default port of a proxy. */
	if (url_parse(span_str(text), &url) != NULL || url.scheme != URL_HTTP ||
	    url.host.port == 0 || url.path.len > 1 || strpbrk(text, "?# ") != NULL)
		return "expected http://[USER:PASSWORD@]HOST:PORT";
	return NULL;
}

int http_loop_load(struct err *err)
{
	return curl_library_load(err) == NULL ? -ELIBACC : 0;
}

int http_loop_open(struct http_loop **out, struct loop *loop, struct err *err)
{
	struct http_loop *l = mem_zalloc(1, sizeof(*l));
	int r = http_client_open(&l->client, err);

	if (r == 0) {
		l->poll = loop_poll_new(loop, http_client_fd(l->client), on_event, l);
		r = l->poll == NULL ? err_set_errno(err, -ENOSPC) : 0;
	}
	if (r < 0) {
		http_client_free(l->client);
		mem_free(l);
		return r;
	}
	l->timer = loop_timer_new(loop, run, l);
	loop_poll_set(l->poll, LOOP_READABLE);
	*out = l;
	return 0;
}

void http_loop_free(struct http_loop *l)
{
	if (l == NULL)
		return;
	loop_timer_free(l->timer);
	loop_poll_free(l->poll);
	http_client_free(l->client);
	mem_free(l);
}

struct http_exchange *http_loop_start(struct http_loop *l, const struct http_call *call)
{
	struct http_exchange *exchange = http_client_start(l->client, call);

	assert(call->service != NULL);
	loop_timer_set(l->timer, http_client_due_ms(l->client));
	return exchange;
}

void http_loop_cancel(struct http_loop *l, struct http_exchange *exchange)
{
	http_client_cancel(l->client, exchange);
}

void http_loop_expire(struct http_loop *l, struct http_exchange *exchange)
{
	if (exchange->is_direct)
		http_loop_cancel(l, exchange);
	else
		http_curl_expire(exchange);
}
