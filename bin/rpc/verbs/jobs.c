/*
 * rpc jobs, attach, cancel, rerun and resolve: manage the jobs of a server.
 */
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/shell_quote.h"
#include "cli/row.h"
#include "os/log.h"
#include "os/random.h"
#include "os/terminal.h"
#include "bin/rpc/client/job_query.h"
#include "bin/rpc/client/resumed_output.h"
#include "bin/rpc/job/stored_job.h"
#include "bin/rpc/link/refusal.h"
#include "bin/rpc/verbs/targets.h"
#include "bin/rpc/verbs/verbs.h"

#include "base/banned.h"

#define WHOLE_OUTPUT UINT64_MAX /* --tail is not specified */

struct jobs_config {
	struct target_options target;
	uint64_t tail_bytes;
	int is_json;
};

static struct jobs_config jobs_config = { .target.default_timeout_ms = 30000 };
static struct jobs_config attach_config = { .tail_bytes = WHOLE_OUTPUT };

static const struct opt jobs_options[] = {
	OPT_JSON(jobs_config),
	TARGET_OPTIONS(jobs_config, target),
	{ .name = NULL },
};

static const struct opt attach_options[] = {
	OPT_SIZE("tail", 0, jobs_config, tail_bytes, "SIZE", 0, (uint64_t)1 << 60,
		 "skip all but the last SIZE bytes of the output so far"),
	TARGET_OPTIONS(jobs_config, target),
	{ .name = NULL },
};

static const struct opt cancel_options[] = {
	TARGET_OPTIONS(jobs_config, target),
	{ .name = NULL },
};

struct jobs_context;

/* What distinguishes the verbs. */
struct query_kind {
	enum call_job_action action;
	void (*on_job)(void *arg, const struct call_job *job);
	/* Log the result of the query if necessary, and return the exit status. */
	enum exit_code (*conclude)(struct jobs_context *c, const struct job_query_result *result);
	bool is_failure; /* the answer of rpc resolve */
};

struct jobs_context {
	const struct jobs_config *config;
	const struct query_kind *kind;
	const char *host, *id; /* id is "" for a list */
	char copy_id[CALL_JOB_ID_BYTES_MAX + 1]; /* of the job that rerun has started */
	struct out *out;
	struct targets targets;
	struct call_job job; /* the latest description, without texts; its state is 0 before that */
	struct err problem; /* see explain_job */
	bool is_done; /* code is final */
	enum exit_code code;
};

/* What follows the verb in a hint about the server, or about the job. */
#define HOST_WORDS(c) TARGETS_HINT_WORDS(&(c)->config->target, (c)->host, NULL)
#define JOB_WORDS(c) TARGETS_HINT_WORDS(&(c)->config->target, (c)->host, (c)->id)

/* --- The outcome of a job. */

/* Return the status of a job that has ended. It is 0 only if the command ran to its own end. */
static enum exit_code status_of(const struct call_job *job)
{
	enum exit_code code = (enum exit_code)job->end.code;

	if (job->state == CALL_JOB_REFUSED)
		return refusal_meaning_of(job->refusal).code;
	if (job->state == CALL_JOB_CANCELED)
		return code == EXIT_YES ? (enum exit_code)(128 + SIGTERM) : code;
	if (job->state != CALL_JOB_EXITED)
		return EXIT_UNKNOWN;
	if (job->end.is_late)
		return EXIT_DEADLINE;
	return job->end.is_flooded ? EXIT_MALFORMED : code;
}

