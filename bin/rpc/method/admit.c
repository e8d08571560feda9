/*
 * Decides whether a call may run its method, by checking the caller, the arguments, and the program
 * that the method runs.
 *
 * The caller is checked first. Only an authorized caller can therefore learn which arguments a
 * method allows, or make the server evaluate the conditions on them.
 */
#include "bin/rpc/method/admit.h"

#include <errno.h>

#include "os/fs/trust.h"
#include "os/log.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

bool admit_call(const struct method *method, const struct call_start *start,
		const struct caller *caller, struct call_refused *why, struct err *reason)
{
	int r;

	if (method == NULL)
		return refusal_set(why, CALL_NO_METHOD, "");
	if (!method_allows(method, caller)) {
		(void)err_set(reason, 0, "the method does not allow %s", caller->name);
		return refusal_set(why, CALL_DENIED, reason->text);
	}
	if (conditions_check_arguments(method->arguments, start->arguments, start->count, reason) <
	    0)
		return refusal_set(why, CALL_DENIED, reason->text);
	/* An earlier attempt may have run, and neither a key nor the method makes a repeat safe. */
	if (start->is_repeated && start->key.len == 0 && !method->is_idempotent)
		return refusal_set(why, CALL_NOT_REPEATABLE, "");
	if (method->is_user_missing)
		return refusal_set(why, CALL_NOT_RUNNABLE, "the method's user does not exist");
	r = trust_check_program_path(method->words[0], method->uid, reason);
	if (r == 0)
		return true;
	if (r != -EACCES)
		return refusal_set(why, CALL_NOT_RUNNABLE, reason->text);
	/* The program is not trustworthy. The details go to the log, and not to the caller. */
	log_warning_cause(reason, "not running method %s", method->name);
	return refusal_set(why, CALL_NOT_RUNNABLE,
			   "an untrusted user can modify the program; see the server's log");
}
