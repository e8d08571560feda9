/*
 * Protocol helpers for health checks. They format the URL of an HTTP request, and match the
 * response's status against the expected statuses. They also provide the STARTTLS dialogs of FTP
 * and LDAP, for which libcurl cannot be used. This module does no I/O.
 */
#ifndef HBMON_PROBE_PROBE_HTTP_H
#define HBMON_PROBE_PROBE_HTTP_H

#include "base/buf.h"
#include "base/err.h"
#include "bin/hbmon/probe/probe_url.h"

enum {
	PROBE_HTTP_HEADERS_BYTES = 16 << 10,
	PROBE_HTTP_BODY_BYTES = 64 << 10, /* of a request */
	PROBE_HTTP_URL_BYTES = 6 * PROBE_URL_BYTES, /* holds any result of probe_http_write_url */
	PROBE_HTTP_READ_BYTES = 1 << 20 /* the rest of a response body is ignored */
};

/* Append url in the form that libcurl accepts, with the user of login, which may be NULL. */
void probe_http_write_url(const struct url *url, const struct url *login, struct buf *out);

/*
 * Return 1 if a list such as "200-299,401" includes the status, 0 if it does not, or -EINVAL if the
 * list is malformed.
 */
int probe_http_status_is_listed(const char *list, unsigned status);

/*
 * Judge all that an FTP or LDAP server has sent. Return 1 if it awaits the handshake, -EPROTO if it
 * refuses, and otherwise 0. Set *request if the server is ready for the request to start TLS.
 */
int probe_http_starttls(enum probe_dialog dialog, struct span input, struct span *request);

#endif
