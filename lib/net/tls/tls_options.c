/*
 * The only module that reads the TLS variables from the environment.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "net/tls/tls_options.h"

#include <stdlib.h>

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
