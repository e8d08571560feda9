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
#define VERIFIED OPTION_TLS_VERIFIED

static const struct {
	const char *lines;
	enum option_tls_level level;
} rows[] = {
	{ "user=ssl", ALONE },
	{ "ssl-cert=/client.pem", ALONE },
	{ "ssl-mode=VERIFY_IDENTITY", VERIFIED },
	{ "ssl-mode=misspelled", VERIFIED },
	{ "loose_SSL_mode = required", VERIFIED },
	{ "ssl-mode=PREFERRED", OFFERED },
	{ "ssl-mode=DISABLED", PLAIN },
	{ "ssl-mode=\"DISABLED\"", PLAIN },
	{ "ssl-mode='DISABLED' # for a test", PLAIN },
	{ "ssl-mode='DISABLED\"", VERIFIED },
	{ "ssl-mode=DISABLED#comment", PLAIN },
	{ "# ssl-mode=REQUIRED", ALONE },
	{ "ssl-mode=REQUIRED\nssl-mode=DISABLED", PLAIN },
	{ "ssl-mode=DISABLED\nssl-enforce", VERIFIED },
	{ "ssl-verify-server-cert", VERIFIED },
	{ "ssl-verify-server-cert=true", VERIFIED },
	{ "ssl-verify-server-cert=preferred", VERIFIED },
	{ "ssl-verify-server-cert=off", OFFERED },
	{ "ssl-verify-server-cert\nskip-ssl-verify-server-cert", OFFERED },
	{ "tls-verify-peer=1\nssl-verify-server-cert=0", OFFERED },
	{ "ssl", VERIFIED },
	{ "ssl\ndisable-ssl", PLAIN },
	{ "ssl-ca=", VERIFIED },
	{ "skip-ssl\nssl-fp=00", OFFERED },
	{ "ssl-ca=/ca.pem", VERIFIED },
	{ "ssl-ca=/ca.pem\nssl-enforce=0", VERIFIED },
	{ "ssl-ca=/ca.pem\nssl-verify-server-cert=0", OFFERED },
	{ "ssl-capath=/cas\nssl-mode=PREFERRED", OFFERED },
	{ "ssl-ca=/ca.pem\nssl-mode=DISABLED", PLAIN },
};

static struct option_tls_policy policy_of(const char *lines)
{
	struct option_file o = { .has_client_group = false };
	enum option_group group = OPTION_GROUP_CLIENT;
	struct span rest = span_str(lines), line;
	struct option_tls_policy policy;

	while (span_cut(&rest, '\n', &line))
		assert_int_equal(option_file_read(&o, &group, line, NULL), 0);
	policy = option_tls_policy(&o);
	option_file_release(&o);
	return policy;
}

static void test_option_tls__only_a_file_that_asks_gets_tls(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++)
		if (policy_of(rows[i].lines).level != rows[i].level)
			fail_msg("level %d for: %s", policy_of(rows[i].lines).level, rows[i].lines);
}

static void test_option_tls__only_a_remote_server_may_prove_itself_by_the_password(void **state)
{
	(void)state;
	assert_false(policy_of("host=db\nssl").needs_system_ca);
	assert_false(policy_of("host=2001:db8::1\nssl-verify-server-cert").needs_system_ca);
	assert_true(policy_of("host=db\nssl-mode=REQUIRED").needs_system_ca);
	assert_true(policy_of("ssl").needs_system_ca);
	assert_true(policy_of("host=\nssl").needs_system_ca);
	assert_true(policy_of("host=localhost\nssl").needs_system_ca);
	assert_true(policy_of("host=127.0.0.1\nssl").needs_system_ca);
	assert_true(policy_of("host=::1\nssl").needs_system_ca);
}

static void test_option_tls__the_system_cas_are_not_added_to_those_of_the_file(void **state)
{
	(void)state;
	assert_false(policy_of("ssl-ca=/ca.pem").needs_system_ca);
	assert_false(policy_of("ssl-mode=REQUIRED\nssl-capath=/cas").needs_system_ca);
	assert_false(policy_of("ssl-mode=REQUIRED\nssl-fplist=/list").needs_system_ca);
	assert_false(policy_of("ssl-mode=PREFERRED").needs_system_ca);
}
