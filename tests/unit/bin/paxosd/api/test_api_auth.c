/*
 * Tests of authentication and authorization. The expected responses are those of etcd,
 * except for the format of tokens.
 */
#include "bin/paxosd/api/api.h"

#include "unit/unit.h"

#include <inttypes.h>
#include <stdlib.h>

#include "codec/digest/hmac.h"
#include "codec/hex.h"
#include "codec/protocol/protobuf.h"
#include "bin/paxosd/api/auth.h"
#include "os/clock.h"
#include "unit/api_grpc_host.h"
#include "unit/api_users.h"
#include "unit/fake_clock.h"

static void test_api_auth__a_token_grants_the_permissions_of_its_user(void **state)
{
	(void)state;
	open_with_users();
	ask_as("", "/v3/kv/put", "{\"key\":\"YQ==\"}", 400, NOBODY);
	ask_as("", "/v3/kv/range", "{\"key\":\"YQ==\"}", 400, NOBODY);
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"YQ==\"}", 200, "{" HEADER("2") "}");
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"Yg==\"}", 403, DENIED);
	ask_as(user_token, "/v3/kv/range", "{\"key\":\"Yg==\"}", 403, DENIED);
	ask_as(user_token, "/v3/kv/range", "{\"key\":\"YQ==\",\"count_only\":true}", 200,
	       "{" HEADER("2") ",\"count\":\"1\"}");
	ask_as(user_token, "/v3/maintenance/defragment", "", 403, DENIED);
	ask_as("", "/v3/lease/grant", "{\"ID\":5}", 400, NOBODY);
	ask_as(user_token, "/v3/lease/grant", "{\"ID\":5}", 200,
	       "{" HEADER("2") ",\"ID\":\"5\",\"TTL\":\"2\"}");
	ask_as(root_token, "/v3/kv/put", "{\"key\":\"Yg==\"}", 200, "{" HEADER("3") "}");
	close_api();
}

static void test_api_auth__a_reader_of_all_keys_may_only_inspect_their_lease(void **state)
{
	(void)state;
	open_with_users();
	ask_as(root_token, "/v3/auth/role/grant", "{\"name\":\"r\",\"perm\":{\"key\":\"Yg==\"}}",
	       200, "{" HEADER("1") "}");
	ask_as(root_token, "/v3/lease/grant", "{\"ID\":5}", 200,
	       "{" HEADER("1") ",\"ID\":\"5\",\"TTL\":\"2\"}");
	ask_as(root_token, "/v3/kv/put", "{\"key\":\"Yg==\",\"lease\":5}", 200,
	       "{" HEADER("2") "}");
	ask_as(user_token, "/v3/lease/timetolive", "{\"ID\":5,\"keys\":true}", 200,
	       "{" HEADER("2") ",\"ID\":\"5\",\"TTL\":\"98\",\"grantedTTL\":\"2\","
			       "\"keys\":[\"Yg==\"]}");
	ask_as(user_token, "/v3/lease/revoke", "{\"ID\":5}", 403, DENIED);
	ask_as(root_token, "/v3/kv/put", "{\"key\":\"Yw==\",\"lease\":5}", 200,
	       "{" HEADER("3") "}");
	ask_as(user_token, "/v3/lease/timetolive", "{\"ID\":5,\"keys\":true}", 403, DENIED);
	close_api();
}

static void test_api_auth__user_and_role_queries_are_access_controlled(void **state)
{
	(void)state;
	open_with_users();
	ask_as(user_token, "/v3/auth/user/list", "", 403, DENIED);
	ask_as(user_token, "/v3/auth/user/get", "{\"name\":\"u\"}", 200,
	       "{" HEADER("1") ",\"roles\":[\"r\"]}");
	ask_as(user_token, "/v3/auth/user/get", "{\"name\":\"root\"}", 403, DENIED);
	ask_as(user_token, "/v3/auth/role/get", "{\"role\":\"r\"}", 200,
	       "{" HEADER("1") ",\"perm\":[{\"permType\":\"READWRITE\",\"key\":\"YQ==\"}]}");
	ask_as(user_token, "/v3/auth/role/get", "{\"role\":\"root\"}", 403, DENIED);
	ask_as(root_token, "/v3/auth/user/list", "", 200,
	       "{" HEADER("1") ",\"users\":[\"root\",\"u\"]}");
	ask_as(root_token, "/v3/auth/role/list", "", 200,
	       "{" HEADER("1") ",\"roles\":[\"r\",\"root\"]}");
	ask_as(root_token, "/v3/auth/role/get", "{\"role\":\"x\"}", 400,
	       ERROR("etcdserver: role name not found", "9"));
	ask("/v3/auth/status", "", 200,
	    "{" HEADER("1") ",\"enabled\":true,\"authRevision\":\"8\"}");
	close_api();
}

static void test_api_auth__forged_and_outdated_tokens_are_rejected(void **state)
{
	char forged[1024];

	(void)state;
	open_with_users();
	ask_as("x", "/v3/kv/put", "{\"key\":\"YQ==\"}", 401, NO_TOKEN);
	(void)snprintf(forged, sizeof(forged), "%s", user_token);
	forged[strlen(forged) - 1] = forged[strlen(forged) - 1] == '0' ? '1' : '0';
	ask_as(forged, "/v3/kv/put", "{\"key\":\"YQ==\"}", 401, NO_TOKEN);
	ask_as(root_token, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"pw\"}", 200,
	       "{" HEADER("1") "}");
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"YQ==\"}", 401, NO_TOKEN);
	log_in("u", user_token);
	ask_as(root_token, "/v3/auth/user/delete", "{\"name\":\"u\"}", 200, "{" HEADER("1") "}");
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"YQ==\"}", 401, NO_TOKEN);
	ask_as(root_token, "/v3/auth/disable", "", 200, "{" HEADER("1") "}");
	ask_as("", "/v3/kv/put", "{\"key\":\"YQ==\"}", 200, "{" HEADER("2") "}");
	close_api();
}

/* Return the wall-clock time that lies this many hours ahead, or back if hours is negative. */
static uint64_t in_hours(int64_t hours)
{
	return (uint64_t)((int64_t)clock_wall_ms() + hours * 3600 * 1000);
}

