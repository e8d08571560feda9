/*
 * Serves the requests about jobs that arrive on one rpc connection, such as those to submit, list
 * or follow a job.
 *
 * The input of a submitted job is collected in memory, and the job is created only when that input
 * is complete, so a job never runs with partial input. Which jobs a caller may see is decided in
 * job/job_table.c.
 */
#include "bin/rpc/server/job_calls.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/exit.h"
#include "base/mem.h"
#include "collections/list.h"
#include "os/clock.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/method/admit.h"

#include "base/banned.h"

enum {
	CALLS_MAX = 64, /* per connection */
	/* Of all incomplete submissions of the server. One small one per connection is exempt. */
	COLLECTED_BYTES_MAX = 4 * JOB_INPUT_BYTES_MAX,
	CALLER_BYTES_MAX = COLLECTED_BYTES_MAX / 2,
	SMALL_BYTES = 16 << 10,
	STALLED_MS = 60000 /* a submission loses its memory after this time, if another needs it */
};

static_assert((int)JOB_ID_BYTES <= (int)CALL_JOB_ID_BYTES_MAX, "a job's ID fits in a frame");

/* The memory that a submission holds. It is in the server's list unless it is exempt. */
struct job_upload {
	struct job_upload *next, **prev_next;
	struct job_call *call; /* NULL while it is not in the list */
	size_t bytes;
	uint64_t listed_ms;
};

struct job_call {
	struct job_call *next, **prev_next;
	struct job_calls *owner;
	uint32_t number;
	struct job_watch *watch; /* NULL while a submission is being collected */
	char followed[JOB_ID_BYTES + 1]; /* the ID of the job that it follows, or empty */
	int64_t credit[3]; /* output bytes that may still be sent, by stream */
	struct buf submit, input; /* the payloads of SUBMIT and of INPUT */
	struct job_upload upload;
};

static struct buf *queue_of(const struct job_call *call)
{
	return call_link_out(call->owner->link);
}

static void release_submission(struct job_call *call)
{
	struct job_upload *upload = &call->upload;

	if (upload->call != NULL)
		LIST_UNLINK(upload);
	*upload = (struct job_upload){ .call = NULL };
	buf_release(&call->submit);
	buf_release(&call->input);
}

static void free_call(struct job_call *call)
{
	job_watch_release(call->watch);
	release_submission(call);
	LIST_UNLINK(call);
	call->owner->count--;
	mem_free(call);
}

static void refuse(struct job_call *call, const struct call_refused *why)
{
	call_write_refused(queue_of(call), call->number, why);
	free_call(call);
}

static void refuse_with(struct job_call *call, enum call_refusal why, const char *text)
{
	refuse(call, &(struct call_refused){ .why = why, .text = span_str(text) });
}

static void end_with(struct job_call *call, uint8_t code)
{
	call_write_end(queue_of(call), call->number, &(struct call_end){ .code = code });
	free_call(call);
}

/* --- Submitting. */

static struct call_start start_of(const struct job_call *call)
{
	struct call_start start;
	int r = call_read_submit(buf_span(&call->submit), &start);

	assert(r == 0); /* begin_submission has checked it */
	return start;
}

/* Log and refuse a submission that has not reached the job table. */
static void refuse_submission(struct job_call *call, enum call_refusal why, struct span text)
{
	struct rpc_server *s = call->owner->server;
	struct span method = start_of(call).method;
	const struct call_refused refused = { .why = why, .text = text };
	const struct call_record record = { .caller = call->owner->caller,
					    .method = method,
					    .is_known = methods_find(&s->methods, method) != NULL,
					    .is_canceled = why == CALL_LATE,
					    .began_us = clock_now_us() };

	call_log_refusal(s->call_log, &record, &refused);
	refuse(call, &refused);
}

static void on_accepted(void *arg, const struct job_info *job, bool is_duplicate)
{
	struct job_call *call = arg;

	call->watch = NULL;
	call_write(queue_of(call), CALL_OUTPUT, call->number, span_str(job->id));
	call_write_end(queue_of(call), call->number,
		       &(struct call_end){ .is_replayed = is_duplicate });
	free_call(call);
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct job_call *call = arg;

	call->watch = NULL;
	refuse(call, why);
}

/*
 * Pass a submission whose input is complete to the job table, which answers through the callbacks.
 */
