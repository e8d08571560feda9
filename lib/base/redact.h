/*
 * Hides the passwords in URLs before the URLs are printed or logged. base/err and os/log do this
 * for every message.
 *
 * A special character in a password often makes a URL malformed, and that password must be hidden
 * too. These functions therefore do not parse URLs strictly, and hide too much rather than too
 * little.
 */
#ifndef BASE_REDACT_H
#define BASE_REDACT_H

#include <stdarg.h>

#include "base/buf.h"
#include "base/limit.h"
#include "base/span.h"

/*
 * Replace the password of each SCHEME://USER:PASSWORD@HOST and USER:PASSWORD@HOST:PORT in a string
 * with up to three asterisks. The string is changed in place and never grows. The form without a
 * scheme is recognized only if it contains no slash or whitespace. The query parameters password
 * and sslpassword are hidden too, up to the next ampersand or whitespace. So is NAME in
 * redis://NAME@HOST and http[s]://NAME[:PASSWORD]@HOST, which may be a password or a token. An
 * ambiguous URL is hidden up to its last '@'. So are a port and a path that contains an '@', which
 * may be a password, unless the URL starts with an IP address or localhost.
 */
void redact_urls(char *text);

/*
 * Like redact_urls, for the output of another program, which may have many lines and NUL bytes.
 * Only URLs with a scheme are changed, and one without a port keeps its host and path.
 */
void redact_log(struct buf *log);

/*
 * Format a message into `size` bytes (at least 16), and apply redact_urls. If the message is cut,
 * which may remove the '@' after a password, its end counts as one. Return whether it is complete.
 */
[[gnu::format(printf, 3, 0)]] bool redact_vformat(char *text, size_t size, const char *format,
						  va_list args);

/* Like redact_vformat, with the arguments in the call. */
[[gnu::format(printf, 3, 4)]] bool redact_format(char *text, size_t size, const char *format, ...);

/*
 * Return whether the apparent host of an HTTP or Redis URL may be the start of a token, as in
 * https://TO/KEN@HOST. Whatever precedes an '@' in the path counts as a secret, unless the URL
 * starts with an IP address or localhost.
 */
bool redact_is_ambiguous(struct span text);

/* Like redact_urls, but keep the host and path of an ambiguous URL, for use as a stored name. */
void redact_valid_url(char *text);

/* Like redact_urls, but leave each password empty and keep NAME, so that a URL remains usable. */
void redact_remove_passwords(char *text);

/* Return whether text contains a password. NAME@HOST does not count. */
bool redact_has_password(const char *text);

/*
 * If a query parameter starts with "password=" or "sslpassword=", in which any letter may be
 * percent-encoded, return the size of that name without the '='. Otherwise, return 0.
 */
size_t redact_password_name_size(const char *parameter);

/* Return whether text has "password=VALUE" in any letter case, as a connection string does. */
bool redact_has_keyword(struct span text);

struct redacted {
	char text[LIMIT_ERR_BYTES];
};

/*
 * Return a copy of a rejected address for an error message, truncated if necessary. Everything from
 * the first colon (not counting that of "://") to the last '@' is hidden, whatever it contains.
 * So is everything after "password=", and the user of an HTTP URL.
 */
struct redacted redact_address(struct span address);

/* Append a libpq connection string to out, with the value of each password keyword hidden. */
void redact_keywords(struct span address, struct buf *out);

#endif