/* Sign a token for u with the cluster's key, as another member or a thief of that key could. */
static char *token_with_expiry(const char *expiry)
{
	static char token[1024];
	struct hmac *h = hmac_new(kv_auth(host.kv)->secret);
	uint8_t sum[HMAC_BYTES];
	int size = snprintf(token, sizeof(token), "75.%" PRIu64 ".%s.",
			    kv_auth_user(host.kv, SPAN_LITERAL("u"))->since, expiry);

	hmac_add(h, span_of(token, (size_t)size - 1));
	hmac_end(h, sum);
	hmac_free(h);
	hex_encode(span_of(sum, sizeof(sum)), token + size);
	token[(size_t)size + 2 * sizeof(sum)] = '\0';
	return token;
}

static char *token_until(uint64_t end_ms)
{
	char expiry[32];

	(void)snprintf(expiry, sizeof(expiry), "%" PRIu64, end_ms);
	return token_with_expiry(expiry);
}

static void expect_accepted(const char *token)
{
	ask_as(token, "/v3/kv/range", "{\"key\":\"YQ==\"}", 200, "{" HEADER("1") "}");
}

static void expect_rejected(const char *token)
{
	ask_as(token, "/v3/kv/range", "{\"key\":\"YQ==\"}", 401, NO_TOKEN);
}

static void test_api_auth__a_fresh_token_works_although_the_clocks_differ_by_hours(void **state)
{
	(void)state;
	open_with_users();
	for (int64_t issuer_ahead_hours = -23; issuer_ahead_hours <= 23; issuer_ahead_hours++)
		expect_accepted(token_until(in_hours(issuer_ahead_hours + 24)));
	close_api();
}

static void test_api_auth__a_token_with_an_excessive_lifetime_is_rejected(void **state)
{
	(void)state;
	open_with_users();
	expect_rejected(token_until(in_hours(49)));
	expect_rejected(token_until(UINT64_MAX));
	close_api();
}

static void test_api_auth__a_malformed_token_is_rejected(void **state)
{
	static const char *const suffixes[] = { ".0", "0", "00" };
	char token[4096];

	(void)state;
	open_with_users();
	for (size_t i = 0; i < ARRAY_COUNT(suffixes); i++) {
		(void)snprintf(token, sizeof(token), "%s%s", user_token, suffixes[i]);
		expect_rejected(token);
	}
	for (int size = 1; user_token[size] != '\0'; size++) {
		(void)snprintf(token, sizeof(token), "%.*s", size, user_token);
		expect_rejected(token);
	}
	(void)snprintf(token, sizeof(token), "%02000d%s", 0, user_token); /* too long a name */
	expect_rejected(token);
	/* A renewal accepts any expiry, but it must be a number. */
	ask_as(token_with_expiry("never"), "/v3/lease/keepalive", "{\"ID\":7}", 401, NO_TOKEN);
	/* Invalid digits match no byte. So many signatures almost certainly end in every byte. */
	for (uint64_t i = 0; i < 2000; i++) {
		char *damaged = token_until(in_hours(1) + i);

		damaged[strlen(damaged) - 1] = 'x';
		expect_rejected(damaged);
	}
	close_api();
}

/* A backup has no signing key. */
static void test_api_auth__no_token_is_valid_without_a_signing_key(void **state)
{
	(void)state;
	open_with_users();
	kv_auth_set_secret(host.kv, SPAN_LITERAL(""));
	expect_rejected(token_until(in_hours(1)));
	close_api();
}

static void ignore_result(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg;
	(void)result;
	(void)reply;
}

static void test_api_auth__a_wrong_time_in_the_log_does_not_affect_tokens(void **state)
{
	struct kv_entry entry = { .type = KV_ENTRY_NOOP, .time_ms = in_hours(365 * 24) };
	uint64_t earliest_end_ms = in_hours(24), end_ms;

	(void)state;
	open_with_users();
	host.is_silent = true;
	replica_write(NULL, &entry, 0, ignore_result, NULL);
	host_answer();
	host.is_silent = false;
	expect_accepted(user_token);
	expect_rejected(token_until(in_hours(-1)));
	expect_rejected(token_until(in_hours(366 * 24)));
	log_in("u", user_token);
	end_ms = strtoull(strchr(user_token + strlen("75."), '.') + 1, NULL, 10);
	assert_in_range(end_ms, earliest_end_ms, in_hours(24));
	close_api();
}

/* Let the member complete a read, so that the next request with a token does not wait for one. */
static void confirm_state(void)
{
	(void)api_may_trust_tokens(api); /* starts the read */
	assert_true(api_may_trust_tokens(api));
}

static void start_renewals(struct http_request *request, const char *token, const char *body)
{
	*request = request_of("POST", "/v3/lease/keepalive", body);
	request->authorization = span_str(token);
	send(request);
}

static void test_api_auth__renewals_survive_expiry_and_unrelated_changes(void **state)
{
	static const char renewed[] = "{\"result\":{" HEADER("1") ",\"ID\":\"7\"}}\n";
	struct http_request request;

	(void)state;
	open_with_users();
	(void)snprintf(user_token, sizeof(user_token), "%s", token_until(in_hours(-1)));
	host.queued_bytes = 64 << 20; /* pauses the stream after the first renewal */
	start_renewals(&request, user_token, "{\"ID\":7}{\"ID\":7}");
	ask_as(root_token, "/v3/auth/role/add", "{\"name\":\"x\"}", 200, "{" HEADER("1") "}");
	ask_as(root_token, "/v3/auth/user/grant", "{\"user\":\"u\",\"role\":\"x\"}", 200,
	       "{" HEADER("1") "}");
	expect_rejected(user_token);
	host.queued_bytes = 0;
	request.on_drained(&request);
	expect_said(renewed);
	start_renewals(&request, user_token, "{\"ID\":7}");
	expect_said(renewed);
	/* A member whose clock has fallen far behind must not cost a client its lease either. */
	start_renewals(&request, token_until(in_hours(365 * 24)), "{\"ID\":7}");
	expect_said(renewed);
	/* A new password revokes the token for renewals too. */
	ask_as(root_token, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"new\"}", 200,
	       "{" HEADER("1") "}");
	ask_as(user_token, "/v3/lease/keepalive", "{\"ID\":7}", 401, NO_TOKEN);
	close_api();
}

