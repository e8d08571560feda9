/*
 * Tests of logins: the cache of verified passwords, and the limits on guessing.
 */
#include "bin/paxosd/api/api.h"

#include "unit/unit.h"

#include "unit/api_users.h"

enum {
	DELAY_MS = 500
};

static void start_login(struct http_request *request, const char *address, const char *name,
			const char *password)
{
	char body[100];

	(void)snprintf(body, sizeof(body), "{\"name\":\"%s\",\"password\":\"%s\"}", name, password);
	*request = request_of("POST", "/v3/auth/authenticate", body);
	host_set_client(address);
	send(request);
}

static void expect_login(const char *address, const char *name, const char *password)
{
	struct http_request request;

	start_login(&request, address, name, password);
	assert_true(host.is_ended);
	assert_int_equal(host.status, 200);
}

static void expect_failed_login(const char *address, const char *name, const char *password)
{
	struct http_request request;

	start_login(&request, address, name, password);
	host_pass(DELAY_MS - 1);
	assert_false(host.is_ended);
	host_pass(1);
	expect_said(ERROR("etcdserver: authentication failed, invalid user ID or password", "3"));
}

static void open_for_logins(uint32_t connections_max)
{
	open_api_with_connections(connections_max);
	add_users();
	host.work_count = host.reply_count = host.ok_count = 0;
}

static void test_api_login__an_unknown_name_fails_like_a_wrong_password(void **state)
{
	(void)state;
	open_for_logins(0);
	expect_failed_login("192.0.2.1:1", "u", "x");
	expect_failed_login("192.0.2.1:1", "nope", "x");
	expect_failed_login("192.0.2.1:1", "nope", "pw");
	assert_int_equal(host.work_count, 1);
	close_api();
}

static void test_api_login__a_verified_password_is_cached_until_it_changes(void **state)
{
	(void)state;
	open_for_logins(0);
	expect_login("192.0.2.1:1", "u", "pw");
	expect_login("192.0.2.1:2", "u", "pw");
	assert_int_equal(host.work_count, 1);
	expect_failed_login("192.0.2.1:1", "u", "x");
	expect_failed_login("192.0.2.1:1", "u", "x");
	expect_login("192.0.2.1:1", "u", "pw");
	assert_int_equal(host.work_count, 3);
	expect_login("192.0.2.2:1", "u", "pw"); /* a new address has to prove it again */
	assert_int_equal(host.work_count, 4);
	ask_as(root_token, "/v3/auth/user/changepw", "{\"name\":\"u\",\"password\":\"new\"}", 200,
	       "{" HEADER("1") "}");
	expect_failed_login("192.0.2.1:1", "u", "pw");
	expect_login("192.0.2.1:1", "u", "new");
	ask_as(root_token, "/v3/auth/user/delete", "{\"name\":\"u\"}", 200, "{" HEADER("1") "}");
	expect_failed_login("192.0.2.1:1", "u", "new");
	ask_as(root_token, "/v3/auth/user/add", "{\"name\":\"u\",\"password\":\"third\"}", 200,
	       "{" HEADER("1") "}");
	expect_failed_login("192.0.2.1:1", "u", "new");
	close_api();
}

static void test_api_login__identical_concurrent_logins_share_one_check(void **state)
{
	static const char *const addresses[] = { "192.0.2.1:1", "192.0.2.2:1", "192.0.2.3:1" };
	static struct http_request requests[500], wrong;

	(void)state;
	open_for_logins(0);
	host.is_work_held = true;
	for (size_t i = 0; i < 500; i++)
		start_login(&requests[i], addresses[i % 3], "u", "pw");
	start_login(&wrong, "192.0.2.4:1", "u", "px");
	requests[0].on_gone(&requests[0]);
	assert_int_equal(host.work_count, 1);
	host_finish_work();
	assert_int_equal(host.ok_count, 499);
	host_finish_work();
	host_pass(DELAY_MS);
	assert_int_equal(host.work_count, 2);
	assert_int_equal(host.ok_count, 499);
	assert_ptr_equal(host.answered, &wrong);
	close_api();
}

static void test_api_login__a_user_deleted_during_the_check_gets_no_token(void **state)
{
	struct http_request request;

	(void)state;
	open_for_logins(0);
	host.is_work_held = true;
	start_login(&request, "192.0.2.1:1", "u", "pw");
	ask_as(root_token, "/v3/auth/user/delete", "{\"name\":\"u\"}", 200, "{" HEADER("1") "}");
	host_pass(DELAY_MS);
	host_finish_work();
	host_pass(DELAY_MS); /* the users have changed, so the login is evaluated again */
	assert_ptr_equal(host.answered, &request);
	assert_int_equal(host.status, 400);
	close_api();
}

