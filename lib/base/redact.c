/*
 * Finds the passwords in URLs and database connection strings, and hides or removes them, so that
 * they do not appear in messages.
 *
 * Only redact_has_password and redact_keywords allocate memory, so the other functions are safe to
 * call while reporting any error.
 */
#include "base/redact.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/url.h"

#include "base/banned.h"

#define DIGITS "0123456789"
#define WHITESPACE " \t\n"
#define LOG_SEPARATORS WHITESPACE "\"" /* the quote keeps the strings of JSON apart */

enum {
	LOG_PASSWORD_BYTES_MAX =
		256 /* how far a password in a log may continue after a separator */
};

/*
 * Replace the text between two delimiters, such as ':' and '@', with at most stars_max asterisks.
 * Return the second delimiter's new position.
 */
static char *hide(char *colon, const char *at, size_t stars_max)
{
	size_t size = (size_t)(at - colon) - 1, stars = size < stars_max ? size : stars_max;

	memset(colon + 1, '*', stars);
	return memmove(colon + 1 + stars, at, strlen(at) + 1);
}

/* Return whether the colon in the authority of a URL introduces a port and not a password. */
static bool is_port(const char *colon)
{
	size_t digits = strspn(colon + 1, DIGITS);

	if (colon[strcspn(colon, "@/" WHITESPACE)] == '@')
		return false;
	return digits > 0 && strchr("/?#,:;)'\"" WHITESPACE, colon[1 + digits]) != NULL;
}

/* Return the colon after the first name in the authority of a URL, or NULL. */
static char *find_colon(char *authority)
{
	char *colon = authority + strcspn(authority, ":/[" WHITESPACE);

	return *colon == ':' ? colon : NULL;
}

/* Return the colon at which a password starts, provided that an '@' follows, or NULL. */
static char *find_password(char *authority)
{
	char *colon = find_colon(authority);

	return colon == NULL || is_port(colon) ? NULL : colon;
}

/* Hide the password of the URL whose authority starts here. Return where to continue. */
static char *hide_after_scheme(char *authority, size_t stars_max)
{
	char *colon = find_password(authority);
	char *at = colon == NULL ? NULL : strchr(colon, '@');

	if (at == NULL)
		return authority;
	/* The password may contain an '@' itself, so it extends to the last one of the word. */
	return hide(colon, memrchr(at, '@', strcspn(at, WHITESPACE)), stars_max);
}

/* Without a scheme, require a port and no slash, so that file names are left alone. */
static void hide_in_word(char *word, size_t stars_max)
{
	char *at = memrchr(word, '@', strcspn(word, "/" WHITESPACE)), *colon, *port;

	if (at == NULL)
		return;
	colon = memchr(word, ':', (size_t)(at - word));
	port = at + strcspn(at, ":/" WHITESPACE);
	if (colon != NULL && *port == ':' && strspn(port + 1, DIGITS) > 0)
		(void)hide(colon, at, stars_max);
}

/* Return the end of word if text starts with it, or NULL. Any letter may be percent-encoded. */
static const char *skip_encoded(const char *text, const char *word)
{
	for (; *word != '\0'; word++) {
		char escape[sizeof("%ff")];

		(void)snprintf(escape, sizeof(escape), "%%%02x", (unsigned char)*word);
		if (*text == *word)
			text++;
		else if (strncasecmp(text, escape, strlen(escape)) == 0)
			text += strlen(escape);
		else
			return NULL;
	}
	return text;
}

/* Return whether a value is already hidden and ends a quoted word, whose quote must remain. */
static bool is_hidden_before_quote(const char *value)
{
	value += strspn(value, "*");
	return value[0] == '\'' && strchr(WHITESPACE, value[1]) != NULL;
}

size_t redact_password_name_size(const char *parameter)
{
	const char *name = skip_encoded(parameter, "ssl");
	const char *end = skip_encoded(name != NULL ? name : parameter, "password");

	return end != NULL && *end == '=' ? (size_t)(end - parameter) : 0;
}

/* Hide the values of the query parameters "password" and "sslpassword", which libpq accepts. */
static void hide_in_queries(char *text, size_t stars_max)
{
	for (char *p = strpbrk(text, "?&"); p != NULL; p = strpbrk(p + 1, "?&")) {
		const size_t size = redact_password_name_size(p + 1);
		char *equals = p + 1 + size;

		if (size > 0 && !is_hidden_before_quote(equals + 1))
			(void)hide(equals, equals + strcspn(equals, "&" WHITESPACE), stars_max);
	}
}