/* Say why the status of a job is not simply that of its command. Store "" if it is. */
static void explain_job(const struct call_job *job, struct err *out)
{
	const char *text = "";

	if (job->state == CALL_JOB_REFUSED) {
		call_explain_refusal(
			&(struct call_refused){ .why = job->refusal, .text = job->reason }, out);
		(void)err_wrap(out, 0, "did not run");
		return;
	}
	if (job->state == CALL_JOB_QUEUED && job->reason.len > 0) {
		(void)err_set(out, 0, "%.*s", (int)job->reason.len, job->reason.data);
		return;
	}
	if (job->state == CALL_JOB_UNKNOWN) {
		(void)err_set(out, 0, "the outcome is unknown%s%.*s",
			      job->reason.len > 0 ? ": " : "", (int)job->reason.len,
			      job->reason.data);
		return;
	}
	if (job->state == CALL_JOB_CANCELED)
		text = job->started_ms == 0 ? "canceled before it started" : "canceled";
	else if (job->end.is_late)
		text = "terminated at the method's timeout";
	else if (job->end.is_flooded)
		text = "terminated because its input exceeds the server's limit";
	(void)err_set(out, 0, "%s", text);
}

/* --- Running a query. */

static void finish(struct jobs_context *c, enum exit_code code)
{
	c->code = code;
	c->is_done = true;
	loop_stop(c->targets.loop);
}

static void remember_job(void *arg, const struct call_job *job)
{
	struct jobs_context *c = arg;

	c->job = *job;
	c->job.delivery = c->job.event = c->job.arguments = SPAN_LITERAL("");
	c->job.id = c->job.method = c->job.caller = c->job.reason = SPAN_LITERAL("");
	explain_job(job, &c->problem);
}

static void on_output(void *arg, int stream, struct span piece)
{
	struct jobs_context *c = arg;
	int r = c->is_done ? 0 : terminal_forward(stream, piece);
	struct err err;

	if (r == 0)
		return;
	(void)err_set_errno(&err, r);
	log_error_cause(&err, "cannot write to standard %s",
			stream == STDOUT_FILENO ? "output" : "error");
	finish(c, EXIT_IO);
}

static void on_lost(void *arg, const char *why)
{
	(void)arg;
	log_warning("%s; reconnecting", why);
}

static void on_end(void *arg, const struct job_query_result *result)
{
	struct jobs_context *c = arg;

	if (!c->is_done)
		finish(c, c->kind->conclude(c, result));
}

static void on_interrupt(void *arg)
{
	struct jobs_context *c = arg;

	if (c->is_done)
		return;
	log_warning_hint(LOG_TEXT("stopped following job %s, which was not canceled", c->id),
			 "rpc attach %s, or rpc cancel %s", JOB_WORDS(c), JOB_WORDS(c));
	finish(c, (enum exit_code)(128 + SIGINT));
}

/* Send the verb's request to the server, and run the loop until the query has ended. */
static void run_query(struct jobs_context *c)
{
	struct loop *loop = c->targets.loop;
	/* This selects ATTACH, TAIL and RERUN. LIST and SHOW precede ATTACH in the enum. */
	bool follows_output = c->kind->action >= CALL_JOB_ATTACH &&
			      c->kind->action != CALL_JOB_CANCEL &&
			      c->kind->action != CALL_JOB_RESOLVE;
	struct job_query_config config = {
		.loop = loop,
		.client = c->targets.all[0],
		.request = { .action = c->kind->action,
			     .id = span_str(c->id),
			     .bytes =
				     c->kind->action == CALL_JOB_TAIL ? c->config->tail_bytes : 0 },
		/*
		 * Following a job ignores the timeout in rpc-hosts.conf, which is meant for calls.
		 */
		.due_ms = follows_output ? c->targets.due_ms : targets_due_ms(&c->targets),
		.waits_for_server = c->config->target.timeout_ms > 0,
	};
	const struct job_query_events events = { .on_job = c->kind->on_job,
						 .on_output = on_output,
						 .on_lost = on_lost,
						 .on_end = on_end,
						 .arg = c };
	struct job_query *query;

	/* For these actions, `bytes` is an ID for the request, or the operator's answer. */
	if (c->kind->action == CALL_JOB_RERUN)
		random_fill(&config.request.bytes, sizeof(config.request.bytes));
	else if (c->kind->action == CALL_JOB_RESOLVE)
		config.request.bytes = c->kind->is_failure ? 1 : 0;
	query = job_query_start(&config, &events);
	if (follows_output)
		loop_cancel_signal(loop, SIGINT, on_interrupt, c);
	(void)loop_run(loop);
	job_query_free(query);
}

