/*
 * Parses and normalizes URLs, and applies and removes percent-encoding.
 *
 * The URL parsers of libcurl and uriparser are not used, for two reasons. They reject a list of
 * hosts with ports, which the URL of a store can contain. Also, loading a library would slow down
 * every command that uses a store.
 */
#include "base/url.h"

#include <string.h>
#include <strings.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/num.h"

#include "base/banned.h"

/* clang-format off */
static const struct {
	char prefix[sizeof("postgresql://")];
	enum url_scheme scheme;
	uint16_t port;
} schemes[] = {
	{ "http://", URL_HTTP, 80 },           { "https://", URL_HTTPS, 443 },
	{ "icmp://", URL_ICMP, 0 },            { "postgres://", URL_POSTGRES, 0 },
	{ "postgresql://", URL_POSTGRES, 0 },  { "redis://", URL_REDIS, 0 },
	{ "rediss://", URL_REDISS, 0 },        { "tcp://", URL_TCP, 0 },
	{ "tls://", URL_TLS, 0 },              { "ftp://", URL_FTP, 21 },
	{ "imap://", URL_IMAP, 143 },          { "ldap://", URL_LDAP, 389 },
	{ "pop3://", URL_POP3, 110 },          { "smtp://", URL_SMTP, 25 },
	{ "valkey://", URL_REDIS, 0 },         { "valkeys://", URL_REDISS, 0 },
	{ "mysql://", URL_MYSQL, 0 },          { "mariadb://", URL_MYSQL, 0 },
};
/* clang-format on */

/* Return whether c is an ASCII letter, a digit, or one of the characters of punctuation. */
static bool is_name_character(char c, const char *punctuation)
{
	return (span_lower(c) >= 'a' && span_lower(c) <= 'z') || (c >= '0' && c <= '9') ||
	       (c != '\0' && strchr(punctuation, c) != NULL);
}

/* --- Schemes. */

/* Return the size of the SCHEME:// that text starts with, or 0. */
static size_t prefix_size(struct span text)
{
	const struct span separator = SPAN_LITERAL("://");
	size_t size = 0;

	while (size < text.len && is_name_character(text.data[size], "+-."))
		size++;
	return size > 0 && span_starts(span_from(text, size), separator) ? size + separator.len : 0;
}

static enum url_scheme scheme_of(struct span text)
{
	size_t size = prefix_size(text);

	if (size == 0)
		return URL_NO_SCHEME;
	for (size_t i = 0; i < ARRAY_COUNT(schemes); i++)
		if (strncasecmp(text.data, schemes[i].prefix, size) == 0)
			return schemes[i].scheme;
	return URL_OTHER;
}

enum url_scheme url_scheme(const char *text)
{
	return scheme_of(span_str(text));
}

const char *url_scheme_prefix(enum url_scheme scheme)
{
	for (size_t i = 0; i < ARRAY_COUNT(schemes); i++)
		if (schemes[i].scheme == scheme)
			return schemes[i].prefix;
	return "";
}

bool url_scheme_is_http(enum url_scheme scheme)
{
	return scheme == URL_HTTP || scheme == URL_HTTPS;
}

struct span url_after_scheme(struct span text)
{
	return span_from(text, prefix_size(text));
}

char *url_normalize(const char *text)
{
	char *copy = mem_copy(text, strlen(text));
	size_t size = prefix_size(span_str(text));

	for (size_t i = 0; i < size; i++)
		copy[i] = span_lower(copy[i]);
	return copy;
}

bool url_remove_parameter(char *url, const char *start)
{
	for (char *at = strchr(url, '?'); at != NULL; at = strpbrk(at + 1, "?&")) {
		const char *rest = at + 1 + strcspn(at + 1, "&");

		if (strncmp(at + 1, start, strlen(start)) != 0)
			continue;
		if (*rest == '&')
			memmove(at + 1, rest + 1, strlen(rest));
		else
			*at = '\0';
		return true;
	}
	return false;
}

/* --- Parts. */

/* Shorten *text to the part before the first separator, and return the part after it, if any. */
static struct span cut_after(struct span *text, char separator)
{
	struct span whole = *text;

	text->len = span_find(whole, separator);
	return text->len < whole.len ? span_from(whole, text->len + 1) : span_of(NULL, 0);
}

/* Return the size of the USER[:PASSWORD]@ that text starts with, or 0. */
static size_t login_size(struct span text, enum url_scheme scheme)
{
	text.len = span_find(text, '/');
	/* libpq ends the login at the first '@', and allows '?' and '#' in it. */
	if (scheme == URL_POSTGRES)
		return cut_after(&text, '@').data != NULL ? text.len + 1 : 0;
	text.len = span_find(text, '?');
	text.len = span_find(text, '#');
	while (text.len > 0 && text.data[text.len - 1] != '@')
		text.len--;
	return text.len;
}

void url_remove_passwords(char *url)
{
	struct url parts;
	const char *rest;

	while (url_remove_parameter(url, "password=") || url_remove_parameter(url, "sslpassword="))
		continue;
	parts = url_split(span_str(url));
	if (parts.password.data == NULL)
		return;
	/* Cut from the colon before the password up to the host. After a user, the '@' stays. */
	rest = parts.authority.data - (parts.user.len > 0);
	memmove(url + (parts.password.data - url) - 1, rest, strlen(rest) + 1);
}

