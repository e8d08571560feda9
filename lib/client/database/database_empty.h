/*
 * Answers requests on behalf of a store that does not exist yet, so that only a request that
 * changes a store creates it. Private to client/database.
 *
 * Such a store is empty and has revision 0, which no existing store reports to `inspect`.
 */
#ifndef CLIENT_DATABASE_DATABASE_EMPTY_H
#define CLIENT_DATABASE_DATABASE_EMPTY_H

#include <stdbool.h>

#include "client/database/database_request.h"

/*
 * Replace the fields of `reply` with the reply to a well-formed request. Return false if the
 * request would change the store; `reply` is then incomplete.
 */
bool database_empty_answer(const struct span *request, size_t count,
			   struct database_request *reply);

#endif
