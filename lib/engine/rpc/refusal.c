/*
 * rpc(1) documents the exit statuses in this table, and rpc-serve(1) the HTTP statuses.
 */
#include "engine/rpc/refusal.h"

#include "base/banned.h"

static const struct {
	enum call_refusal why;
	struct refusal_meaning meaning;
} refusals[] = {
	{ CALL_BUSY, { EXIT_RETRY, true, 503 } },
	{ CALL_LEAVING, { EXIT_RETRY, true, 503 } },
	{ CALL_NO_METHOD, { EXIT_NOT_FOUND, false, 404 } },
	{ CALL_DENIED, { EXIT_DENIED, false, 403 } },
	{ CALL_LATE, { EXIT_DEADLINE, false, 504 } },
	{ CALL_NOT_RUNNABLE, { EXIT_NOT_RUNNABLE, false, 500 } },
	{ CALL_NOT_REPEATABLE, { EXIT_UNKNOWN, false, 500 } },
	{ CALL_KEY_REUSED, { EXIT_KEY_REUSED, false, 422 } },
	{ CALL_KEY_CRASHED, { EXIT_UNKNOWN, false, 500 } },
	{ CALL_KEY_WAITING, { EXIT_UNKNOWN, false, 504 } },
	{ CALL_KEY_RUNS, { EXIT_RETRY, true, 409 } },
	{ CALL_KEY_UNUSED, { EXIT_NO_INPUT, false, 500 } },
	{ CALL_KEY_FAILED, { EXIT_NO, false, 500 } },
	{ CALL_NO_JOB, { EXIT_NO_INPUT, false, 500 } },
	{ CALL_BAD, { EXIT_MALFORMED, false, 400 } },
	{ CALL_NO_STORE, { EXIT_UNAVAILABLE, true, 503 } },
};

struct refusal_meaning refusal_meaning_of(enum call_refusal why)
{
	for (size_t i = 0; i < sizeof(refusals) / sizeof(refusals[0]); i++)
		if (refusals[i].why == why)
			return refusals[i].meaning;
	return (struct refusal_meaning){ .code = EXIT_UNAVAILABLE, .http_status = 500 };
}

bool refusal_set(struct call_refused *why, enum call_refusal kind, const char *text)
{
	*why = (struct call_refused){ .why = kind, .text = span_str(text) };
	return false;
}
