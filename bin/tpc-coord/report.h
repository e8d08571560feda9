/*
 * What verbs say about a transaction: its name, its outcome, the participants that still have to be
 * told; and the exit status that goes with it.
 */
#ifndef TPC_COORD_REPORT_H
#define TPC_COORD_REPORT_H

#include "base/arena.h"
#include "base/exit.h"
#include "coordinator/transaction/transaction.h"
#include "core/txn/request.h"
#include "os/out.h"

enum exit_code report_transaction(const struct transaction *t, bool is_json, struct out *out);

/*
 * The status behind all reports. What is committed stays so where the line about it cannot be
 * written: another status would invite somebody to do it again.
 */
enum exit_code report_end(enum exit_code code, struct out *out);

/* From the log. If it has not ended, all that may not have been told are pending. */
enum exit_code report_logged(const struct txn_entry *t, bool is_json, struct out *out);

/* The same in two steps, where the transaction is in another process. */
void report_collect(const struct transaction *t, struct txn_reply *reply, struct arena *texts);
void report_collect_logged(const struct txn_entry *t, struct txn_reply *reply, struct buf *names);
enum exit_code report_reply(struct span gid, const struct txn_reply *reply, bool is_json,
			    struct out *out);

#endif
