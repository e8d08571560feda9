/*
 * Blocking uses of a store of decisions (--store) that concern transactions which this process does
 * not run. Each opens its own connection, and must be called while no event loop is running.
 */
#ifndef TPC_COORD_STORE_QUERY_H
#define TPC_COORD_STORE_QUERY_H

#include "base/exit.h"
#include "client/recipes/decision.h"
#include "core/txn/txn_table.h"
#include "os/out.h"

struct store_query_name {
	const char *url, *gid;
	const char *own_id; /* of the local transaction with this name, or "" */
	uint64_t plan_hash;
	uint64_t timeout_ms; /* how long to wait for a transaction that is still running */
	bool is_json;
};

/*
 * Report the outcome of the transaction to which the store has given a name, as if it had run here.
 * Returns false, without any output, if the name is free or belongs to own_id. Otherwise *code_out
 * is the exit status, which is an error if the store cannot be read.
 */
bool store_query_report_name(const struct store_query_name *q, struct out *out,
			     enum exit_code *code_out);

/*
 * End an unfinished transaction in its store, because an operator abandons it. *decision_out
 * becomes TXN_RECORD_COMMIT or TXN_RECORD_ABORT, or stays as it is if the store has no decision.
 * Returns EXIT_YES, or another status after logging the reason.
 */
enum exit_code store_query_abandon(const struct txn_entry *t, uint64_t coordinator,
				   enum txn_record *decision_out);

#endif