/* Run a verb whose operands are HOST and an optional job ID, and return its exit status. */
static enum exit_code run_verb(const struct query_kind *kind, const struct jobs_config *config,
			       struct opt_operands operands, struct out *out)
{
	struct jobs_context c = { .config = config,
				  .kind = kind,
				  .host = operands.items[0],
				  .id = operands.count > 1 ? operands.items[1] : "",
				  .out = out };

	if (operands.count > 1 && (c.id[0] == '\0' || strlen(c.id) > CALL_JOB_ID_BYTES_MAX)) {
		log_error_hint(LOG_TEXT("invalid job ID '%s'", c.id), "rpc jobs %s",
			       HOST_WORDS(&c));
		return EXIT_USAGE;
	}
	c.code = targets_open(&c.targets, &config->target);
	if (c.code == EXIT_YES)
		c.code = targets_add(&c.targets, c.host);
	if (c.code == EXIT_YES && c.targets.count != 1) {
		log_error("cannot query %s: specify exactly one server", c.host);
		c.code = EXIT_USAGE;
	}
	if (c.code == EXIT_YES)
		run_query(&c);
	targets_close(&c.targets, c.code, out);
	return c.code;
}

static const char *failure_text(const struct job_query_result *result)
{
	return result->why[0] == '\0' ? "the server does not respond" : result->why;
}

/*
 * Log why a query has failed, and return the exit status. That is never 124 (EXIT_DEADLINE), which
 * would mean a terminated job.
 */
static enum exit_code report_failure(const struct jobs_context *c,
				     const struct job_query_result *result)
{
	bool is_list = c->id[0] == '\0';
	bool is_job_missing = result->code == EXIT_NO_INPUT;

	if (is_list && is_job_missing) { /* the last job of the previous page has expired */
		log_error_hint("cannot list all jobs: some have just expired", "try again");
		return EXIT_RETRY;
	}
	if (is_list)
		log_error_hint(LOG_TEXT("cannot list the jobs: %s", failure_text(result)), "%s",
			       result->hint);
	else if (is_job_missing)
		log_error_hint(LOG_TEXT("job %s: %s", c->id, result->why), "rpc jobs %s",
			       HOST_WORDS(c));
	else
		log_error_hint(LOG_TEXT("job %s: %s", c->id, failure_text(result)), "%s",
			       result->hint);
	/* EXIT_YES: the response was complete, but lacked the job's final state. */
	if (result->code == EXIT_DEADLINE || result->code == EXIT_YES)
		return EXIT_UNAVAILABLE;
	return result->code;
}

/* --- rpc jobs. */

static void write_arguments(struct row *row, struct span rest)
{
	struct buf text = BUF_INIT(5 * CALL_JOB_BYTES_MAX);
	struct span word;

	while (rest.len > 0 && span_cut(&rest, '\0', &word)) {
		buf_add_str(&text, text.size > 0 ? " " : "");
		shell_quote(&text, word);
	}
	row_optional(row, "arguments", buf_span(&text));
	buf_release(&text);
}

static void write_details(struct row *row, const struct call_job *job)
{
	struct err problem;

	explain_job(job, &problem);
	row_time(row, "started", job->started_ms / 1000);
	row_number(row, "output_bytes", job->output_bytes);
	row_number(row, "dropped_bytes", job->dropped_bytes);
	row_boolean(row, "truncated", job->end.is_cut);
	row_optional(row, "reason", span_str(problem.text));
	row_optional(row, "event", job->event);
}

