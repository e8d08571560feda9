/*
 * Asks the tpc-coord serve that works with a log.
 */
#ifndef TPC_COORD_CLIENT_H
#define TPC_COORD_CLIENT_H

#include "base/buf.h"
#include "base/exit.h"
#include "core/txn/request.h"

/*
 * The status of the reply, whose texts are views of `bytes`. EXIT_UNAVAILABLE: there is no such
 * coordinator; EXIT_NO_INPUT: it does not know the transaction; EXIT_UNKNOWN: it ended before it
 * answered, which was logged.
 */
enum exit_code client_request(const char *log, const struct txn_request *request, struct buf *bytes,
			      struct txn_reply *reply);

#endif
