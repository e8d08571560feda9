/*
 * Parses the URLs of probes and of the redirects that they follow (RFC 3986).
 */
#ifndef MONITOR_PROBE_PROBE_URL_H
#define MONITOR_PROBE_PROBE_URL_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

enum {
	PROBE_URL_BYTES = 8192,
	PROBE_URL_HOST_BYTES = 255
};

enum probe_scheme {
	PROBE_TCP,
	PROBE_ICMP,
	PROBE_HTTP,
	PROBE_HTTPS,
	PROBE_EXEC /* not a URL */
};

/* The spans are views of the parsed text. */
struct probe_url {
	enum probe_scheme scheme;
	uint16_t port; /* 0 for PROBE_ICMP */
	struct span userinfo; /* USER[:PASSWORD], still percent-encoded; empty if there is none */
	struct span authority; /* HOST[:PORT] as written */
	struct span host; /* an IPv6 address keeps its brackets */
	struct span path; /* empty, or starting with a slash */
	struct span query; /* empty, or starting with a question mark */
};

/*
 * Parse a tcp, icmp, http or https URL. The fragment is dropped. Return NULL, or the reason why
 * text is invalid, which never quotes it.
 */
const char *probe_url_parse(struct span text, struct probe_url *out);

/* Return NULL, or the reason why text is not the URL of an HTTP proxy. */
const char *probe_url_validate_proxy(const char *text);

/* Return whether the scheme is http or https. */
bool probe_url_is_http(const struct probe_url *url);

/* Append SCHEME://HOST[:PORT], which contains no secret. */
void probe_url_write_origin(const struct probe_url *url, struct buf *out);

/* Append the absolute URL that the value of a Location header refers to, relative to base. */
void probe_url_resolve(const struct probe_url *base, struct span location, struct buf *out);

/* Return whether two URLs name the same host, whatever their ports. */
bool probe_url_is_same_host(const struct probe_url *a, const struct probe_url *b);

/*
 * Return whether the credentials for target may be sent to url: it has the same scheme, host and
 * port, or it is the same host's https on port 443 and target is http on port 80.
 */
bool probe_url_is_trusted(const struct probe_url *target, const struct probe_url *url);

#endif
