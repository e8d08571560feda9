/*
 * Tests of bcrypt verification.
 */
#include "codec/digest/bcrypt.h"

#include <errno.h>
#include <string.h>

#include "unit/unit.h"

/* The salt and digest of "secret" at cost 4. */
#define SECRET "abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"

static void test_bcrypt__only_the_correct_password_is_accepted(void **state)
{
	(void)state;
	assert_int_equal(bcrypt_check(SPAN_LITERAL("secret"), SPAN_LITERAL("$2a$04$" SECRET)), 1);
	assert_int_equal(bcrypt_check(SPAN_LITERAL("secret"), SPAN_LITERAL("$2y$04$" SECRET)), 1);
	assert_int_equal(bcrypt_check(SPAN_LITERAL("Secret"), SPAN_LITERAL("$2a$04$" SECRET)), 0);
	assert_int_equal(bcrypt_check(SPAN_LITERAL(""), SPAN_LITERAL("$2a$04$" SECRET)), 0);
	assert_int_equal(bcrypt_check(SPAN_LITERAL("secret\0x"), SPAN_LITERAL("$2a$04$" SECRET)),
			 0);
}

static void test_bcrypt__other_forms_and_high_costs_are_refused(void **state)
{
	static const char *const hashes[] = { "",
					      "$2a$03$" SECRET,
					      "$2a$15$" SECRET,
					      "$2a$31$" SECRET,
					      "$2x$04$" SECRET,
					      "$2a$04$" SECRET "x",
					      "$1$abcd" SECRET };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(hashes); i++)
		assert_int_equal(bcrypt_check(SPAN_LITERAL("secret"), span_str(hashes[i])),
				 -EBADMSG);
	assert_true(bcrypt_is_supported(SPAN_LITERAL("$2a$14$" SECRET)));
}

static void test_bcrypt__only_72_bytes_count(void **state)
{
	struct span hash =
		SPAN_LITERAL("$2a$04$abcdefghijklmnopqrstuubzadhGtS2zEF.gu0yd0opP6cVzb.e0i");
	char password[1000];

	(void)state;
	memset(password, 'x', sizeof(password));
	assert_int_equal(bcrypt_check(span_of(password, sizeof(password)), hash), 1);
	assert_int_equal(bcrypt_check(span_of(password, 71), hash), 0);
}
