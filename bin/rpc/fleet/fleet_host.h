/*
 * Describes one of the hosts on which `rpc fleet` runs a command, and the outcome of the command
 * there.
 */
#ifndef RPC_FLEET_FLEET_HOST_H
#define RPC_FLEET_FLEET_HOST_H

#include "bin/rpc/client/retry.h"

enum fleet_state {
	FLEET_SUCCEEDED, /* the command exited with status 0 */
	FLEET_FAILED, /* the command exited with another status, or the call was refused */
	FLEET_UNREACHABLE, /* the call was never sent */
	FLEET_TIMED_OUT, /* the command was terminated or never started, because of a deadline */
	FLEET_UNKNOWN, /* the command may have run, or may still be running */
	FLEET_NOT_STARTED /* the run stopped before it reached the host */
};

enum {
	FLEET_STATES = FLEET_NOT_STARTED + 1
};

struct fleet_host {
	const char *name; /* as in the hosts file; borrowed */
	struct call_client *client; /* borrowed */
	uint64_t timeout_ms; /* counted from the start of this host; 0: none */
	enum fleet_state state;
	enum exit_code code; /* the status that rpc call would have; none if not started */
	bool has_exited; /* code is the command's own status */
	bool is_replayed; /* the result was stored by an earlier call */
	bool was_called; /* this run has gone beyond looking up a stored result */
	bool is_truncated; /* the server stored only a part of the output, or is_mixed is set */
	bool is_mixed; /* the standard output comes from several runs */
	bool is_held; /* not called, because the hosts file records an unknown outcome */
	bool is_duplicate; /* not called, because another name has the same server ID */
	bool is_key_reused; /* the key belongs to a call with other arguments or input */
	char unknown_job[CALL_JOB_ID_BYTES_MAX + 1]; /* as in struct retry_result */
	struct err reason; /* why the host did not succeed, or "" */
};

/* Return the name of a state, such as "timed-out". */
const char *fleet_host_state_name(enum fleet_state state);

/* Set the outcome of a host from the result of its call. */
void fleet_host_set_result(struct fleet_host *h, const struct retry_result *result);

#endif
