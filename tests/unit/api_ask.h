/*
 * Helpers that send requests to bin/paxosd/api/api on the fake host of unit/api_host.h and check
 * the responses.
 */
#ifndef UNIT_API_ASK_H
#define UNIT_API_ASK_H

#include "daemon/metrics_routes.h"
#include "unit/api_host.h"

#define RESULT(text) "{\"result\":{" text "}}\n"
#define HEADER(revision) \
	"\"header\":{\"cluster_id\":\"1\",\"member_id\":\"2\",\"revision\":\"" revision \
	"\",\"raft_term\":\"3\"}"
#define ERROR(text, code) "{\"error\":\"" text "\",\"message\":\"" text "\",\"code\":" code "}"

static struct api *api;

static inline void write_api_metrics(void *arg, struct metrics_writer *w)
{
	(void)arg;
	api_write_metrics(api, w);
}

static const struct metrics_source api_metrics = { .tool = "paxosd",
						   .write_metrics = write_api_metrics };

static inline void open_api_with_connections(uint32_t connections_max)
{
	host_open();
	api = api_new(&(struct api_config){ .random_bytes = { 7 },
					    .metrics = &api_metrics,
					    .audit = (struct audit *)(void *)&host,
					    .password_cost = 4,
					    .connections_max = connections_max });
}

static inline void open_api(void)
{
	open_api_with_connections(0);
}

static inline void close_api(void)
{
	api_free(api);
	host_close();
}

static inline struct http_request request_of(const char *method, const char *path, const char *body)
{
	return (struct http_request){ .method = span_str(method),
				      .path = span_str(path),
				      .body = span_str(body) };
}

static inline void send(struct http_request *request)
{
	host.is_ended = false;
	host.chunk_count = 0;
	buf_reset(&host.said);
	api_serve(api, request);
	host_turn();
}

static inline void expect_said(const char *wanted)
{
	assert_int_equal(buf_error(&host.said), 0);
	assert_true(unit_same(buf_span(&host.said), span_str(wanted)));
	buf_reset(&host.said);
}

/* Send a POST request and expect an immediate response with this status and body. */
static inline void ask(const char *path, const char *body, unsigned status, const char *wanted)
{
	struct http_request request = request_of("POST", path, body);

	send(&request);
	assert_true(host.is_ended);
	if (host.status != status)
		fail_msg("%s %s: status %u: %s", path, body, host.status, host.said.data);
	expect_said(wanted);
}

/* Send a write and discard its response, so that host.said collects only watch events. */
static inline void change(const char *path, const char *body)
{
	struct http_request request = request_of("POST", path, body);

	host.is_muted = true;
	api_serve(api, &request);
	assert_int_equal(host.status, 200);
	host.is_muted = false;
	host_turn();
}

/* Put a value of 300 KB under a key that is derived from number. */
static inline void put_large(int number)
{
	struct buf body = BUF_INIT(16 << 20);

	buf_addf(&body, "{\"key\":\"YWF%c\",\"value\":\"", 'a' + number);
	for (int j = 0; j < 50000; j++)
		buf_add_str(&body, "YWFhYWFh");
	buf_add_str(&body, "\"}");
	change("/v3/kv/put", body.data);
	buf_release(&body);
}

#endif