static void submit(struct job_call *call)
{
	struct rpc_server *s = call->owner->server;
	struct call_start start = start_of(call);
	const struct job_request request = { .method = methods_find(&s->methods, start.method),
					     .start = &start,
					     .caller = call->owner->caller,
					     .input = buf_span(&call->input) };
	const struct job_callbacks calls = { .on_accepted = on_accepted,
					     .on_refused = on_refused,
					     .arg = call };
	struct call_refused why;

	start.input_hash = call_input_hash(request.input);
	if (job_table_submit(s->jobs, &request, &calls, &call->watch, &why))
		release_submission(call); /* the table has its own copy */
	else
		refuse(call, &why);
}

static bool has_same_caller(const struct job_call *a, const struct job_call *b)
{
	return strcmp(a->owner->caller->name, b->owner->caller->name) == 0;
}

/*
 * Make room for the submission `call`, and return whether the incomplete submissions now hold at
 * most max bytes. With of_caller, only those of the same caller count. While they hold more, refuse
 * any other submission that has been incomplete for STALLED_MS.
 */
static bool fit_uploads(const struct job_call *call, bool of_caller, size_t max)
{
	const struct rpc_server *s = call->owner->server;
	size_t total = 0;

	for (const struct job_upload *upload = s->uploads; upload != NULL; upload = upload->next)
		if (!of_caller || has_same_caller(upload->call, call))
			total += upload->bytes;
	for (struct job_upload *next, *upload = s->uploads; upload != NULL && total > max;
	     upload = next) {
		next = upload->next;
		if (upload->call == call)
			continue; /* this one needs the room */
		if (of_caller && !has_same_caller(upload->call, call))
			continue;
		if (loop_now_ms(s->loop) < upload->listed_ms + STALLED_MS)
			continue; /* it has not stalled yet */
		total -= upload->bytes;
		refuse_submission(
			upload->call, CALL_BUSY,
			SPAN_LITERAL("the input was too slow, and other jobs need the memory"));
	}
	return total <= max;
}

/* Count bytes that a submission holds in memory. Refuse it and return false if they do not fit. */
static bool reserve(struct job_call *call, size_t bytes)
{
	struct rpc_server *s = call->owner->server;
	struct job_upload *upload = &call->upload;
	const bool of_caller = true, of_all_callers = false;

	upload->bytes += bytes;
	/* A small submission that is the only call on its connection is exempt from the limits. */
	if (upload->bytes <= SMALL_BYTES && call->owner->count == 1)
		return true;
	if (upload->call == NULL) { /* it is not in the server's list yet */
		upload->call = call;
		upload->listed_ms = loop_now_ms(s->loop);
		LIST_PUSH(&s->uploads, upload);
	}
	if (fit_uploads(call, of_caller, CALLER_BYTES_MAX) &&
	    fit_uploads(call, of_all_callers, COLLECTED_BYTES_MAX))
		return true;
	refuse_submission(call, CALL_BUSY,
			  SPAN_LITERAL("too much input of other jobs is arriving"));
	return false;
}

static void collect_input(struct job_call *call, struct span piece)
{
	if (piece.len > JOB_INPUT_BYTES_MAX - call->input.size) {
		refuse_submission(call, CALL_BAD,
				  SPAN_LITERAL("the input of a job is limited to 32 MiB"));
		return;
	}
	if (!reserve(call, piece.len))
		return;
	buf_add(&call->input, piece);
	call_write_credit(queue_of(call), call->number, STDIN_FILENO, (uint32_t)piece.len);
}

/*
 * Begin to collect a job's submission. Authorize it before its input arrives, although the job
 * table does so again. A refusal frees the call.
 */
static void begin_submission(struct job_call *call, struct span payload)
{
	const struct job_calls *all = call->owner;
	struct call_start start;
	struct call_refused why;
	struct err reason;

	buf_init(&call->submit, CALL_START_BYTES_MAX);
	buf_init(&call->input, JOB_INPUT_BYTES_MAX);
	buf_add(&call->submit, payload);
	start = start_of(call);
	if (!admit_call(methods_find(&all->server->methods, start.method), &start, all->caller,
			&why, &reason)) {
		refuse_submission(call, why.why, why.text);
	} else if (all->count > CALLS_MAX) {
		refuse_submission(call, CALL_BUSY, SPAN_LITERAL(""));
	} else {
		(void)reserve(call, payload.len); /* this sends its own refusal */
	}
}

/* --- Listing. */

