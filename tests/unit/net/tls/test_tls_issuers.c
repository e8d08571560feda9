/*
 * Tests of the table that counts clients by issuer.
 */
#include "net/tls/tls_issuers.h"

#include "unit/unit.h"

static void test_tls_issuers__further_issuers_share_one_entry(void **state)
{
	struct tls_issuers issuers = { .count = 0 };

	(void)state;
	assert_string_equal(tls_issuers_enter(&issuers, NULL)->name, "(unnamed)");
	for (int i = 1; i < TLS_ISSUERS_MAX + 5; i++)
		(void)tls_issuers_enter(&issuers, (const char[]){ (char)('a' + i), '\0' });
	assert_int_equal(issuers.count, TLS_ISSUERS_MAX + 1);
	assert_string_equal(issuers.all[TLS_ISSUERS_MAX].name, "(other)");
	assert_int_equal(issuers.all[TLS_ISSUERS_MAX].handshakes, 5);
	assert_int_equal(tls_issuers_enter(&issuers, "b")->handshakes, 2);
}
