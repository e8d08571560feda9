/*
 * Escapes text for XML and HTML element content and quoted attribute values.
 */
#ifndef CODEC_XML_H
#define CODEC_XML_H

#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"

/*
 * Append escaped text. ASCII control characters, including tabs and newlines, become question
 * marks. So does each byte that is not part of a valid UTF-8 character.
 */
void xml_add_text(struct buf *b, struct span text);

/*
 * Like xml_add_text, but truncate text that is longer than bytes_max and append "...". The limit
 * applies before escaping, and does not split a character of valid UTF-8.
 */
void xml_add_label(struct buf *b, struct span text, size_t bytes_max);

#endif
