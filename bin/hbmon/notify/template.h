/*
 * Expands placeholders such as {{summary}} in the body and the headers of a webhook.
 *
 * A placeholder names a field of the message. Its value is escaped for the syntax that surrounds
 * it, so that it cannot end a string, an element or a header. {{NAME|slack}} first escapes the
 * characters that Slack interprets.
 */
#ifndef HBMON_NOTIFY_TEMPLATE_H
#define HBMON_NOTIFY_TEMPLATE_H

#include "base/err.h"
#include "bin/hbmon/notify/message.h"

enum template_syntax {
	TEMPLATE_PLAIN,
	TEMPLATE_JSON, /* placeholders must be inside string values */
	TEMPLATE_FORM, /* application/x-www-form-urlencoded */
	TEMPLATE_XML, /* or HTML */
	TEMPLATE_HEADER /* a value becomes one line of at most TEMPLATE_HEADER_VALUE_BYTES */
};

enum {
	TEMPLATE_BYTES = 16384,
	TEMPLATE_HEADER_VALUE_BYTES = 256
};

/* Find the syntax of a media type, which may have parameters. Return false if it is unknown. */
bool template_syntax_of(const char *content_type, enum template_syntax *out);

/*
 * Return 0, or -EINVAL if the template is longer than TEMPLATE_BYTES, has an unknown or unfinished
 * placeholder, or would not expand to valid JSON although that is its syntax. Set *count_out,
 * unless it is NULL, to the number of placeholders.
 */
[[nodiscard]] int template_check(struct span text, enum template_syntax syntax, size_t *count_out,
				 struct err *err);

/* Append the expansion of a template that template_check has accepted. m may be NULL. */
void template_expand(struct buf *out, struct span text, enum template_syntax syntax,
		     const struct message *m);

#endif
