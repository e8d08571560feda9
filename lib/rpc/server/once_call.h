/*
 * A command that a call with a key starts: it runs through once(1), which keeps its result.
 */
#ifndef RPC_SERVER_ONCE_CALL_H
#define RPC_SERVER_ONCE_CALL_H

#include "base/arena.h"
#include "codec/protocol/call.h"
#include "process/child.h"
#include "rpc/server/methods.h"

struct once_call {
	const char *tool, *store; /* store: NULL: as once finds one */
	const struct method *method;
	const char *key, *scope; /* scope: see key_scope.h */
	char *const *argv; /* of the command */
	uint64_t wait_ms; /* for the same call, where it runs already */
	int status_fd; /* where once says what happened */
};

/* `once ... KEY -- COMMAND` */
char **once_call_argv(const struct once_call *c, struct arena *texts);

/*
 * Reads what once has said, and completes *end. False: the command did not run, or nobody knows
 * what it did; then *why says which.
 */
bool once_call_read_result(int status_fd, const struct child_result *result, struct call_end *end,
			   enum call_refusal *why);

#endif