static void test_api_auth__renewals_are_limited_per_user_and_streams_take_turns(void **state)
{
	struct http_request flood[4], same_user, other_user;
	struct buf body = BUF_INIT(1 << 20);
	size_t before;

	(void)state;
	open_with_users();
	for (int i = 0; i < 300; i++)
		buf_add_str(&body, "{\"ID\":1}");
	confirm_state();
	host.is_silent = true;
	before = host.write_count;
	for (size_t i = 0; i < 4; i++)
		start_renewals(&flood[i], user_token, body.data);
	assert_int_equal(host.write_count - before, 512);
	flood[0].on_gone(&flood[0]); /* frees no room, since its renewals are still pending */
	start_renewals(&same_user, user_token, "{\"ID\":7}");
	assert_int_equal(host.write_count - before, 512);
	/* Each completion is a turn for one of the streams that wait. */
	for (size_t i = 0; i < 4 && host.reply.lease != 7; i++)
		host_answer();
	assert_int_equal(host.reply.lease, 7);
	before = host.write_count;
	start_renewals(&other_user, root_token, body.data);
	assert_int_equal(host.write_count - before, 256);
	for (size_t i = 1; i < 4; i++)
		flood[i].on_gone(&flood[i]);
	same_user.on_gone(&same_user);
	other_user.on_gone(&other_user);
	buf_release(&body);
	close_api();
}

static void test_api_auth__a_password_cannot_be_set_to_the_empty_string(void **state)
{
	static const char refusal[] = ERROR("holdfast: the password is empty", "3");

	(void)state;
	open_with_users();
	ask_as(root_token, "/v3/auth/user/changepw", "{\"name\":\"u\"}", 400, refusal);
	ask_as(root_token, "/v3/auth/user/add", "{\"name\":\"v\"}", 400, refusal);
	log_in("u", user_token);
	close_api();
}

static void test_api_auth__a_hashed_password_must_be_bcrypt_of_bounded_cost(void **state)
{
	static const char refusal[] = ERROR("holdfast: hashedPassword must be the base64 of a "
					    "bcrypt hash with a cost of at most 14",
					    "3");
	/* A hash with the cost 15. */
	static const char costly[] = "{\"name\":\"u\",\"hashedPassword\":\""
				     "JDJhJDE1JGFiY2RlZmdoaWprbG1ub3BxcnN0dXUy"
				     "cjlPZkpuZkNzZG5lQVhBR0huUzRVcEZGUDhXSXJX"
				     "\"}";

	(void)state;
	open_with_users();
	ask_as(root_token, "/v3/auth/user/changepw", costly, 400, refusal);
	ask_as(root_token, "/v3/auth/user/add", "{\"name\":\"v\",\"hashedPassword\":\"JDJh\"}", 400,
	       refusal);
	log_in("u", user_token);
	close_api();
}

static void test_api_auth__watches_and_locks_require_permissions(void **state)
{
	struct http_request request =
		request_of("POST", "/v3/watch", "{\"create_request\":{\"key\":\"Yg==\"}}");

	(void)state;
	open_with_users();
	send(&request);
	expect_said(RESULT(HEADER("1") ",\"watch_id\":\"-1\",\"created\":true,\"canceled\":true,"
				       "\"cancel_reason\":\"rpc error: code = InvalidArgument desc "
				       "= etcdserver: user name is empty\""));
	assert_true(host.is_ended);
	request.authorization = span_str(user_token);
	send(&request);
	expect_said(
		RESULT(HEADER("1") ",\"watch_id\":\"-1\",\"created\":true,\"canceled\":true,"
				   "\"cancel_reason\":\"rpc error: code = PermissionDenied desc "
				   "= etcdserver: permission denied\""));
	assert_true(host.is_ended);
	ask_as(user_token, "/v3/lock/lock", "{\"name\":\"YQ==\",\"lease\":\"0\"}", 500,
	       ERROR("etcdserver: permission denied", "2"));
	close_api();
}

static void test_api_auth__a_nul_does_not_truncate_a_name_or_password(void **state)
{
	static const char refusal[] = ERROR("holdfast: a string contains a NUL character", "3");

	(void)state;
	open_with_users();
	ask_as(root_token, "/v3/auth/user/add", "{\"name\":\"v\",\"password\":\"a\\u0000b\"}", 400,
	       refusal);
	ask_as(root_token, "/v3/auth/user/grant", "{\"user\":\"u\\u0000v\",\"role\":\"root\"}", 400,
	       refusal);
	ask("/v3/auth/authenticate", "{\"name\":\"u\",\"password\":\"pw\\u0000x\"}", 400, refusal);
	close_api();
}

/* Open a stream as u, let root make a request, and expect that a later write is not reported. */
static void expect_stream_denied(const char *path, const char *body, const char *root_path,
				 const char *root_body)
{
	struct http_request stream = request_of("POST", path, body);

	open_with_users();
	ask_as(root_token, "/v3/auth/role/grant",
	       "{\"name\":\"r\",\"perm\":{\"key\":\"ZQ==\",\"range_end\":\"Zg==\"}}", 200,
	       "{" HEADER("1") "}");
	stream.authorization = span_str(user_token);
	send(&stream);
	assert_false(host.is_ended);
	ask_as(root_token, root_path, root_body, 200, "{" HEADER("1") "}");

	struct http_request put =
		request_of("POST", "/v3/kv/put", "{\"key\":\"ZS8x\",\"value\":\"c2VjcmV0\"}");

	put.authorization = span_str(root_token);
	send(&put);
	assert_null(strstr(host.said.data, "c2VjcmV0"));
	assert_non_null(strstr(host.said.data, "permission denied"));
	close_api();
}

