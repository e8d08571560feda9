/*
 * The TLS options that all tools share, and their environment variables.
 *
 *	struct probe_config { struct tls_options tls; ... };
 *	const struct opt options[] = { TLS_OPTIONS(struct probe_config, tls), ... };
 */
#ifndef NET_TLS_TLS_OPTIONS_H
#define NET_TLS_TLS_OPTIONS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"
#include "cli/opt.h"

/* Paths of PEM files, which are borrowed. NULL: not specified. */
struct tls_options {
	const char *ca; /* CA certificates for verifying the peer */
	const char *cert; /* our certificate, followed by any intermediate certificates */
	const char *key; /* the private key of cert; NULL: it is in the same file */
	const char *crl; /* certificate revocation lists */
	/* cert is a daemon's server certificate: a client omits it if it is only for servers */
	bool is_server_cert;
};

/* Whether a server asks for a client certificate. The order is that of tls_client_auth_names. */
enum tls_client_auth {
	TLS_CLIENT_AUTH_AUTO, /* required if a CA is specified, and otherwise none */
	TLS_CLIENT_AUTH_REQUIRED,
	TLS_CLIENT_AUTH_OPTIONAL, /* verified if the client presents one */
	TLS_CLIENT_AUTH_NONE
};

extern const char *const tls_client_auth_names[];

/* clang-format off */
#define TLS_FILE_ROW(long_name, type, field, member, text, help_topic) \
	{ .name = (long_name), OPT_BIND(OPT_TEXT, type, field.member), .argument = "FILE", \
	  .hint = OPT_HINT_FILE, .is_reloadable = true, \
	  .help = (text), .topic = (help_topic) }

/* A row that is specific to one verb, whose help describes it in full. */
#define TLS_FILE_OPTION(long_name, type, field, member, text) \
	TLS_FILE_ROW(long_name, type, field, member, text, OPT_TOPIC_NONE)

/* Option table rows for `field`, a struct tls_options in `type`. */
#define TLS_OPTIONS(type, field) \
	TLS_FILE_ROW("tls-ca", type, field, ca, "CA certificates for verifying TLS peers", \
		     OPT_TOPIC_TLS), \
	TLS_FILE_ROW("tls-cert", type, field, cert, "certificate to present to TLS peers", \
		     OPT_TOPIC_TLS), \
	TLS_FILE_ROW("tls-key", type, field, key, "private key for --tls-cert", OPT_TOPIC_TLS), \
	TLS_FILE_ROW("tls-crl", type, field, crl, "certificate revocation lists", OPT_TOPIC_TLS)

/* The row for servers. The int `field` of `type` receives an enum tls_client_auth. */
#define TLS_CLIENT_AUTH_OPTION(type, field) \
	{ .name = "tls-client-auth", OPT_BIND(OPT_CHOICE, type, field), .argument = "MODE", \
	  .choices = tls_client_auth_names, .is_reloadable = true, \
	  .help = "client certificates: required (default with --tls-ca), optional or none" }
/* clang-format on */

/*
 * Return options with its unspecified members taken from fallback. A certificate and its key always
 * come from the same source.
 */
struct tls_options tls_options_merge(struct tls_options options, struct tls_options fallback);

/*
 * Return options merged with HOLDFAST_TLS_CA, HOLDFAST_TLS_CERT, HOLDFAST_TLS_KEY and
 * HOLDFAST_TLS_CRL. Empty variables are ignored. The result may point into the environment.
 */
struct tls_options tls_options_with_environment(struct tls_options options);

/* Return SSL_CERT_FILE, which a client uses if no CA is specified, or NULL. */
const char *tls_options_default_ca(void);

struct tls_system_cas {
	const char *file, *directory; /* NULL: libcurl's own default */
};

/* Return the paths to give to libcurl if no CA is specified. */
struct tls_system_cas tls_options_system_cas(void);

/*
 * Extend the error of a client that has refused a certificate and has no CA specified: if the
 * system has no CA certificates either, say so.
 */
void tls_options_explain_missing_cas(struct err *err);

/*
 * Return the exit status for an error from loading the files, such as tls_credentials_open gives.
 */
enum exit_code tls_options_exit(int error);

/* Return whether any file is specified. */
bool tls_options_is_specified(struct tls_options options);

/* Return options with copies of its paths. Free them with tls_options_release. */
struct tls_options tls_options_copy(struct tls_options options);

/* Free the paths of a copy, and reset it. */
void tls_options_release(struct tls_options *copy);

#endif
