/*
 * Tests of the events that the API writes to the audit log.
 */
#include "bin/paxosd/api/api.h"

#include "unit/unit.h"

#include "unit/api_users.h"

static void test_api_audit__administrative_actions_are_logged_with_their_outcome(void **state)
{
	static const char *const cases[][3] = {
		{ "/v3/auth/user/add", "{\"name\":\"x\",\"password\":\"pw\"}",
		  "user add|root|x: done" },
		{ "/v3/auth/role/add", "{\"name\":\"r\"}",
		  "role add|root|r: etcdserver: role name already exists" },
		{ "/v3/auth/role/grant",
		  "{\"name\":\"r\",\"perm\":{\"key\":\"ZQ==\",\"range_end\":\"AA==\"}}",
		  "role grant-permission|root|r read e \\0: done" },
		{ "/v3/auth/user/grant", "{\"user\":\"x\",\"role\":\"r\"}",
		  "user grant-role|root|x r: done" },
		{ "/v3/kv/compaction", "{\"revision\":1}", "compact|root|revision 1: done" },
		{ "/v3/maintenance/snapshot", "", "snapshot|root|done" },
		{ "/v3/maintenance/transfer-leadership", "{\"targetID\":2}",
		  "move-leader|root|2: done" },
		{ "/v3/maintenance/alarm", "{\"action\":1,\"memberID\":2,\"alarm\":1}",
		  "alarm raise|root|NOSPACE of 2: done" },
		{ "/v3/cluster/member/update", "{\"ID\":2,\"peerURLs\":[\"http://q:1\"]}",
		  "member update|root|2 http://q:1: done" },
		{ "/v3/auth/disable", "", "auth disable|root|done" },
	};
	struct http_request request;

	(void)state;
	open_with_users();
	host.certificate = "root";
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		request = request_of("POST", cases[i][0], cases[i][1]);
		send(&request);
		assert_memory_equal(host.audited, "admin|", 6);
		assert_string_equal(host.audited + 6, cases[i][2]);
	}
	close_api();
}

static void test_api_audit__an_action_is_logged_even_if_its_client_disconnects(void **state)
{
	struct http_request request = request_of("POST", "/v3/maintenance/snapshot", "");

	(void)state;
	open_api();
	host.queued_bytes = SIZE_MAX; /* the client does not read */
	send(&request);
	request.on_gone(&request);
	assert_string_equal(host.audited, "admin|snapshot||the client disconnected");
	close_api();
}

static void test_api_audit__a_login_excuses_an_anonymous_request_of_its_own_host(void **state)
{
	static const char *const cases[][2] = {
		{ "192.0.2.1:2", "" },
		{ "192.0.2.2:1", "failure|request without credentials||/kv/put" },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		open_with_users();
		host_pass(3000);
		host_set_client("192.0.2.1:1");
		ask("/v3/kv/put", "{\"key\":\"YQ==\"}", 400, NOBODY);
		host_set_client(cases[i][0]);
		log_in("u", user_token);
		host.audited[0] = '\0';
		host_pass(3000);
		assert_string_equal(host.audited, cases[i][1]);
		close_api();
	}
}

static void test_api_audit__other_errors_are_not_logged_as_refusals(void **state)
{
	(void)state;
	open_with_users();
	host.audited[0] = '\0';
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"YQ==\",\"lease\":7}", 404,
	       ERROR("etcdserver: requested lease not found", "5"));
	assert_string_equal(host.audited, "");
	close_api();
}

static void test_api_audit__the_audit_log_is_optional(void **state)
{
	(void)state;
	open_with_users();
	api_free(api);
	host.hook_count = host.timer_count = 0;
	api = api_new(&(struct api_config){ .audit = NULL });
	host.audited[0] = '\0';
	ask_as(user_token, "/v3/kv/put", "{\"key\":\"Yg==\"}", 403, DENIED);
	assert_string_equal(host.audited, "");
	close_api();
}