static void print_job(void *arg, const struct call_job *job)
{
	const struct jobs_context *c = arg;
	struct row row;

	row_open(&row, c->out, c->config->is_json ? ROW_JSON : ROW_TABLE);
	row_text(&row, "id", job->id);
	row_text(&row, "state", span_str(job_state_name(job->state)));
	if (job_state_is_final(job->state))
		row_number(&row, "code", status_of(job));
	else
		row_nothing(&row, "code");
	row_text(&row, "method", job->method);
	row_text(&row, "caller", job->caller);
	row_time(&row, "submitted", job->submitted_ms / 1000);
	row_time(&row, "ended", job->ended_ms / 1000);
	row_optional(&row, "delivery", job->delivery);
	write_arguments(&row, job->arguments);
	if (c->config->is_json)
		write_details(&row, job);
	row_close(&row);
	/* The table has no column for why a queued job waits, so tell a user who named the job. */
	if (!c->config->is_json && c->id[0] != '\0' && job->state == CALL_JOB_QUEUED &&
	    job->reason.len > 0)
		log_warning("job %s: %.*s", c->id, (int)job->reason.len, job->reason.data);
}

static enum exit_code conclude_jobs(struct jobs_context *c, const struct job_query_result *result)
{
	return result->code == EXIT_YES ? EXIT_YES : report_failure(c, result);
}

static enum exit_code jobs_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct query_kind kind = { .action =
						 operands.count > 1 ? CALL_JOB_SHOW : CALL_JOB_LIST,
					 .on_job = print_job,
					 .conclude = conclude_jobs };

	return run_verb(&kind, given, operands, out);
}

/* --- rpc attach. */

static const char limits_hint[] = "check the server's job-output-max, job-disk-max and free space";

static void on_attached_job(void *arg, const struct call_job *job)
{
	const struct jobs_context *c = arg;

	if (!job_state_is_final(job->state) && job->end.is_cut && !c->job.end.is_cut)
		log_warning_hint(LOG_TEXT("job %s: the output is truncated, and its end is shown "
					  "only when the job ends",
					  c->id),
				 "%s", limits_hint);
	remember_job(arg, job);
}

/*
 * Report how a followed job has ended, and return its exit status. c->problem is empty unless that
 * status differs from the command's own. A success turns into EXIT_IO if the printed output mixes
 * several runs of the job (is_mixed), or if output is missing and --tail was not given.
 */
static enum exit_code report_end(const struct jobs_context *c, bool is_mixed)
{
	enum exit_code code = status_of(&c->job);
	bool is_output_deleted = c->job.end.is_cut && c->job.output_bytes == 0;
	char text[100] = "the server has not kept all of the output";

	if (c->problem.text[0] != '\0')
		log_error("job %s: %s", c->id, c->problem.text);
	else if (c->job.end.is_replayed)
		log_warning("job %s: an earlier call with its key produced this result", c->id);
	if (c->job.state == CALL_JOB_UNKNOWN)
		targets_report_unknown(&c->targets, c->host, c->id);
	if (is_mixed && !is_output_deleted) { /* deleted output cannot be compared */
		log_error_hint(
			LOG_TEXT("job %s: %s", c->id, RESUMED_OUTPUT_MIXED),
			"discard the output, and get that of the last run with: rpc attach %s",
			JOB_WORDS(c));
		return code == EXIT_YES ? EXIT_IO : code;
	}
	if (!c->job.end.is_cut)
		return code; /* the output is complete */
	if (c->job.dropped_bytes > 0)
		(void)snprintf(text, sizeof(text),
			       "the output is truncated: %" PRIu64 " byte%s not kept",
			       c->job.dropped_bytes, c->job.dropped_bytes == 1 ? " was" : "s were");
	if (code == EXIT_YES && c->config->tail_bytes == WHOLE_OUTPUT) {
		log_error_hint(LOG_TEXT("job %s succeeded, but %s", c->id, text), "%s",
			       limits_hint);
		return EXIT_IO;
	}
	log_warning_hint(LOG_TEXT("job %s: %s", c->id, text), "%s", limits_hint);
	return code;
}

