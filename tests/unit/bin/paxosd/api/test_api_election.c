/*
 * Tests of the lock and election routes: the order of waiters, and that a client that disconnects
 * or loses its lease leaves no key.
 */
#include "bin/paxosd/api/api.h"

#include "bin/paxosd/api/queue.h"
#include "unit/unit.h"

#include "unit/api_ask.h"

#define LEASES "{\"TTL\":\"100\",\"ID\":\"7\"}", "{\"TTL\":\"100\",\"ID\":\"8\"}"

static void open_with_leases(void)
{
	static const char *leases[] = { LEASES };

	open_api();
	for (size_t i = 0; i < 2; i++)
		change("/v3/lease/grant", leases[i]);
}

/* Send a request and check that it blocks. */
static void wait_for(struct http_request *request, const char *path, const char *body)
{
	*request = request_of("POST", path, body);
	send(request);
	assert_false(host.is_ended);
}

static uint64_t key_count(void)
{
	struct kv_status status;

	kv_status(host.kv, &status);
	return status.key_count;
}

static size_t waiter_count(void)
{
	size_t count = 0;

	for (const struct api_waiter *waiter = api->waiters; waiter != NULL; waiter = waiter->next)
		count++;
	return count;
}

static void test_api_election__unlock_passes_the_lock_to_the_next_waiter(void **state)
{
	struct http_request second;

	(void)state;
	open_with_leases();
	ask("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}", 200,
	    "{" HEADER("2") ",\"key\":\"bC83\",\"create_revision\":\"2\"}");
	ask("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}", 200,
	    "{" HEADER("2") ",\"key\":\"bC83\",\"create_revision\":\"2\"}");
	wait_for(&second, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	change("/v3/kv/put", "{\"key\":\"eA==\"}");
	assert_false(host.is_ended);
	/* The last response recorded is the one to the second waiter. */
	ask("/v3/lock/unlock", "{\"key\":\"bC83\"}", 200,
	    "{" HEADER("5") ",\"key\":\"bC84\",\"create_revision\":\"3\"}");
	close_api();
}

static void test_api_election__waiters_are_checked_in_turns_when_the_loop_has_no_time(void **state)
{
	struct http_request waiters[4];

	(void)state;
	open_with_leases();
	change("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}");
	for (size_t i = 0; i < ARRAY_COUNT(waiters); i++)
		wait_for(&waiters[i], "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	host.is_out_of_time = true;
	change("/v3/lock/unlock", "{\"key\":\"bC83\"}");
	assert_int_equal(waiter_count(), 3);
	host_give_turn();
	assert_int_equal(waiter_count(), 2);
	/* The others leave before their turn, which must not outlive the API. */
	waiters[0].on_gone(&waiters[0]);
	waiters[1].on_gone(&waiters[1]);
	close_api();
}

static void test_api_election__invalid_requests_return_the_errors_of_etcd(void **state)
{
	(void)state;
	open_with_leases();
	ask("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"99\"}", 500,
	    ERROR("etcdserver: requested lease not found", "2"));
	ask("/v3/lock/unlock", "", 500, ERROR("etcdserver: key is not provided", "2"));
	ask("/v3/election/leader", "{\"name\":\"ZQ==\"}", 500, ERROR("election: no leader", "2"));
	ask("/v3/election/proclaim", "{\"value\":\"NQ==\"}", 500,
	    ERROR("\\\"leader\\\" field must be provided", "2"));
	ask("/v3/election/resign", "", 500, ERROR("\\\"leader\\\" field must be provided", "2"));
	close_api();
}

static void test_api_election__a_disconnected_waiter_leaves_no_key(void **state)
{
	struct http_request second;

	(void)state;
	open_with_leases();
	change("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}");
	wait_for(&second, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	assert_int_equal(key_count(), 2);
	second.on_gone(&second);
	assert_int_equal(key_count(), 1);
	/* The client disconnects while the write of its key is still in flight. */
	host.is_silent = true;
	wait_for(&second, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	second.on_gone(&second);
	host.is_silent = false;
	host_answer();
	host_turn();
	assert_int_equal(key_count(), 1);
	close_api();
}

static const char *const joining_paths[] = { "/v3/lock/lock", "/v3/election/campaign" };

/* The first request is on a member that lags, so its deletion is applied after the retry's turn. */
static void test_api_election__a_late_deletion_spares_the_key_of_a_granted_retry(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(joining_paths); i++) {
		struct http_request first, third;
		struct buf deletion = BUF_INIT(4096);

		open_with_leases();
		change(joining_paths[i], "{\"name\":\"bA==\",\"lease\":\"7\"}");
		wait_for(&first, joining_paths[i], "{\"name\":\"bA==\",\"lease\":\"8\"}");
		host.is_silent = true;
		first.on_gone(&first);
		buf_add(&deletion, buf_span(&host.entry));
		host.is_silent = false;
		change("/v3/lock/unlock", "{\"key\":\"bC83\"}");
		change(joining_paths[i], "{\"name\":\"bA==\",\"lease\":\"8\"}");
		kv_apply(host.kv, ++host.index, buf_span(&deletion), &host.reply);
		buf_release(&deletion);
		assert_int_equal(key_count(), 1);
		wait_for(&third, joining_paths[i], "{\"name\":\"bA==\",\"lease\":\"7\"}");
		third.on_gone(&third);
		close_api();
	}
}

/* The abandoned request's write is applied either before the retry's write or after it. */
static void test_api_election__an_abandoned_write_spares_the_key_of_a_granted_retry(void **state)
{
	static const char body[] = "{\"name\":\"bA==\",\"lease\":\"8\"}";
	struct http_request first;
	struct buf deletion = BUF_INIT(4096);

	(void)state;
	open_with_leases();
	host.is_silent = true;
	wait_for(&first, "/v3/lock/lock", body);
	first.on_gone(&first);
	host_answer();
	buf_add(&deletion, buf_span(&host.entry));
	host.is_silent = false;
	change("/v3/lock/lock", body);
	kv_apply(host.kv, ++host.index, buf_span(&deletion), &host.reply);
	buf_release(&deletion);
	assert_int_equal(key_count(), 1);
	/* The same request arrives after the retry. */
	host.is_silent = true;
	wait_for(&first, "/v3/lock/lock", body);
	first.on_gone(&first);
	host.is_silent = false;
	host_answer();
	assert_int_equal(key_count(), 1);
	close_api();
}

/* No retry can share a lease that the server has granted. */
static void test_api_election__an_abandoned_request_without_a_lease_frees_the_lock(void **state)
{
	struct http_request request;

	(void)state;
	open_api();
	host.is_silent = true;
	wait_for(&request, "/v3/lock/lock", "{\"name\":\"bA==\"}");
	host_answer(); /* the lease */
	request.on_gone(&request);
	host.is_silent = false;
	host_answer(); /* the key */
	assert_int_equal(key_count(), 0);
	close_api();
}

static void test_api_election__shutdown_frees_a_waiter_with_a_write_in_flight(void **state)
{
	struct http_request request;

	(void)state;
	open_with_leases();
	host.is_silent = true;
	wait_for(&request, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	request.on_gone(&request);
	close_api();
}

static void test_api_election__a_waiter_times_out_and_leaves_no_key(void **state)
{
	struct http_request second =
		request_of("POST", "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");

	(void)state;
	open_with_leases();
	change("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}");
	second.timeout_ms = 300;
	send(&second);
	host_pass(299);
	assert_false(host.is_ended);
	host_pass(1);
	assert_int_equal(host.status, 504);
	expect_said(ERROR("context deadline exceeded", "4"));
	assert_int_equal(key_count(), 1);
	close_api();
}

static void test_api_election__a_waiter_fails_when_its_lease_is_revoked(void **state)
{
	struct http_request second;

	(void)state;
	open_with_leases();
	change("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}");
	wait_for(&second, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	ask("/v3/lease/revoke", "{\"ID\":\"8\"}", 500,
	    ERROR("etcdserver: requested lease not found", "2"));
	assert_int_equal(key_count(), 1);
	close_api();
}

static void test_api_election__the_default_lease_lasts_a_minute(void **state)
{
	const struct kv_lease *lease;

	(void)state;
	open_api();
	change("/v3/lock/lock", "{\"name\":\"bA==\"}");
	lease = kv_lease_first(host.kv);
	assert_non_null(lease);
	assert_int_equal(lease->ttl_s, 60);
	assert_int_equal(lease->key_count, 1);
	close_api();
}

static void test_api_election__a_leader_can_campaign_proclaim_and_resign(void **state)
{
	static const char leader[] = "{\"name\":\"ZQ==\",\"key\":\"ZS83\","
				     "\"rev\":\"2\",\"lease\":\"7\"}";
	static const char told[] =
		"{" HEADER("4") ",\"kv\":{\"key\":\"ZS83\","
				"\"create_revision\":\"2\",\"mod_revision\":\"4\","
				"\"version\":\"3\",\"value\":\"Mw==\",\"lease\":"
				"\"7\"}}";
	struct http_request observer;
	char body[256];

	(void)state;
	open_with_leases();
	wait_for(&observer, "/v3/election/observe", "{\"name\":\"ZQ==\"}");
	expect_said("");
	change("/v3/election/campaign", "{\"name\":\"ZQ==\",\"lease\":\"7\",\"value\":\"MQ==\"}");
	expect_said(
		RESULT(HEADER("2") ",\"kv\":{\"key\":\"ZS83\",\"create_revision\":\"2\","
				   "\"mod_revision\":\"2\",\"version\":\"1\",\"value\":\"MQ==\","
				   "\"lease\":\"7\"}"));
	change("/v3/election/campaign", "{\"name\":\"ZQ==\",\"lease\":\"7\",\"value\":\"Mg==\"}");
	expect_said(
		RESULT(HEADER("3") ",\"kv\":{\"key\":\"ZS83\",\"create_revision\":\"2\","
				   "\"mod_revision\":\"3\",\"version\":\"2\",\"value\":\"Mg==\","
				   "\"lease\":\"7\"}"));
	snprintf(body, sizeof(body), "{\"leader\":%s,\"value\":\"Mw==\"}", leader);
	change("/v3/election/proclaim", body);
	expect_said(
		RESULT(HEADER("4") ",\"kv\":{\"key\":\"ZS83\",\"create_revision\":\"2\","
				   "\"mod_revision\":\"4\",\"version\":\"3\",\"value\":\"Mw==\","
				   "\"lease\":\"7\"}"));
	observer.on_gone(&observer);
	ask("/v3/election/leader", "{\"name\":\"ZQ==\"}", 200, told);
	snprintf(body, sizeof(body), "{\"leader\":%s}", leader);
	ask("/v3/election/resign", body, 200, "{" HEADER("5") "}");
	ask("/v3/election/resign", body, 200, "{" HEADER("5") "}");
	snprintf(body, sizeof(body), "{\"leader\":%s,\"value\":\"Mw==\"}", leader);
	ask("/v3/election/proclaim", body, 500, ERROR("election: not leader", "2"));
	close_api();
}

static void test_api_election__a_waiter_whose_predecessor_leaves_keeps_waiting(void **state)
{
	struct http_request second, third;

	(void)state;
	open_with_leases();
	change("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"7\"}");
	wait_for(&second, "/v3/lock/lock", "{\"name\":\"bA==\"}");
	wait_for(&third, "/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"8\"}");
	second.on_gone(&second);
	host_turn();
	assert_false(host.is_ended);
	ask("/v3/lock/unlock", "{\"key\":\"bC83\"}", 200,
	    "{" HEADER("6") ",\"key\":\"bC84\",\"create_revision\":\"4\"}");
	close_api();
}

/* Return a static request body in which the text before and after surrounds `size` zero bytes. */
static const char *with_zeros(const char *before, size_t size, const char *after)
{
	static char body[2 << 20];
	size_t start = strlen(before), digits = size / 3 * 4;

	memcpy(body, before, start);
	memset(body + start, 'A', digits);
	memcpy(body + start + digits, after, strlen(after) + 1);
	return body;
}

static void test_api_election__a_name_that_is_longer_than_any_key_is_refused(void **state)
{
	static const char *paths[] = { "/v3/election/observe", "/v3/election/leader",
				       "/v3/election/campaign", "/v3/lock/lock" };

	(void)state;
	open_api();
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
		ask(paths[i], with_zeros("{\"name\":\"", LIMIT_KV_KEY_BYTES + 3, "\"}"), 500,
		    ERROR("etcdserver: request is too large", "2"));
	assert_int_equal(host.write_count, 0);
	close_api();
}

/* Repeat a waiting request until one is refused. Cancel the others, and return their number. */
static size_t count_accepted(const char *path, const char *body)
{
	static struct http_request requests[2000];
	size_t count = 0;

	for (;; count++) {
		assert_true(count < ARRAY_COUNT(requests));
		requests[count] = request_of("POST", path, body);
		send(&requests[count]);
		if (host.is_ended)
			break;
	}
	expect_said(ERROR("etcdserver: too many requests", "8"));
	for (size_t i = 0; i < count; i++)
		requests[i].on_gone(&requests[i]);
	host_turn();
	return count;
}

/* Streams may hold 96 MiB together, and get that memory back when they end. */
static void test_api_election__names_and_values_count_against_the_memory_of_streams(void **state)
{
	(void)state;
	open_with_leases();
	change("/v3/election/campaign", "{\"name\":\"ZQ==\",\"lease\":7}");
	assert_in_range(count_accepted("/v3/election/campaign",
				       with_zeros("{\"name\":\"ZQ==\",\"lease\":8,\"value\":\"",
						  1 << 20, "\"}")),
			90, 97);
	assert_in_range(
		count_accepted("/v3/election/observe", with_zeros("{\"name\":\"", 60000, "\"}")),
		750, 840);
	close_api();
}

static void test_api_election__the_long_key_of_a_predecessor_counts_for_its_waiters(void **state)
{
	(void)state;
	open_with_leases();
	change("/v3/kv/put", with_zeros("{\"key\":\"bG8v", 60000, "\"}")); /* "lo/..." */
	assert_in_range(count_accepted("/v3/lock/lock", "{\"name\":\"bG8=\",\"lease\":8}"), 1400,
			1680);
	close_api();
}

/* Each lookup takes a millisecond, so a time slice is too short for all observers. */
static void test_api_election__observers_yield_and_still_see_every_leader(void **state)
{
	static struct http_request observers[200];

	(void)state;
	open_api();
	fake_clock_set_step_us(1000);
	for (size_t i = 0; i < 200; i++)
		wait_for(&observers[i], "/v3/election/observe", "{\"name\":\"ZQ==\"}");
	for (int i = 0; i < 3; i++)
		change("/v3/kv/put", "{\"key\":\"ZS83\"}");
	assert_in_range(host.chunk_count, 1, 199);
	for (int turn = 0; turn < 2000; turn++)
		host_pass(1);
	assert_int_equal(host.chunk_count, 3 * 200);
	for (size_t i = 0; i < 200; i++)
		observers[i].on_gone(&observers[i]);
	close_api();
}

static void test_api_election__a_key_has_the_lease_in_hexadecimal(void **state)
{
	(void)state;
	open_api();
	change("/v3/lease/grant", "{\"TTL\":\"100\",\"ID\":\"9223372036854775807\"}");
	/* The key is l/7fffffffffffffff. */
	ask("/v3/lock/lock", "{\"name\":\"bA==\",\"lease\":\"9223372036854775807\"}", 200,
	    "{" HEADER("2") ",\"key\":\"bC83ZmZmZmZmZmZmZmZmZmZm\",\"create_revision\":\"2\"}");
	close_api();
}
