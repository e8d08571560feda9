/*
 * Loads the TLS credentials for the downloads of one command.
 *
 * No file is read unless an operand is a URL, so a broken TLS setting cannot affect local files.
 */
#include "bin/ckcheck/scan/download_setup.h"

#include "base/mem.h"
#include "base/redact.h"
#include "base/url.h"
#include "os/log.h"

#include "base/banned.h"

enum exit_code download_setup(struct download_tls *tls, struct tls_options given, const char *path)
{
	struct err err;
	int r;

	if (path == NULL || !download_is_url(path))
		return EXIT_YES;
	if (url_scheme(path) != URL_HTTPS && tls_options_is_specified(given)) {
		char *label = download_label(path);

		log_error("%s: TLS options require an https:// URL",
			  redact_address(span_str(label)).text);
		mem_free(label);
		return EXIT_USAGE;
	}
	if (url_scheme(path) != URL_HTTPS)
		return EXIT_YES;
	if (tls->credentials != NULL)
		return EXIT_YES; /* they were loaded for an earlier operand */
	tls->files = tls_options_copy(tls_options_with_environment(given));
	r = tls_credentials_open(&tls->credentials,
				 &(struct tls_credentials_config){ .files = tls->files }, &err);
	/* Also prepare credentials that do not present the client's certificate. */
	if (r == 0 && tls->files.cert != NULL) {
		const struct tls_credentials_config anonymous = {
			.files = { .ca = tls->files.ca, .crl = tls->files.crl }
		};

		r = tls_credentials_open(&tls->anonymous, &anonymous, &err);
	}
	if (r == 0)
		return EXIT_YES;
	log_failure(&err);
	return tls_options_exit(r);
}