static enum exit_code conclude_attach(struct jobs_context *c, const struct job_query_result *result)
{
	if (result->code == EXIT_YES && job_state_is_final(c->job.state))
		return report_end(c, result->is_mixed);
	if (result->code != EXIT_DEADLINE || !result->was_sent)
		return report_failure(c, result);
	log_error_hint(LOG_TEXT("timed out waiting for job %s, which was not canceled%s%s", c->id,
				result->why[0] == '\0' ? "" : ": ", result->why),
		       "rpc attach %s", JOB_WORDS(c));
	return EXIT_RETRY;
}

static enum exit_code attach_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct jobs_config *config = given;
	const struct query_kind kind = { .action = config->tail_bytes == WHOLE_OUTPUT
							   ? CALL_JOB_ATTACH
							   : CALL_JOB_TAIL,
					 .on_job = on_attached_job,
					 .conclude = conclude_attach };

	return run_verb(&kind, config, operands, out);
}

/* --- rpc rerun. */

static void on_copied_job(void *arg, const struct call_job *job)
{
	struct jobs_context *c = arg;

	if (c->id != c->copy_id) {
		(void)snprintf(c->copy_id, sizeof(c->copy_id), "%.*s", (int)job->id.len,
			       job->id.data);
		log_warning("running job %s again as job %s", c->id, c->copy_id);
		c->id = c->copy_id;
	}
	on_attached_job(arg, job);
}

static enum exit_code conclude_rerun(struct jobs_context *c, const struct job_query_result *result)
{
	if (c->id == c->copy_id)
		return conclude_attach(c, result); /* the server has described the new job */
	if (!result->was_sent || (result->code != EXIT_DEADLINE && !result->was_lost))
		return conclude_attach(c, result); /* it was not sent, or was clearly answered */
	log_error_hint(
		LOG_TEXT("cannot tell whether job %s runs again: %s", c->id, failure_text(result)),
		"rpc jobs %s", HOST_WORDS(c));
	return EXIT_UNKNOWN;
}

static enum exit_code rerun_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct query_kind kind = { .action = CALL_JOB_RERUN,
					 .on_job = on_copied_job,
					 .conclude = conclude_rerun };

	return run_verb(&kind, given, operands, out);
}

/* --- rpc cancel. */

/* Return the status of rpc cancel, which is 0 only if the job is known to have been canceled. */
static enum exit_code conclude_cancel(struct jobs_context *c, const struct job_query_result *result)
{
	bool is_unanswered = result->code == EXIT_DEADLINE || result->code == EXIT_UNAVAILABLE;
	bool has_description, may_have_canceled;

	if (c->job.state == CALL_JOB_CANCELED)
		return EXIT_YES;
	if (c->job.state == CALL_JOB_UNKNOWN) {
		log_error("cannot confirm that job %s has stopped: %s", c->id, c->problem.text);
		return EXIT_UNKNOWN;
	}
	if (job_state_is_final(c->job.state)) {
		log_error("cannot cancel job %s: it has already ended with status %d", c->id,
			  (int)status_of(&c->job));
		return EXIT_NO;
	}
	/* The job has not been seen to end. If the request may have arrived, it may still stop. */
	has_description = c->job.state != 0; /* the server has sent the job's state */
	may_have_canceled = has_description || (is_unanswered && result->was_sent);
	if (!may_have_canceled)
		return report_failure(c, result);
	log_error_hint(LOG_TEXT("cannot confirm that job %s has stopped: %s", c->id,
				result->why[0] == '\0' ? "timed out" : result->why),
		       "rpc jobs %s", JOB_WORDS(c));
	return EXIT_UNKNOWN;
}

static enum exit_code cancel_run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct query_kind kind = { .action = CALL_JOB_CANCEL,
					 .on_job = remember_job,
					 .conclude = conclude_cancel };

	return run_verb(&kind, given, operands, out);
}

