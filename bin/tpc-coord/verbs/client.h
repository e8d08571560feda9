/*
 * Sends a request to the `tpc-coord serve` daemon that runs for a given log directory, and waits
 * for the reply.
 */
#ifndef TPC_COORD_VERBS_CLIENT_H
#define TPC_COORD_VERBS_CLIENT_H

#include "base/buf.h"
#include "base/exit.h"
#include "core/txn/request.h"

/*
 * Send a request and wait for the reply, whose strings point into `bytes`. `log` is the log
 * directory, or NULL for the default. Return the status of the reply, which is EXIT_YES even for an
 * aborted transaction (see reply->outcome). The caller logs reply->why. Failures include:
 * - EXIT_UNAVAILABLE if no server is listening, or EXIT_DENIED if access to its socket is denied;
 * - EXIT_NO_INPUT if the server does not know the transaction;
 * - EXIT_UNKNOWN if no valid reply arrives, as when the server exits. Only this case is logged.
 */
enum exit_code client_request(const char *log, const struct txn_request *request, struct buf *bytes,
			      struct txn_reply *reply);

/* Log reply->why with its hint. */
void client_log_refusal(struct span gid, const struct txn_reply *reply);

#endif
