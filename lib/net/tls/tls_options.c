/*
 * Merges the TLS options with their environment variables, which no other module reads.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "net/tls/tls_options.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

#include "base/banned.h"

const char *const tls_client_auth_names[] = { "auto", "required", "optional", "none", NULL };

struct tls_options tls_options_merge(struct tls_options options, struct tls_options fallback)
{
	if (options.ca == NULL)
		options.ca = fallback.ca;
	if (options.crl == NULL)
		options.crl = fallback.crl;
	if (options.cert == NULL && options.key == NULL) {
		options.cert = fallback.cert;
		options.key = fallback.key;
		options.is_server_cert = fallback.is_server_cert;
	}
	return options;
}

static const char *variable(const char *name)
{
	const char *value = getenv(name);

	return value == NULL || value[0] == '\0' ? NULL : value;
}

struct tls_options tls_options_with_environment(struct tls_options options)
{
	return tls_options_merge(options,
				 (struct tls_options){ .ca = variable("HOLDFAST_TLS_CA"),
						       .cert = variable("HOLDFAST_TLS_CERT"),
						       .key = variable("HOLDFAST_TLS_KEY"),
						       .crl = variable("HOLDFAST_TLS_CRL") });
}

const char *tls_options_default_ca(void)
{
	return variable("SSL_CERT_FILE");
}

const char *tls_options_default_ca_directory(void)
{
	return variable("SSL_CERT_DIR");
}

enum exit_code tls_options_exit(int error)
{
	if (error == -EINVAL)
		return EXIT_USAGE;
	return error == -EKEYEXPIRED || error == -EKEYREJECTED ? EXIT_DENIED
							       : exit_from_errno(error);
}

bool tls_options_is_specified(struct tls_options options)
{
	return options.ca != NULL || options.cert != NULL || options.key != NULL ||
	       options.crl != NULL;
}

static const char *copy_path(const char *path)
{
	return path == NULL ? NULL : mem_copy(path, strlen(path));
}

struct tls_options tls_options_copy(struct tls_options options)
{
	return (struct tls_options){ .ca = copy_path(options.ca),
				     .cert = copy_path(options.cert),
				     .key = copy_path(options.key),
				     .crl = copy_path(options.crl),
				     .is_server_cert = options.is_server_cert };
}

void tls_options_release(struct tls_options *copy)
{
	const char *const paths[] = { copy->ca, copy->cert, copy->key, copy->crl };

	for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++)
		mem_free((char *)(uintptr_t)paths[i]);
	*copy = (struct tls_options){ .ca = NULL };
}
