/*
 * Applies the settings from a parsed MariaDB option file, such as ~/.my.cnf, to a libmariadb
 * connection handle.
 */
#ifndef NET_SQL_MARIADB_OPTIONS_H
#define NET_SQL_MARIADB_OPTIONS_H

#include "net/sql/mariadb_library.h"
#include "net/sql/option_file.h"

/* Configure a handle that has not connected yet. The library copies the values. */
void mariadb_options_apply(MYSQL *db, const struct option_file *o);

#endif
