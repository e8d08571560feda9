/*
 * Infers from SQLite work which parameters are meant as numbers. SQLite does not do so: any text
 * compares greater than any number, and arithmetic converts as much of a text as it can.
 */
#ifndef COORDINATOR_PARTICIPANT_SQL_SQLITE_USAGE_H
#define COORDINATOR_PARTICIPANT_SQL_SQLITE_USAGE_H

#include "codec/sql_scan.h"
#include "collections/tree.h"

/* Two sets of parameter names. A name can be in both. */
struct sqlite_usage {
	/* Used in arithmetic, or compared with arithmetic or with a numeric literal. */
	struct tree numeric;
	/* In an ordering comparison with an expression whose type is not known. */
	struct tree ambiguous;
};

/* Examine the statements of a scan up to its first error, without advancing the scan. */
void sqlite_usage_init(struct sqlite_usage *usage, const struct sql_scan *scan);

/* Free the sets. */
void sqlite_usage_release(struct sqlite_usage *usage);

#endif