/* Open a stream as u, and expect that a request of root ends it at once. */
static void expect_stream_revoked(const char *path, const char *body, const char *root_path,
				  const char *root_body)
{
	struct http_request stream = request_of("POST", path, body);
	struct http_request revocation = request_of("POST", root_path, root_body);

	open_with_users();
	ask_as(root_token, "/v3/auth/role/grant",
	       "{\"name\":\"r\",\"perm\":{\"key\":\"ZQ==\",\"range_end\":\"Zg==\"}}", 200,
	       "{" HEADER("1") "}");
	stream.authorization = span_str(user_token);
	send(&stream);
	assert_false(host.is_ended);
	revocation.authorization = span_str(root_token);
	send(&revocation);
	assert_non_null(strstr(host.said.data, "invalid auth token"));
	close_api();
}

static void test_api_auth__a_stream_ends_when_its_user_loses_the_right_to_read(void **state)
{
	static const char *const streams[][2] = {
		{ "/v3/watch", "{\"create_request\":{\"key\":\"ZS8x\"}}" },
		{ "/v3/election/observe", "{\"name\":\"ZQ==\"}" },
	};

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		expect_stream_denied(streams[i][0], streams[i][1], "/v3/auth/user/revoke",
				     "{\"name\":\"u\",\"role\":\"r\"}");
		expect_stream_revoked(streams[i][0], streams[i][1], "/v3/auth/user/delete",
				      "{\"name\":\"u\"}");
		expect_stream_revoked(streams[i][0], streams[i][1], "/v3/auth/rotate-key", "");
	}
}

static void test_api_auth__an_anonymous_lock_request_creates_no_lease(void **state)
{
	(void)state;
	open_with_users();
	ask("/v3/lock/lock", "{\"name\":\"YQ==\"}", 500,
	    ERROR("etcdserver: user name is empty", "2"));
	assert_null(kv_lease_first(host.kv));
	close_api();
}

/* Open watches until one is refused, and return how many were accepted. */
static size_t open_watches(struct http_request *requests, const char *token, const char *address)
{
	host_set_client(address);
	for (size_t count = 0;; count++) {
		requests[count] =
			request_of("POST", "/v3/watch", "{\"create_request\":{\"key\":\"YQ==\"}}");
		requests[count].authorization = span_str(token);
		send(&requests[count]);
		if (host.is_ended) {
			assert_int_equal(host.status, 429);
			return count;
		}
		assert_true(count < 12);
	}
}

static void test_api_auth__streams_are_limited_per_address_per_user_and_in_total(void **state)
{
	static const char refusal[] = ERROR("etcdserver: too many requests", "8");
	struct http_request requests[32];

	(void)state;
	open_api_with_connections(16);
	add_users();
	assert_int_equal(open_watches(requests, user_token, "192.0.2.1:1"), 4);
	assert_int_equal(open_watches(requests + 4, root_token, "192.0.2.1:2"), 0);
	assert_int_equal(open_watches(requests + 4, user_token, "192.0.2.2:1"), 4);
	assert_int_equal(open_watches(requests + 8, user_token, "192.0.2.3:1"), 0);
	assert_int_equal(open_watches(requests + 8, root_token, "127.0.0.1:1"), 4);
	ask_as(root_token, "/v3/lock/lock", "{\"name\":\"YQ==\"}", 429, refusal);
	ask_as(root_token, "/v3/election/observe", "{\"name\":\"YQ==\"}", 429, refusal);
	ask_as(user_token, "/v3/kv/range", "{\"key\":\"YQ==\"}", 200, "{" HEADER("1") "}");
	requests[11].on_gone(&requests[11]);
	assert_int_equal(open_watches(requests + 11, root_token, "192.0.2.3:1"), 1);
	for (size_t i = 0; i < 12; i++)
		requests[i].on_gone(&requests[i]);
	close_api();
}

/*
 * Who may use each route, and its gRPC method, on a store that holds other users' data. A route or
 * method without a row here fails the test.
 */
