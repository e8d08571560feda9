/*
 * Serves the status page and the metrics over HTTP. Also feeds the monitor's events to the timeline
 * (timeline.h), which holds the history that the page shows.
 *
 * Responses are rendered on demand and not cached, because requests are rare.
 */
#include "engine/hbmon/status/status_server.h"

#include <stdio.h>

#include "base/limit.h"
#include "base/mem.h"
#include "engine/hbmon/status/status_json.h"
#include "engine/hbmon/status/status_page.h"
#include "engine/hbmon/status/status_style.h"
#include "net/http/http_server.h"
#include "net/limit.h"
#include "os/clock.h"

#include "base/banned.h"

struct status_server {
	struct status_server_config config;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct buf headers; /* of the page and its JSON view */
	struct http_server *server;
	struct timeline *timeline;
};

/* Append headers that forbid external resources, and any style or script but the page's own. */
static void add_headers(struct buf *out)
{
	buf_add_str(out, "Content-Security-Policy: default-src 'none'; ");
	status_style_add_policy(out);
	buf_add_str(out, "; img-src data:; base-uri 'none'; form-action 'none'; "
			 "frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\n"
			 "Cache-Control: no-store\r\nReferrer-Policy: no-referrer\r\n");
}

static void reply_view(const struct status_server *w, struct http_request *request, bool is_json)
{
	struct status_view view = { .name = w->name,
				    .source = w->config.get_source(w->config.arg),
				    .timeline = w->timeline };
	struct buf body = BUF_INIT(LIMIT_HTTP_REPLY_BYTES);
	unsigned status;

	if (!status_query_parse(request->query, &view.query)) {
		http_reply(request, 400, "text/plain",
			   SPAN_LITERAL("invalid query; use range=1h, 24h or 30d, "
					"and group=NAME or TYPE=NAME\n"));
		return;
	}
	event_queue_flush(w->config.events); /* so that the history agrees with the states */
	view.now_ms = clock_wall_ms();
	status_view_fill(&view);
	if (is_json)
		status_json_write(&view, &body);
	else
		status_page_write(&view, &body);
	status = view.query.subject[0] != '\0' && view.entry_count == 0 ? 404 : 200;
	status_view_release(&view);
	request->headers = w->headers.data;
	if (buf_error(&body) < 0) /* a partial page would look complete */
		http_reply(request, 500, "text/plain",
			   SPAN_LITERAL("response too large: too many subjects\n"));
	else
		http_reply_buf(request, status,
			       is_json ? "application/json" : "text/html; charset=utf-8", &body);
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
		reply_view(w, request, false);
	else if (span_equal(request->path, SPAN_LITERAL("/status.json")))
		reply_view(w, request, true);
	else
		http_reply(request, 404, "text/plain",
			   SPAN_LITERAL("not found; try /, /status.json or /metrics\n"));
}

static void add_to_timeline(void *arg, struct event *e)
{
	struct status_server *w = arg;

	if (e->kind == EVENT_STATE_CHANGE)
		timeline_add(w->timeline, e);
}

static void add_gap(void *arg, struct uptime_gap gap)
{
	struct status_server *w = arg;

	timeline_add_gap(w->timeline, gap.from_ms, gap.to_ms);
}

static void save_history(void *arg)
{
	const struct status_server *w = arg;

	timeline_save(w->timeline, journal_store_history, w->config.journal);
}

static void restore_history(void *arg, struct span line)
{
	struct status_server *w = arg;

	(void)timeline_restore(w->timeline, line); /* on failure, the page shows no data */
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
	buf_init(&w->headers, LIMIT_LOG_LINE_BYTES);
	add_headers(&w->headers);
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
					      .public_url = config->page_url,
					      .connections_max = 64 });
	event_queue_subscribe(config->events, add_to_timeline, w);
	journal_subscribe(config->journal,
			  &(struct journal_subscriber){ .on_replay = add_to_timeline,
							.on_gap = add_gap,
							.on_checkpoint = save_history,
							.on_history = restore_history,
							.arg = w });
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
	buf_release(&w->headers);
	mem_free(w);
}
