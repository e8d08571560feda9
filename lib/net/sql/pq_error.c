/*
 * Turns the error messages of libpq into single lines.
 */
#include "net/sql/pq_error.h"

#include <string.h>

#include "base/buf.h"

#include "base/banned.h"

enum {
	MESSAGE_BYTES = 250 /* leaves room in a struct err for the caller's context */
};

void pq_error_set(struct span line, struct err *err)
{
	size_t excess = line.len > MESSAGE_BYTES ? line.len - MESSAGE_BYTES : 0;

	err_set(err, 0, "%s%.*s", excess > 0 ? "..." : "", (int)(line.len - excess),
		line.data + excess);
}

/* Return the offset of the SQLSTATE in a line with "FATAL:  28P01: ", or 0 if there is none. */
static size_t find_sqlstate(struct span line)
{
	for (size_t at = 3; at + PQ_SQLSTATE_BYTES + 2 <= line.len; at++)
		if (memcmp(line.data + at - 3, ":  ", 3) == 0 &&
		    memcmp(line.data + at + PQ_SQLSTATE_BYTES, ": ", 2) == 0)
			return at;
	return 0;
}

struct pq_sqlstate pq_error_of_connection(const char *message, struct err *err)
{
	struct buf text = BUF_INIT(2 * strlen(message) + 1);
	struct span rest = span_str(message), line;
	struct pq_sqlstate sqlstate = { .text = "" };

	while (span_cut(&rest, '\n', &line)) {
		size_t sqlstate_offset = find_sqlstate(line);

		/* Omit the indented advice of libpq and the position in the server's source. */
		if (line.len == 0 || line.data[0] == '\t' ||
		    span_starts(line, SPAN_LITERAL("LOCATION:")))
			continue;
		if (text.size > 0)
			buf_add_str(&text, "; ");
		/* Take out the SQLSTATE: "FATAL:  28P01: reason" becomes "FATAL: reason". */
		if (sqlstate_offset > 0) {
			memcpy(sqlstate.text, line.data + sqlstate_offset, PQ_SQLSTATE_BYTES);
			buf_add(&text, span_of(line.data, sqlstate_offset - 1));
			line = span_from(line, sqlstate_offset + PQ_SQLSTATE_BYTES + 2);
		}
		buf_add(&text, line);
	}
	pq_error_set(text.size == 0 ? SPAN_LITERAL("cannot connect") : buf_span(&text), err);
	buf_release(&text);
	return sqlstate;
}
