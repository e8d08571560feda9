/*
 * Appends the start, the end and the text elements of a standalone SVG document to a buffer, for
 * the drawings of hashring and lincheck. An overflow is recorded in the buffer, where the caller
 * checks for it.
 */
#ifndef CODEC_SVG_H
#define CODEC_SVG_H

#include "base/buf.h"

/* Start a document with a white background and a default font. All sizes are in pixels. */
void svg_document_begin(struct buf *b, int width, int height, const char *font_family,
			int font_size);

/* Close the document. */
void svg_document_end(struct buf *b);

/*
 * Append a text element. Neither `attributes` nor `text` is escaped, so text from outside the
 * program must first go through xml_add_text.
 */
void svg_text(struct buf *b, int x, int y, const char *attributes, const char *text);

#endif