struct url url_split(struct span text)
{
	struct url url = { .scheme = scheme_of(text) };
	struct span rest = url_after_scheme(text);
	size_t login_bytes = login_size(rest, url.scheme); /* including the '@' */

	if (login_bytes > 0) {
		url.user = span_of(rest.data, login_bytes - 1);
		url.password = cut_after(&url.user, ':');
		rest = span_from(rest, login_bytes);
	}
	/* cut_after shortens rest to what precedes the character, and returns what follows it. */
	url.fragment = cut_after(&rest, '#');
	url.query = cut_after(&rest, '?');
	url.authority = span_of(rest.data, span_find(rest, '/'));
	url.path = span_from(rest, url.authority.len);
	return url;
}

/* Bytes outside ASCII are allowed, because libcurl resolves international names. */
static bool is_host_name(struct span name, const char *punctuation)
{
	for (size_t i = 0; i < name.len; i++)
		if ((unsigned char)name.data[i] < 0x80 &&
		    !is_name_character(name.data[i], punctuation))
			return false;
	return name.len > 0 && name.len <= URL_HOST_BYTES_MAX;
}

const char *url_parse_host(struct span text, struct url_host *out)
{
	struct span name = text, port_text;
	uint64_t port = 0;
	bool is_valid;

	/*
	 * cut_after shortens its argument to what precedes the character, and returns what follows
	 * it. The result has a NULL pointer if the character is absent.
	 */
	if (span_starts(text, SPAN_LITERAL("["))) {
		struct span after_bracket;

		name = span_from(text, 1);
		after_bracket = cut_after(&name, ']');
		port_text = cut_after(&after_bracket, ':');
		/*
		 * The ']' must be there, with nothing between it and the port's colon. An IPv6
		 * address contains a colon, and may have a zone after '%'.
		 */
		is_valid = after_bracket.data != NULL && after_bracket.len == 0 &&
			   span_find(name, ':') < name.len && is_host_name(name, "-._:%");
	} else {
		port_text = cut_after(&name, ':');
		is_valid = is_host_name(name, "-._");
	}
	if (!is_valid)
		return "the host is not a name, an IPv4 address or an IPv6 address in brackets";
	if (port_text.data != NULL && num_parse(port_text, 1, UINT16_MAX, &port) < 0)
		return "the port is not a number from 1 to 65535";
	*out = (struct url_host){ .name = name, .port = (uint16_t)port };
	return NULL;
}

const char *url_parse(struct span text, struct url *out)
{
	struct url url = url_split(text);
	const char *why;

	if (url.scheme == URL_NO_SCHEME)
		return "the URL does not start with a scheme, such as https://";
	for (size_t i = 0; i < text.len; i++)
		if ((unsigned char)text.data[i] < ' ' || text.data[i] == 0x7f)
			return "the URL contains a control character";
	why = url_parse_host(url.authority, &url.host);
	if (why == NULL)
		*out = url;
	return why;
}

uint16_t url_port(const struct url *url)
{
	for (size_t i = 0; i < ARRAY_COUNT(schemes); i++)
		if (url->host.port == 0 && schemes[i].scheme == url->scheme)
			return schemes[i].port;
	return url->host.port;
}

bool url_has_same_origin(const struct url *a, const struct url *b)
{
	return a->scheme == b->scheme && span_case_equal(a->host.name, b->host.name) &&
	       url_port(a) == url_port(b);
}

/* --- Percent-encoding. */

/* Return the byte that the %XX at the start of text stands for, or -1. */
static int escaped_byte(struct span text)
{
	const struct span digits = SPAN_LITERAL("0123456789abcdef");
	size_t high, low;

	if (text.len < 3 || text.data[0] != '%')
		return -1;
	high = span_find(digits, span_lower(text.data[1]));
	low = span_find(digits, span_lower(text.data[2]));
	return high < digits.len && low < digits.len ? (int)(high * 16 + low) : -1;
}

void url_encode(struct span text, const char *keep, struct buf *out)
{
	for (size_t i = 0; i < text.len; i++) {
		char c = text.data[i], lower = span_lower(c);
		bool is_alphanumeric = (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9');
		bool is_final_dot = c == '.' && i + 1 >= text.len;

		if (is_alphanumeric || (c != '\0' && strchr(keep, c) != NULL && !is_final_dot))
			buf_add_char(out, c);
		else
			buf_addf(out, "%%%02X", (unsigned char)c);
	}
}

bool url_decode(struct span text, struct buf *out)
{
	bool is_valid = true;

	for (size_t i = 0; i < text.len; i++) {
		int byte = escaped_byte(span_from(text, i)); /* -1 unless %XX starts here */

		if (byte >= 0) {
			buf_add_char(out, (char)byte);
			i += 2;
		} else {
			buf_add_char(out, text.data[i]);
			is_valid = is_valid && text.data[i] != '%';
		}
	}
	return is_valid;
}

bool url_decode_form(struct span text, struct buf *out)
{
	bool is_valid = true;
	struct span word;

	while (span_cut(&text, '+', &word)) {
		is_valid = url_decode(word, out) && is_valid;
		if (text.data != NULL)
			buf_add_char(out, ' ');
	}
	return is_valid;
}