/*
 * Hide the user of each Redis URL that has no password and whose scheme starts with scheme_start.
 * In redis://NAME@HOST, NAME is a user for holdfast, but a password for redis-cli.
 */
static void hide_redis_users(char *text, const char *scheme_start)
{
	for (char *p = strcasestr(text, scheme_start); p != NULL;
	     p = strcasestr(p + 1, scheme_start)) {
		enum url_scheme scheme = url_scheme(p);
		char *user = p + strcspn(p, ":"), *at;

		if (scheme != URL_REDIS && scheme != URL_REDISS)
			continue;
		user += strlen("://");
		at = memrchr(user, '@', strcspn(user, ":/" WHITESPACE));
		if (at != NULL)
			(void)hide(user - 1, at, 3);
	}
}

/* The user of an HTTP URL is often a token, also if a password follows it. */
static void hide_http_tokens(char *text)
{
	for (char *p = strcasestr(text, "http"); p != NULL; p = strcasestr(p + 1, "http")) {
		char *user, *at;

		if (strncasecmp(p, "http://", 7) != 0 && strncasecmp(p, "https://", 8) != 0)
			continue;
		user = strchr(p, ':') + strlen("://");
		at = memrchr(user, '@', strcspn(user, "/?#" WHITESPACE));
		if (at != NULL)
			(void)hide(user - 1, at, 3);
	}
}

/* Return whether a valid host is an IP address or localhost. */
static bool is_evident_host(struct url_host host)
{
	struct span rest = host.name, part;
	size_t count = 0;
	uint64_t byte;

	if (span_find(rest, ':') < rest.len || span_equal(rest, SPAN_LITERAL("localhost")))
		return true;
	for (; span_cut(&rest, '.', &part); count++)
		if (num_parse(part, 0, UINT8_MAX, &byte) < 0)
			return false;
	return count == 4;
}

/* Return whether an '@' in the path may end a secret that started in the authority. */
static bool has_suspect_path(const struct url *url)
{
	struct url_host host;

	if (span_find(url->path, '@') == url->path.len)
		return false;
	return url_parse_host(url->authority, &host) != NULL || !is_evident_host(host);
}

bool redact_is_ambiguous(struct span text)
{
	const struct url url = url_split(text);
	struct url_host host;

	if (!url_scheme_is_http(url.scheme) && url.scheme != URL_REDIS && url.scheme != URL_REDISS)
		return false;
	if (url_parse_host(url.authority, &host) == NULL) /* the host is valid */
		return has_suspect_path(&url);
	/* An invalid host is suspect if an '@' occurs anywhere from it on. */
	text = span_from(text, (size_t)(url.authority.data - text.data));
	return span_find(text, '@') < text.len;
}

/* Return the URL that starts here, up to whitespace or to the "://" of the next one in a list. */
static struct span first_url(const char *start, const char *authority)
{
	const char *end = authority + strcspn(authority, ":" WHITESPACE);

	while (*end == ':' && strncmp(end, "://", strlen("://")) != 0)
		end += 1 + strcspn(end + 1, ":" WHITESPACE);
	return span_of(start, (size_t)(end - start));
}

/* Hide each ambiguous URL whose scheme starts with `name`, up to its last '@'. */
static void hide_ambiguous(char *text, const char *name)
{
	for (char *p = strcasestr(text, name); p != NULL; p = strcasestr(p + 1, name)) {
		const struct span rest = url_after_scheme(span_of(p, strcspn(p, WHITESPACE)));
		const struct span word = first_url(p, rest.data);

		if (redact_is_ambiguous(word))
			(void)hide(p + (rest.data - p) - 1, memrchr(p, '@', word.len), 3);
	}
}

/* Hide each password that reads as a port and a path, as in ftp://me:12/cd@host. */
static void hide_false_ports(char *text)
{
	for (char *p = strstr(text, "://"); p != NULL; p = strstr(p + 1, "://")) {
		char *const authority = p + strlen("://"), *const colon = find_colon(authority);
		const struct span word = first_url(authority, authority);
		const struct url url = url_split(word);

		if (colon != NULL && has_suspect_path(&url))
			(void)hide(colon, memrchr(word.data, '@', word.len), 3);
	}
}

