/*
 * Tests that the check of a connection string lets no part of a password reach a message or a name
 * server, and refuses no ordinary string for that reason.
 */
#include "net/sql/pq_library.h"

#include <errno.h>

#include "base/array.h"
#include "unit/unit.h"

static void test_pq_library__a_malformed_address_with_a_password_is_not_quoted(void **state)
{
	static const char *const addresses[] = { "postgres://me:a@secret@db/app",
						 "postgres://me:a/secret@db/app",
						 "postgres://db?password=a@secret",
						 "postgres://me:secret%zz@db/app",
						 "host=db password=a secret" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(addresses); i++) {
		struct err err = { .text = "" };

		assert_int_equal(pq_library_check_address(addresses[i], &err), -EINVAL);
		assert_null(strstr(err.text, "secret"));
	}
}

static void test_pq_library__an_unambiguous_password_is_accepted(void **state)
{
	static const char *const addresses[] = { "postgres://me:a%40b@db/app",
						 "postgres://db?password=a",
						 "postgres://me@db/app?password=a@b",
						 "postgres://db\0@ follows the end" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(addresses); i++)
		assert_int_equal(pq_library_check_address(addresses[i], NULL), 0);
}
