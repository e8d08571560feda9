/*
 * Tests of HTTP requests on an event loop, both to a numeric address and to a host name.
 */
#include "net/http/http_loop.h"

#include "unit/fake_clock.h"
#include "unit/http_servers.h"
#include "unit/unit.h"

enum {
	SHORT_MS = 50,
	CALLS = 3
};

struct probe {
	struct http_loop *http;
	struct loop *loop;
	struct http_server_child server;
	struct http_answer answers[CALLS]; /* only the scalar fields stay valid */
	char body[64]; /* body of the last response */
	size_t count;
	uint64_t timeout_ms;
	bool is_post;
};

static void ask(struct probe *p);

/* Record the response and start the next request from within the callback. */
static void on_done(void *arg, const struct http_answer *answer)
{
	struct probe *p = arg;

	p->answers[p->count++] = *answer;
	(void)snprintf(p->body, sizeof(p->body), "%.*s", (int)answer->body.len,
		       answer->body.data == NULL ? "" : answer->body.data);
	if (p->count == CALLS)
		loop_stop(p->loop);
	else
		ask(p);
}

static void ask(struct probe *p)
{
	http_loop_start(
		p->http,
		&(struct http_call){ .url = p->server.url,
				     .body = p->is_post ? SPAN_LITERAL("{}") : (struct span){ 0 },
				     .timeout_ms = p->timeout_ms,
				     .service = &(struct http_service){ .proxy = "" },
				     .on_done = on_done,
				     .arg = p });
}

static void run_probe(struct probe *p, const char *script)
{
	static const char *const hosts[] = { "127.0.0.1", "localhost" };
	struct err err;

	for (size_t i = 0; i < 2; i++) {
		server_host = hosts[i];
		p->server = server_start(script);
		if (script[0] == '\0') /* an empty script means a closed port */
			assert_int_equal(server_end(&p->server), 0);
		p->loop = loop_new();
		p->count = 0;
		assert_int_equal(http_loop_open(&p->http, p->loop, &err), 0);
		ask(p);
		assert_int_equal(loop_run(p->loop), 0);
		http_loop_free(p->http);
		loop_free(p->loop);
		if (script[0] != '\0')
			assert_int_equal(server_end(&p->server), strlen(script));
		assert_int_equal(p->count, CALLS);
	}
}

static void test_http_loop__a_callback_can_start_the_next_request(void **state)
{
	struct probe p = { .timeout_ms = 60000 };

	(void)state;
	for (int i = 0; i < 2; i++) {
		p.is_post = i == 1;
		run_probe(&p, "aea");
		assert_int_equal(p.answers[0].status, 200);
		assert_int_equal(p.answers[1].status, 503);
		assert_string_equal(p.body, "{\"n\":3}");
	}
}

/* There is no I/O event, so only the timeout can end the requests. */
static void test_http_loop__a_silent_server_causes_a_timeout(void **state)
{
	struct probe p = { .timeout_ms = SHORT_MS };

	(void)state;
	fake_clock_start();
	fake_clock_set_step_us(100);
	run_probe(&p, "sss");
	fake_clock_end();
	for (size_t i = 0; i < CALLS; i++) {
		assert_int_equal(p.answers[i].outcome, HTTP_UNKNOWN);
		assert_true(p.answers[i].is_late);
	}
}

static void test_http_loop__a_refused_connection_gives_not_sent(void **state)
{
	struct probe p = { .timeout_ms = 60000 };

	(void)state;
	run_probe(&p, "");
	for (size_t i = 0; i < CALLS; i++)
		assert_int_equal(p.answers[i].outcome, HTTP_NOT_SENT);
}