static const struct {
	const char *path, *body;
	const char *may; /* 'y' or 'n' for each of: anonymous, a user without a role, root */
} rights[] = {
	{ "/kv/put", "{\"key\":\"YQ==\"}", "nny" },
	{ "/kv/range", "{\"key\":\"YQ==\"}", "nny" },
	{ "/kv/range", "{\"key\":\"YQ==\",\"serializable\":true}", "nny" },
	{ "/kv/txn", "{\"success\":[{\"request_put\":{\"key\":\"YQ==\"}}]}", "nny" },
	{ "/kv/txn", "{\"compare\":[{\"key\":\"YQ==\"}]}", "nny" },
	{ "/kv/txn", "", "nyy" },
	{ "/kv/deleterange", "{\"key\":\"YQ==\"}", "nny" },
	{ "/kv/compaction", "{\"revision\":\"2\"}", "nny" },
	{ "/maintenance/raise-revision", "{\"revision\":\"2\"}", "nny" },
	{ "/watch", "{\"create_request\":{\"key\":\"YQ==\"}}", "nny" },
	{ "/lease/grant", "{\"ID\":\"9\"}", "nyy" },
	{ "/lease/keepalive", "{\"ID\":\"7\"}", "nny" },
	{ "/lease/revoke", "{\"ID\":\"7\"}", "nny" },
	{ "/kv/lease/revoke", "{\"ID\":\"7\"}", "nny" },
	{ "/lease/timetolive", "{\"ID\":\"7\"}", "nny" },
	{ "/kv/lease/timetolive", "{\"ID\":\"7\",\"keys\":true}", "nny" },
	{ "/lease/leases", "", "nyy" }, /* lists only the user's own leases */
	{ "/kv/lease/leases", "", "nyy" },
	{ "/lock/lock", "{\"name\":\"YQ==\",\"lease\":\"7\"}", "nny" },
	{ "/lock/lock", "{\"name\":\"YQ==\"}", "nny" },
	{ "/lock/unlock", "{\"key\":\"YQ==\"}", "nny" },
	{ "/election/campaign", "{\"name\":\"YQ==\",\"lease\":\"7\"}", "nny" },
	{ "/election/campaign", "{\"name\":\"YQ==\"}", "nny" },
	{ "/election/proclaim", "{\"leader\":{\"key\":\"YQ==\"}}", "nny" },
	{ "/election/leader", "{\"name\":\"YQ==\"}", "nny" },
	{ "/election/observe", "{\"name\":\"YQ==\"}", "nny" },
	{ "/election/resign", "{\"leader\":{\"key\":\"YQ==\"}}", "nny" },
	{ "/auth/authenticate", "{\"name\":\"root\",\"password\":\"pw\"}", "yyy" },
	{ "/auth/enable", "", "nny" },
	{ "/auth/disable", "", "nny" },
	{ "/auth/rotate-key", "", "nny" },
	{ "/auth/status", "", "yyy" },
	{ "/auth/user/add", "{\"name\":\"x\",\"password\":\"pw\"}", "nny" },
	{ "/auth/user/get", "{\"name\":\"root\"}", "nny" },
	{ "/auth/user/get", "{\"name\":\"w\"}", "nyy" },
	{ "/auth/user/list", "", "nny" },
	{ "/auth/user/delete", "{\"name\":\"u\"}", "nny" },
	{ "/auth/user/changepw", "{\"name\":\"w\",\"password\":\"pw\"}", "nny" },
	{ "/auth/user/grant", "{\"user\":\"w\",\"role\":\"root\"}", "nny" },
	{ "/auth/user/revoke", "{\"name\":\"u\",\"role\":\"r\"}", "nny" },
	{ "/auth/role/add", "{\"name\":\"x\"}", "nny" },
	{ "/auth/role/get", "{\"role\":\"r\"}", "nny" },
	{ "/auth/role/list", "", "nny" },
	{ "/auth/role/delete", "{\"role\":\"r\"}", "nny" },
	{ "/auth/role/grant", "{\"name\":\"r\",\"perm\":{\"key\":\"Yg==\"}}", "nny" },
	{ "/auth/role/revoke", "{\"role\":\"r\",\"key\":\"YQ==\"}", "nny" },
	{ "/cluster/member/list", "", "yyy" },
	{ "/cluster/member/add", "{\"peerURLs\":[\"http://127.0.0.1:1\"]}", "nny" },
	{ "/cluster/member/remove", "{\"ID\":\"2\"}", "nny" },
	{ "/cluster/member/update", "{\"ID\":\"2\",\"peerURLs\":[\"http://127.0.0.1:1\"]}", "nny" },
	{ "/cluster/member/promote", "{\"ID\":\"2\"}", "nny" },
	{ "/maintenance/status", "", "yyy" },
	{ "/maintenance/snapshot", "", "nny" },
	{ "/maintenance/transfer-leadership", "{\"targetID\":\"2\"}", "nny" },
	{ "/maintenance/alarm", "", "yyy" },
	{ "/maintenance/alarm",
	  "{\"action\":\"ACTIVATE\",\"memberID\":\"2\",\"alarm\":\"CORRUPT\"}", "nny" },
	{ "/maintenance/alarm",
	  "{\"action\":\"DEACTIVATE\",\"memberID\":\"2\",\"alarm\":\"NOSPACE\"}", "nny" },
	{ "/maintenance/hash", "", "nny" },
	{ "/maintenance/hashkv", "", "nny" },
	{ "/maintenance/defragment", "", "nny" },
	{ "/maintenance/downgrade", "", "nny" },
};

static bool was_refused(void)
{
	static const char *const refusals[] = { "user name is empty", "permission denied",
						"invalid auth token",
						"remote clients are refused" };

	for (size_t i = 0; i < ARRAY_COUNT(refusals); i++)
		if (host.said.size > 0 && memmem(host.said.data, host.said.size, refusals[i],
						 strlen(refusals[i])) != NULL)
			return true;
	return false;
}

static bool is_let_in(const char *token, const char *path, const char *body)
{
	char whole[100];
	struct http_request request;
	bool is_refused;

	(void)snprintf(whole, sizeof(whole), "/v3%s", path);
	request = request_of("POST", whole, body);
	request.authorization = span_str(token);
	send(&request);
	is_refused = was_refused();
	if (!host.is_ended)
		request.on_gone(&request);
	return !is_refused;
}

/* Return the route of a row, or NULL for an alias that only JSON has. */
static const struct api_route *route_of(size_t row)
{
	size_t count;
	const struct api_route *routes = api_routes(&count);

	for (size_t i = 0; i < count; i++)
		if (strcmp(routes[i].path, rights[row].path) == 0)
			return &routes[i];
	return NULL;
}

static bool is_json_only(const struct api_route *route)
{
	return strcmp(route->method, "Downgrade") == 0 || strcmp(route->method, "RotateKey") == 0 ||
	       strcmp(route->method, "RaiseRevision") == 0;
}

/* Send the request of a row to its gRPC method. */
static bool is_let_in_by_grpc(const char *token, size_t row)
{
	const struct api_route *route = route_of(row);
	struct span body = span_str(rights[row].body[0] == '\0' ? "{}" : rights[row].body);
	struct buf bytes = BUF_INIT(1024);
	struct arena arena = ARENA_INIT;
	ProtobufCMessage *message;
	char path[100];
	unsigned status;

	assert_int_equal(message_read(route->type, &body, &arena, &message, NULL), 0);
	protobuf_write(&bytes, message);
	(void)snprintf(path, sizeof(path), "/%s/%s", route->service, route->method);
	status = grpc_ask(path, token, buf_span(&bytes));
	buf_release(&bytes);
	arena_release(&arena);
	assert_int_not_equal(status, GRPC_INTERNAL);
	assert_int_equal(status == GRPC_UNIMPLEMENTED, is_json_only(route));
	return status != GRPC_UNIMPLEMENTED && !was_refused();
}

struct client {
	const char *name; /* "": anonymous */
	bool by_certificate; /* otherwise by a token */
	bool by_grpc;
};

/* Prepare the store that the table assumes, and the client's credentials. */
static void open_for_client(struct client client, char token[static 1024])
{
	open_with_users();
	ask_as(root_token, "/v3/auth/user/add", "{\"name\":\"w\",\"password\":\"pw\"}", 200,
	       "{" HEADER("1") "}");
	ask_as(root_token, "/v3/lease/grant", "{\"ID\":\"7\",\"TTL\":\"60\"}", 200,
	       "{" HEADER("1") ",\"ID\":\"7\",\"TTL\":\"60\"}");
	ask_as(root_token, "/v3/kv/put", "{\"key\":\"YQ==\",\"lease\":\"7\"}", 200,
	       "{" HEADER("2") "}");
	host.no_space = 2;
	token[0] = '\0';
	if (client.by_certificate)
		host.certificate = client.name;
	else if (client.name[0] != '\0')
		log_in(client.name, token);
}

