/*
 * Tests of the outcomes and messages for the errors of PostgreSQL, PgBouncer and libpq.
 */
#include "client/postgres/postgres_error.h"

#include <string.h>

#include "unit/unit.h"

#define FAILED "connection to server at \"db\", port 5432 failed: "

static void test_postgres_error__a_failed_connection_is_classified(void **state)
{
	static const struct {
		const char *message;
		enum database_outcome outcome;
	} cases[] = {
		{ FAILED "FATAL:  28P01: Passwort-Authentifizierung fehlgeschlagen\n",
		  DATABASE_DENIED },
		{ FAILED "FATAL:  53300: sorry, too many clients already\n", DATABASE_BUSY },
		{ FAILED "FATAL:  57P03: the database system is starting up\n", DATABASE_BUSY },
		{ FAILED "FATAL:  3D000: database \"certificate\" does not exist\n",
		  DATABASE_UNUSABLE },
		{ FAILED "FATAL:  08P01: SASL authentication failed\n", DATABASE_DENIED },
		{ FAILED "FATAL:  08P01: no more connections allowed (max_client_conn)\n",
		  DATABASE_BUSY },
		{ FAILED "fe_sendauth: no password supplied\n", DATABASE_DENIED },
		{ FAILED "SSL error: certificate verify failed\n", DATABASE_DENIED },
		{ FAILED "session is read-only\n", DATABASE_UNREACHABLE },
		{ "could not translate host name \"certificates\" to address\n",
		  DATABASE_UNREACHABLE },
		{ FAILED "Connection refused\n" FAILED "FATAL:  53300: sorry\n", DATABASE_BUSY },
		{ "", DATABASE_UNREACHABLE },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
		assert_int_equal(postgres_error_of_connection(cases[i].message, NULL),
				 cases[i].outcome);
}

static void test_postgres_error__a_verbose_message_becomes_one_line(void **state)
{
	struct err err;

	(void)state;
	(void)postgres_error_of_connection(FAILED
					   "Connection refused\n\tIs the server running?\n" FAILED
					   "FATAL:  57P03: starting up\nLOCATION:  f, f.c:1\n",
					   &err);
	assert_string_equal(err.text, FAILED "Connection refused; " FAILED "FATAL: starting up");
}

static void test_postgres_error__only_an_error_that_rolls_back_has_a_known_outcome(void **state)
{
	(void)state;
	assert_int_equal(postgres_error_of_statement("53100", "", false, NULL), DATABASE_FULL);
	assert_int_equal(postgres_error_of_statement("42501", "", false, NULL), DATABASE_DENIED);
	assert_int_equal(postgres_error_of_statement("40001", "", false, NULL), DATABASE_BUSY);
	assert_int_equal(postgres_error_of_statement("XX001", "", false, NULL), DATABASE_UNUSABLE);
	assert_int_equal(postgres_error_of_statement("53100", "", true, NULL),
			 DATABASE_INTERRUPTED);
	assert_int_equal(postgres_error_of_statement("08P01", "", false, NULL),
			 DATABASE_INTERRUPTED);
	assert_int_equal(postgres_error_of_statement("40003", "", false, NULL),
			 DATABASE_INTERRUPTED);
}
