/*
 * Tests of the check that a store's servers belong to the same cluster. A server that lost its data
 * may have started a new cluster.
 */
#include "client/etcd/identity.h"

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

enum {
	SERVERS_MAX = 3,
	ANSWERS = 5
};

/* Start a server whose successive responses carry these cluster IDs, whatever the request. */
static struct http_server_child server_saying(const int clusters[ANSWERS])
{
	static char answers[ANSWERS][256];
	static const char *texts[ANSWERS];
	char body[128];

	for (size_t i = 0; i < ANSWERS; i++) {
		(void)snprintf(
			body, sizeof(body),
			"{\"header\":{\"cluster_id\":\"%d\",\"member_id\":\"1\"},\"TTL\":\"%d\"}",
			clusters[i], clusters[i]);
		(void)snprintf(answers[i], sizeof(answers[i]),
			       "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: %zu\r\n"
			       "\r\n%s",
			       strlen(body), body);
		texts[i] = answers[i];
	}
	server_texts = texts;
	return server_start("ttttt");
}

static struct http_server_child server_of(int n)
{
	return server_saying((const int[ANSWERS]){ n, n, n, n, n });
}

/*
 * Start a server for each cluster ID and renew a lease through them. Return the ID of the cluster
 * that responded, or 0 if the renewal failed.
 */
static uint64_t asks(const int *clusters, uint64_t required, struct err *err)
{
	struct http_server_child servers[SERVERS_MAX];
	char urls[64 * SERVERS_MAX + 1] = "";
	struct store_settings settings = { .url = urls,
					   .timeout_ms = TIMEOUT_MS,
					   .cluster = required };
	uint64_t ttl_s = 0;
	struct store *s;
	size_t count = 0;

	for (; count < SERVERS_MAX && clusters[count] != 0; count++) {
		servers[count] = server_of(clusters[count]);
		(void)snprintf(urls + strlen(urls), sizeof(urls) - strlen(urls), "%s%s",
			       count == 0 ? "" : ",", servers[count].url);
	}
	assert_int_equal(store_open_with(&s, settings, err), 0);
	if (store_lease_renew(s, 1, &ttl_s, err) != STORE_DONE)
		ttl_s = 0;
	store_free(s);
	for (size_t i = 0; i < count; i++) {
		assert_int_equal(kill(servers[i].pid, SIGKILL), 0);
		(void)server_end(&servers[i]);
	}
	return ttl_s;
}

static void test_identity__servers_without_a_majority_cluster_are_rejected(void **state)
{
	struct err err;

	(void)state;
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7, 8 }, 0, &err), 0);
	assert_non_null(strstr(err.text, "belongs to cluster 000000000000000"));
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7, 8, 9 }, 0, &err), 0);
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7, 7 }, 0, &err), 7);
}

static void test_identity__a_server_in_a_minority_cluster_is_skipped(void **state)
{
	struct err err;

	(void)state;
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7, 8, 8 }, 0, &err), 8);
	assert_int_equal(asks((const int[SERVERS_MAX]){ 8, 8, 7 }, 0, &err), 8);
}

static void test_identity__only_the_required_cluster_is_accepted(void **state)
{
	struct err err;

	(void)state;
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7 }, 7, &err), 7);
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7 }, 8, &err), 0);
	assert_non_null(strstr(err.text, "0000000000000008 is required"));
	assert_int_equal(asks((const int[SERVERS_MAX]){ 7, 7, 8 }, 8, &err), 8);
}

static uint64_t renew(struct store *s)
{
	uint64_t ttl_s = 0;
	struct err err;

	return store_lease_renew(s, 1, &ttl_s, &err) == STORE_DONE ? ttl_s : 0;
}

static void test_identity__an_error_page_is_retried_if_a_cluster_is_required(void **state)
{
	static const char page[] = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n"
				   "Content-Length: 4\r\n\r\nbusy";
	static const char answer[] = "HTTP/1.1 200 OK\r\nConnection: close\r\n"
				     "Content-Length: 39\r\n\r\n"
				     "{\"header\":{\"cluster_id\":\"7\"},\"TTL\":\"5\"}";
	static const char *texts[] = { page, page, answer, answer };

	(void)state;
	for (uint64_t required = 7; required <= 8; required++) {
		struct http_server_child proxy;
		struct store_settings settings = { .url = proxy.url,
						   .timeout_ms = TIMEOUT_MS,
						   .cluster = required };
		struct store *s;

		server_texts = texts;
		proxy = server_start("tttt");
		assert_int_equal(store_open_with(&s, settings, NULL), 0);
		assert_int_equal(renew(s), required == 7 ? 5 : 0);
		store_free(s);
		assert_int_equal(kill(proxy.pid, SIGKILL), 0);
		(void)server_end(&proxy);
	}
}

/* This is what a lock holder sees while its cluster is being restored. */
static void test_identity__a_new_cluster_id_is_accepted_from_a_majority(void **state)
{
	struct http_server_child one = server_saying((const int[ANSWERS]){ 7, 7, 9, 9, 9 });
	struct http_server_child other = server_saying((const int[ANSWERS]){ 7, 9, 9, 9, 9 });
	struct store *s;
	char urls[160];

	(void)state;
	(void)snprintf(urls, sizeof(urls), "%s,%s", one.url, other.url);
	s = open_store(urls);
	assert_int_equal(renew(s), 7);
	assert_int_equal(renew(s), 9);
	store_free(s);
	assert_int_equal(kill(other.pid, SIGKILL), 0);
	(void)server_end(&other);
	assert_int_equal(server_end(&one), ANSWERS);
}

/* A single server with a new cluster ID may have lost its data. */
static void test_identity__a_single_server_that_changes_cluster_is_skipped(void **state)
{
	struct http_server_child one = server_saying((const int[ANSWERS]){ 7, 7, 9, 9, 9 });
	struct http_server_child other = server_of(7);
	struct store *s;
	char urls[160];

	(void)state;
	(void)snprintf(urls, sizeof(urls), "%s,%s", one.url, other.url);
	s = open_store(urls);
	assert_int_equal(renew(s), 7);
	assert_int_equal(renew(s), 7);
	store_free(s);
	assert_int_equal(kill(one.pid, SIGKILL), 0);
	assert_int_equal(kill(other.pid, SIGKILL), 0);
	(void)server_end(&one);
	(void)server_end(&other);
}
