/*
 * Every response is computed at once from the daemon's memory, so no request ever waits.
 */
#include "daemon/metrics_server.h"

#include "base/limit.h"
#include "base/mem.h"
#include "base/version.h"
#include "daemon/process_metrics.h"
#include "net/limit.h"

#include "base/banned.h"

enum {
	IDLE_MS = 120 * 1000, /* twice the default scrape interval of Prometheus */
	STALL_MS = 5000
};

static const char plain_text[] = "text/plain; charset=utf-8";

struct metrics_server {
	struct metrics_source source;
	struct http_server *http;
};

static void reply_metrics(const struct metrics_source *source, struct http_request *request)
{
	struct buf body = BUF_INIT(LIMIT_HTTP_REPLY_BYTES);
	struct metrics_writer w = { .out = &body, .tool = source->tool };

	source->write_metrics(source->arg, &w);
	metrics_begin(&w, "build_info", METRICS_GAUGE, "Always 1; the label holds the version.");
	metrics_sample(&w, &(struct metrics_label){ "version", HOLDFAST_VERSION }, 1, 1);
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
		http_reply(request, 200, plain_text, SPAN_LITERAL("ok\n"));
	}
	return true;
}

static void on_request(void *arg, struct http_request *request)
{
	const struct metrics_server *s = arg;

	request->is_anonymous = true;
	if (!metrics_respond(&s->source, request))
		http_reply(request, 404, plain_text,
			   SPAN_LITERAL("this address serves only /metrics, /livez and /readyz\n"));
}

static int resolve(const char *address, struct address_list *list, struct err *err)
{
	int r = address_resolve(span_str(address), list, err);

	return r < 0 ? err_wrap(err, r, "--metrics") : 0;
}

int metrics_server_check(const char *address, struct err *err)
{
	struct address_list list = { .count = 0 };

	return address == NULL ? 0 : resolve(address, &list, err);
}

int metrics_server_open(struct metrics_server **out, struct loop *loop, const char *address,
			const struct metrics_source *source, const struct daemon_log *log,
			struct err *err)
{
	struct http_server_config config = { .loop = loop,
					     .handler = on_request,
					     .connections_max = METRICS_CONNECTIONS_MAX,
					     .idle_ms = IDLE_MS,
					     .stall_ms = STALL_MS };
	struct address_list list = { .count = 0 }, bound;
	char text[ADDRESS_LIST_MAX * ADDRESS_TEXT_BYTES];
	struct metrics_server *s;
	int r;

	if (address == NULL) {
		*out = NULL;
		return 0;
	}
	r = resolve(address, &list, err);
	if (r < 0)
		return r;
	s = mem_zalloc(1, sizeof(*s));
	s->source = *source;
	config.arg = s;
	s->http = http_server_new(&config);
	r = http_server_listen(s->http, &list, &bound, err);
	if (r < 0) {
		metrics_server_free(s);
		return err_wrap(err, r, "--metrics");
	}
	DAEMON_LOG(log, INFO, "metrics", "listening", "address", address_list_text(&bound, text));
	*out = s;
	return 0;
}

void metrics_server_free(struct metrics_server *s)
{
	if (s == NULL)
		return;
	http_server_free(s->http);
	mem_free(s);
}
