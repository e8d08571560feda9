/*
 * Keeps the claim of a call on its key alive, and ends it by storing the command's result. Both
 * `once KEY` and the items of `once each` follow these rules.
 */
#ifndef ONCE_CALL_CLAIM_H
#define ONCE_CALL_CLAIM_H

#include "client/recipes/request_group.h"
#include "bin/once/call/call.h"

enum {
	CLAIM_RESULT_WAIT_MS = 300000, /* for the store to accept a result, without --wait */
	CLAIM_GRACE_MS_MAX = 5000,
	CLAIM_RETRY_MS = 1000 /* between requests to a store that has failed */
};

/*
 * Obtain the lease under which runs are claimed, with the TTL of --lost-after or the default. Log
 * any failure, and return the exit status.
 */
enum exit_code claim_grant(const struct once_call *call, struct lease *lease);

/* Log the failure of a request that precedes the command, if any, and return the exit status. */
enum exit_code claim_report(const struct once_call *call, enum store_result result,
			    const struct err *err);

/*
 * Return the time from SIGTERM to SIGKILL for a command under this lease. If this process dies, the
 * command must be gone well before the lease expires.
 */
uint64_t claim_grace_ms(const struct lease *lease);

/*
 * Renew the lease if that is due. If it has ended, repeat the claim, and replace *lease. Return the
 * milliseconds until the next call, or, after a warning, UINT64_MAX if the key is no longer ours.
 */
uint64_t claim_renew(struct once_call *call, struct lease *lease);

/* Store a state with the status and output of the command, like request_record_finish. */
enum store_result claim_store(struct once_call *call, const struct once_command *command,
			      enum request_state state, bool *is_ours);

/* Return whether that write needs a lease for the result, and so cannot join a group. */
bool claim_result_needs_lease(const struct once_call *call, enum request_state state);

/* Add that write to a group if possible. Unless that sets *is_stored, claim_store must follow. */
void claim_add_result(struct once_call *call, const struct once_command *command,
		      enum request_state state, struct request_group *group, bool *is_stored);

/* Return whether a failure that cannot be stored may be recorded by deleting the record. */
bool claim_may_forget(const struct once_call *call);

/* Log that the result was not stored, perhaps because the key is no longer ours. */
void claim_report_unstored(const struct once_call *call, unsigned status, bool is_lost);

#endif
