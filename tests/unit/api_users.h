/*
 * Helpers that create users on the fake host of unit/api_host.h, and send requests in their name.
 */
#ifndef UNIT_API_USERS_H
#define UNIT_API_USERS_H

#include "unit/api_ask.h"

#define DENIED ERROR("etcdserver: permission denied", "7")
#define NOBODY ERROR("etcdserver: user name is empty", "3")
#define NO_TOKEN ERROR("etcdserver: invalid auth token", "16")

static char root_token[1024], user_token[1024];

static inline void ask_as(const char *token, const char *path, const char *body, unsigned status,
			  const char *wanted)
{
	struct http_request request = request_of("POST", path, body);

	request.authorization = span_str(token);
	send(&request);
	assert_true(host.is_ended);
	assert_int_equal(host.status, status);
	expect_said(wanted);
}

static inline void log_in(const char *name, char token[static 1024])
{
	struct http_request request = request_of("POST", "/v3/auth/authenticate", "");
	char body[100];
	const char *start;

	(void)snprintf(body, sizeof(body), "{\"name\":\"%s\",\"password\":\"pw\"}", name);
	request.body = span_str(body);
	send(&request);
	assert_int_equal(host.status, 200);
	start = strstr(host.said.data, "\"token\":\"");
	assert_non_null(start);
	(void)snprintf(token, 1024, "%s", start + strlen("\"token\":\""));
	*strchr(token, '"') = '\0';
}

/*
 * Create root and a user u with read-write access to key a, enable authentication, and log both in.
 */
static inline void add_users(void)
{
	ask("/v3/auth/authenticate", "{\"name\":\"u\"}", 400,
	    ERROR("etcdserver: authentication is not enabled", "9"));
	ask("/v3/auth/enable", "", 400, ERROR("etcdserver: root user does not exist", "9"));
	ask("/v3/auth/user/add", "{}", 400, NOBODY);
	ask("/v3/auth/user/add", "{\"name\":\"root\",\"password\":\"pw\"}", 200,
	    "{" HEADER("1") "}");
	ask("/v3/auth/user/add", "{\"name\":\"u\",\"password\":\"pw\"}", 200, "{" HEADER("1") "}");
	ask("/v3/auth/role/add", "{\"name\":\"root\"}", 200, "{" HEADER("1") "}");
	ask("/v3/auth/role/add", "{\"name\":\"r\"}", 200, "{" HEADER("1") "}");
	ask("/v3/auth/user/grant", "{\"user\":\"root\",\"role\":\"root\"}", 200,
	    "{" HEADER("1") "}");
	ask("/v3/auth/user/grant", "{\"user\":\"u\",\"role\":\"r\"}", 200, "{" HEADER("1") "}");
	ask("/v3/auth/role/grant", "{\"name\":\"r\"}", 400,
	    ERROR("etcdserver: permission not given", "3"));
	ask("/v3/auth/role/grant",
	    "{\"name\":\"r\",\"perm\":{\"permType\":\"READWRITE\",\"key\":\"YQ==\"}}", 200,
	    "{" HEADER("1") "}");
	ask("/v3/auth/enable", "", 200, "{" HEADER("1") "}");
	log_in("root", root_token);
	log_in("u", user_token);
}

static inline void open_with_users(void)
{
	open_api();
	add_users();
}

#endif
