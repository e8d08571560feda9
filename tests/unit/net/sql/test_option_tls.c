/*
 * Tests what the lines of an option file ask of TLS. tpc-coord/mysql-tls.bats checks that the
 * library then obeys.
 */
#include "net/sql/option_tls.h"

#include "base/array.h"
#include "unit/unit.h"

#define PLAIN OPTION_TLS_DISABLED
#define ALONE OPTION_TLS_DEFAULT
#define OFFERED OPTION_TLS_IF_OFFERED
#define DEMAND OPTION_TLS_VERIFIED

static const struct {
	const char *lines;
	enum option_tls_level level;
} rows[] = {
	{ "user=ssl", ALONE },
	{ "ssl-cert=/client.pem", ALONE },
	{ "ssl-mode=VERIFY_IDENTITY", DEMAND },
	{ "ssl-mode=misspelled", DEMAND },
	{ "loose_SSL_mode = required", DEMAND },
	{ "ssl-mode=PREFERRED", OFFERED },
	{ "ssl-mode=DISABLED", PLAIN },
	{ "ssl-mode=\"DISABLED\"", PLAIN },
	{ "ssl-mode='DISABLED' # for a test", PLAIN },
	{ "ssl-mode='DISABLED\"", DEMAND },
	{ "ssl-mode=DISABLED#comment", PLAIN },
	{ "# ssl-mode=REQUIRED", ALONE },
	{ "ssl-mode=REQUIRED\nssl-mode=DISABLED", PLAIN },
	{ "ssl-mode=DISABLED\nssl-enforce", DEMAND },
	{ "ssl-verify-server-cert", DEMAND },
	{ "ssl-verify-server-cert=true", DEMAND },
	{ "ssl-verify-server-cert=preferred", DEMAND },
	{ "ssl-verify-server-cert=off", ALONE },
	{ "ssl-verify-server-cert\nskip-ssl-verify-server-cert", OFFERED },
	{ "tls-verify-peer=1\nssl-verify-server-cert=0", DEMAND },
	{ "ssl", DEMAND },
	{ "ssl\ndisable-ssl", ALONE },
	{ "ssl-ca=/ca.pem", DEMAND },
	{ "ssl-ca=/ca.pem\nssl-enforce=0", DEMAND },
	{ "ssl-ca=/ca.pem\nssl-verify-server-cert=0", OFFERED },
	{ "ssl-capath=/cas\nssl-mode=PREFERRED", OFFERED },
	{ "ssl-ca=/ca.pem\nssl-mode=DISABLED", PLAIN },
};

static struct option_tls read_lines(const char *lines)
{
	struct span rest = span_str(lines), line;
	struct option_tls keys = { .values = { 0 } };

	while (span_cut(&rest, '\n', &line))
		option_tls_read(&keys, line);
	return keys;
}

static void test_option_tls__only_a_file_that_asks_gets_tls(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		const struct option_tls keys = read_lines(rows[i].lines);

		if (option_tls_policy(&keys).level != rows[i].level)
			fail_msg("level %d for: %s", option_tls_policy(&keys).level, rows[i].lines);
	}
}

static void expect_settings(const char *lines, const char *system_ca, const char *wanted)
{
	const struct option_tls keys = read_lines(lines);
	struct buf out = BUF_INIT(1000);

	option_tls_write(&keys, system_ca, &out);
	assert_string_equal(out.data, wanted);
	buf_release(&out);
}

static void test_option_tls__a_demand_always_names_the_authorities(void **state)
{
#define VERIFY "[client]\nssl-enforce=1\nssl-verify-server-cert=1\n"
	(void)state;
	expect_settings("ssl", "/system", VERIFY "ssl-ca=/system\n");
	expect_settings("ssl", NULL, VERIFY "ssl-ca=/dev/null\n");
	expect_settings("ssl_capath=/cas", "/system", VERIFY "ssl-capath=/cas\n");
	expect_settings("tls-ca='/a#b' # ours", "/system", VERIFY "ssl-ca='/a#b'\n");
	expect_settings("ssl-ca=\"/a#b\"", "/system", VERIFY "ssl-ca=\"/a#b\"\n");
	expect_settings("ssl-mode=PREFERRED", "/system",
			"[client]\nssl-enforce=1\nssl-verify-server-cert=0\n");
	expect_settings("ssl-mode=DISABLED", "/system",
			"[client]\nssl-enforce=0\nssl-verify-server-cert=0\n");
}

static void test_option_tls__only_the_client_groups_count(void **state)
{
	(void)state;
	assert_true(option_tls_is_client_group(SPAN_LITERAL("[tpc-coord]")));
	assert_true(option_tls_is_client_group(SPAN_LITERAL("[ Client ] # comment")));
	assert_false(option_tls_is_client_group(SPAN_LITERAL("[mysqld]")));
	assert_false(option_tls_is_client_group(SPAN_LITERAL("[client-other]")));
}
