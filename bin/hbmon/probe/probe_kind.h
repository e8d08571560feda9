/*
 * Describes the kinds of health check. The URL scheme of a target, such as tcp or https, selects
 * the kind. The kind says what must succeed: a ping, a TCP connection, a dialog with a database, a
 * TLS handshake or an HTTP request.
 */
#ifndef HBMON_PROBE_PROBE_KIND_H
#define HBMON_PROBE_PROBE_KIND_H

#include "base/url.h"
#include "bin/hbmon/probe/probe_database.h"

/* What the target must complete for a check to pass. */
enum probe_goal {
	PROBE_GOAL_NONE, /* not a network check: a command, or an unsupported scheme */
	PROBE_GOAL_ECHO, /* an ICMP echo, which has no port */
	PROBE_GOAL_CONNECTION, /* a connection to a TCP port or a Unix socket */
	PROBE_GOAL_DATABASE, /* a short dialog in the protocol of a database */
	PROBE_GOAL_HANDSHAKE, /* a TLS handshake, possibly after STARTTLS */
	PROBE_GOAL_RESPONSE /* an HTTP response */
};

/* The STARTTLS dialog that hbmon conducts before it passes the socket to libcurl. */
enum probe_dialog {
	PROBE_DIALOG_NONE,
	PROBE_DIALOG_FTP,
	PROBE_DIALOG_LDAP
};

struct probe_kind {
	enum probe_goal goal;
	bool has_tls; /* the target itself; plain HTTP can still be redirected to TLS */
	enum probe_dialog dialog;
	enum url_scheme curl_scheme; /* what libcurl speaks on the socket, or URL_NO_SCHEME */
	probe_database_fn *converse; /* for PROBE_GOAL_DATABASE, except MySQL */
};

/* Return the kind for any scheme. The result is static, and never NULL. */
const struct probe_kind *probe_kind_of(enum url_scheme scheme);

/* Return whether libcurl completes the checks of this kind. */
bool probe_kind_uses_curl(const struct probe_kind *kind);

/* Return whether a check of this kind can use TLS, if only after a redirect. */
bool probe_kind_may_use_tls(const struct probe_kind *kind);

#endif
