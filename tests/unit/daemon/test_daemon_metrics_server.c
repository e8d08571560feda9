/*
 * Tests of the listener for --metrics and its routes, over real sockets.
 */
#include "daemon/metrics_server.h"

#include <time.h>

#include "unit/http_world.h"

static const struct daemon_log text_log;
static const char *not_ready;

static void write_metrics(void *arg, struct metrics_writer *w)
{
	metrics_gauge(w, arg, "X.", 7);
}

static const char *why_not_ready(void *arg)
{
	(void)arg;
	return not_ready;
}

static const struct metrics_source source = { .tool = "t",
					      .write_metrics = write_metrics,
					      .why_not_ready = why_not_ready,
					      .arg = (char[]){ "x" } };

/* Open a server on a free port, which only its log line reveals. */
static struct metrics_server *open_server(struct world *w)
{
	int ends[2], saved = dup(STDERR_FILENO);
	struct metrics_server *server = NULL;
	char line[200] = "";
	int r;

	fake_clock_start();
	*w = (struct world){ .loop = loop_new() };
	assert_int_equal(pipe(ends), 0);
	dup2(ends[1], STDERR_FILENO);
	r = metrics_server_open(&server, w->loop, "127.0.0.1:0", &source, &text_log, NULL);
	dup2(saved, STDERR_FILENO);
	close(saved);
	close(ends[1]);
	assert_int_equal(r, 0);
	assert_true(read(ends[0], line, sizeof(line) - 1) > 0);
	close(ends[0]);
	assert_non_null(strstr(line, " info metrics: listening address="));
	line[strcspn(line, "\n")] = '\0';
	assert_true(address_parse(span_str(strchr(line, '=') + 1), &w->bound.all[0]));
	return server;
}

static void close_server(struct world *w, struct metrics_server *server)
{
	metrics_server_free(server);
	loop_free(w->loop);
}

static void expect_response(struct world *w, const char *request, const char *status,
			    const char *part)
{
	world_run(w, client_ask, request);
	assert_span(span_of(w->said + strlen("HTTP/1.1 "), 3), status);
	if (strstr(w->said, part) == NULL)
		fail_msg("no %s in %s", part, w->said);
}

#define GET(path) "GET " path " HTTP/1.1\r\n" LAST "\r\n"

static void test_daemon_metrics_server__only_the_three_routes_are_served(void **state)
{
	struct world w;
	struct metrics_server *server = open_server(&w);

	(void)state;
	expect_response(&w, GET("/metrics"), "200", "\nt_x 7\n");
	assert_non_null(strstr(w.said, "\nt_build_info{version=\""));
	expect_response(&w, GET("/readyz"), "200", "\r\n\r\nok\n");
	not_ready = "busy";
	expect_response(&w, GET("/readyz"), "503", "\r\n\r\nnot ready: busy\n");
	expect_response(&w, GET("/livez"), "200", "\r\n\r\nok\n");
	not_ready = NULL;
	expect_response(&w, GET("/"), "404", "/metrics");
	expect_response(&w, "POST /livez HTTP/1.1\r\n" LAST "\r\n", "405", "Allow: GET, HEAD");
	close_server(&w, server);
}

static uint64_t value_of(const struct world *w, const char *line_start)
{
	const char *line = strstr(w->said, line_start);

	assert_non_null(line);
	return strtoull(line + strlen(line_start), NULL, 10);
}

static void test_daemon_metrics_server__process_metrics_describe_this_process(void **state)
{
	struct world w;
	struct metrics_server *server = open_server(&w);
	uint64_t now_s = (uint64_t)time(NULL), fds;
	int extra[50];

	(void)state;
	expect_response(&w, GET("/metrics"), "200", "\nprocess_cpu_seconds_total ");
	assert_in_range(value_of(&w, "\nprocess_start_time_seconds "), now_s - 3600, now_s + 1);
	assert_in_range(value_of(&w, "\nprocess_resident_memory_bytes "), 100 << 10,
			value_of(&w, "\nprocess_virtual_memory_bytes ") - 1);
	fds = value_of(&w, "\nprocess_open_fds ");
	for (int i = 0; i < 50; i++)
		extra[i] = dup(STDERR_FILENO);
	expect_response(&w, GET("/metrics"), "200", "\nprocess_max_fds ");
	/* The first connection may not be closed yet. */
	assert_in_range(value_of(&w, "\nprocess_open_fds "), fds + 50, fds + 51);
	for (int i = 0; i < 50; i++)
		close(extra[i]);
	close_server(&w, server);
}

static void test_daemon_metrics_server__a_body_is_refused_before_it_arrives(void **state)
{
	struct world w;
	struct metrics_server *server = open_server(&w);

	(void)state;
	expect_response(&w, "GET /livez HTTP/1.1\r\nContent-Length: 1\r\n\r\n", "413", "large");
	expect_response(&w, "GET /livez HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nx",
			"413", "large");
	expect_response(&w, "GET /livez HTTP/1.1\r\nContent-Length: 0\r\n" LAST "\r\n", "200",
			"ok");
	close_server(&w, server);
}

/* Hold three times the limit of connections, stalled or recently used, and then scrape. */
static void client_crowd(struct world *w)
{
	int fds[3 * METRICS_CONNECTIONS_MAX];
	size_t count = ARRAY_COUNT(fds);
	char response[512];

	for (size_t i = 0; i < count; i++) {
		bool is_stalled = i < count / 2;

		fds[i] = client_connect(w);
		client_send(fds[i],
			    span_str(is_stalled ? "GET /li" : "GET /livez HTTP/1.1\r\n\r\n"));
		if (!is_stalled)
			assert_true(recv(fds[i], response, sizeof(response), 0) > 0);
	}
	client_ask(w);
	for (size_t i = 0; i < count; i++) {
		w->open += recv(fds[i], response, sizeof(response), MSG_DONTWAIT) < 0 &&
			   errno == EAGAIN;
		close(fds[i]);
	}
}

static void test_daemon_metrics_server__a_crowd_is_limited_and_cannot_block_a_scrape(void **state)
{
	struct world w;
	struct metrics_server *server = open_server(&w);

	(void)state;
	world_run(&w, client_crowd, GET("/metrics"));
	assert_non_null(strstr(w.said, "\nt_x 7\n"));
	assert_in_range(w.open, 1, METRICS_CONNECTIONS_MAX);
	close_server(&w, server);
}

static void test_daemon_metrics_server__a_bad_address_names_the_option(void **state)
{
	struct world w;
	struct metrics_server *server = open_server(&w), *second = NULL;
	char used[ADDRESS_TEXT_BYTES];
	struct err err;

	(void)state;
	(void)address_text(&w.bound.all[0], used);
	assert_int_equal(metrics_server_check(used, &err), 0);
	assert_int_equal(metrics_server_open(&second, w.loop, used, &source, &text_log, &err),
			 -EADDRINUSE);
	assert_non_null(strstr(err.text, "--metrics"));
	assert_int_equal(metrics_server_check("no port", &err), -EINVAL);
	assert_int_equal(metrics_server_open(&second, w.loop, NULL, &source, &text_log, &err), 0);
	assert_null(second);
	close_server(&w, server);
}
