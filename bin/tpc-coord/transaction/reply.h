/*
 * Collects the result of a transaction in a struct txn_reply, which can be printed, or sent to a
 * client of `tpc-coord serve`.
 */
#ifndef TPC_COORD_TRANSACTION_REPLY_H
#define TPC_COORD_TRANSACTION_REPLY_H

#include "base/arena.h"
#include "core/txn/request.h"
#include "bin/tpc-coord/transaction/transaction.h"

/* Fill in a reply for a client. Its strings point into t and `texts`. */
void reply_collect(const struct transaction *t, struct txn_reply *reply, struct arena *texts);

/* Fill in a reply from a log entry. Its strings point into `names`. */
void reply_collect_logged(const struct txn_entry *t, struct txn_reply *reply, struct buf *names);

/*
 * Change the reply for an undecided transaction to say that its decision has expired from the
 * store: the outcome is unknown, and an operator must check every pending participant.
 */
void reply_mark_expired(struct txn_reply *reply);

#endif