static void expect_row(size_t row, struct client client, const char *token, bool may)
{
	if (may != (client.by_grpc ? is_let_in_by_grpc(token, row)
				   : is_let_in(token, rights[row].path, rights[row].body)))
		fail_msg("%s %s by %s: \"%s\" with a %s is %sadmitted", rights[row].path,
			 rights[row].body, client.by_grpc ? "gRPC" : "JSON", client.name,
			 client.by_certificate ? "certificate" : "token", may ? "not " : "");
}

static void check_row(size_t row, struct client client, bool may)
{
	char token[1024];

	open_for_client(client, token);
	expect_row(row, client, token, may);
	close_api();
}

/* Check one row of the table for every kind of client. may has the form of the table's column. */
static void check_clients(size_t row, bool by_grpc, const char *may)
{
	static const char *const names[] = { "", "w", "root" };

	for (size_t who = 0; who < 3; who++) {
		check_row(row, (struct client){ names[who], false, by_grpc }, may[who] == 'y');
		check_row(row, (struct client){ names[who], true, by_grpc }, may[who] == 'y');
	}
	check_row(row, (struct client){ "stranger", true, by_grpc }, may[0] == 'y');
}

static void test_api_auth__each_route_enforces_its_access_rule(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rights); i++)
		check_clients(i, false, rights[i].may);
}

static void test_api_auth__each_grpc_method_enforces_its_access_rule(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rights); i++)
		if (route_of(i) != NULL)
			check_clients(i, true, is_json_only(route_of(i)) ? "nnn" : rights[i].may);
}

/* Run check for each row, each transport, and each kind of remote client that the row refuses. */
static void for_each_refusal(void (*check)(size_t row, struct client client, const char *token))
{
	static const struct {
		struct client client;
		size_t column;
		const char *token; /* replaces the client's */
	} kinds[] = {
		{ { .name = "" }, 0, NULL },
		{ { .name = "" }, 0, "forged" },
		{ { .name = "stranger", .by_certificate = true }, 0, NULL },
		{ { .name = "w" }, 1, NULL },
		{ { .name = "w", .by_certificate = true }, 1, NULL },
	};
	char token[1024];

	for (size_t row = 0; row < ARRAY_COUNT(rights); row++) {
		for (size_t i = 0; i < 2 * ARRAY_COUNT(kinds); i++) {
			struct client client = kinds[i / 2].client;

			client.by_grpc = i % 2 == 1;
			if (rights[row].may[kinds[i / 2].column] == 'y' ||
			    (client.by_grpc && route_of(row) == NULL))
				continue;
			open_for_client(client, token);
			api_set_needs_passwords(api, true);
			host.is_from_elsewhere = true;
			check(row, client, kinds[i / 2].token == NULL ? token : kinds[i / 2].token);
			close_api();
		}
	}
}

static void expect_no_proposal(size_t row, struct client client, const char *token)
{
	size_t before = host.write_count;

	expect_row(row, client, token, false);
	if (host.write_count != before)
		fail_msg("%s %s by %s: \"%s\" has reached the log", rights[row].path,
			 rights[row].body, client.by_grpc ? "gRPC" : "JSON", client.name);
}

static void test_api_auth__a_refused_request_adds_nothing_to_the_log(void **state)
{
	(void)state;
	for_each_refusal(expect_no_proposal);
}

static void expect_refusal_despite_disabling(size_t row, struct client client, const char *token)
{
	if (client.by_certificate)
		return; /* any verified certificate has full access afterwards */
	host.overtaking[0] = (struct kv_auth_change){ .op = KV_AUTH_DISABLE };
	expect_row(row, client, token, false);
}

static void test_api_auth__disabling_authentication_executes_no_pending_request(void **state)
{
	(void)state;
	for_each_refusal(expect_refusal_despite_disabling);
}

static void test_api_auth__disabling_authentication_restores_no_lost_permission(void **state)
{
	static const char *const paths[] = { "/v3/kv/put", "/v3/kv/range" };

	(void)state;
	for (size_t i = 0; i < 2; i++) {
		open_with_users();
		confirm_state();
		host.overtaking[0] = (struct kv_auth_change){ .op = KV_AUTH_ROLE_DELETE,
							      .role = SPAN_LITERAL("r") };
		host.overtaking[1] = (struct kv_auth_change){ .op = KV_AUTH_DISABLE };
		ask_as(user_token, paths[i], "{\"key\":\"YQ==\"}", 403, DENIED);
		close_api();
	}
}

/* Let another member acknowledge a new signing key, which this one has not applied yet. */
static void revoke_elsewhere(void)
{
	host.overtaking[0] = (struct kv_auth_change){
		.op = KV_AUTH_ROTATE_KEY, .secret = SPAN_LITERAL("0123456789abcdef0123456789abcdef")
	};
	fake_clock_advance_ms(API_REVOCATION_MS);
}

static void test_api_auth__a_lagging_member_refuses_a_revoked_token(void **state)
{
	char token[1024];

	(void)state;
	for (size_t row = 0; row < ARRAY_COUNT(rights); row++) {
		const struct api_route *route = route_of(row);

		if (route == NULL || route->right != API_FOR_USERS ||
		    strstr(rights[row].body, "serializable") != NULL)
			continue;
		open_for_client((struct client){ .name = "root" }, token);
		confirm_state();
		revoke_elsewhere();
		host.write_count = 0;
		expect_row(row, (struct client){ .name = "root" }, token, false);
		assert_int_equal(host.write_count, 0);
		close_api();
	}
	open_with_users();
	revoke_elsewhere();
	ask_as(root_token, "/v3/maintenance/alarm",
	       "{\"action\":\"ACTIVATE\",\"alarm\":\"NOSPACE\"}", 401, NO_TOKEN);
	close_api();
}

