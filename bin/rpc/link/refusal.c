/*
 * Fills in the response with which a server refuses a call. One table defines, for each reason, the
 * exit status of the client and whether a retry might succeed.
 *
 * rpc(1) documents the exit statuses of that table.
 */
#include "bin/rpc/link/refusal.h"

#include "base/array.h"

#include "base/banned.h"

static const struct {
	enum call_refusal why;
	struct refusal_meaning meaning;
} refusals[] = {
	{ CALL_BUSY, { EXIT_RETRY, true } },
	{ CALL_LEAVING, { EXIT_RETRY, true } },
	{ CALL_NO_METHOD, { EXIT_NOT_FOUND, false } },
	{ CALL_DENIED, { EXIT_DENIED, false } },
	{ CALL_LATE, { EXIT_DEADLINE, false } },
	{ CALL_NOT_RUNNABLE, { EXIT_NOT_RUNNABLE, false } },
	{ CALL_NOT_REPEATABLE, { EXIT_UNKNOWN, false } },
	{ CALL_KEY_REUSED, { EXIT_KEY_REUSED, false } },
	{ CALL_KEY_CRASHED, { EXIT_UNKNOWN, false } },
	{ CALL_KEY_WAITING, { EXIT_UNKNOWN, false } },
	{ CALL_KEY_UNUSED, { EXIT_NO_INPUT, false } },
	{ CALL_KEY_FAILED, { EXIT_NO, false } },
	{ CALL_NO_JOB, { EXIT_NO_INPUT, false } },
	{ CALL_BAD, { EXIT_MALFORMED, false } },
	{ CALL_NO_STORE, { EXIT_UNAVAILABLE, true } },
};

struct refusal_meaning refusal_meaning_of(enum call_refusal why)
{
	for (size_t i = 0; i < ARRAY_COUNT(refusals); i++)
		if (refusals[i].why == why)
			return refusals[i].meaning;
	return (struct refusal_meaning){ .code = EXIT_UNAVAILABLE };
}

bool refusal_set(struct call_refused *why, enum call_refusal kind, const char *text)
{
	*why = (struct call_refused){ .why = kind, .text = span_str(text) };
	return false;
}

bool refusal_set_error(struct call_refused *why, enum call_refusal kind, const struct err *err)
{
	*why = (struct call_refused){ .why = kind,
				      .text = span_str(err->text),
				      .hint = span_str(err->hint) };
	return false;
}
