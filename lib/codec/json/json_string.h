/*
 * A string of JSON in a buffer, for requests and answers of the API. json_write has whole objects,
 * for output.
 */
#ifndef CODEC_JSON_JSON_STRING_H
#define CODEC_JSON_JSON_STRING_H

#include "base/buf.h"
#include "base/span.h"

/* Appends the text with its quotes; bytes that are not UTF-8 become U+FFFD. */
void json_string_write(struct buf *out, struct span text);

#endif
