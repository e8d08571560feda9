/*
 * Serves /metrics, /livez and /readyz at a daemon's --metrics address, on an HTTP server with small
 * limits. No client is authenticated, so the server may close any connection to make room for a new
 * one.
 */
#include "daemon/metrics_server.h"

#include "base/mem.h"
#include "net/http/http_server.h"

#include "base/banned.h"

enum {
	IDLE_MS = 120 * 1000, /* twice the default scrape interval of Prometheus */
	STALL_MS = 5000
};

struct metrics_server {
	struct metrics_source source;
	struct http_server *http;
};

static void on_request(void *arg, struct http_request *request)
{
	const struct metrics_server *s = arg;

	request->is_anonymous = true;
	if (!metrics_respond(&s->source, request))
		http_reply(request, 404, "text/plain; charset=utf-8",
			   SPAN_LITERAL("this address serves only /metrics and health checks\n"));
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
					     .refuses_bodies = true,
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