/* Send a JOB frame. offset is the position in the job's output of the bytes that follow it. */
static void send_description(const struct job_call *call, const struct job_info *job,
			     uint64_t offset)
{
	call_write_job(
		queue_of(call), call->number,
		&(struct call_job){ .id = span_str(job->id),
				    .method = span_str(job->method),
				    .caller = span_str(job->caller),
				    .delivery = span_str(job->delivery),
				    .event = span_str(job->event),
				    .arguments = span_of(job->arguments, job->arguments_bytes),
				    .state = job->state,
				    .submitted_ms = job->submitted_ms,
				    .started_ms = job->started_ms,
				    .ended_ms = job->ended_ms,
				    .end = job->end,
				    .refusal = job->refusal,
				    .reason = span_str(job->reason),
				    .output_bytes = job->output_bytes,
				    .dropped_bytes = job->dropped_bytes,
				    .offset = offset });
}

struct page {
	const struct job_call *call;
	size_t count;
};

static bool add_to_page(void *arg, const struct job_info *job)
{
	struct page *page = arg;

	send_description(page->call, job, 0);
	return ++page->count < CALL_JOBS_PER_PAGE;
}

static void list(struct job_call *call, struct span after)
{
	struct page page = { .call = call };
	int r = job_table_list(call->owner->server->jobs, call->owner->caller, after, add_to_page,
			       &page);

	if (r == -ENOENT)
		refuse_with(call, CALL_NO_JOB, "");
	else
		end_with(call, r == 0 ? EXIT_YES : EXIT_IO);
}

/* --- Following and canceling. */

static bool has_room(const struct job_call *call)
{
	return call->credit[STDOUT_FILENO] > 0 && call->credit[STDERR_FILENO] > 0 &&
	       !call_link_is_full(call->owner->link);
}

static bool on_output(void *arg, int stream, struct span piece)
{
	struct job_call *call = arg;

	call->credit[stream] -= (int64_t)piece.len;
	call_write(queue_of(call), stream == STDOUT_FILENO ? CALL_OUTPUT : CALL_ERRORS,
		   call->number, piece);
	return has_room(call);
}

static void on_job_end(void *arg, const struct job_info *job)
{
	struct job_call *call = arg;

	call->watch = NULL;
	send_description(call, job, job->output_bytes);
	end_with(call, EXIT_YES);
}

/* End the request with a temporary refusal, so that the client asks for the new run's output. */
static void on_restart(void *arg)
{
	struct job_call *call = arg;

	call->watch = NULL;
	refuse_with(call, CALL_BUSY, "the job was interrupted, and runs again");
}

static void follow(struct job_call *call, const struct job_info *job, uint64_t offset,
		   bool wants_output)
{
	const struct job_callbacks calls = { .on_output = wants_output ? on_output : NULL,
					     .on_end = on_job_end,
					     .on_restart = on_restart,
					     .arg = call };

	send_description(call, job, offset);
	memcpy(call->followed, job->id, sizeof(call->followed));
	call->watch = job_table_follow(call->owner->server->jobs, job, offset, &calls);
}

/* Follow a job until it ends, without sending its output. */
static void await_end(struct job_call *call, const struct job_info *job)
{
	follow(call, job, 0, false);
}

static void cancel(struct job_call *call, const struct job_info *job)
{
	int r = job_table_cancel(call->owner->server->jobs, call->owner->caller, job->id);
	struct err err;

	if (r == 0) {
		await_end(call, job);
		return;
	}
	(void)err_wrap(&err, err_set_errno(&err, r), "cannot cancel the job");
	refuse_with(call, CALL_BUSY, err.text);
}

static void resolve(struct job_call *call, const struct job_info *job, bool has_succeeded)
{
	const struct job_calls *all = call->owner;
	struct call_refused why;

	if (job_table_resolve(all->server->jobs, all->caller, job->id, has_succeeded, &why))
		await_end(call, job);
	else
		refuse(call, &why);
}

static void on_rerun_accepted(void *arg, const struct job_info *job, bool is_duplicate)
{
	(void)is_duplicate; /* the client has lost the first response */
	follow(arg, job, 0, true);
}

static void rerun(struct job_call *call, const struct call_job_request *request)
{
	const struct job_callbacks calls = { .on_accepted = on_rerun_accepted,
					     .on_refused = on_refused,
					     .arg = call };
	struct call_refused why;

	if (!job_table_rerun(call->owner->server->jobs, call->owner->caller, request, &calls,
			     &call->watch, &why))
		refuse(call, &why);
}

