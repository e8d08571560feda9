/*
 * Calls one method on many hosts for `rpc fleet`, in the order of their list. It limits the number
 * of concurrent calls, and starts no more calls once too many hosts have failed.
 *
 * An interrupted run can be resumed with an idempotency key, although the client keeps no state.
 * Each server stores its own result under the key, and the client looks up the results of all hosts
 * before it starts any command. A host therefore counts as successful only if its server says so,
 * and earlier failures count against the failure limit wherever they are in the list.
 */
#ifndef RPC_FLEET_FLEET_RUN_H
#define RPC_FLEET_FLEET_RUN_H

#include "bin/rpc/fleet/fleet_host.h"
#include "bin/rpc/fleet/fleet_output.h"

struct fleet_run_config {
	struct loop *loop;
	struct fleet_host *hosts; /* with name, client and timeout_ms set, or is_held */
	size_t count;
	struct fleet_output *output;
	const char *method;
	const char *const *arguments;
	uint32_t argument_count;
	struct span input; /* the same for every host */
	const char *key; /* the idempotency key; "": none */
	bool is_resumable; /* the user chose the key, so an earlier run may have used it */
	uint64_t jobs; /* maximum number of concurrent hosts; at least 1 */
	uint64_t batch; /* this many hosts must end before the next start; 0: no batches */
	uint64_t failures_max; /* stop once this many hosts have not succeeded; 0: no limit */
	uint64_t retries; /* see struct retry_config */
	uint64_t due_ms; /* deadline of the whole run, as a value of loop_now_ms; 0: none */
	bool shows_progress;
};

/* Why a run started no more hosts. */
enum fleet_stop {
	FLEET_STOP_NONE,
	FLEET_STOP_FAILURES,
	FLEET_STOP_DEADLINE,
	FLEET_STOP_KEY_REUSED,
	FLEET_STOP_BINDING, /* the run of the enclosing step has not accepted the key */
	FLEET_STOP_OUTPUT, /* output could not be written */
	FLEET_STOP_SIGNAL
};

struct fleet_run_result {
	enum fleet_stop stop;
	enum exit_code binding_code; /* the failure of call_binding_bind, or EXIT_YES */
	int signal_number; /* the first termination signal, or 0 */
};

/*
 * Run the loop until every host has an outcome, and pass all events to config->output.
 *
 * After SIGINT, no more hosts are started, and the running ones are awaited. A second SIGINT, or
 * another termination signal, abandons them with the state FLEET_UNKNOWN.
 */
struct fleet_run_result fleet_run(const struct fleet_run_config *config);

#endif
