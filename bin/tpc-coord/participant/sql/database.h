/*
 * The participant implementation that PostgreSQL and MariaDB share. database.c contains the
 * protocol logic, and a dialect (dialect.h) supplies the SQL for each server.
 */
#ifndef TPC_COORD_PARTICIPANT_SQL_DATABASE_H
#define TPC_COORD_PARTICIPANT_SQL_DATABASE_H

#include "bin/tpc-coord/participant/participant.h"
#include "bin/tpc-coord/participant/sql/dialect.h"

/* These functions implement the members of struct participant_type; see participant.h. */
void *database_create(const struct participant_host *host, const struct dialect *dialect,
		      const char *address, struct err *err);
void database_call(void *participant, const struct participant_call *call);
void database_list(void *participant, const struct participant_list *list);
bool database_is_on_listed_server(const void *participant, const char *id);
void database_release(void *participant);

#endif
