/*
 * Calls one participant on behalf of a transaction, verifies its vote to commit, and keeps the data
 * with which recovery can later ask the participant for the outcome.
 *
 * Each call is allocated separately, because a rollback may start while an earlier call is still
 * unanswered.
 */
#include "bin/tpc-coord/transaction/branch.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/mem.h"
#include "base/printable.h"
#include "cli/trace.h"
#include "collections/list.h"
#include "core/txn/plan_work.h"

#include "base/banned.h"

enum {
	RETRY_MS = 100,
	RETRY_MS_MAX = 10000
};

struct branch_pending_call {
	struct participant_call call;
	struct branch *branch;
	struct branch_pending_call *next, **prev_next;
	char *hint; /* for the coming answer, or NULL */
};

static void on_retry(void *arg)
{
	struct branch *b = arg;

	b->config.on_retry(b->config.arg, b);
}

void branch_init(struct branch *b, const struct branch_config *config, const struct branch_id *id,
		 const char *name, struct pooled_participant *participant)
{
	*b = (struct branch){ .config = *config,
			      .number = id->number,
			      .name = mem_copy(name, strlen(name)),
			      .participant = participant,
			      .work = BUF_INIT(TXN_PLAN_BYTES),
			      .retry = loop_timer_new(config->loop, on_retry, b) };
	branch_id_write(id, b->id);
}

static void free_call(struct branch_pending_call *c)
{
	LIST_UNLINK(c);
	mem_free(c->hint);
	mem_free(c);
}

void branch_release(struct branch *b)
{
	while (b->calls != NULL)
		free_call(b->calls);
	mem_free(b->name);
	mem_free(b->server);
	mem_free(b->evidence);
	mem_free(b->failure);
	buf_release(&b->work);
	arena_release(&b->parameter_memory);
	loop_timer_free(b->retry);
}

static bool is_database(const struct branch *b)
{
	enum sql_text_kind kind;

	return txn_plan_work_is_sql(pooled_participant_address(b->participant), &kind);
}

/* Check that new work does not change the meaning of the work that has accumulated. */
static int check_consistent(const struct branch *b, const struct branch_work *work, struct err *err)
{
	for (size_t i = 0; i < work->parameters.count; i++) {
		const struct txn_parameter *p = &work->parameters.items[i];
		const struct txn_parameter *old = txn_parameters_find(b->parameters, p->name);

		if (old != NULL && !span_equal(old->value, p->value))
			return err_set_hinted(
				err, -EBADMSG,
				ERR_TEXT(
					"the participant's earlier work has another value for %.*s",
					(int)p->name.len, p->name.data),
				"use a different name");
	}
	return 0;
}

int branch_check_work(const struct branch *b, const struct branch_work *work,
		      struct txn_parameters base, struct err *err)
{
	struct arena arena = ARENA_INIT;
	struct txn_parameters merged;
	int r;

	/* Only the work of a hook has not passed text_decode. It may have a NUL from --file. */
	if (!work->is_verbatim && span_find(work->text, '\0') < work->text.len)
		return err_set(err, -EBADMSG, "it contains a NUL byte");
	/* Only a hook accepts blank work. */
	if (participant_work_is_blank(work->text) &&
	    !participant_is_hook(pooled_participant_address(b->participant)))
		return err_set(err, -EBADMSG, "it is empty");
	if (work->text.len > buf_left(&b->work))
		return err_set(err, -EMSGSIZE, "it is too large");
	/* Merge on trial, only to see whether the parameters fit. */
	r = txn_parameters_merge(is_database(b) ? base : b->parameters, work->parameters, &arena,
				 &merged);
	arena_release(&arena);
	if (r < 0)
		return err_set(err, r, "the parameters are too many or too large");
	if (is_database(b) || b->work.size == 0)
		return 0; /* the piece runs by itself, or is the first */
	return check_consistent(b, work, err);
}

void branch_add_work(struct branch *b, const struct branch_work *work, struct txn_parameters base)
{
	struct arena old = b->parameter_memory;
	int r;

	assert(!branch_is_busy(b));
	b->parameter_memory = (struct arena)ARENA_INIT;
	r = txn_parameters_merge(is_database(b) ? base : b->parameters, work->parameters,
				 &b->parameter_memory, &b->parameters);
	assert(r == 0);
	arena_release(&old);
	b->is_verbatim = work->is_verbatim;
	b->inline_size = 0;
	buf_add(&b->work, work->text);
}

static const char *server_of(const struct branch *b)
{
	return b->server != NULL ? b->server : pooled_participant_server(b->participant);
}

