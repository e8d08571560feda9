/*
 * Checks whether a caller may run a method with the given arguments. The check precedes every run
 * of a method, whether the request is a call, a job or a webhook.
 */
#ifndef RPC_METHOD_ADMIT_H
#define RPC_METHOD_ADMIT_H

#include "base/err.h"
#include "codec/protocol/call.h"
#include "bin/rpc/method/methods.h"

/*
 * Return whether the caller may run the method with start->arguments. If not, set *why, whose text
 * points into reason:
 *
 * CALL_NO_METHOD       method is NULL
 * CALL_DENIED          the caller or an argument is not allowed
 * CALL_NOT_REPEATABLE  a repeated call has no key, and the method is not idempotent
 * CALL_NOT_RUNNABLE    the method's user is missing, or its program fails trust_check_program_path
 */
[[nodiscard]] bool admit_call(const struct method *method, const struct call_start *start,
			      const struct caller *caller, struct call_refused *why,
			      struct err *reason);

#endif
