/*
 * Builds one-line error messages. Control characters are escaped so that a name containing a
 * newline cannot forge a second line.
 */
#include "base/err.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/printable.h"
#include "base/redact.h"
#include "base/span.h"

#include "base/banned.h"

int err_set(struct err *err, int error, const char *format, ...)
{
	char text[LIMIT_ERR_BYTES];
	struct span rest;
	va_list args;

	if (err == NULL)
		return error;
	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args); /* truncation is intended */
	va_end(args);
	redact_urls(text);
	rest = span_str(text);
	err->text[printable_copy(err->text, sizeof(err->text) - 1, &rest, false)] = '\0';
	return error;
}

/* Return an explanation for errors whose strerror text does not reveal the cause. */
static const char *hint_of(int error)
{
	switch (error) {
	case -EMFILE:
		return " (a limit of this process: ulimit -n)";
	case -EFBIG:
		return " (a limit of this process: ulimit -f)";
	case -EAGAIN: /* reported to users only for fork and thread creation */
		return " (a limit of this user: ulimit -u)";
	case -ESTALE:
		return " (the file was removed while it was open)";
	default:
		return "";
	}
}

int err_set_errno(struct err *err, int error)
{
	char buffer[128];
	const char *text = strerror_r(-error, buffer, sizeof(buffer));
	char first = text[0];

	/* "No such file" becomes "no such file", but "RPC ..." and "I/O ..." are unchanged. */
	if (first >= 'A' && first <= 'Z' && text[1] >= 'a' && text[1] <= 'z')
		first = (char)(first - 'A' + 'a');
	return err_set(err, error, "%c%s%s", first, first == '\0' ? "" : text + 1, hint_of(error));
}

int err_wrap(struct err *err, int error, const char *format, ...)
{
	struct err inner;
	char outer[LIMIT_ERR_BYTES];
	va_list args;

	if (err == NULL)
		return error;
	inner = *err;
	va_start(args, format);
	(void)vsnprintf(outer, sizeof(outer), format, args); /* truncation is intended */
	va_end(args);
	return err_set(err, error, "%s: %s", outer, inner.text);
}
