/*
 * Sends one request about jobs, such as list or attach, to an rpc server, and resumes the request
 * after a lost connection.
 *
 * As the response arrives, the saved request is updated so that it can be sent again as it is. A
 * list continues after the last job listed. Output is requested again from the original offset,
 * because the job may have run again, and replaced the output that was already passed on.
 */
#include "bin/rpc/client/job_query.h"

#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/mem.h"
#include "bin/rpc/client/resumed_output.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

enum {
	BACKOFF_MS = 50, /* before the first reconnection; doubles with each further one */
	BACKOFF_MS_MAX = 2000,
	FIRST_RETRIES = 2 /* until the server has described a job, unless waits_for_server */
};

struct job_query {
	struct job_query_config config;
	struct job_query_events events;
	struct call_job_request request;
	char id[CALL_JOB_ID_BYTES_MAX]; /* storage for request.id */
	struct resumed_output output;
	struct loop_timer *retry_timer, *deadline_timer;
	uint64_t failures; /* since the server last described a job */
	uint64_t described_count; /* JOB frames in the current response */
	bool was_sent, was_lost;
	bool reconnects_until_deadline; /* a job has been described, or waits_for_server is set */
	bool has_unreadable_jobs; /* the server has left some out of a page of the list */
	struct err why; /* the last failure */
};

static void stop(struct job_query *q)
{
	call_client_drop(q->config.client);
	loop_timer_set(q->retry_timer, UINT64_MAX);
	loop_timer_set(q->deadline_timer, UINT64_MAX);
}

static void finish(struct job_query *q, enum exit_code code)
{
	stop(q);
	q->events.on_end(q->events.arg, &(struct job_query_result){
						.code = code,
						.was_sent = q->was_sent,
						.was_lost = q->was_lost,
						.is_mixed = resumed_output_is_mixed(&q->output),
						.why = q->failures > 0 ? q->why.text : "",
						.hint = q->failures > 0 ? q->why.hint : "" });
}

static void finish_incomplete(struct job_query *q)
{
	q->failures++;
	(void)err_set_hinted(&q->why, 0, "the server cannot read some of their records",
			     "see the server's log");
	finish(q, EXIT_IO);
}

static void set_id(struct job_query *q, struct span id)
{
	assert(id.len <= sizeof(q->id));
	if (id.len > 0)
		memcpy(q->id, id.data, id.len);
	q->request.id = span_of(q->id, id.len);
}

/* Pass on a job's description, and update the request so that it can be resumed from here. */
static void on_job(void *arg, const struct call_job *job)
{
	struct job_query *q = arg;

	q->reconnects_until_deadline = true;
	q->described_count++;
	q->failures = 0;
	if (q->request.action == CALL_JOB_LIST || q->request.action == CALL_JOB_RERUN)
		set_id(q, job->id);
	if (q->request.action == CALL_JOB_TAIL || q->request.action == CALL_JOB_RERUN) {
		q->request.action = CALL_JOB_ATTACH;
		q->request.bytes = job->offset;
	}
	q->events.on_job(q->events.arg, job);
}

static void on_output(void *arg, int stream, struct span piece)
{
	struct job_query *q = arg;

	piece = resumed_output_add(&q->output, stream, piece);
	if (piece.len > 0)
		q->events.on_output(q->events.arg, stream, piece);
}

/*
 * Store the reason for a failed attempt in q->why, and return what the failure means.
 *
 * q->reconnects_until_deadline is set once the server has described a job, or if the caller has
 * chosen to wait for the server. Until then, a connection that has timed out is not retried.
 */
static struct refusal_meaning record_failure(struct job_query *q, const struct call_result *result)
{
	q->failures++;
	if (result->outcome == CALL_WAS_REFUSED) {
		call_explain_refusal(&result->refused, &q->why);
		return refusal_meaning_of(result->refused.why);
	}
	q->was_lost = q->was_sent;
	(void)err_set(&q->why, 0, "%s", result->why);
	if (result->error == -EACCES)
		return (struct refusal_meaning){ .code = EXIT_DENIED };
	return (struct refusal_meaning){ .code = EXIT_UNAVAILABLE,
					 .may_retry = q->reconnects_until_deadline ||
						      result->error != -ETIMEDOUT };
}

/* Handle the end of one attempt: finish the query, fetch the next page of a list, or retry. */
static void on_end(void *arg, const struct call_result *result)
{
	struct job_query *q = arg;
	uint64_t now_ms = loop_now_ms(q->config.loop);
	struct refusal_meaning failure;
	bool is_out_of_retries;

	if (result->outcome == CALL_COMPLETED) {
		q->failures = 0;
		if (result->end.code != 0) /* the server could not read all records */
			q->has_unreadable_jobs = true;
		if (q->request.action == CALL_JOB_LIST && q->described_count >= CALL_JOBS_PER_PAGE)
			loop_timer_set(q->retry_timer, now_ms); /* fetch the next page */
		else if (q->has_unreadable_jobs)
			finish_incomplete(q);
		else
			finish(q, EXIT_YES);
		return;
	}
	failure = record_failure(q, result);
	is_out_of_retries = !q->reconnects_until_deadline && q->failures > FIRST_RETRIES;
	if (!failure.may_retry || is_out_of_retries) {
		finish(q, failure.code);
		return;
	}
	if (q->reconnects_until_deadline && q->failures == 1) /* report each outage once */
		q->events.on_lost(q->events.arg, q->why.text);
	loop_timer_set(q->retry_timer,
		       now_ms + backoff_ms(BACKOFF_MS, BACKOFF_MS_MAX, q->failures - 1));
}

static void send_request(void *arg)
{
	struct job_query *q = arg;

	q->was_sent = true;
	q->described_count = 0;
	resumed_output_rewind(&q->output);
	call_client_send_job_request(q->config.client, &q->request);
}

static void start_attempt(void *arg)
{
	struct job_query *q = arg;
	const struct call_events events = { .on_ready = send_request,
					    .on_output = on_output,
					    .on_job = on_job,
					    .on_end = on_end,
					    .arg = q };

	call_client_request(q->config.client, &events);
	if (call_client_is_ready(q->config.client))
		send_request(q);
}

static void on_deadline(void *arg)
{
	finish(arg, EXIT_DEADLINE);
}

struct job_query *job_query_start(const struct job_query_config *config,
				  const struct job_query_events *events)
{
	struct job_query *q = mem_zalloc(1, sizeof(*q));

	q->config = *config;
	q->events = *events;
	q->reconnects_until_deadline = config->waits_for_server;
	q->request = config->request;
	set_id(q, config->request.id);
	q->retry_timer = loop_timer_new(config->loop, start_attempt, q);
	q->deadline_timer = loop_timer_new(config->loop, on_deadline, q);
	if (config->due_ms > 0)
		loop_timer_set(q->deadline_timer, config->due_ms);
	start_attempt(q);
	return q;
}

void job_query_free(struct job_query *q)
{
	stop(q);
	loop_timer_free(q->retry_timer);
	loop_timer_free(q->deadline_timer);
	mem_free(q);
}