/* Serve a JOB_REQUEST frame. The meaning of request->bytes depends on the action. */
static void serve_request(struct job_call *call, const struct call_job_request *request)
{
	const struct job_calls *all = call->owner;
	uint64_t bytes = request->bytes;
	const bool wants_output = true;
	struct call_refused why;
	struct job_info job;

	if (all->count > CALLS_MAX || call_link_is_full(all->link)) {
		refuse_with(call, CALL_BUSY, "");
	} else if (!job_table_is_available(all->server->jobs, &why)) {
		refuse(call, &why);
	} else if (request->action == CALL_JOB_LIST) {
		list(call, request->id);
	} else if (request->action == CALL_JOB_RERUN) {
		rerun(call, request);
	} else if (!job_table_find(all->server->jobs, all->caller, request->id, &job, &why)) {
		refuse(call, &why);
	} else if (request->action == CALL_JOB_ATTACH) {
		follow(call, &job, bytes, wants_output); /* skip the first `bytes` */
	} else if (request->action == CALL_JOB_TAIL) {
		uint64_t tail_offset = job.output_bytes > bytes ? job.output_bytes - bytes : 0;

		follow(call, &job, tail_offset, wants_output);
	} else if (request->action == CALL_JOB_CANCEL) {
		cancel(call, &job);
	} else if (request->action == CALL_JOB_RESOLVE) {
		bool has_succeeded = bytes == 0;

		resolve(call, &job, has_succeeded);
	} else { /* CALL_JOB_SHOW */
		send_description(call, &job, 0);
		end_with(call, EXIT_YES);
	}
}

static int add_credit(struct job_call *call, struct span payload)
{
	unsigned stream;
	uint32_t bytes;

	if (call_read_credit(payload, &stream, &bytes) < 0 || stream == STDIN_FILENO)
		return -EBADMSG;
	call->credit[stream] += bytes;
	if (call->credit[stream] > 2 * CALL_WINDOW_BYTES)
		return -EBADMSG;
	if (has_room(call))
		job_watch_resume(call->watch);
	return 0;
}

/* --- Public interface. */

int job_calls_start(struct job_calls *all, const struct call_frame *frame)
{
	struct call_job_request request = { .action = CALL_JOB_LIST };
	struct call_start start;
	struct job_call *call;
	int r;

	if (frame->type == CALL_SUBMIT)
		r = call_read_submit(frame->payload, &start); /* only to validate it */
	else
		r = call_read_job_request(frame->payload, &request);
	if (r < 0)
		return -EBADMSG;
	call = mem_zalloc(1, sizeof(*call));
	*call = (struct job_call){ .owner = all,
				   .number = frame->call,
				   .credit = { [STDOUT_FILENO] = CALL_WINDOW_BYTES,
					       [STDERR_FILENO] = CALL_WINDOW_BYTES } };
	LIST_PUSH(&all->first, call);
	all->count++;
	if (frame->type == CALL_SUBMIT)
		begin_submission(call, frame->payload);
	else
		serve_request(call, &request);
	return 0;
}

int job_calls_receive(struct job_calls *all, const struct call_frame *frame)
{
	struct job_call *call = all->first;

	while (call != NULL && call->number != frame->call)
		call = call->next;
	if (call == NULL)
		return 0;
	if (call->watch != NULL) { /* the call follows a job, or awaits its acceptance */
		if (frame->type == CALL_CREDIT)
			return add_credit(call, frame->payload);
		/* Ignore these: the response is on its way, or comes when the job ends. */
		if (frame->type == CALL_CANCEL || frame->type == CALL_INPUT_END)
			return 0;
		return -EBADMSG;
	}
	/* Otherwise the call is a submission whose input is still arriving. */
	if (frame->type == CALL_INPUT)
		collect_input(call, frame->payload);
	else if (frame->type == CALL_INPUT_END)
		submit(call);
	else if (frame->type == CALL_CANCEL)
		refuse_submission(call, CALL_LATE, SPAN_LITERAL("its input was incomplete"));
	else
		return -EBADMSG;
	return 0;
}

void job_calls_resume(struct job_calls *all)
{
	for (struct job_call *call = all->first; call != NULL; call = call->next)
		if (call->watch != NULL && has_room(call))
			job_watch_resume(call->watch);
}

void job_calls_end_revoked(struct job_calls *all)
{
	struct call_refused why;
	struct job_info job;

	for (struct job_call *next, *call = all->first; call != NULL; call = next) {
		next = call->next;
		if (call->followed[0] != '\0' &&
		    !job_table_find(all->server->jobs, all->caller, span_str(call->followed), &job,
				    &why))
			refuse_with(
				call, CALL_DENIED,
				"access to the job has been withdrawn; it may still be running");
	}
}

void job_calls_release(struct job_calls *all)
{
	while (all->first != NULL)
		free_call(all->first);
}
