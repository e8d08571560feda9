/*
 * Finishes a single branch directly at its participant, without a log.
 *
 * The participant and its event loop are created for this one call.
 */
#include "engine/tpc-coord/recovery/manual_resolve.h"

#include <string.h>

#include "core/txn/branch_id.h"
#include "engine/tpc-coord/participant/participant.h"
#include "os/log.h"

#include "base/banned.h"

struct manual_resolution {
	struct loop *loop;
	enum txn_answer answer;
	struct err why;
};

static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct manual_resolution *e = arg;

	e->answer = answer;
	(void)err_set(&e->why, 0, "%s", why);
	loop_stop(e->loop);
}

static void call_branch(const struct participant_host *host, const char *address,
			struct participant_call *call, struct manual_resolution *end)
{
	const char *rest;
	const struct participant_type *type = participant_type_find(address, &rest);
	struct err err = { .text = "unknown participant type" };
	void *participant = type == NULL ? NULL : type->create(host, rest, &err);

	if (participant == NULL) {
		on_answer(end, TXN_UNKNOWN, err.text);
		end->why = err;
		child_loop_free(host->children);
		return;
	}
	type->call(participant, call);
	loop_run(host->loop);
	child_loop_free(host->children);
	type->release(participant);
}

enum exit_code manual_resolve_branch(const char *address, const char *id, enum txn_verb verb,
				     uint64_t timeout_ms)
{
	struct participant_host host = { .loop = loop_new() };
	struct manual_resolution end = { .loop = host.loop };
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
					 .arg = &end };
	struct buf shown = BUF_INIT(2 * TXN_PLAN_ADDRESS_BYTES);
	struct branch_id branch;

	if (!branch_id_read(span_str(id), &branch)) {
		log_error_hint(LOG_TEXT("%s: not a branch ID", id), "run tpc-coord orphans --list");
		loop_free(host.loop);
		return EXIT_USAGE;
	}
	memcpy(gid, branch.gid.data, branch.gid.len);
	host.children = child_loop_new(host.loop);
	call_branch(&host, address, &call, &end);
	loop_free(host.loop);
	if (end.answer == TXN_DONE)
		return EXIT_YES;
	txn_plan_redact_address(span_str(address), &shown);
	log_error_hint(LOG_TEXT("%s: %s %s: %s %s", shown.size > 0 ? shown.data : "",
				txn_verb_names[verb], id, txn_answer_names[end.answer],
				end.why.text),
		       "%s", end.why.hint);
	buf_release(&shown);
	return EXIT_UNKNOWN;
}