/*
 * Set b->failure to the reason why a call after the vote did not finish the branch, or clear it if
 * the call did. Return whether the text changed. In enum txn_answer, TXN_UNKNOWN is followed only
 * by the heuristic outcomes, in which the participant has ended the branch without the coordinator.
 */
static bool update_failure(struct branch *b, enum txn_verb verb, enum txn_answer answer,
			   const char *why, const char *hint)
{
	struct err text = { .text = "" };
	const char *line;

	if (answer == TXN_UNKNOWN)
		(void)err_set(&text, 0, "%s failed: %s", txn_verb_names[verb], why);
	else if (answer > TXN_UNKNOWN) /* a heuristic outcome */
		(void)err_set(&text, 0, "%s%s%s", txn_answer_names[answer],
			      why[0] == '\0' ? "" : ": ", why);
	if (answer >= TXN_UNKNOWN) /* either of the above */
		(void)err_hint(&text, 0, "%s", hint);
	line = PRINTABLE_ERR(&text);
	if (strcmp(line, b->failure == NULL ? "" : b->failure) == 0)
		return false;
	mem_free(b->failure);
	b->failure = line[0] == '\0' ? NULL : mem_copy(line, strlen(line));
	return true;
}

/* Free a call that has its final answer, update the branch, and pass the answer to its owner. */
static void finish_call(void *arg, enum txn_answer answer, const char *why)
{
	struct branch_pending_call *c = arg;
	struct branch *b = c->branch;
	char *hint = c->hint;
	struct branch_answer a = {
		.verb = c->call.verb, .answer = answer, .why = why, .hint = hint == NULL ? "" : hint
	};

	TRACE("participant-answer name=%s verb=%s answer=%s", b->name, txn_verb_names[a.verb],
	      txn_answer_names[answer]);
	c->hint = NULL; /* the hint must outlive the call, and is freed below */
	free_call(c);
	/* Remember the server of the first work; the participant may later reach another one. */
	if (a.verb == TXN_WORK && b->server == NULL)
		b->server = mem_copy(server_of(b), strlen(server_of(b)));
	if (a.verb != TXN_WORK && a.verb != TXN_PREPARE) { /* a call after the vote */
		/* A forget clears the failure, whatever its answer is. */
		enum txn_answer effective = a.verb == TXN_FORGET ? TXN_DONE : answer;

		a.has_failure_changed = update_failure(b, a.verb, effective, why, a.hint);
	}
	b->config.on_answer(b->config.arg, b, &a);
	mem_free(hint);
}

static void on_confirmed(void *arg, enum txn_answer answer, const char *why)
{
	struct branch_pending_call *c = arg;

	if (answer == TXN_UNKNOWN && pooled_participant_has_outage(c->branch->participant))
		participant_send_outage(&c->call, why);
	finish_call(c, answer, why);
}

/*
 * Handle a participant's answer. Successful work and a vote to commit must first be confirmed;
 * `why` then has the evidence with which recovery can ask for the outcome. Other answers are final.
 */
static void on_answer(void *arg, enum txn_answer answer, const char *why)
{
	struct branch_pending_call *c = arg;
	struct branch *b = c->branch;

	if (answer != TXN_DONE || (c->call.verb != TXN_WORK && c->call.verb != TXN_PREPARE)) {
		finish_call(c, answer, why);
		return;
	}
	mem_free(b->evidence);
	b->evidence = mem_copy(why, strlen(why));
	pooled_participant_confirm(b->participant, &c->call, on_confirmed, c);
}

static void on_report(void *arg, const struct participant_report *report)
{
	struct branch *b = ((struct branch_pending_call *)arg)->branch;

	b->config.on_report(b->config.arg, b, report);
}

static void on_hint(void *arg, const char *hint)
{
	struct branch_pending_call *c = arg;

	mem_free(c->hint);
	c->hint = mem_copy(hint, strlen(hint));
}

