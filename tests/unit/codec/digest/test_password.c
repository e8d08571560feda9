/*
 * Tests of password hashing: correct and wrong passwords, and agreement with openssl.
 */
#include "codec/digest/password.h"

#include <errno.h>

#include "codec/hex.h"

#include "unit/unit.h"

static void test_password__only_the_correct_password_is_accepted(void **state)
{
	static const uint8_t salt[PASSWORD_SALT_BYTES] = "salt and pepper";
	uint8_t stored[PASSWORD_STORED_BYTES], other[PASSWORD_STORED_BYTES];
	struct span bytes = span_of(stored, sizeof(stored));

	(void)state;
	assert_int_equal(password_hash(SPAN_LITERAL("secret"), salt, 1000, stored), 0);
	assert_int_equal(password_check(SPAN_LITERAL("secret"), bytes), 1);
	assert_int_equal(password_check(SPAN_LITERAL("Secret"), bytes), 0);
	assert_int_equal(password_hash(SPAN_LITERAL("secret"), (const uint8_t *)"another salt, 16",
				       1000, other),
			 0);
	assert_memory_not_equal(stored, other, sizeof(stored));
}

static void test_password__openssl_agrees(void **state)
{
	/*
	 * openssl kdf -keylen 32 -kdfopt digest:SHA256 -kdfopt pass:Password
	 *	-kdfopt salt:0123456789abcdef -kdfopt iter:1000 PBKDF2
	 */
	static const char stored[] =
		"000003e830313233343536373839616263646566"
		"19ea0d4e7f521afee32800b6daf3521e57c996f28bd1d3473c6cf2b0bbcde4f1";
	char bytes[PASSWORD_STORED_BYTES];

	(void)state;
	assert_int_equal(hex_decode(span_str(stored), bytes), 0);
	assert_int_equal(password_check(SPAN_LITERAL("Password"), span_of(bytes, sizeof(bytes))),
			 1);
}

static void test_password__a_malformed_hash_is_rejected(void **state)
{
	static const char zeros[PASSWORD_STORED_BYTES];

	(void)state;
	assert_int_equal(password_check(SPAN_LITERAL("x"), SPAN_LITERAL("")), -EBADMSG);
	assert_int_equal(password_check(SPAN_LITERAL("x"), span_of(zeros, sizeof(zeros))),
			 -EBADMSG);
}
