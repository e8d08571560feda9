/*
 * Statements of SQL, cut apart as the server would: a ';' inside of a string, a quoted name or a
 * comment ends none. Pieces without a statement (blanks, comments) are left out, because MariaDB
 * refuses them.
 *
 *	while (sql_text_next_statement(&rest, SQL_TEXT_POSTGRES, &statement))
 *		...
 *
 * A function of PostgreSQL whose body is BEGIN ATOMIC ... END is one statement. Compound statements
 * of MariaDB come in pieces; to join the pieces with ';' gives the same text again.
 */
#ifndef CODEC_SQL_TEXT_H
#define CODEC_SQL_TEXT_H

#include <stdbool.h>

#include "base/span.h"

enum sql_text_kind {
	SQL_TEXT_POSTGRES,
	SQL_TEXT_POSTGRES_ESCAPES, /* with standard_conforming_strings = off */
	SQL_TEXT_MARIADB
};

/* The next statement without its ';'; comments before and in it stay. False: there is none. */
bool sql_text_next_statement(struct span *rest, enum sql_text_kind kind,
			     struct span *statement_out);

/*
 * Whether a statement of PostgreSQL begins or ends a transaction (BEGIN, COMMIT, PREPARE
 * TRANSACTION, ...), and not only a part of one, as savepoints do. MariaDB itself refuses these in
 * a branch.
 */
bool sql_text_ends_transaction(struct span statement);

/*
 * Whether the word is anywhere in the text, in any case. Strings and comments count, since servers
 * run code from them.
 */
bool sql_text_has_word(struct span text, const char *word);

#endif
