/*
 * Lets an operator commit, roll back or forget a single branch (one participant's part of a
 * transaction) directly at its participant, without a decision log. The participant and its event
 * loop are created for this one call.
 *
 * A rollback succeeds even if the branch does not exist, and so does the commit of a hook, because
 * recovery must be able to repeat these calls. To tell the operator whether there was anything to
 * finish, this module first lists the participant's prepared branches. It makes the call even if
 * the branch is not listed, to clean up an interrupted prepare or to get a better error message.
 */
#include "bin/tpc-coord/recovery/manual_resolve.h"

#include <string.h>

#include "core/txn/branch_id.h"
#include "os/log.h"
#include "bin/tpc-coord/participant/participant.h"

#include "base/banned.h"

enum presence {
	PRESENCE_UNKNOWN, /* the participant does not support listing */
	PRESENCE_LIST_FAILED,
	PRESENCE_ABSENT,
	PRESENCE_PREPARED
};

struct manual_resolution {
	struct loop *loop;
	const char *id;
	enum presence presence; /* before the call */
	enum txn_answer answer;
	struct err why, list_failure;
	struct err advice; /* its text is the participant's hint for the answer to the call */
};

static void on_hint(void *arg, const char *hint)
{
	struct manual_resolution *resolution = arg;

	(void)err_set(&resolution->advice, 0, "%s", hint);
}

static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct manual_resolution *resolution = arg;

	resolution->answer = answer;
	(void)err_set(&resolution->why, 0, "%s", why);
	loop_stop(resolution->loop);
}

static void on_branch(void *arg, struct span id)
{
	struct manual_resolution *resolution = arg;

	if (span_equal(id, span_str(resolution->id)))
		resolution->presence = PRESENCE_PREPARED;
}

/*
 * List the participant's prepared branches, and set resolution->presence to whether the branch is
 * among them. Return false if the listing has timed out, so that no time is left for the call.
 */
static bool find_branch(const struct participant_type *type, void *participant,
			uint64_t deadline_ms, struct manual_resolution *resolution)
{
	const struct participant_list list = { .prefix = span_str(resolution->id),
					       .deadline_ms = deadline_ms,
					       .on_branch = on_branch,
					       .on_end = on_answer,
					       .arg = resolution };

	resolution->presence = PRESENCE_ABSENT; /* until on_branch sees it */
	if (type->list == NULL)
		return true; /* this type never has prepared branches */
	type->list(participant, &list);
	loop_run(resolution->loop);
	if (resolution->answer != TXN_DONE) {
		/* TXN_REFUSED means that the participant does not support listing. */
		resolution->presence =
			resolution->answer == TXN_REFUSED ? PRESENCE_UNKNOWN : PRESENCE_LIST_FAILED;
		resolution->list_failure = resolution->why;
	}
	if (resolution->answer == TXN_UNKNOWN) /* the listing has failed, perhaps by a timeout */
		return loop_now_ms(resolution->loop) < deadline_ms;
	return true;
}

/*
 * Create the participant, look for the branch, make the call, and store the results in *resolution.
 * This frees host->children.
 */
static void call_branch(const struct participant_host *host, const char *address,
			struct participant_call *call, struct manual_resolution *resolution)
{
	const char *rest;
	const struct participant_type *type = participant_type_find(address, &rest);
	struct err err = { .text = "unknown participant type" };
	void *participant = type == NULL ? NULL : type->create(host, rest, &err);

	if (participant == NULL) {
		on_answer(resolution, TXN_UNKNOWN, err.text);
		on_hint(resolution, err.hint);
		child_loop_free(host->children);
		return;
	}
	/* A forget needs no listing. Any other call is made unless the listing has timed out. */
	if (call->verb == TXN_FORGET ||
	    find_branch(type, participant, call->deadline_ms, resolution)) {
		type->call(participant, call);
		loop_run(host->loop);
	}
	child_loop_free(host->children);
	type->release(participant);
}

/* Log what the listing and the call together have shown, and return the exit status. */
static enum exit_code report(const struct manual_resolution *resolution, const char *address,
			     enum txn_verb verb)
{
	/* The branch was not listed, so the call did nothing or could not find its outcome. */
	if (resolution->presence == PRESENCE_ABSENT &&
	    (resolution->answer == TXN_DONE || resolution->answer == TXN_HEURISTIC_HAZARD)) {
		log_error_hint(LOG_TEXT("%s: %s: no such prepared branch", address, resolution->id),
			       "check the ID and the address; the branch may already be committed "
			       "or rolled back");
		return EXIT_NO_INPUT;
	}
	if (resolution->answer != TXN_DONE) {
		log_error_hint(LOG_TEXT("%s: %s %s: %s %s", address, txn_verb_names[verb],
					resolution->id, txn_answer_names[resolution->answer],
					resolution->why.text),
			       "%s", resolution->advice.text);
		return EXIT_UNKNOWN;
	}
	if (resolution->presence == PRESENCE_LIST_FAILED) {
		log_error_hint(LOG_TEXT("%s: cannot confirm that %s existed: the list failed: %s",
					address, resolution->id, resolution->list_failure.text),
			       "the decision was delivered; check the participant's data");
		return EXIT_UNKNOWN;
	}
	/* The participant does not support listing. A forget has not asked for a list. */
	if (resolution->presence == PRESENCE_UNKNOWN && verb != TXN_FORGET)
		log_warning("%s: cannot confirm that %s existed: no list of branches", address,
			    resolution->id);
	return EXIT_YES;
}

enum exit_code manual_resolve_branch(const char *address, const char *id, enum txn_verb verb,
				     uint64_t timeout_ms)
{
	struct participant_host host = { .loop = loop_new() };
	struct manual_resolution resolution = { .loop = host.loop, .id = id };
	char gid[BRANCH_GID_BYTES + 1] = "";
	struct participant_call call = { .verb = verb,
					 .id = id,
					 .gid = gid,
					 .name = "",
					 .server = "",
					 .evidence = "",
					 .deadline_ms = loop_now_ms(host.loop) + timeout_ms,
					 .attempt = 1,
					 .is_manual = true,
					 .on_answer = on_answer,
					 .on_hint = on_hint,
					 .arg = &resolution };
	struct buf redacted = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);
	struct branch_id branch;
	enum exit_code code;

	if (!branch_id_read(span_str(id), &branch)) {
		log_error_hint(LOG_TEXT("%s: not a branch ID", id), "run tpc-coord orphans --list");
		loop_free(host.loop);
		return EXIT_USAGE;
	}
	memcpy(gid, branch.gid.data, branch.gid.len);
	host.children = child_loop_new(host.loop);
	call_branch(&host, address, &call, &resolution);
	loop_free(host.loop);
	txn_plan_redact_address(span_str(address), &redacted);
	code = report(&resolution, redacted.size > 0 ? redacted.data : "", verb);
	buf_release(&redacted);
	return code;
}
