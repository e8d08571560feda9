/*
 * Tests of the parser of Redis URLs.
 */
#include "client/redis/redis_url.h"

#include <errno.h>
#include <string.h>

#include "base/buf.h"

#include "unit/unit.h"

static void test_redis_url__only_the_host_is_required(void **state)
{
	struct redis_url url;

	(void)state;
	assert_int_equal(redis_url_parse(&url, span_str("redis://db-1.example/"), NULL), 0);
	assert_int_equal(url.host_count, 1);
	assert_string_equal(url.hosts[0].text, "db-1.example:6379");
	assert_int_equal(url.database, 0);
	assert_false(url.is_tls || url.accepts_data_loss);
	assert_null(url.login.user);
	assert_null(url.login.password);
	redis_url_release(&url);
}

static void test_redis_url__the_login_is_percent_decoded(void **state)
{
	const char *text = "rediss://a%3Ab:p%40s:s,+%2f%25@[::1]:7000/12?accept_data_loss=yes";
	struct redis_url url;

	(void)state;
	assert_int_equal(redis_url_parse(&url, span_str(text), NULL), 0);
	assert_string_equal(url.login.user, "a:b");
	assert_string_equal(url.login.password, "p@s:s,+/%");
	assert_string_equal(url.hosts[0].host, "::1");
	assert_string_equal(url.hosts[0].text, "[::1]:7000");
	assert_int_equal(url.database, 12);
	assert_true(url.is_tls && url.accepts_data_loss);
	redis_url_release(&url);
}

static void test_redis_url__an_empty_password_differs_from_none(void **state)
{
	struct redis_url url;

	(void)state;
	assert_int_equal(redis_url_parse(&url, span_str("redis://app:@h"), NULL), 0);
	assert_string_equal(url.login.password, "");
	redis_url_release(&url);
	assert_int_equal(redis_url_parse(&url, span_str("redis://app@h"), NULL), 0);
	assert_null(url.login.password);
	redis_url_release(&url);
}

static void test_redis_url__sentinels_have_their_own_port_and_login(void **state)
{
	const char *text = "redis://a,b:1,[::2]/3?sentinel=my%20db&sentinel_user=u"
			   "&sentinel_password_file=/s&password_file=/p";
	struct redis_url url;

	(void)state;
	assert_int_equal(redis_url_parse(&url, span_str(text), NULL), 0);
	assert_int_equal(url.host_count, 3);
	assert_string_equal(url.hosts[0].text, "a:26379");
	assert_string_equal(url.hosts[1].text, "b:1");
	assert_string_equal(url.hosts[2].text, "[::2]:26379");
	assert_string_equal(url.sentinel, "my db");
	assert_string_equal(url.sentinel_login.user, "u");
	assert_string_equal(url.sentinel_login.password_file, "/s");
	assert_string_equal(url.login.password_file, "/p");
	redis_url_release(&url);
}

static void test_redis_url__an_encoded_path_is_a_unix_socket(void **state)
{
	struct redis_url url;

	(void)state;
	assert_int_equal(redis_url_parse(&url, span_str("redis://%2Frun%2Fr.sock/2"), NULL), 0);
	assert_true(url.hosts[0].is_unix);
	assert_string_equal(url.hosts[0].host, "/run/r.sock");
	assert_int_equal(url.database, 2);
	redis_url_release(&url);
}

static void test_redis_url__malformed_urls_are_rejected_without_being_quoted(void **state)
{
	const char *wrong =
		"redis:/h redis:// redis:///1 redis://:secret redis://app:secret "
		"redis://:secret@ redis://@h redis://:1/secret@h redis://:1?secret@h "
		"redis://:a@secret@h redis://:secret#@h redis://:secret%@h "
		"redis://:secret%4@h redis://:secret%00@h redis://h: redis://h:0 "
		"redis://h:65536 redis://::1 redis://[::1 redis://[::1]1 redis://[h] "
		"redis://[1::2::3] redis://* redis://h/secret redis://h/1/ redis://h/-1 "
		"redis://h/2147483648 redis://h? redis://h?secret "
		"redis://h?password=secret redis://h?sentinel= redis://h?sentinel=a& "
		"redis://h?sentinel=a&sentinel=a redis://h?accept_data_loss=secret "
		"redis://a,b redis://a,?sentinel=m redis://a,a:26379?sentinel=m "
		"redis://h?sentinel_password_file=f redis://h?sentinel=m&sentinel_user=u "
		"redis://:secret@h?password_file=f rediss://%2Fs redis://%2Fs:1 "
		"redis://%41 redis://h\n";
	struct span rest = span_str(wrong), text;
	struct redis_url url;
	struct err err;

	(void)state;
	while (span_cut(&rest, ' ', &text)) {
		if (redis_url_parse(&url, text, &err) != -EINVAL)
			fail_msg("accepted: %.*s", (int)text.len, text.data);
		assert_null(strstr(err.text, "secret"));
	}
}

static void test_redis_url__the_length_and_the_hosts_are_limited(void **state)
{
	struct buf b = BUF_INIT(2 * REDIS_URL_BYTES);
	struct redis_url url;

	(void)state;
	for (int count = REDIS_HOSTS_MAX; count <= REDIS_HOSTS_MAX + 1; count++) {
		buf_reset(&b);
		for (int i = 0; i < count; i++)
			buf_addf(&b, "%sh%d", i == 0 ? "redis://" : ",", i);
		buf_add_str(&b, "?sentinel=m");
		assert_int_equal(redis_url_parse(&url, buf_span(&b), NULL),
				 count == REDIS_HOSTS_MAX ? 0 : -EINVAL);
		redis_url_release(&url);
	}
	buf_reset(&b);
	buf_addf(&b, "redis://%0*d", REDIS_HOST_BYTES, 0);
	assert_int_equal(redis_url_parse(&url, buf_span(&b), NULL), -EINVAL);
	buf_reset(&b);
	buf_addf(&b, "redis://:%0*d@h", REDIS_URL_BYTES, 0);
	assert_int_equal(redis_url_parse(&url, buf_span(&b), NULL), -EINVAL);
	buf_release(&b);
}
