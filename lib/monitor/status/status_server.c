/*
 * Responses are rendered on demand and not cached, because requests are rare.
 */
#include "monitor/status/status_server.h"

#include <stdio.h>

#include "base/mem.h"
#include "monitor/status/status_page.h"
#include "net/http/http_server.h"
#include "os/clock.h"

#include "base/banned.h"

/* These headers forbid scripts and external resources. */
static const char page_headers[] =
	"Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; img-src data:; "
	"frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n"
	"Referrer-Policy: no-referrer\r\n";

struct status_server {
	struct status_server_config config;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct http_server *server;
	struct timeline *timeline;
};

static void reply_page(const struct status_server *w, struct http_request *request)
{
	struct status_page page = { .name = w->name,
				    .subjects = w->config.subjects,
				    .timeline = w->timeline,
				    .now_ms = clock_wall_ms() };
	struct buf body = BUF_INIT(STATUS_PAGE_BYTES_MAX);

	status_page_write(&page, &body);
	request->headers = page_headers;
	if (buf_error(&body) < 0) /* a partial page would look complete */
		http_reply(request, 500, "text/plain",
			   SPAN_LITERAL("response too large: too many senders\n"));
	else
		http_reply_buf(request, 200, "text/html; charset=utf-8", &body);
	buf_release(&body);
}

static void on_request(void *arg, struct http_request *request)
{
	const struct status_server *w = arg;

	if (metrics_respond(&w->config.metrics, request))
		return;
	if (!span_equal(request->method, SPAN_LITERAL("GET")))
		http_reply(request, 405, "text/plain", SPAN_LITERAL("only GET\n"));
	else if (span_equal(request->path, SPAN_LITERAL("/")))
		reply_page(w, request);
	else
		http_reply(request, 404, "text/plain",
			   SPAN_LITERAL("not found; try / or /metrics\n"));
}

static void add_to_timeline(void *arg, struct event *e)
{
	struct status_server *w = arg;

	if (e->kind == EVENT_STATE_CHANGE)
		timeline_add(w->timeline, e);
}

int status_server_listen(struct status_server *w, const char *address, const char *name,
			 struct err *err)
{
	struct address_list list = { .count = 0 }, bound;
	int r = address_resolve(span_str(address), &list, err);

	(void)snprintf(w->name, sizeof(w->name), "%s", name);

	if (r == 0)
		r = http_server_listen(w->server, &list, &bound, err);
	return r < 0 ? err_wrap(err, r, "--http %s", address) : 0;
}

struct status_server *status_server_new(const struct status_server_config *config)
{
	struct status_server *w = mem_zalloc(1, sizeof(*w));

	w->config = *config;
	w->timeline = timeline_new();
	w->server = http_server_new(
		&(struct http_server_config){ .loop = config->loop,
					      .handler = on_request,
					      .arg = w,
					      .on_full = audit_connection_limit,
					      .full_arg = config->audit,
					      .on_tls_failure = audit_tls_failure,
					      .on_plaintext = audit_plaintext,
					      .tls_failure_arg = config->audit,
					      .on_refused_origin = audit_refused_origin,
					      .origin_arg = config->audit,
					      .connections_max = 64 });
	event_queue_subscribe(config->events, add_to_timeline, w);
	journal_subscribe(config->journal,
			  &(struct journal_subscriber){ .on_replay = add_to_timeline, .arg = w });
	return w;
}

void status_server_set_tls(struct status_server *w, struct tls_credentials *credentials,
			   bool allows_plaintext)
{
	http_server_set_tls(w->server, credentials, allows_plaintext);
}

void status_server_write_metrics(const struct status_server *w, struct metrics_writer *writer)
{
	if (w == NULL)
		metrics_plaintext(writer, 0, 0);
	else
		metrics_plaintext(writer, http_server_plaintext_connections(w->server),
				  http_server_plaintext_requests(w->server));
}

void status_server_free(struct status_server *w)
{
	if (w == NULL)
		return;
	http_server_free(w->server);
	timeline_free(w->timeline);
	mem_free(w);
}
