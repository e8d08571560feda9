/*
 * Merges the TLS options with their environment variables, which no other module reads.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "net/tls/tls_options.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/mem.h"
#include "os/fs/directory.h"

#include "base/banned.h"

#define SYSTEM_CA_DIRECTORY "/etc/ssl/certs"
#define SYSTEM_CA_FILE SYSTEM_CA_DIRECTORY "/ca-certificates.crt"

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

const char *tls_options_system_ca(void)
{
	static const char *const paths[] = { SYSTEM_CA_FILE, "/etc/pki/tls/certs/ca-bundle.crt",
					     "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem" };

	for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
		if (access(paths[i], R_OK) == 0)
			return paths[i];
	return NULL;
}

#ifdef HOLDFAST_STATIC
/*
 * The paths that OpenSSL has built in exist only on Debian, so the linker redirects these two
 * functions here. That also covers libpq and libmariadb. libcurl is built without default paths.
 */
const char *__wrap_X509_get_default_cert_file(void);
const char *__wrap_X509_get_default_cert_file(void)
{
	const char *path = tls_options_system_ca();

	return path != NULL ? path : SYSTEM_CA_FILE;
}

const char *__wrap_X509_get_default_cert_dir(void);
const char *__wrap_X509_get_default_cert_dir(void)
{
	return SYSTEM_CA_DIRECTORY;
}
#endif

const char *tls_options_default_ca(void)
{
	return variable("SSL_CERT_FILE");
}

struct tls_system_cas tls_options_system_cas(void)
{
	struct tls_system_cas cas = { tls_options_default_ca(), variable("SSL_CERT_DIR") };

#ifdef HOLDFAST_STATIC
	if (cas.file == NULL)
		cas.file = tls_options_system_ca();
	if (cas.directory == NULL)
		cas.directory = SYSTEM_CA_DIRECTORY;
#endif
	return cas;
}

static bool has_system_cas(void)
{
	struct directory d;
	bool has_entry;

	if (tls_options_default_ca() != NULL || variable("SSL_CERT_DIR") != NULL ||
	    tls_options_system_ca() != NULL)
		return true;
	d = directory_open(AT_FDCWD, SYSTEM_CA_DIRECTORY);
	has_entry = directory_next(&d);
	(void)directory_close(&d); /* libssl cannot use an unreadable directory either */
	return has_entry;
}

void tls_options_explain_missing_cas(struct err *err)
{
	struct err refusal;

	if (err == NULL || has_system_cas())
		return;
	refusal = *err;
	err_set_hinted(err, 0, ERR_TEXT("%s; no CA certificates are installed", refusal.text),
		       "install the package ca-certificates, or specify a CA with --tls-ca");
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

	for (size_t i = 0; i < ARRAY_COUNT(paths); i++)
		mem_free((char *)(uintptr_t)paths[i]);
	*copy = (struct tls_options){ .ca = NULL };
}