/* --- rpc resolve. */

/*
 * Return the status of rpc resolve, which is 0 if the job now has the outcome that the user gave.
 */
static enum exit_code conclude_resolve(struct jobs_context *c,
				       const struct job_query_result *result)
{
	/* The request may have arrived, but its answer has not. */
	if (result->was_sent && result->code != EXIT_YES &&
	    (result->code == EXIT_DEADLINE || result->was_lost)) {
		log_error_hint(LOG_TEXT("cannot confirm that job %s is resolved: %s", c->id,
					failure_text(result)),
			       "repeat this command");
		return EXIT_UNKNOWN;
	}
	if (result->code != EXIT_YES)
		return report_failure(c, result);
	if (c->job.state == CALL_JOB_EXITED) {
		bool has_job_failed = status_of(&c->job) != EXIT_YES;

		if (has_job_failed == c->kind->is_failure)
			return EXIT_YES;
	}
	log_error("cannot resolve job %s: it has already ended with status %d", c->id,
		  (int)status_of(&c->job));
	return EXIT_NO;
}

static enum exit_code resolve_run(const void *given, struct opt_operands operands, struct out *out)
{
	const char *answer = operands.items[2];
	const struct query_kind kind = { .action = CALL_JOB_RESOLVE,
					 .on_job = remember_job,
					 .conclude = conclude_resolve,
					 .is_failure = strcmp(answer, "failed") == 0 };

	if (kind.is_failure || strcmp(answer, "done") == 0)
		return run_verb(&kind, given, operands, out);
	log_error("invalid outcome '%s': must be done or failed", answer);
	return EXIT_USAGE;
}

const struct opt_verb resolve_verb = {
	.name = "resolve",
	.summary = "Record that a job with an unknown outcome is done or has failed.",
	.page = "rpc-jobs",
	.operands = "HOST ID done|failed",
	.operands_min = 3,
	.operands_max = 3,
	.options = cancel_options,
	.config = &jobs_config,
	.run = resolve_run,
	.example = "rpc resolve unix:rpc.sock \"$job\" done\n",
};

const struct opt_verb jobs_verb = {
	.name = "jobs",
	.summary = "List the jobs of a server, or show one job.",
	.page = "rpc-jobs",
	.operands = "HOST [ID]",
	.operands_min = 1,
	.operands_max = 2,
	.options = jobs_options,
	.config = &jobs_config,
	.run = jobs_run,
	.example = "rpc jobs unix:rpc.sock\n",
};

const struct opt_verb attach_verb = {
	.name = "attach",
	.summary = "Follow the output of a job and return its exit status.",
	.page = "rpc-jobs",
	.operands = "HOST ID",
	.operands_min = 2,
	.operands_max = 2,
	.options = attach_options,
	.config = &attach_config,
	.run = attach_run,
	.example = "job=$(rpc call --detach unix:rpc.sock count <access.log)\n"
		   "rpc attach unix:rpc.sock \"$job\"\n",
};

const struct opt_verb rerun_verb = {
	.name = "rerun",
	.summary = "Run a job again with the same arguments and input, and follow it.",
	.page = "rpc-jobs",
	.operands = "HOST ID",
	.operands_min = 2,
	.operands_max = 2,
	.options = cancel_options,
	.config = &attach_config,
	.run = rerun_run,
	.example = "rpc rerun unix:rpc.sock \"$job\"\n",
};

const struct opt_verb cancel_verb = {
	.name = "cancel",
	.summary = "Stop a job and wait until it has stopped.",
	.page = "rpc-jobs",
	.operands = "HOST ID",
	.operands_min = 2,
	.operands_max = 2,
	.options = cancel_options,
	.config = &jobs_config,
	.run = cancel_run,
	.example = "rpc cancel unix:rpc.sock \"$job\"\n",
};
