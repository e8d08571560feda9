/*
 * Applies the project's TLS credentials to a libcurl transfer, and translates its TLS errors into
 * those of net/tls/tls_session. Private to net/http/http_loop and net/http/http_get.
 */
#ifndef NET_HTTP_CURL_TLS_H
#define NET_HTTP_CURL_TLS_H

#include "base/err.h"
#include "net/http/curl_library.h"
#include "net/tls/tls_client.h"
#include "net/tls/tls_external.h"

/* The TLS state of one transfer. It starts zeroed, and must not move. */
struct curl_tls {
	/* The source of the credentials, which is borrowed. Set at most one. */
	struct tls_client *client;
	struct tls_credentials *credentials;
	const char *pin; /* see struct http_service; only curl_tls_apply reads the text */
	bool needs_expiry; /* set it in order to use curl_tls_expiry_s */
	/* private */
	struct tls_external *connection; /* the latest one that this transfer opened */
	bool uses_system_cas;
	int error; /* from preparing that connection */
	struct err err;
};

/*
 * Configure a transfer. files are the paths from which the credentials were loaded. libcurl reads
 * them itself if t has no credentials, or if it was built with another TLS library.
 */
void curl_tls_apply(struct curl_tls *t, struct curl_transfer *transfer,
		    const struct tls_options *files);

/*
 * Return 0 unless TLS is why the transfer failed with code. Otherwise set err, and return
 * -EKEYREJECTED for a refused certificate, or another negative errno. reason is libcurl's message.
 */
int curl_tls_failure(const struct curl_tls *t, CURLcode code, const char *reason, struct err *err);

/* Return whether the server's certificate is known to have been refused as self-signed. */
bool curl_tls_is_self_signed(const struct curl_tls *t);

/* Return the Unix time at which the first of the server's certificates expires, or 0. */
uint64_t curl_tls_expiry_s(const struct curl_tls *t, const struct curl_transfer *transfer);

/*
 * Return the earliest expiry, in Unix time, of the server's certificates that are overdue for
 * renewal, or 0 if none is.
 */
uint64_t curl_tls_overdue_expiry_s(const struct curl_tls *t, const struct curl_transfer *transfer);

/* Return when the server's own certificate becomes valid, or 0 if libcurl has not reported it. */
uint64_t curl_tls_start_s(const struct curl_transfer *transfer);

/* Forget the latest connection, which may stay open, and its failure. t can be used again. */
void curl_tls_release(struct curl_tls *t);

#endif
