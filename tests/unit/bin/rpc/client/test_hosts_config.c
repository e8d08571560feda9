/*
 * Tests of the forms of a server's name, and of the precedence among sections and files.
 */
#include "bin/rpc/client/hosts_config.h"

#include <errno.h>

#include "unit/unit.h"

static int add(struct hosts_config *c, const char *path, const char *text)
{
	const struct ini_source source = { .path = path, .text = span_str(text) };
	struct err err;

	return hosts_config_add(c, path, &source, 1, &err);
}

static struct host_settings resolve(struct hosts_config *c, const char *name)
{
	assert_true(hosts_config_is_name(span_str(name)));
	return hosts_config_resolve(c, span_str(name));
}

static void test_hosts_config__a_name_without_a_port_gets_the_default(void **state)
{
	static const char *const cases[][2] = {
		{ "web1", "web1:7070" },
		{ "web1:80", "web1:80" },
		{ "10.0.0.1", "10.0.0.1:7070" },
		{ "::1", "[::1]:7070" },
		{ "2001:db8::1:80", "[2001:db8::1:80]:7070" },
		{ "[::1]", "[::1]:7070" },
		{ "[::1]:80", "[::1]:80" },
		{ "fe80::1%eth0", "[fe80::1%eth0]:7070" },
		{ "unix:a b", "unix:a b" },
		{ "unix", "[unix]:7070" },
	};
	struct hosts_config c = { .count = 0 };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_string_equal(resolve(&c, cases[i][0]).address, cases[i][1]);
	hosts_config_release(&c);
}

static void test_hosts_config__malformed_names_are_refused(void **state)
{
	static const char *const names[] = { "",     "7070",  "a:",      ":80",     "a:65536",
					     "a:b",  "a:b:c", "[web]",   "[::1",    "[]",
					     "a b",  "a/b",   "-a",      "unix:",   "http://a:1",
					     "me@a", "*",     "[[]]:80", "web[1:80" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(names); i++)
		assert_false(hosts_config_is_name(span_str(names[i])));
}

static void test_hosts_config__the_most_specific_port_wins(void **state)
{
	struct hosts_config c = { .count = 0 };

	(void)state;
	assert_int_equal(add(&c, "f",
			     "[host a]\naddress = ::1\n[host b]\naddress = x:2\n"
			     "[host ::2]\nport = 4\n[host *]\nport = 1\n"),
			 0);
	assert_string_equal(resolve(&c, "a").address, "[::1]:1");
	assert_string_equal(resolve(&c, "b").address, "x:2");
	assert_string_equal(resolve(&c, "b:3").address, "x:3");
	assert_string_equal(resolve(&c, "[::2]").address, "[::2]:4");
	hosts_config_release(&c);
}

static void test_hosts_config__a_pattern_matches_a_long_dns_name(void **state)
{
	const char *name = "web-0.frontend-headless.production-europe-west.svc.cluster.example.org";
	struct hosts_config c = { .count = 0 };

	(void)state;
	assert_int_equal(add(&c, "f", "[host *.org]\ntimeout = 2s\n"), 0);
	assert_int_equal(resolve(&c, name).timeout_ms, 2000);
	hosts_config_release(&c);
}

static void test_hosts_config__credentials_come_from_one_file(void **state)
{
	struct hosts_config c = { .count = 0 };
	struct host_settings host;

	(void)state;
	assert_int_equal(add(&c, "/etc/f", "[host *]\ntls-ca = ca\n[host a]\nport = 1\n"), 0);
	assert_int_equal(add(&c, "/home/f", "[host a]\nkey-file = k\n"), 0);
	host = resolve(&c, "a");
	assert_string_equal(host.address, "a:1");
	assert_string_equal(host.credentials.key_file, "/home/k");
	assert_null(host.credentials.tls.ca);
	assert_string_equal(resolve(&c, "b").credentials.tls.ca, "/etc/ca");
	hosts_config_release(&c);
}

static void test_hosts_config__a_credential_overrides_plain_text(void **state)
{
	struct hosts_config c = { .count = 0 };

	(void)state;
	assert_int_equal(add(&c, "f",
			     "[host *]\nno-tls = yes\n[host a]\nkey-file = k\n"
			     "[host b]\ntls-ca = ca\n[host c]\ntls = yes\n"),
			 0);
	assert_int_equal(resolve(&c, "a").credentials.transport, HOST_AUTO);
	assert_int_equal(resolve(&c, "b").credentials.transport, HOST_AUTO);
	assert_int_equal(resolve(&c, "c").credentials.transport, HOST_TLS);
	assert_int_equal(resolve(&c, "d").credentials.transport, HOST_NO_TLS);
	hosts_config_release(&c);
}

static void test_hosts_config__clearing_a_flag_leaves_the_opposite_flag(void **state)
{
	static const struct {
		const char *text;
		int transport;
	} rows[] = {
		{ "[host a]\ntls = yes\nno-tls = no", HOST_TLS },
		{ "[host a]\ntls = yes\nno-tls =", HOST_TLS },
		{ "[host *]\ntls = yes\n[host a]\nno-tls = false", HOST_TLS },
		{ "[host *]\nno-tls = yes\n[host a]\ntls = no", HOST_NO_TLS },
		{ "[host *]\nno-tls = yes\n[host a]\ntls =", HOST_NO_TLS },
		{ "[host *]\ntls = yes\n[host a]\ntls = no", HOST_AUTO },
		{ "[host *]\nno-tls = yes\n[host a]\nno-tls =", HOST_AUTO },
		/* tls-ca clears no-tls, with which it conflicts. */
		{ "[host *]\ntls = yes\ntls-ca = ca\n[host a]\ntls-ca =", HOST_TLS },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		struct hosts_config c = { .count = 0 };

		assert_int_equal(add(&c, "f", rows[i].text), 0);
		assert_int_equal(resolve(&c, "a").credentials.transport, rows[i].transport);
		hosts_config_release(&c);
	}
}
