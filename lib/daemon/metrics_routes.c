/*
 * Responds to HTTP requests for /metrics, /livez and /readyz.
 *
 * Every response is computed at once from the daemon's memory, so no request ever waits.
 */
#include "daemon/metrics_routes.h"

#include "base/limit.h"
#include "base/version.h"
#include "daemon/process_metrics.h"
#include "net/limit.h"
#include "os/log_queue.h"

#include "base/banned.h"

static const char plain_text[] = "text/plain; charset=utf-8";

/* Respond with the daemon's own metrics, followed by those that every daemon has. */
static void reply_metrics(const struct metrics_source *source, struct http_request *request)
{
	struct buf body = BUF_INIT(LIMIT_HTTP_REPLY_BYTES);
	struct metrics_writer w = { .out = &body, .tool = source->tool };

	source->write_metrics(source->arg, &w);
	metrics_begin(&w, "build_info", METRICS_GAUGE, "Always 1; the label holds the version.");
	metrics_sample(&w, &(struct metrics_label){ "version", HOLDFAST_VERSION }, 1, 1);
	metrics_counter(&w, "log_dropped_lines_total",
			"Log lines dropped because standard error was not read in time.",
			log_queue_dropped());
	process_metrics_write(&w);
	if (buf_error(&body) < 0)
		http_reply(request, 500, plain_text, SPAN_LITERAL("too many metrics\n"));
	else
		http_reply_buf(request, 200, METRICS_CONTENT_TYPE, &body);
	buf_release(&body);
}

static void reply_readiness(const struct metrics_source *source, struct http_request *request)
{
	const char *why = source->why_not_ready == NULL ? NULL : source->why_not_ready(source->arg);
	struct buf body = BUF_INIT(LIMIT_LOG_LINE_BYTES);

	if (why == NULL)
		buf_add_str(&body, "ok\n");
	else
		buf_addf(&body, "not ready: %s\n", why);
	http_reply(request, why == NULL ? 200 : 503, plain_text, buf_span(&body));
	buf_release(&body);
}

bool metrics_respond(const struct metrics_source *source, struct http_request *request)
{
	bool is_metrics = span_equal(request->path, SPAN_LITERAL("/metrics"));
	bool is_readiness = span_equal(request->path, SPAN_LITERAL("/readyz"));

	if (source->serve_checks != NULL && source->serve_checks(source->arg, request))
		return true; /* the daemon has its own responses to health checks */
	if (!is_metrics && !is_readiness && !span_equal(request->path, SPAN_LITERAL("/livez")))
		return false;
	if (!span_equal(request->method, SPAN_LITERAL("GET")) &&
	    !span_equal(request->method, SPAN_LITERAL("HEAD"))) {
		request->headers = "Allow: GET, HEAD\r\n";
		http_reply(request, 405, plain_text, SPAN_LITERAL("Method Not Allowed\n"));
	} else if (is_metrics) {
		reply_metrics(source, request);
	} else if (is_readiness) {
		reply_readiness(source, request);
	} else {
		http_reply(request, 200, plain_text, SPAN_LITERAL("ok\n")); /* /livez */
	}
	return true;
}
