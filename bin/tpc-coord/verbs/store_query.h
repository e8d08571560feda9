/*
 * Lets the verbs of tpc-coord look up, resolve and abandon transactions that are recorded in a
 * store (--store), but that this process is not running, such as those of other hosts.
 *
 * A function that takes the URL of a store blocks, opens its own connection, and must be called
 * while no event loop is running.
 */
#ifndef TPC_COORD_VERBS_STORE_QUERY_H
#define TPC_COORD_VERBS_STORE_QUERY_H

#include "base/exit.h"
#include "client/recipes/decision.h"
#include "core/txn/txn_table.h"
#include "net/tls/tls_options.h"
#include "os/out.h"
#include "bin/tpc-coord/recovery/store_view.h"

/* Call decision_store_check. Return EXIT_YES, or log the error and return its exit status. */
enum exit_code store_query_check(const char *url, struct tls_options tls);

/*
 * Log an error and return EXIT_UNAVAILABLE if the store (NULL: none) can lose a decision, so that
 * the transaction does not use up its name. Any other failure is left to the transaction itself.
 */
enum exit_code store_query_check_durable(const char *url, struct tls_options tls);

/* Return whether the server of a store (NULL: none) reports that the store does not exist yet. */
bool store_query_is_missing(const char *url, struct tls_options tls);

/* Return false, and log an error, if both --store and --log are given. Either may be NULL. */
bool store_query_check_source(const char *url, const char *log);

/* Print the result line for a record of the store, and return its exit status (report.h). */
enum exit_code store_query_report(struct span gid, const struct decision_record *record,
				  bool is_json, struct out *out);

struct store_query_name {
	const char *url, *gid; /* the store, and the transaction's name */
	struct tls_options tls; /* for the store */
	const char *log; /* the caller's --log, or NULL */
	const char *own_id; /* of the local transaction with this name, or "" */
	bool is_own_released; /* the log says that own_id has released the name */
	uint64_t plan_hash; /* of the caller's plan; must match that of the named transaction */
	uint64_t timeout_ms; /* how long to wait for a transaction that is still running */
	bool is_json;
};

/*
 * Report the outcome of the transaction that holds the name q->gid in the store, as if it had run
 * here. If its coordinator is overdue, finish it first, as recovery would.
 *
 * Return false, without any output, if the name is free or belongs to own_id. With is_own_released,
 * a claim of own_id is released first, and is reported if that is too late. Otherwise return true
 * and set *code_out to the status of the outcome (report.h), or log an error and set it to:
 * - EXIT_KEY_REUSED if the transaction has a different plan, or another log owns the name;
 * - EXIT_RETRY if it is still undecided after timeout_ms;
 * - EXIT_DENIED or EXIT_UNAVAILABLE if the store cannot be read;
 * - EXIT_UNAVAILABLE if a loss is pending, and the caller would take the name, or abort its holder.
 */
bool store_query_report_name(const struct store_query_name *q, struct out *out,
			     enum exit_code *code_out);

/*
 * Like store_query_report_name, but after the rollback of own_id, and without waiting or comparing
 * plans. Print the outcome only if the holder is decided. *code_out becomes EXIT_YES, or
 * EXIT_UNKNOWN if the store cannot be read.
 */
bool store_query_report_other_holder(const struct store_query_name *q, struct out *out,
				     enum exit_code *code_out);

/*
 * Forget an unfinished or mixed transaction of a log in its store. An undecided transaction is
 * aborted. coordinator is the ID of the coordinator that began it.
 *
 * *decision_out becomes TXN_RECORD_COMMIT or TXN_RECORD_ABORT, or is unchanged if the store does
 * not know the transaction. Return EXIT_YES, or log an error and return EXIT_DENIED,
 * EXIT_UNAVAILABLE, or EXIT_UNKNOWN if the store may have been changed.
 */
enum exit_code store_query_abandon(const struct txn_entry *t, uint64_t coordinator,
				   struct tls_options tls, enum txn_record *decision_out);

struct store_query_decision {
	const char *url, *gid; /* the store, and the transaction's name */
	struct tls_options tls; /* for the store */
	bool is_commit;
	const char *reason;
	uint64_t timeout_ms; /* of each call to a participant */
	bool is_json;
};

/*
 * Apply an operator's decision (see store_repair_decide), deliver it to the participants, and print
 * the result. Return EXIT_YES if all have applied the requested outcome. Errors are logged.
 */
enum exit_code store_query_resolve(const struct store_query_decision *q, struct out *out);

#endif
