/*
 * Human-readable error messages. A function that can fail returns 0 or a negative errno for its
 * caller to act on, and describes the failure for the user in a struct err. By convention, err is
 * the last parameter, and may be NULL.
 *
 * The common library returns its errors in this way. The message is printed by the code that
 * finally handles the error; see "Errors" in docs/STYLE.md.
 *
 *	r = file_read(path, &text, &err);
 *	if (r < 0)
 *		return err_wrap(&err, r, "cannot read ring %s", path);
 *
 * Each caller can prepend its own context, which gives a message such as "cannot read ring x.conf:
 * no such file or directory".
 */
#ifndef BASE_ERR_H
#define BASE_ERR_H

#include "base/limit.h"

struct err {
	char text[LIMIT_ERR_BYTES]; /* one line without a newline; truncated if too long */
	char hint[LIMIT_ERR_BYTES]; /* one line that suggests a remedy; empty if there is none */
};

/*
 * Set the message, clear the hint, and return `error`, which allows "return err_set(err, -EINVAL,
 * ...)". Control characters are escaped, and passwords in URLs are hidden.
 */
int err_set(struct err *err, int error, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/*
 * Set the message to the strerror text of a negative errno, starting in lower case. Return `error`.
 */
int err_set_errno(struct err *err, int error);

/*
 * Set or replace the hint, and leave the message unchanged. The hint is escaped, and its passwords
 * are hidden, as for a message. Return `error`.
 */
int err_hint(struct err *err, int error, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/*
 * Set both the message and the hint, and return `error`. `text` is not a format string; use
 * ERR_TEXT to format it:
 *
 *	return err_set_hinted(err, r, ERR_TEXT("cannot open %s", path), "run: %s", command);
 */
int err_set_hinted(struct err *err, int error, const char *text, const char *hint_format, ...)
	__attribute__((format(printf, 4, 5)));

/*
 * Format a message like printf, into a temporary buffer that lasts until the end of the caller's
 * enclosing block. Only a macro can create such a buffer.
 */
#define ERR_TEXT(...) err_format_text((char[LIMIT_ERR_BYTES]){ 0 }, __VA_ARGS__)
const char *err_format_text(char text[static LIMIT_ERR_BYTES], const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Copy the message and the hint of `from` to err. Return `error`. */
int err_copy(struct err *err, int error, const struct err *from);

/* Prepend the formatted text and ": " to the message, and keep its hint. Return `error`. */
int err_wrap(struct err *err, int error, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
