/*
 * Serves the status page and the metrics over HTTP. Also feeds the monitor's events to the timeline
 * (timeline.h), which holds the history that the page shows.
 *
 * Responses are rendered on demand and not cached, because requests are rare.
 */
#include "bin/hbmon/status/status_server.h"

#include <stdio.h>

#include "base/limit.h"
#include "base/mem.h"
#include "net/http/http_server.h"
#include "net/limit.h"
#include "os/clock.h"
#include "bin/hbmon/status/status_json.h"
#include "bin/hbmon/status/status_page.h"
#include "bin/hbmon/status/status_style.h"

#include "base/banned.h"

struct status_server {
	struct status_server_config config;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct buf headers; /* of the page and its JSON view */
	struct http_server *server;
	struct timeline *timeline;
	struct status_access access;
};

/* Append headers that forbid external resources, and any style or script but the page's own. */
static void add_headers(struct buf *out)
{
	buf_add_str(out, "Content-Security-Policy: default-src 'none'; ");
	status_style_add_policy(out);
	buf_add_str(out,
		    "; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; "
		    "frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\n"
		    "Cache-Control: no-store\r\nReferrer-Policy: no-referrer\r\n");
}

/* Return whether a client may read the output of jobs, which can contain secrets. */
static bool may_read_output(const struct status_server *server, const struct http_request *request)
{
	const struct address *peer = http_peer_address(request);
	const struct tls_session *session = http_tls(request);

	if (server->access.trusts_any_client)
		return true;
	if (session != NULL && tls_session_is_authenticated(session))
		return true;
	return peer != NULL && address_is_loopback(peer);
}

/*
 * Respond with the status page, as HTML or as JSON, for the range and subjects that the query
 * selects.
 */
static void reply_view(const struct status_server *server, struct http_request *request,
		       bool is_json)
{
	struct status_view view = { .name = server->name,
				    .source = server->config.get_source(server->config.arg),
				    .timeline = server->timeline,
				    .hides_job_output = !may_read_output(server, request) };
	struct buf body = BUF_INIT(LIMIT_HTTP_REPLY_BYTES);
	unsigned status;

	if (!status_query_parse(request->query, &view.query)) {
		http_reply(request, 400, "text/plain",
			   SPAN_LITERAL("invalid query; use range=1h, 24h or 30d, "
					"and group=NAME or TYPE=NAME\n"));
		return;
	}
	event_queue_flush(server->config.events); /* so that the history agrees with the states */
	view.now_ms = clock_wall_ms();
	status_view_fill(&view);
	if (is_json)
		status_json_write(&view, &body);
	else
		status_page_write(&view, &body);
	/* The status is 404 if the query names a subject that is not monitored. */
	status = view.query.subject[0] != '\0' && view.entry_count == 0 ? 404 : 200;
	status_view_release(&view);
	request->headers = server->headers.data;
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
	const struct status_server *server = arg;

	if (metrics_respond(&server->config.metrics, request))
		return;
	if (!span_equal(request->method, SPAN_LITERAL("GET")))
		http_reply(request, 405, "text/plain", SPAN_LITERAL("only GET\n"));
	else if (span_equal(request->path, SPAN_LITERAL("/")))
		reply_view(server, request, /* is_json */ false);
	else if (span_equal(request->path, SPAN_LITERAL("/status.json")))
		reply_view(server, request, /* is_json */ true);
	else
		http_reply(request, 404, "text/plain",
			   SPAN_LITERAL("not found; try /, /status.json or /metrics\n"));
}

static void add_to_timeline(void *arg, struct event *e)
{
	struct status_server *server = arg;

	if (e->kind == EVENT_STATE_CHANGE)
		timeline_add(server->timeline, e);
}

static void add_gap(void *arg, struct uptime_gap gap)
{
	struct status_server *server = arg;

	timeline_add_gap(server->timeline, gap.from_ms, gap.to_ms);
}

static void save_history(void *arg)
{
	const struct status_server *server = arg;

	timeline_save(server->timeline, journal_store_history, server->config.journal);
}

static void restore_history(void *arg, struct span line)
{
	struct status_server *server = arg;

	(void)timeline_restore(server->timeline, line); /* on failure, the page shows no data */
}

int status_server_listen(struct status_server *server, const char *address, const char *name,
			 struct err *err)
{
	struct address_list list = { .count = 0 }, bound;
	int r = address_resolve(span_str(address), &list, err);

	(void)snprintf(server->name, sizeof(server->name), "%s", name);

	if (r == 0)
		r = http_server_listen(server->server, &list, &bound, err);
	return r < 0 ? err_wrap(err, r, "--http %s", address) : 0;
}

struct status_server *status_server_new(const struct status_server_config *config)
{
	struct status_server *server = mem_zalloc(1, sizeof(*server));

	server->config = *config;
	buf_init(&server->headers, LIMIT_LOG_LINE_BYTES);
	add_headers(&server->headers);
	server->timeline = timeline_new();
	server->server = http_server_new(
		&(struct http_server_config){ .loop = config->loop,
					      .handler = on_request,
					      .arg = server,
					      .on_full = audit_connection_limit,
					      .full_arg = config->audit,
					      .on_tls_failure = audit_tls_failure,
					      .on_plaintext = audit_plaintext,
					      .tls_failure_arg = config->audit,
					      .on_refused_origin = audit_refused_origin,
					      .origin_arg = config->audit,
					      .public_url = config->page_url,
					      .connections_max = 64 });
	event_queue_subscribe(config->events, add_to_timeline, server);
	journal_subscribe(config->journal,
			  &(struct journal_subscriber){ .on_replay = add_to_timeline,
							.on_gap = add_gap,
							.on_checkpoint = save_history,
							.on_history = restore_history,
							.arg = server });
	return server;
}

void status_server_set_tls(struct status_server *server, struct tls_credentials *credentials,
			   struct status_access access)
{
	server->access = access;
	http_server_set_tls(server->server, credentials, access.allows_plaintext);
}

void status_server_write_metrics(const struct status_server *server, struct metrics_writer *writer)
{
	if (server == NULL)
		metrics_plaintext(writer, 0, 0);
	else
		metrics_plaintext(writer, http_server_plaintext_connections(server->server),
				  http_server_plaintext_requests(server->server));
}

void status_server_free(struct status_server *server)
{
	if (server == NULL)
		return;
	http_server_free(server->server);
	timeline_free(server->timeline);
	buf_release(&server->headers);
	mem_free(server);
}
