/*
 * Finds the quoted fields of CSV records, as RFC 4180 defines them.
 *
 * A field is quoted only if its first character is a double quote. It can then contain separators,
 * line ends and doubled quotes. A quote elsewhere in a field is an ordinary character.
 */
#ifndef HASHRING_KEYS_CSV_H
#define HASHRING_KEYS_CSV_H

#include <stddef.h>

#include "base/span.h"

/* Return true for the separators with which fields may be quoted. */
static inline bool csv_is_separator(char separator)
{
	return separator == ',' || separator == ';';
}

/* Return true if one of count > 0 records, which must be adjacent in memory, contains a quote. */
bool csv_has_quotes(const struct span *records, size_t count);

enum csv_line_end {
	CSV_COMPLETE, /* the record ends with the line */
	CSV_OPEN, /* a quoted field continues on the next line */
	CSV_STRAY /* the field that an earlier line has opened is closed by no valid quote */
};

/* Return how a line ends. is_open is true if the line before it ended with CSV_OPEN. */
enum csv_line_end csv_scan_line(struct span line, char separator, bool is_open);

/*
 * Remove the first field from *rest, as span_cut does, and store it with its quotes in *field_out.
 * Return 1, or 0 if no field is left, or -EBADMSG if a quoted field does not end with its closing
 * quote.
 */
[[nodiscard]] int csv_cut(struct span *rest, char separator, struct span *field_out);

/*
 * Return the text of a field from csv_cut. This is a view of field, or of a copy that replaces
 * *storage. The caller frees *storage with mem_free.
 */
struct span csv_text(struct span field, char **storage);

#endif
