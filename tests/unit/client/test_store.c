/*
 * Tests of the HTTP store client against failing servers: which requests are retried, and how an
 * interrupted watch resumes.
 */
#include "client/open/store_open.h"
#include "client/store.h"

#include "unit/client/server_clock.h"
#include "unit/http_servers.h"
#include "unit/open_store.h"
#include "unit/unit.h"

static int setup_all(void **state)
{
	(void)state;
	fake_clock_start();
	return 0;
}

/*
 * Renew a lease. The scripted server responds with {"n":N}, which has no revision; it is enough
 * that the client reads the response.
 */
static enum store_result renew(struct store *s)
{
	uint64_t ttl_s;
	struct err err;

	return store_lease_renew(s, 1, &ttl_s, &err);
}

static enum store_result put(struct store *s)
{
	struct kv_op op = { .type = KV_OP_PUT, .put = { .key = SPAN_LITERAL("a") } };
	enum store_result result;
	struct kv_reply reply;
	struct err err;

	kv_reply_init(&reply);
	result = store_run_op(s, op, &reply, &err);
	kv_reply_release(&reply);
	return result;
}

static void test_store__a_write_with_an_unknown_outcome_is_not_retried(void **state)
{
	static const struct {
		const char *script;
		enum store_result result;
	} cases[] = {
		{ "u", STORE_UNKNOWN },
		{ "c", STORE_UNKNOWN },
		{ "h", STORE_UNKNOWN },
		{ "eeu", STORE_UNKNOWN },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct http_server_child server = server_start(cases[i].script);
		struct store *s = open_store(server.url);

		assert_int_equal(put(s), cases[i].result);
		store_free(s);
		assert_int_equal(server_end(&server), strlen(cases[i].script));
	}
}

static void test_store__an_idempotent_request_is_retried_until_it_succeeds(void **state)
{
	struct http_server_child server = server_start("ecuhd");
	struct store *s = open_store(server.url);

	(void)state;
	assert_int_equal(renew(s), STORE_DONE);
	store_free(s);
	assert_int_equal(server_end(&server), 5);
}

static void test_store__the_client_fails_over_from_an_unreachable_server(void **state)
{
	struct http_server_child gone = server_start(""), server = server_start("dd");
	struct store *s;
	char urls[160];

	(void)state;
	assert_int_equal(server_end(&gone), 0);
	(void)snprintf(urls, sizeof(urls), "%s/, %s", gone.url, server.url + strlen("http://"));
	s = open_store(urls);
	assert_int_equal(renew(s), STORE_DONE);
	store_free(s);
	assert_int_equal(server_end(&server), 2); /* the first request asks for its cluster ID */
	s = open_store(gone.url);
	assert_int_equal(put(s), STORE_UNAVAILABLE);
	store_free(s);
}

/* The useful error is "no leader", not that one of the two servers is unreachable. */
static void test_store__a_server_error_takes_precedence_over_a_connection_error(void **state)
{
	struct http_server_child gone = server_start("");
	struct http_server_child server = server_start("eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee");
	struct store *s;
	uint64_t ttl_s;
	struct err err;
	char urls[160];

	(void)state;
	assert_int_equal(server_end(&gone), 0);
	(void)snprintf(urls, sizeof(urls), "%s,%s", server.url, gone.url);
	assert_int_equal(store_open(&s, urls, 500, &err), 0);
	assert_int_equal(store_lease_renew(s, 1, &ttl_s, &err), STORE_UNAVAILABLE);
	assert_non_null(strstr(err.text, "no leader"));
	store_free(s);
	assert_int_equal(kill(server.pid, SIGKILL), 0);
	(void)server_end(&server);
}

/* Open a store whose timeout is long enough to give up on a hung server and try the other. */
static struct store *open_impatient(const struct http_server_child *first,
				    const struct http_server_child *second)
{
	struct store *s;
	struct err err;
	char urls[160];

	(void)snprintf(urls, sizeof(urls), "%s,%s", first->url, second->url);
	if (store_open(&s, urls, 5900, &err) < 0)
		fail_msg("%s", err.text);
	return s;
}

/* The first server accepts but never responds, so a write to it would have an unknown outcome. */
static void test_store__a_write_is_not_sent_to_a_hung_server(void **state)
{
	struct http_server_child hangs = server_start("s"), server = server_start("dddd");
	struct store *s = open_impatient(&hangs, &server);

	(void)state;
	assert_int_equal(put(s), STORE_DONE);
	assert_int_equal(put(s), STORE_DONE);
	store_free(s);
	assert_int_equal(server_end(&hangs), 1);
	assert_int_equal(server_end(&server), 4); /* includes the cluster ID and liveness probes */
}

static void test_store__a_watch_is_not_started_on_a_hung_server(void **state)
{
	static const char *const streams[] = {
		"\"create_request\"",
		"{\"result\":{\"header\":{\"revision\":\"5\"},\"created\":true}}\n",
	};
	static const char *const texts[] = {
		"HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 2\r\n\r\n{}",
	};
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct http_server_child hangs = server_start("s"), server;
	struct store_watch *w;
	struct store *s;
	struct err err;

	(void)state;
	server_streams = streams;
	server_texts = texts;
	server = server_start("tw");
	s = open_impatient(&hangs, &server);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	store_watch_free(w);
	store_free(s);
	assert_int_equal(server_end(&hangs), 1);
	assert_int_equal(server_end(&server), 2);
}