/* Hide the passwords that precede an '@'. */
static void hide_in_authorities(char *text, size_t stars_max)
{
	if (strchr(text, '@') == NULL)
		return;
	for (char *url = strstr(text, "://"); url != NULL; url = strstr(url, "://"))
		url = hide_after_scheme(url + 3, stars_max);
	for (char *word = text; *word != '\0'; word += strspn(word, WHITESPACE)) {
		hide_in_word(word, stars_max);
		word += strcspn(word, WHITESPACE);
	}
}

static void hide_all(char *text, size_t stars_max)
{
	/* Queries come first, because an '@' in their passwords could be taken for a separator. */
	hide_in_queries(text, stars_max);
	hide_in_authorities(text, stars_max);
}

void redact_valid_url(char *text)
{
	hide_all(text, 3);
	hide_http_tokens(text);
	hide_redis_users(text, "redis");
	hide_redis_users(text, "valkey");
}

void redact_urls(char *text)
{
	redact_valid_url(text);
	hide_ambiguous(text, "http");
	hide_ambiguous(text, "redis");
	hide_ambiguous(text, "valkey");
	hide_false_ports(text);
}

/* Return whether a word ends inside what may be the password of a URL. */
static bool ends_in_password(char *word)
{
	for (char *p = strstr(word, "://"); p != NULL; p = strstr(p + 1, "://")) {
		const char *colon = find_password(p + strlen("://"));

		if (colon != NULL && strchr(colon, '@') == NULL)
			return true;
	}
	return false;
}

/* Return the end of a word in a log. A password continues up to the next '@' in its line. */
static char *find_word_end(char *word)
{
	for (char *part = word;;) {
		char *const end = part + strcspn(part, LOG_SEPARATORS);
		const char separator = *end;

		*end = '\0';
		const bool continues = ends_in_password(part);
		*end = separator;
		part = continues ? memchr(end, '@', strnlen(end, LOG_PASSWORD_BYTES_MAX)) : NULL;
		if (part == NULL || memchr(end, '\n', (size_t)(part - end)) != NULL)
			return end;
	}
}

/* Each word is taken alone, and can only get shorter. */
void redact_log(struct buf *log)
{
	char *kept = log->data;

	if (log->size == 0)
		return;
	for (char *word = log->data, *end; word <= log->data + log->size; word = end + 1) {
		char separator;

		end = find_word_end(word);
		separator = *end;
		*end = '\0';
		if (strstr(word, "://") != NULL) {
			redact_valid_url(word);
			hide_false_ports(word);
		}
		kept = strchr(memmove(kept, word, strlen(word) + 1), '\0');
		*kept++ = separator;
	}
	log->size = (size_t)(kept - log->data) - 1;
}

bool redact_vformat(char *text, size_t size, const char *format, va_list args)
{
	static constexpr char host[] = "@h:1"; /* completes every form of address */
	const int printed = vsnprintf(text, size, format, args);
	const bool is_cut = printed >= 0 && (size_t)printed >= size;

	if (printed < 0)
		text[0] = '\0';
	if (is_cut)
		memcpy(text + size - sizeof(host), host, sizeof(host));
	redact_urls(text);
	if (is_cut && span_ends(span_str(text), span_str(host)))
		text[strlen(text) - strlen(host)] = '\0';
	return !is_cut;
}

bool redact_format(char *text, size_t size, const char *format, ...)
{
	va_list args;
	bool is_complete;

	va_start(args, format);
	is_complete = redact_vformat(text, size, format, args);
	va_end(args);
	return is_complete;
}

void redact_remove_passwords(char *text)
{
	char *empty;

	hide_all(text, 0);
	empty = strstr(text, "://:@"); /* there was no user */
	if (empty != NULL)
		memmove(empty + 3, empty + 5, strlen(empty + 5) + 1);
}

bool redact_has_password(const char *text)
{
	char *copy = mem_copy(text, strlen(text));
	bool has_password;

	hide_all(copy, 3);
	has_password = strcmp(copy, text) != 0;
	mem_free(copy);
	return has_password;
}

/*
 * Return whether the text before the '@' of an address may be a token: the user of an HTTP URL, or
 * the start of an ambiguous URL such as https://TO/KEN@HOST.
 */
static bool may_start_with_token(struct span address, const struct url *url)
{
	return (url_scheme_is_http(url->scheme) && url->user.len > 0) ||
	       redact_is_ambiguous(address);
}

