/*
 * The exit statuses in this table are documented in rpc(1).
 */
#include "rpc/refusal.h"

#include "base/banned.h"

static const struct {
	enum call_refusal why;
	enum exit_code code;
	bool may_retry;
} refusals[] = {
	{ CALL_BUSY, EXIT_RETRY, true },
	{ CALL_LEAVING, EXIT_RETRY, true },
	{ CALL_NO_METHOD, EXIT_NOT_FOUND, false },
	{ CALL_DENIED, EXIT_DENIED, false },
	{ CALL_LATE, EXIT_DEADLINE, false },
	{ CALL_NOT_RUNNABLE, EXIT_NOT_RUNNABLE, false },
	{ CALL_NOT_REPEATABLE, EXIT_UNKNOWN, false },
	{ CALL_KEY_REUSED, EXIT_KEY_REUSED, false },
	{ CALL_KEY_CRASHED, EXIT_UNKNOWN, false },
	{ CALL_KEY_WAITING, EXIT_UNKNOWN, false },
	{ CALL_KEY_NOT_STORED, EXIT_UNKNOWN, false },
	{ CALL_KEY_RUNS, EXIT_RETRY, true },
	{ CALL_KEY_UNUSED, EXIT_NO_INPUT, false },
	{ CALL_KEY_FAILED, EXIT_NO, false },
	{ CALL_NO_JOB, EXIT_NO_INPUT, false },
	{ CALL_BAD, EXIT_MALFORMED, false },
	{ CALL_NO_STORE, EXIT_UNAVAILABLE, true },
};

struct refusal_meaning refusal_meaning_of(enum call_refusal why)
{
	for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++)
		if (refusals[i].why == why)
			return (struct refusal_meaning){ refusals[i].code, refusals[i].may_retry };
	return (struct refusal_meaning){ .code = EXIT_UNAVAILABLE };
}
