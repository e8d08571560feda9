/*
 * Tests of TLS credentials when libssl rejects a part of the policy, as a restricted build may.
 */
#include "net/tls/tls_credentials.h"

#include <errno.h>

#include "net/tls/tls_library.h"
#include "unit/unit.h"

static struct tls_library real;
static int rejected_command;
static const char *rejected_group; /* "": all groups */

static long rejecting_ctrl(SSL_CTX *context, int command, long number, void *pointer)
{
	if (command == SSL_CTRL_GET_MIN_PROTO_VERSION)
		return 0; /* the system has no minimum */
	if (command == rejected_command &&
	    (command != SSL_CTRL_SET_GROUPS_LIST || strstr(pointer, rejected_group) != NULL))
		return 0;
	return real.SSL_CTX_ctrl(context, command, number, pointer);
}

static int reject_ciphers(SSL_CTX *context, const char *list)
{
	(void)context, (void)list;
	return 0;
}

static int reject_system_authorities(SSL_CTX *context)
{
	(void)context;
	return 0;
}

static int open_client(void)
{
	const struct tls_credentials_config config = { .is_server = false };
	struct tls_credentials *credentials = NULL;
	int r = tls_credentials_open(&credentials, &config, NULL);

	tls_credentials_free(credentials);
	return r;
}

static void test_tls_policy__a_rejected_restriction_is_an_error(void **state)
{
	struct tls_library *lib = (struct tls_library *)(uintptr_t)tls_library_load(NULL);

	(void)state;
	assert_non_null(lib);
	real = *lib;
	lib->SSL_CTX_ctrl = rejecting_ctrl;
	rejected_command = SSL_CTRL_SET_GROUPS_LIST;
	rejected_group = "X25519"; /* as in FIPS mode, which leaves other curves */
	assert_int_equal(open_client(), 0);
	rejected_group = "";
	assert_int_equal(open_client(), -ELIBACC);
	rejected_command = SSL_CTRL_SET_MIN_PROTO_VERSION;
	assert_int_equal(open_client(), -ELIBACC);
	*lib = real;
	lib->SSL_CTX_set_cipher_list = reject_ciphers;
	assert_int_equal(open_client(), -ELIBACC);
	*lib = real;
}

static void test_tls_policy__a_failure_to_load_the_cas_of_the_system_is_an_error(void **state)
{
	struct tls_library *lib = (struct tls_library *)(uintptr_t)tls_library_load(NULL);

	(void)state;
	assert_non_null(lib);
	real = *lib;
	lib->SSL_CTX_set_default_verify_paths = reject_system_authorities;
	assert_int_equal(open_client(), -EBADMSG);
	*lib = real;
}
