/*
 * Only text is examined here, and nothing is allocated, so error paths can always use it.
 */
#include "base/redact.h"

#include <stdio.h>
#include <string.h>

#include "base/banned.h"

#define DIGITS "0123456789"
#define WHITESPACE " \t\n"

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

/* Hide the password of the URL whose authority starts here. Return where to continue. */
static char *hide_after_scheme(char *authority, size_t stars_max)
{
	char *colon = authority + strcspn(authority, ":/[" WHITESPACE), *at;

	if (*colon != ':' || is_port(colon))
		return authority;
	at = strchr(colon, '@');
	return at == NULL ? authority
			  : hide(colon, memrchr(at, '@', strcspn(at, WHITESPACE)), stars_max);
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

/* Hide the values of the query parameters "password" and "sslpassword", which libpq accepts. */
static void hide_in_queries(char *text, size_t stars_max)
{
	for (char *p = strpbrk(text, "?&"); p != NULL; p = strpbrk(p + 1, "?&")) {
		char *name = strncmp(p + 1, "ssl", 3) == 0 ? p + 4 : p + 1;

		if (strncmp(name, "password=", strlen("password=")) == 0) {
			char *equals = name + strlen("password");

			(void)hide(equals, equals + strcspn(equals, "&" WHITESPACE), stars_max);
		}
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

void redact_urls(char *text)
{
	hide_all(text, 3);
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
	char copy[LIMIT_ERR_BYTES];

	(void)snprintf(copy, sizeof(copy), "%s", text);
	redact_urls(copy);
	return strncmp(copy, text, sizeof(copy) - 1) != 0;
}

struct redacted redact_address(struct span address)
{
	const char *at = address.len == 0 ? NULL : memrchr(address.data, '@', address.len);
	struct span head = span_of(address.data, at == NULL ? 0 : (size_t)(at - address.data));
	size_t colon = span_find(head, ':');
	struct redacted r;

	if (span_starts(span_from(head, colon), SPAN_LITERAL("://")))
		colon += 3 + span_find(span_from(head, colon + 3), ':');
	if (colon + 1 >= head.len)
		(void)snprintf(r.text, sizeof(r.text), "%.*s", (int)address.len,
			       address.len == 0 ? "" : address.data);
	else
		(void)snprintf(r.text, sizeof(r.text), "%.*s:***%.*s", (int)colon, address.data,
			       (int)(address.len - head.len), at);
	return r;
}