/* Otherwise a guesser could try passwords as fast as the cache answers. */
static void test_api_login__abandoned_guesses_delay_even_the_cached_password(void **state)
{
	struct http_request guess, right;

	(void)state;
	open_for_logins(0);
	expect_login("192.0.2.1:1", "u", "pw");
	for (int i = 0; i < 3; i++) {
		start_login(&guess, "192.0.2.1:1", "u", &"abc"[i]);
		guess.on_gone(&guess);
	}
	start_login(&right, "192.0.2.1:1", "u", "pw");
	for (int i = 0; i < 3; i++) {
		assert_false(host.is_ended);
		host_pass(DELAY_MS);
	}
	assert_ptr_equal(host.answered, &right);
	assert_int_equal(host.status, 200);
	close_api();
}

static void test_api_login__guesses_block_neither_other_users_nor_other_addresses(void **state)
{
	static struct http_request guesses[100], strangers[100];
	struct http_request right;
	char text[16];

	(void)state;
	open_for_logins(0);
	expect_login("192.0.2.1:1", "u", "pw");
	for (int i = 0; i < 100; i++) {
		(void)snprintf(text, sizeof(text), "x%d", i);
		start_login(&guesses[i], "192.0.2.1:1", "u", text);
		assert_int_equal(host.is_ended, i >= 4);
		start_login(&strangers[i], "192.0.2.1:1", text, "pw");
	}
	assert_int_equal(host.work_count, 2);
	start_login(&right, "192.0.2.1:1", "u", "pw");
	assert_int_equal(host.status, 429);
	expect_login("192.0.2.1:1", "root", "pw");
	expect_login("192.0.2.2:1", "u", "pw");
	for (int i = 0; i < 4; i++)
		host_pass(DELAY_MS);
	expect_login("192.0.2.1:1", "u", "pw");
	close_api();
}

static void test_api_login__pending_logins_hold_a_limited_share_of_connections(void **state)
{
	struct http_request requests[2], refused;

	(void)state;
	open_for_logins(16);
	start_login(&requests[0], "192.0.2.1:1", "nope", "x");
	start_login(&refused, "192.0.2.1:1", "nope", "x");
	assert_int_equal(host.status, 429);
	start_login(&requests[1], "192.0.2.2:1", "nope", "x");
	assert_false(host.is_ended);
	start_login(&refused, "192.0.2.3:1", "u", "pw");
	assert_int_equal(host.status, 429);
	expect_login("192.0.2.3:1", "u", "pw"); /* the refused attempt was checked anyway */
	requests[0].on_gone(&requests[0]);
	requests[1].on_gone(&requests[1]);
	close_api();
}

static void test_api_login__a_failure_is_logged_even_if_its_client_disconnects(void **state)
{
	struct http_request request;

	(void)state;
	open_for_logins(0);
	start_login(&request, "192.0.2.1:1", "u", "x");
	request.on_gone(&request);
	host_pass(DELAY_MS);
	assert_string_equal(host.audited, "failure|login failed|u|");
	close_api();
}

static void test_api_login__a_member_catches_up_before_it_refuses_a_login(void **state)
{
	struct http_request request;
	char hash[100];
	struct span stored;

	(void)state;
	open_for_logins(0);
	stored = kv_auth_user(host.kv, SPAN_LITERAL("u"))->password;
	memcpy(hash, stored.data, stored.len);
	host.overtaking[0] = (struct kv_auth_change){ .op = KV_AUTH_USER_ADD,
						      .user = SPAN_LITERAL("new"),
						      .secret = span_of(hash, stored.len) };
	start_login(&request, "192.0.2.1:1", "new", "pw");
	host_pass(DELAY_MS);
	assert_true(host.is_ended);
	assert_int_equal(host.status, 200);

	ask_as(root_token, "/v3/auth/disable", "", 200, "{" HEADER("1") "}");
	host.overtaking[0] =
		(struct kv_auth_change){ .op = KV_AUTH_ENABLE, .secret = span_of(hash, 32) };
	expect_login("192.0.2.1:1", "u", "pw");
	close_api();
}

static void test_api_login__only_a_refusal_needs_a_quorum(void **state)
{
	struct http_request request;

	(void)state;
	open_for_logins(0);
	host.result = REPLICA_NO_LEADER;
	expect_login("192.0.2.1:1", "u", "pw");
	start_login(&request, "192.0.2.1:1", "u", "x");
	host_pass(DELAY_MS);
	expect_said(ERROR("etcdserver: no leader", "14"));
	assert_string_equal(host.audited, "failure|login failed|u|");
	close_api();
}
