/*
 * Runs the command of a call with an idempotency key through once(1), which stores its result.
 */
#ifndef RPC_EXEC_ONCE_CALL_H
#define RPC_EXEC_ONCE_CALL_H

#include "base/arena.h"
#include "codec/protocol/call.h"
#include "process/child.h"
#include "rpc/method/methods.h"

enum {
	ONCE_CALL_RECORD_MS =
		2000 /* time for once to store a result after it has killed a command */
};

struct once_call {
	const char *tool; /* the path of once(1) */
	const struct method *method;
	const char *key, *scope; /* scope: see key_scope.h */
	char *const *argv; /* from launch_argv */
	uint64_t input_hash; /* must equal that of the first call with this key; 0: none */
	uint64_t wait_ms; /* how long to wait for a running call with the same key */
	uint64_t due_ms; /* the deadline of the call, on CLOCK_BOOTTIME; 0: none */
	uint64_t keep_ms; /* how long to keep the result */
	bool is_job; /* wait for the store */
	bool is_lookup, is_rerun; /* see struct call_start */
	int status_fd; /* where once writes its status report */
};

/*
 * Return the argv for `once run ... KEY -- COMMAND`, allocated in the arena. It also points to the
 * strings of c.
 */
char **once_call_argv(const struct once_call *c, struct arena *texts);

/*
 * Read once's status report after it has exited, and complete *end with it. Return false
 * and set *why if the command did not run or its outcome is unknown. CALL_DENIED means that once
 * died of RECORDED_WITHDRAW_SIGNAL.
 */
bool once_call_read_result(int status_fd, const struct child_result *result, struct call_end *end,
			   enum call_refusal *why);

#endif
