/*
 * Tests of which Host headers a server on loopback trusts.
 */
#include "net/http/http_host.h"

#include "unit/unit.h"

static void test_http_host__only_addresses_and_listed_names_are_trusted(void **state)
{
	static const char names[] =
		"localhost db1\n127.0.1.1\tdb1.example.com  alias # old.example\n"
		"#127.0.0.1 removed.example\n\n::1 last";
	static const char *const trusted[] = {
		"",      "127.0.0.1", "192.0.2.1:80",         "[::1]:80", "LocalHost:80",
		"alias", "last",      "db1.example.com.:2379"
	};
	static const char *const foreign[] = { "attacker.example",
					       "localhost.attacker.example",
					       "db1.attacker.example:80",
					       "127.0.0.1.attacker.example",
					       "255.255.255.255.example",
					       "example.com",
					       "old.example",
					       "removed.example",
					       ":80",
					       "." };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(trusted); i++)
		if (!http_host_is_trusted(span_str(names), span_str(trusted[i])))
			fail_msg("'%s' is refused", trusted[i]);
	for (size_t i = 0; i < ARRAY_COUNT(foreign); i++)
		if (http_host_is_trusted(span_str(names), span_str(foreign[i])))
			fail_msg("'%s' is trusted", foreign[i]);
}