static void test_api_auth__a_lagging_member_renews_no_lease_with_a_revoked_token(void **state)
{
	struct http_request request;

	(void)state;
	open_with_users();
	host.queued_bytes = 64 << 20; /* pauses the stream after the first renewal */
	start_renewals(&request, user_token, "{\"ID\":7}{\"ID\":7}");
	revoke_elsewhere();
	host.queued_bytes = host.write_count = 0;
	request.on_drained(&request);
	assert_non_null(strstr(host.said.data, "invalid auth token"));
	assert_int_equal(host.write_count, 0);
	close_api();
}

static void test_api_auth__a_write_waits_for_a_read_only_after_a_pause(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/put", "{\"key\":\"YQ==\"}");

	(void)state;
	open_with_users();
	request.authorization = span_str(user_token);
	send(&request);
	host.is_silent = true; /* no further read completes */
	for (size_t i = 0; i < 2; i++) {
		fake_clock_advance_ms(API_TRUST_MS - 1);
		host.write_count = 0;
		send(&request);
		assert_int_equal(host.write_count, i == 0 ? 1 : 0);
		request.on_gone(&request);
	}
	close_api();
}

static void test_api_auth__a_write_with_a_token_waits_for_a_slow_disk(void **state)
{
	struct http_request request = request_of("POST", "/v3/kv/put", "{\"key\":\"YQ==\"}");

	(void)state;
	open_with_users();
	fake_clock_advance_ms(API_TRUST_MS);
	host.is_disk_late = true;
	request.authorization = span_str(root_token);
	send(&request);
	assert_int_equal(host.status, 200);
	start_renewals(&request, root_token, "{\"ID\":7}");
	assert_non_null(strstr(host.said.data, "no leader"));
	close_api();
}

static void test_api_auth__a_revocation_is_acknowledged_once_all_members_enforce_it(void **state)
{
	static const char *const requests[][2] = {
		{ "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"new\"}" },
		{ "/v3/auth/user/delete", "{\"name\":\"u\"}" },
		{ "/v3/auth/rotate-key", "" },
		{ "/v3/auth/enable", "" },
		{ "/v3/auth/disable", "" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(requests); i++) {
		struct http_request request = request_of("POST", requests[i][0], requests[i][1]);

		open_with_users();
		host.members.count = 2;
		host.now_ms = clock_now_ms();
		host.ok_count = 0;
		request.authorization = span_str(root_token);
		send(&request);
		host_pass(API_TRUST_MS);
		assert_int_equal(host.ok_count, 0);
		host_pass(API_REVOCATION_MS - API_TRUST_MS);
		assert_int_equal(host.ok_count, 1);
		close_api();
	}
}

static void test_api_auth__a_member_catches_up_before_it_refuses_a_user(void **state)
{
	char token[1024];

	(void)state;
	for (size_t row = 0; row < ARRAY_COUNT(rights); row++) {
		/* An open stream of renewals is judged by the member's own state. */
		if (route_of(row) == NULL || route_of(row)->handler == api_lease_keepalive ||
		    strstr(rights[row].body, "serializable") != NULL)
			continue;
		for (int by_grpc = 0; by_grpc <= !is_json_only(route_of(row)); by_grpc++) {
			struct client client = { .name = "w", .by_grpc = by_grpc };

			open_for_client(client, token);
			host.overtaking[0] =
				(struct kv_auth_change){ .op = KV_AUTH_USER_GRANT,
							 .user = SPAN_LITERAL("w"),
							 .role = SPAN_LITERAL("root") };
			expect_row(row, client, token, true);
			close_api();
		}
	}
}

static void test_api_auth__a_member_catches_up_before_it_refuses_an_anonymous_client(void **state)
{
	char token[1024];

	(void)state;
	for (size_t row = 0; row < ARRAY_COUNT(rights); row++) {
		open_for_client((struct client){ .name = "" }, token);
		host.overtaking[0] = (struct kv_auth_change){ .op = KV_AUTH_DISABLE };
		expect_row(row, (struct client){ .name = "" }, token, true);
		close_api();
	}
}

static void test_api_auth__a_refusal_is_logged_even_if_its_client_disconnects(void **state)
{
	const char *const cases[][2] = {
		{ "", "failure|request without credentials||/kv/put" },
		{ "forged", "failure|invalid token||" },
		{ user_token,
		  "refusal|permission denied|u|/kv/put: needs write permission for key b" },
	};

	(void)state;
	open_with_users();
	confirm_state();
	host.is_silent = true;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		struct http_request request =
			request_of("POST", "/v3/kv/put", "{\"key\":\"Yg==\"}");

		request.authorization = span_str(cases[i][0]);
		send(&request);
		assert_false(host.is_ended);
		request.on_gone(&request);
		host_pass(3000); /* the time in which a client without credentials may log in */
		assert_string_equal(host.audited, cases[i][1]);
	}
	close_api();
}

static void test_api_auth__grpc_refuses_remote_clients_until_auth_is_enabled(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rights); i++) {
		if (route_of(i) == NULL)
			continue;
		open_api();
		api_set_needs_passwords(api, true);
		host.is_from_elsewhere = true;
		if (is_let_in_by_grpc("", i) != (route_of(i)->right == API_FOR_ALL))
			fail_msg("%s %s", rights[i].path, rights[i].body);
		close_api();
	}
}

/* These are the only gRPC methods that are not in the table of routes. */
static void test_api_auth__grpc_health_needs_no_authentication(void **state)
{
	static const char *const paths[] = { "/grpc.health.v1.Health/Check",
					     "/grpc.health.v1.Health/Watch" };

	(void)state;
	open_with_users();
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
		assert_int_equal(grpc_ask(paths[i], "", SPAN_LITERAL("")), GRPC_OK);
		expect_said("\x08\x01"); /* SERVING */
	}
	close_api();
}

static void test_api_auth__a_token_overrides_the_certificate(void **state)
{
	(void)state;
	open_with_users();
	host.certificate = "root";
	ask("/v3/kv/put", "{\"key\":\"Yg==\"}", 200, "{" HEADER("2") "}");
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"Yg==\"}", 403, DENIED);
	assert_string_equal(
		host.audited,
		"refusal|permission denied|u|/kv/put: needs write permission for key b");
	ask_as("forged", "/v3/kv/put", "{\"key\":\"Yg==\"}", 401, NO_TOKEN);
	assert_string_equal(host.audited, "failure|invalid token||");
	host.certificate = "proxy";
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"YQ==\"}", 200, "{" HEADER("3") "}");
	close_api();
}

