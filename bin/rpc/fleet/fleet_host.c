/*
 * Classifies the result of the call to one host of `rpc fleet`: succeeded, failed, unreachable,
 * timed out or unknown.
 *
 * A command can exit with any status, including those that rpc itself uses for a timeout or an
 * unreachable server. A command's own status therefore only distinguishes success from failure.
 */
#include "bin/rpc/fleet/fleet_host.h"

#include <string.h>

#include "base/banned.h"

const char *fleet_host_state_name(enum fleet_state state)
{
	static const char *const names[FLEET_STATES] = {
		[FLEET_SUCCEEDED] = "succeeded",     [FLEET_FAILED] = "failed",
		[FLEET_UNREACHABLE] = "unreachable", [FLEET_TIMED_OUT] = "timed-out",
		[FLEET_UNKNOWN] = "unknown",         [FLEET_NOT_STARTED] = "not-started",
	};

	return names[state];
}

/* Classify a call that ended without an exit status from its command. */
static enum fleet_state state_of_error(const struct retry_result *result)
{
	if (result->code == EXIT_UNKNOWN)
		return FLEET_UNKNOWN;
	if (result->code == EXIT_DEADLINE)
		return FLEET_TIMED_OUT;
	if (result->code == EXIT_UNAVAILABLE && result->refusal == 0)
		return FLEET_UNREACHABLE;
	return FLEET_FAILED;
}

void fleet_host_set_result(struct fleet_host *h, const struct retry_result *result)
{
	const struct call_end *end = &result->end;

	/* A command that was stopped for its deadline or excess input has no status of its own. */
	h->has_exited = result->is_completed && !end->is_late && !end->is_flooded;
	h->is_replayed = end->is_replayed;
	h->is_mixed = result->is_mixed;
	h->is_truncated = end->is_cut || result->is_mixed;
	h->is_key_reused = result->refusal == CALL_KEY_REUSED;
	h->code = h->has_exited ? (enum exit_code)end->code : result->code;
	memcpy(h->unknown_job, result->unknown_job, sizeof(h->unknown_job));
	h->reason = (struct err){ .text = "" };
	if (!h->has_exited) {
		h->state = state_of_error(result);
		(void)err_set_hinted(&h->reason, 0, result->why, "%s", result->hint);
	} else if (h->code != EXIT_YES) {
		h->state = FLEET_FAILED;
		(void)err_set(&h->reason, 0, "exit status %u%s", h->code,
			      h->is_replayed ? " (stored result)" : "");
	} else {
		h->state = FLEET_SUCCEEDED;
	}
}
