/*
 * Writes the start, the end and the text elements of an SVG 1.1 document.
 */
#include "codec/svg.h"

#include "base/banned.h"

void svg_document_begin(struct buf *b, int width, int height, const char *font_family,
			int font_size)
{
	buf_addf(b,
		 "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n"
		 "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\" "
		 "viewBox=\"0 0 %d %d\" font-family=\"%s\" font-size=\"%d\">\n"
		 "<rect width=\"100%%\" height=\"100%%\" fill=\"#ffffff\"/>\n",
		 width, height, width, height, font_family, font_size);
}

void svg_document_end(struct buf *b)
{
	buf_add_str(b, "</svg>\n");
}

void svg_text(struct buf *b, int x, int y, const char *attributes, const char *text)
{
	buf_addf(b, "<text x=\"%d\" y=\"%d\" %s>%s</text>\n", x, y, attributes, text);
}
