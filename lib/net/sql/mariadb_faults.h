/*
 * Avoids two faults that libmariadb has while it connects in non-blocking mode.
 */
#ifndef NET_SQL_MARIADB_FAULTS_H
#define NET_SQL_MARIADB_FAULTS_H

#include "net/address.h"
#include "net/sql/mariadb_library.h"

/*
 * Return the error with which a connection would fail at once, or 0. After such an error,
 * mysql_real_connect_start closes its socket twice, which may close a descriptor that another
 * thread has just opened.
 */
[[nodiscard]] int mariadb_faults_predict_tcp(const struct address *address);
[[nodiscard]] int mariadb_faults_predict_unix(const char *path);

/*
 * Return whether a connection with these options would fail at once. This is not known for a host's
 * name, which would need a second lookup, or for an abstract socket.
 */
bool mariadb_faults_would_fail(const struct st_mysql_options *o);

/*
 * Stop asking for TLS unless the server's greeting offers it. Otherwise, caching_sha2_password
 * would send the password in clear. Call this only if TLS is optional, when the socket is connected
 * and before the library reads from it. Return false if the greeting is incomplete; call this again
 * when the socket is readable.
 */
bool mariadb_faults_match_tls(MYSQL *db);

#endif
