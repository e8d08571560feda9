/*
 * Parses the target URLs of health checks, resolves the redirects that a check follows (RFC 3986),
 * and decides whether the target's credentials may be sent to a redirect's URL.
 */
#ifndef HBMON_PROBE_PROBE_URL_H
#define HBMON_PROBE_PROBE_URL_H

#include "base/buf.h"
#include "base/url.h"
#include "bin/hbmon/probe/probe_kind.h"

enum {
	PROBE_URL_BYTES = 8192
};

#define PROBE_URL_FORMS \
	"http[s]://HOST/PATH, {tcp,tls}://HOST:PORT, " \
	"{postgres,mysql,redis[s],smtp,imap,pop3,ftp,ldap,icmp}://HOST, unix:PATH"

/* Return whether text has the form unix:PATH. */
bool probe_url_is_socket(struct span text);

/* Return text without a leading "jdbc:", which may precede the URL of a database. */
struct span probe_url_skip_jdbc(struct span text);

/* Return whether text starts like one of PROBE_URL_FORMS. */
bool probe_url_is_supported(struct span text);

/*
 * Parse a target. Return NULL, or the reason why text is invalid, which never quotes it. unix:PATH
 * is checked like a TCP port, so it gives URL_TCP, with the path as the host.
 */
const char *probe_url_parse(struct span text, struct url *out);

/* If a target and its parsed URL name a Unix socket, append the socket's path. */
void probe_url_write_socket(struct span text, const struct url *url, struct buf *out);

/* Append SCHEME://HOST[:PORT], which contains no secret. */
void probe_url_write_origin(const struct url *url, struct buf *out);

/* Append the absolute URL that the value of a Location header refers to, relative to base. */
void probe_url_resolve(const struct url *base, struct span location, struct buf *out);

/*
 * Return whether the credentials for target may be sent to url: it has the same scheme, host and
 * port, or it is the same host's https on port 443 and target is http on port 80.
 */
bool probe_url_is_trusted(const struct url *target, const struct url *url);

#endif