static void test_api_auth__the_certificate_of_a_deleted_user_is_refused(void **state)
{
	(void)state;
	open_with_users();
	host.certificate = "u";
	ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 200, "{" HEADER("2") "}");
	ask_as(root_token, "/v3/auth/user/delete", "{\"name\":\"u\"}", 200, "{" HEADER("2") "}");
	ask("/v3/lease/grant", "{\"ID\":5}", 403,
	    "{\"error\":\"etcdserver: permission denied\",\"message\":\"etcdserver: permission "
	    "denied\",\"code\":7,\"reason\":\"the certificate's common name u is not a "
	    "user\",\"hint\":\""
	    "create it with `paxosctl user add NAME --no-password`\"}");
	assert_string_equal(host.audited, "failure|certificate of an unknown user|u|");
	close_api();
}

/* As in etcd. Without that permission, an abandoned request could not leave the queue. */
static void test_api_auth__a_lock_requires_read_permission_for_its_whole_queue(void **state)
{
	static const char body[] = "{\"name\":\"ZQ==\",\"lease\":7}";
	struct http_request lock = request_of("POST", "/v3/lock/lock", body);
	struct kv_status status;

	(void)state;
	open_with_users();
	host.certificate = "root";
	change("/v3/lease/grant", "{\"ID\":7,\"TTL\":100}");
	change("/v3/kv/put", "{\"key\":\"ZS8x\"}"); /* e/1 holds the lock */
	change("/v3/auth/role/grant", /* only e/7 */
	       "{\"name\":\"r\",\"perm\":{\"permType\":\"READWRITE\",\"key\":\"ZS83\"}}");
	ask_as(user_token, "/v3/lock/lock", body, 500, ERROR("etcdserver: permission denied", "2"));
	ask_as(user_token, "/v3/election/campaign", body, 500,
	       ERROR("etcdserver: permission denied", "2"));
	change("/v3/auth/role/grant", /* all of e/ */
	       "{\"name\":\"r\",\"perm\":{\"key\":\"ZS8=\",\"range_end\":\"ZTA=\"}}");
	host.certificate = "u";
	send(&lock);
	assert_false(host.is_ended);
	lock.on_gone(&lock);
	kv_status(host.kv, &status);
	assert_int_equal(status.key_count, 1);
	close_api();
}

static void test_api_auth__a_user_deleted_while_waiting_does_not_get_the_lock(void **state)
{
	struct http_request lock = request_of("POST", "/v3/lock/lock", "{\"name\":\"ZQ==\"}");
	struct http_request unlock = request_of("POST", "/v3/kv/deleterange", "{\"key\":\"ZS8x\"}");

	(void)state;
	open_with_users();
	host.certificate = "root";
	change("/v3/auth/role/grant", "{\"name\":\"r\",\"perm\":{\"permType\":\"READWRITE\","
				      "\"key\":\"ZQ==\",\"range_end\":\"Zg==\"}}");
	change("/v3/kv/put", "{\"key\":\"ZS8x\"}");
	host.certificate = "u";
	send(&lock);
	assert_false(host.is_ended);
	host.certificate = "root";
	change("/v3/auth/user/delete", "{\"name\":\"u\"}");
	send(&unlock);
	assert_ptr_equal(host.answered, &lock);
	expect_said(ERROR("etcdserver: permission denied", "2"));
	close_api();
}

static void test_api_auth__monitoring_endpoints_need_no_authentication(void **state)
{
	static const char *const paths[] = { "/version", "/health", "/metrics" };

	(void)state;
	open_with_users();
	for (size_t i = 0; i < ARRAY_COUNT(paths); i++) {
		struct http_request request = request_of("GET", paths[i], "");

		send(&request);
		assert_int_equal(host.status, 200);
	}
	close_api();
}

static void test_api_auth__each_route_has_an_access_rule(void **state)
{
	size_t count, rows = ARRAY_COUNT(rights), row;
	const struct api_route *routes = api_routes(&count);

	(void)state;
	for (size_t i = 0; i < count; i++) {
		for (row = 0; row < rows && strcmp(rights[row].path, routes[i].path) != 0; row++)
			;
		if (row == rows)
			fail_msg("%s (%s) has no row in this table", routes[i].path,
				 routes[i].method);
	}
}

/* A remote client that could enable authentication could take over the store. */
static void test_api_auth__remote_clients_are_denied_until_auth_is_enabled(void **state)
{
	static const char refusal[] =
		ERROR("holdfast: remote clients are refused unless authentication is "
		      "enabled or the server runs with --insecure; see paxosd(1)",
		      "7");

	(void)state;
	open_with_users();
	api_free(api);
	host.hook_count = host.timer_count = 0;
	api = api_new(&(struct api_config){ .needs_passwords = true });
	ask_as(root_token, "/v3/auth/disable", "", 200, "{" HEADER("1") "}");
	ask("/v3/kv/range", "{\"key\":\"eA==\"}", 200, "{" HEADER("1") "}");
	host.is_from_elsewhere = true;
	ask("/v3/kv/range", "{\"key\":\"eA==\"}", 403, refusal);
	ask("/v3/auth/enable", "", 403, refusal);
	host.certificate = ""; /* TLS without a client certificate */
	ask("/v3/auth/enable", "", 403, refusal);
	host.certificate = "stranger";
	ask("/v3/kv/range", "{\"key\":\"eA==\"}", 200, "{" HEADER("1") "}");
	host.certificate = NULL;
	host.is_from_elsewhere = false;
	ask("/v3/auth/enable", "", 200, "{" HEADER("1") "}");
	log_in("root", root_token);
	host.is_from_elsewhere = true;
	ask_as(root_token, "/v3/kv/range", "{\"key\":\"eA==\"}", 200, "{" HEADER("1") "}");
	ask("/v3/kv/range", "{\"key\":\"eA==\"}", 400, NOBODY);
	close_api();
}
