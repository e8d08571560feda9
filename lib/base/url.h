/*
 * Parses URLs (RFC 3986):
 *
 *	SCHEME://[USER[:PASSWORD]@]HOST[:PORT][/PATH][?QUERY][#FRAGMENT]
 *
 * The scheme is case-insensitive. Use url_parse for a URL with one host. The URL of a store can
 * list several hosts; for such a URL, use url_split, and then url_parse_host on each host. To print
 * a URL without its password, use base/redact.h.
 *
 * The functions that validate text return NULL if it is valid, and otherwise an error message. The
 * message never quotes the text, because a mistyped URL can have its password in any position.
 */
#ifndef BASE_URL_H
#define BASE_URL_H

#include <stdint.h>

#include "base/buf.h"
#include "base/span.h"

enum {
	URL_HOST_BYTES_MAX = 255
};

enum url_scheme {
	URL_NO_SCHEME, /* the text does not start with SCHEME:// */
	URL_OTHER,
	URL_HTTP,
	URL_HTTPS,
	URL_ICMP,
	URL_POSTGRES, /* also postgresql:// */
	URL_REDIS,
	URL_REDISS,
	URL_TCP,
	URL_TLS,
	URL_FTP,
	URL_IMAP,
	URL_LDAP,
	URL_POP3,
	URL_SMTP,
	URL_MYSQL /* also mariadb:// */
};

struct url_host {
	struct span name; /* an IPv6 address has no brackets */
	uint16_t port; /* 0 if none is specified */
};

/* The spans are views of the text, still percent-encoded. The data of an absent part is NULL. */
struct url {
	enum url_scheme scheme;
	struct span user; /* present if there is an '@' before the host */
	struct span password;
	struct span authority; /* HOST[:PORT] or a list of them, as written; never absent */
	struct span path; /* empty, or starting with a slash; never absent */
	struct span query; /* without the '?' */
	struct span fragment; /* without the '#' */
	struct url_host host; /* set only by url_parse */
};

/* Return the scheme that text starts with. */
enum url_scheme url_scheme(const char *text);

/* Return "SCHEME://" in lower case, or "" for URL_NO_SCHEME and URL_OTHER. */
const char *url_scheme_prefix(enum url_scheme scheme);

/* Return whether the scheme is http or https. */
bool url_scheme_is_http(enum url_scheme scheme);

/* Return the text after SCHEME://, or all of it if it has no scheme. */
struct span url_after_scheme(struct span text);

/* Return a copy of text with its scheme in lower case, which the caller frees. */
char *url_normalize(const char *text);

/*
 * Remove, in place, the first query parameter of url that starts with `start`, such as "name=".
 * Return whether there was one.
 */
bool url_remove_parameter(char *url, const char *start);

/*
 * Remove, in place, the passwords of a valid URL, so that it still names the same database. No
 * empty password is left, which would override REDISCLI_AUTH or PGPASSWORD.
 */
void url_remove_passwords(char *url);

/* Divide text into its parts without validating them. The scheme is optional. */
struct url url_split(struct span text);

/* Parse a URL that has a scheme, one valid host and no control characters. */
[[nodiscard]] const char *url_parse(struct span text, struct url *out);

/* Parse HOST[:PORT]. HOST is a name, an IPv4 address, or an IPv6 address in brackets. */
[[nodiscard]] const char *url_parse_host(struct span text, struct url_host *out);

/* Return the port of a parsed URL. The default is the usual one, but 0 for databases. */
uint16_t url_port(const struct url *url);

/* Return whether two parsed URLs have the same scheme, host and port (RFC 6454). */
bool url_has_same_origin(const struct url *a, const struct url *b);

/*
 * Append text with all bytes percent-encoded, except letters, digits and the characters in keep. A
 * final dot is always encoded, because programs that find URLs in prose would omit it.
 */
void url_encode(struct span text, const char *keep, struct buf *out);

/*
 * Append text to out, percent-decoded. Return false if a '%' is not followed by two hexadecimal
 * digits; such a '%' is copied. The result may contain NUL bytes.
 */
bool url_decode(struct span text, struct buf *out);

/* Like url_decode, but for the value of a form field, in which '+' stands for a space. */
bool url_decode_form(struct span text, struct buf *out);

#endif
