/*
 * Tests of the authentication plugins and errors that the MariaDB of the other tests lacks.
 */
#include "bin/hbmon/probe/probe_mysql.h"

#include <string.h>

#include "unit/unit.h"

/* Return the size of the payload that answers a server's request to switch to a plugin. */
static size_t answer_size(const char *plugin)
{
	constexpr size_t header_bytes = 4;
	const uint8_t request[] = { (uint8_t)(1 + strlen(plugin) + 1), 0, 0, 2, 0xfe };
	struct buf input = BUF_INIT(256), output = BUF_INIT(256);
	struct err detail;
	size_t login_bytes, size;

	buf_add(&input, SPAN_LITERAL("\x01\0\0\0\x0a")); /* the shortest greeting */
	assert_int_equal(probe_mysql_converse(nullptr, buf_span(&input), &output, &detail),
			 PROBE_VERDICT_INCOMPLETE);
	login_bytes = output.size;
	buf_reset(&output);
	buf_add(&input, span_of(request, sizeof(request)));
	buf_add(&input, span_of(plugin, strlen(plugin) + 1));
	assert_int_equal(probe_mysql_converse(nullptr, buf_span(&input), &output, &detail),
			 PROBE_VERDICT_INCOMPLETE);
	size = output.size - login_bytes - header_bytes;
	buf_release(&input);
	buf_release(&output);
	return size;
}

static void test_probe_mysql__no_answer_counts_towards_a_ban(void **state)
{
	(void)state;
	assert_int_equal(answer_size("caching_sha2_password"), 0);
	assert_int_equal(answer_size("client_ed25519"), 64);
	assert_int_not_equal(answer_size("parsec"), 0);
}

static void test_probe_mysql__offline_mode_fails_the_check(void **)
{
	const struct span input = SPAN_LITERAL("\x01\0\0\0\x0a"
					       "\x10\0\0\x02\xff\xd8\x0b#HY000offline");
	struct buf output = BUF_INIT(256);
	struct err detail;

	assert_int_equal(probe_mysql_converse(nullptr, input, &output, &detail),
			 PROBE_VERDICT_REJECTING);
	assert_non_null(strstr(detail.text, "error 3032: offline"));
	buf_release(&output);
}
