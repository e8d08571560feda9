/*
 * Records on output, one a line, in the form that the user wants: fields between tabs, or a JSON
 * object. A tool names its fields once, for both.
 *
 *	row_open(&r, out, c->is_json ? ROW_JSON : ROW_TSV);
 *	row_text(&r, "url", url);
 *	row_number(&r, "revision", revision);
 *	row_close(&r);
 */
#ifndef CLI_ROW_H
#define CLI_ROW_H

#include <stdbool.h>
#include <stdint.h>

#include "codec/json/json_write.h"

/* A sum of these. */
enum row_form {
	ROW_TSV = 0,
	ROW_JSON = 1,
	ROW_HEX = 2, /* row_bytes writes hexadecimal digits */
	ROW_ZERO = 4, /* between tabs: bytes as they are, and a NUL at the end */
	ROW_TABLE = 8 /* on a terminal, replace TSV by a header and aligned columns */
};

struct row {
	struct out *out; /* private, as the rest */
	unsigned form;
	bool is_first;
	struct json_write json;
};

void row_open(struct row *r, struct out *out, unsigned form);
void row_text(struct row *r, const char *name, struct span text);
void row_number(struct row *r, const char *name, uint64_t number);
void row_integer(struct row *r, const char *name, int64_t number);
void row_decimal(struct row *r, const char *name, double number); /* with three decimals */

/* Write seconds since the epoch as an RFC 3339 timestamp in UTC: 2026-12-24T03:12:45Z. */
void row_time(struct row *r, const char *name, uint64_t seconds);

/* What is not there: "-", or null. */
void row_nothing(struct row *r, const char *name);

/* Of a lease or a member: a string in JSON, for jq and others round what has 16 digits and more. */
void row_id(struct row *r, const char *name, uint64_t id);

/* A key or a value: in hexadecimal where that was asked for, or where it is no text for JSON. */
void row_bytes(struct row *r, const char *name, struct span bytes);

/* The same of a value that is all of its line: as it is, for a file or for $(...). */
void row_value(struct row *r, const char *name, struct span bytes);

void row_close(struct row *r);

/*
 * Format the ROW_TABLE rows that are written to terminal as tables, until row_tables_end. Such rows
 * are held back to compute the column widths. opt_main calls both functions for standard output.
 */
void row_tables_begin(struct out *terminal);
void row_tables_end(void);

/* Like out_flush, but first write any table rows that are held back. */
int row_flush(struct out *out);

#endif