void branch_call(struct branch *b, enum txn_verb verb, uint64_t deadline_ms)
{
	struct branch_pending_call *c = mem_alloc(sizeof(*c));
	struct span work = buf_span(&b->work);

	b->attempts = b->verb == verb ? b->attempts + 1 : 1; /* a repeated verb is a retry */
	b->verb = verb;
	if (verb == TXN_WORK) {
		work = span_from(work, b->work_sent);
		b->work_sent = b->work.size;
	}
	/* If the branch was restored after a crash, the dead process counts as one attempt. */
	*c = (struct branch_pending_call){ .call = { .verb = verb,
						     .id = b->id,
						     .gid = b->config.gid,
						     .name = b->name,
						     .work = work,
						     .is_verbatim = b->is_verbatim,
						     .inline_size = b->inline_size,
						     .parameters = b->parameters,
						     .sources = b->config.sources,
						     .lock_timeout_ms = b->config.lock_timeout_ms,
						     .deadline_ms = deadline_ms,
						     .attempt = b->attempts + b->config.is_restored,
						     .server = server_of(b),
						     .evidence =
							     b->evidence == NULL ? "" : b->evidence,
						     .on_answer = on_answer,
						     .on_report = on_report,
						     .on_hint = on_hint,
						     .arg = c },
					   .branch = b };
	TRACE("participant-call name=%s verb=%s", b->name, txn_verb_names[verb]);
	LIST_PUSH(&b->calls, c);
	pooled_participant_call(b->participant, &c->call);
}

void branch_warn_if_not_durable(struct branch *b)
{
	const struct participant_report asynchronous = {
		.kind = PARTICIPANT_WARNING,
		.message = "the server has only asynchronous standbys, so a failover can lose "
			   "this commit",
		.hint = "see FAILOVER AND RESTORE in tpc-coord-recover(1)"
	};
	const struct participant_report lazy = {
		.kind = PARTICIPANT_WARNING,
		.message = "the server does not flush each commit, so a crash can lose this one",
		.hint = "if all clients of the server can accept slower commits, set "
			"innodb_flush_log_at_trx_commit = 1"
	};

	if (pooled_participant_replication(b->participant).is_lazy)
		b->config.on_report(b->config.arg, b, &lazy);
	if (pooled_participant_replication(b->participant).is_asynchronous)
		b->config.on_report(b->config.arg, b, &asynchronous);
}

void branch_check(struct branch *b, uint64_t deadline_ms)
{
	const struct branch_answer done = {
		.verb = TXN_WORK, .answer = TXN_DONE, .why = "", .hint = ""
	};
	const char *address;
	const struct participant_type *type =
		participant_type_find(pooled_participant_address(b->participant), &address);

	if (type == NULL || type->deferred_checks == NULL) {
		b->config.on_answer(b->config.arg, b, &done);
		return;
	}
	buf_reset(&b->work);
	buf_add_str(&b->work, type->deferred_checks);
	b->work_sent = 0;
	b->inline_size = 0;
	branch_call(b, TXN_WORK, deadline_ms);
}

void branch_schedule_retry(struct branch *b)
{
	uint64_t delay_ms =
		backoff_ms(RETRY_MS, RETRY_MS_MAX, b->attempts > 0 ? b->attempts - 1 : 0);

	loop_timer_set(b->retry, loop_now_ms(b->config.loop) + delay_ms);
}

bool branch_is_busy(const struct branch *b)
{
	return b->calls != NULL;
}

void branch_list_calls(const struct branch *b, struct buf *text)
{
	for (const struct branch_pending_call *c = b->calls; c != NULL; c = c->next)
		buf_addf(text, "%s%s %s", text->size == 0 ? "" : ", ", b->name,
			 txn_verb_names[c->call.verb]);
}

void branch_list_failures(const struct txn *t, const struct branch *branches, struct buf *text)
{
	for (uint32_t i = 0; i < t->count; i++) {
		const struct txn_branch *state = &t->branches[i];
		const struct branch *b = &branches[i];
		const char *separator = text->size == 0 ? "" : "; ";

		if (b->failure != NULL && state->state != TXN_OUT)
			buf_addf(text, "%s%s: %s", separator, b->name, b->failure);
		else if (state->is_busy && state->verb != TXN_WORK && state->verb != TXN_PREPARE)
			buf_addf(text, "%s%s: no answer to %s yet", separator, b->name,
				 txn_verb_names[state->verb]);
	}
}

static struct span truncated(const char *text)
{
	struct span s = span_str(text != NULL ? text : "");

	s.len = s.len < TXN_EVIDENCE_BYTES ? s.len : TXN_EVIDENCE_BYTES;
	return s;
}

struct txn_participant branch_describe(const struct branch *b)
{
	return (struct txn_participant){
		.name = span_str(b->name),
		.address = span_str(pooled_participant_address(b->participant)),
		.capabilities = pooled_participant_capabilities(b->participant),
		.server = truncated(server_of(b)),
		.evidence = truncated(b->evidence)
	};
}

void branch_set_evidence(struct branch *b, const struct txn_participant *part)
{
	mem_free(b->server);
	mem_free(b->evidence);
	b->server = mem_copy(part->server.data, part->server.len);
	b->evidence = mem_copy(part->evidence.data, part->evidence.len);
}
