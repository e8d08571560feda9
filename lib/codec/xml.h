/*
 * Escapes text for XML and HTML element content and quoted attribute values.
 */
#ifndef CODEC_XML_H
#define CODEC_XML_H

#include <stddef.h>

#include "base/buf.h"
#include "base/span.h"

/*
 * Append escaped text. Control characters become question marks. If the text is not valid UTF-8, so
 * does every byte above 0x7f.
 */
void xml_add_text(struct buf *b, struct span text);

/* Like xml_add_text, but truncate text that is longer than bytes_max and append "...". */
void xml_add_label(struct buf *b, struct span text, size_t bytes_max);

#endif
