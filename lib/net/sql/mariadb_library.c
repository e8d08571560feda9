/*
 * Loads libmariadb at run time, so that only users of MariaDB and MySQL need to install it.
 */
#include "net/sql/mariadb_library.h"

#include <errno.h>

#include "base/banned.h"

static struct mariadb_library functions;
static const char *const names[] = { MYSQL_FUNCTIONS(DYNLIB_NAME) NULL };
static struct dynlib library =
	DYNLIB_INIT(names, &functions, "libmariadb3", "mariadb-connector-c", "libmariadb.so.3");

const struct mariadb_library *const my = &functions;

int mariadb_library_load(struct err *err)
{
	return dynlib_load(&library, err) < 0 ? -ELIBACC : 0;
}