/* The response to the authentication request must not be mistaken for that to the write. */
static void test_store__a_write_is_denied_if_authentication_yields_no_token(void **state)
{
	struct http_server_child server = server_start("nd");
	struct store *s;

	(void)state;
	assert_int_equal(setenv("HOLDFAST_USER", "ann:secret", 1), 0);
	s = open_store(server.url);
	assert_int_equal(put(s), STORE_DENIED);
	store_free(s);
	assert_int_equal(unsetenv("HOLDFAST_USER"), 0);
	assert_int_equal(server_end(&server), 2);
}

static void test_store__a_watch_is_denied_if_its_login_is(void **state)
{
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct http_server_child server = server_start("nn");
	struct store_watch *w;
	struct store *s;
	struct err err;

	(void)state;
	assert_int_equal(setenv("HOLDFAST_USER", "ann:secret", 1), 0);
	s = open_store(server.url);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DENIED);
	store_free(s);
	assert_int_equal(unsetenv("HOLDFAST_USER"), 0);
	assert_int_equal(server_end(&server), 2);
}

static void test_store__only_a_successful_request_gives_exit_status_0(void **state)
{
	static const enum exit_code codes[] = {
		[STORE_DONE] = EXIT_YES,        [STORE_REFUSED] = EXIT_NO,
		[STORE_DENIED] = EXIT_DENIED,   [STORE_FULL] = EXIT_IO,
		[STORE_LOST] = EXIT_IO,         [STORE_UNAVAILABLE] = EXIT_UNAVAILABLE,
		[STORE_UNKNOWN] = EXIT_UNKNOWN,
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(codes); i++)
		assert_int_equal(store_exit((enum store_result)i), codes[i]);
}

static void test_store__an_invalid_url_is_rejected(void **state)
{
	static const char *const urls[] = {
		"",           "http://",       "http://a,,b", "ftp://a",
		"a:2379",     "http://a:b",    "http://a:",   "http://a b:1",
		"http://a:0", "http://[::1:1", "http://[]",   "http://::1",
	};
	struct store *s = NULL;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(urls); i++)
		assert_true(store_open(&s, urls[i], TIMEOUT_MS, &err) < 0);
	assert_null(s);
}

/*
 * A progress notification reports revision 12. A later notification of an older revision must not
 * move the resume point back.
 */
static void test_store__an_idle_watch_resumes_after_the_last_progress_revision(void **state)
{
	static const char *const streams[] = {
		"\"progress_notify\":true",
		"{\"result\":{\"header\":{\"revision\":\"5\"},\"created\":true}}\n"
		"{\"result\":{\"header\":{\"revision\":\"12\"}}}\n"
		"{\"result\":{\"header\":{\"revision\":\"11\"}}}\n",
		"\"start_revision\":\"13\"",
		"{\"result\":{\"header\":{\"revision\":\"20\"},\"created\":true}}\n",
		"\"start_revision\":\"13\"",
		"{\"result\":{\"canceled\":true,\"compact_revision\":\"14\"}}\n",
	};
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct http_server_child server;
	struct store_events events;
	struct store_watch *w;
	struct store *s;
	struct err err;

	(void)state;
	server_streams = streams;
	server = server_start("www");
	s = open_store(server.url);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err), STORE_REFUSED);
	store_watch_free(w);
	store_free(s);
	assert_int_equal(server_end(&server), 3);
}

/* The stream delivers revisions 6 and 7 and breaks in mid-message. The watch resumes at 8. */
static void test_store__an_interrupted_watch_resumes_at_the_next_revision(void **state)
{
	static const char *const streams[] = {
		"\"create_request\":{\"key\":\"YQ==\"",
		"{\"result\":{\"header\":{\"revision\":\"5\"},\"created\":true}}\n"
		"{\"result\":{\"events\":[{\"kv\":{\"key\":\"YQ==\",\"mod_revision\":\"6\"}},"
		"{\"type\":\"DELETE\",\"kv\":{\"key\":\"YQ==\",\"mod_revision\":\"7\"}}]}}\n"
		"{\"result\":{\"events\":[{\"kv\":{\"key\":\"YQ==\",\"mod_rev",
		"\"start_revision\":\"8\"",
		"{\"result\":{\"header\":{\"revision\":\"9\"},\"created\":true}}\n"
		"{\"result\":{\"events\":[{\"kv\":{\"key\":\"YQ==\",\"mod_revision\":\"8\"}}]}}\n",
		"\"start_revision\":\"9\"",
		"{\"result\":{\"created\":true}}\n"
		"{\"result\":{\"canceled\":true,\"compact_revision\":\"10\"}}\n",
	};
	struct store_watch_options options = { .keys.key = SPAN_LITERAL("a") };
	struct http_server_child server;
	struct store_events events;
	uint64_t next = 6;
	struct store_watch *w;
	struct store *s;
	struct err err;

	(void)state;
	server_streams = streams;
	server = server_start("www");
	s = open_store(server.url);
	assert_int_equal(store_watch_open(s, &options, &w, &err), STORE_DONE);
	while (next < 9) {
		assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err), STORE_DONE);
		assert_true(events.count > 0);
		for (size_t i = 0; i < events.count; i++, next++) {
			assert_int_equal(events.items[i].item.mod_revision, next);
			assert_int_equal(events.items[i].is_deletion, next == 7);
		}
	}
	assert_int_equal(store_watch_next(w, TIMEOUT_MS, &events, &err), STORE_REFUSED);
	assert_non_null(strstr(err.text, "compacted"));
	store_watch_free(w);
	store_free(s);
	assert_int_equal(server_end(&server), 3);
}