/*
 * Copy an address, with the secret before its last '@' replaced by asterisks. The secret is usually
 * the password after the colon, but is the whole login if that may be a token.
 */
static struct redacted hide_before_at(struct span address)
{
	const char *at = address.len == 0 ? NULL : memrchr(address.data, '@', address.len);
	struct span before_at = span_of(address.data, at == NULL ? 0 : (size_t)(at - address.data));
	const struct url url = url_split(address);
	size_t colon = span_find(before_at, ':');
	struct redacted r;

	/* Skip the colon of a scheme, to find the one between user and password. */
	if (span_starts(span_from(before_at, colon), SPAN_LITERAL("://")))
		colon += 3 + span_find(span_from(before_at, colon + 3), ':');
	/* Hide a token now, because truncation to r.text could remove the '@' after a long one. */
	if (at != NULL && may_start_with_token(address, &url))
		(void)snprintf(r.text, sizeof(r.text), "%s***%.*s", url_scheme_prefix(url.scheme),
			       (int)(address.len - before_at.len), at);
	else if (colon + 1 >= before_at.len) /* no colon, or nothing after it: no password */
		(void)snprintf(r.text, sizeof(r.text), "%.*s", (int)address.len,
			       address.len == 0 ? "" : address.data);
	else
		(void)snprintf(r.text, sizeof(r.text), "%.*s:***%.*s", (int)colon, address.data,
			       (int)(address.len - before_at.len), at);
	return r;
}

/* Return the offset of the value in libpq's "password = VALUE", or the length of text. */
static size_t find_keyword_value(struct span text)
{
	const struct span keyword = SPAN_LITERAL("password");

	for (size_t i = 0; i < text.len; i++) {
		size_t end = i + keyword.len;

		if (!span_case_starts(span_from(text, i), keyword))
			continue;
		while (end < text.len && strchr(WHITESPACE, text.data[end]) != NULL)
			end++;
		if (end < text.len && text.data[end] == '=')
			return end + 1;
	}
	return text.len;
}

bool redact_has_keyword(struct span text)
{
	return find_keyword_value(text) < text.len;
}

struct redacted redact_address(struct span address)
{
	size_t shown = find_keyword_value(address), size;
	struct redacted r = hide_before_at(span_of(address.data, shown));

	hide_http_tokens(r.text);
	size = strlen(r.text);
	if (shown < address.len)
		(void)snprintf(r.text + size, sizeof(r.text) - size, "***");
	return r;
}

/* Return the length of a libpq value, which ends at a space or at its closing quote. */
static size_t value_size(struct span value)
{
	bool is_quoted = value.len > 0 && value.data[0] == '\'';

	for (size_t i = is_quoted ? 1 : 0; i < value.len; i++) {
		if (value.data[i] == '\\')
			i++; /* skip the escaped character */
		else if (is_quoted && value.data[i] == '\'')
			return i + 1;
		else if (!is_quoted && value.data[i] == ' ')
			return i;
	}
	return value.len;
}

/*
 * Return the length of the words before the next KEYWORD=, which may be the rest of an unquoted
 * password.
 */
static size_t stray_size(struct span text)
{
	struct span before = span_of(text.data, span_find(text, '='));

	if (before.len == text.len)
		return text.len;
	while (before.len > 0 && before.data[before.len - 1] == ' ')
		before.len--;
	while (before.len > 0 && before.data[before.len - 1] != ' ')
		before.len--;
	return before.len == 0 ? 0 : before.len - 1;
}

void redact_keywords(struct span address, struct buf *out)
{
	static const char keyword[] = "password";
	size_t i = 0;

	while (i < address.len) {
		struct span rest = span_from(address, i);
		size_t skipped = sizeof(keyword) - 1;

		if (!span_starts(rest, span_str(keyword))) {
			buf_add_char(out, address.data[i++]);
			continue;
		}
		while (skipped < rest.len &&
		       (rest.data[skipped] == ' ' || rest.data[skipped] == '='))
			skipped++;
		buf_add_str(out, "password=***");
		/*
		 * Drop the value, and any words before the next KEYWORD=, which may be the rest of
		 * an unquoted password.
		 */
		skipped += value_size(span_from(rest, skipped));
		i += skipped + stray_size(span_from(rest, skipped));
	}
}
