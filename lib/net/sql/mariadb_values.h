/*
 * Converts the parameters, result rows and warnings of SQL statements between the types of
 * net/sql/sql.h and those of libmariadb. Private to the MariaDB driver, net/sql/sql_mariadb.c. No
 * function here uses the network.
 */
#ifndef NET_SQL_MARIADB_VALUES_H
#define NET_SQL_MARIADB_VALUES_H

#include "base/arena.h"
#include "net/sql/mariadb_library.h"
#include "net/sql/sql_session.h"

/* Holds the parameters of a statement until it has been executed. Zero it before use. */
struct mariadb_values {
	struct arena arena;
};

/*
 * Bind the values of the session's current command to its prepared statement. On failure, fail the
 * call and return false.
 */
bool mariadb_values_bind(struct mariadb_values *v, MYSQL_STMT *statement, struct sql_session *s);

/* Free the memory of the parameters. */
void mariadb_values_release(struct mariadb_values *v);

/* Pass the stored rows of a statement to the session. Return false if the library fails. */
bool mariadb_values_pass_rows(MYSQL_STMT *statement, struct sql_session *s, uint64_t *count_out);

/*
 * Pass a row of SHOW WARNINGS to the session. If the current command has values, and the warning
 * says that a value was altered, fail the call instead.
 */
void mariadb_values_use_warning(struct sql_session *s, MYSQL_ROW row, size_t count);

/* Fail the call because a statement with values has warnings whose text is not available. */
void mariadb_values_fail_unlisted(struct sql_session *s);

/* Return whether the statement has a row count. The server reports 0 for those that have none. */
bool mariadb_values_is_counted(struct span statement);

#endif
