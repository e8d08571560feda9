/*
 * Submits the job for a webhook request, and sends the HTTP response.
 *
 * A method may respond with the output of its command. The HTTP status must then be sent before the
 * output, but the exit status is known only after the output. The output is therefore held back
 * briefly, and if the command ends meanwhile, its exit status determines the HTTP status.
 * Otherwise, the output is streamed with status 200, and the stream is aborted if the command
 * fails. Either way, a complete response with status 200 means that the command has succeeded.
 */
#include "bin/rpc/webhook/delivery_reply.h"

#include <stdio.h>

#include "base/printable.h"
#include "base/mem.h"

#include "base/banned.h"

enum {
	HOLD_MS = 1000, /* from the first output until streaming starts */
	HOLD_BYTES = 64 << 10, /* more output starts streaming at once */
	UNCHUNKED_BYTES_MAX = 1 << 20, /* output for an HTTP/1.0 client, which gets no stream */
	QUEUED_BYTES_MAX = 256 << 10, /* the command is paused while more is unsent */
	LINE_BYTES = LIMIT_ERR_BYTES + 2,
	HEADERS_BYTES = 128
};

static const char text_type[] = "text/plain; charset=utf-8";

struct reply {
	struct delivery_context *context;
	struct http_request *request;
	struct hook_delivery delivery;
	struct job_watch *watch;
	struct loop_timer *timer; /* starts streaming; NULL until there is output */
	struct buf held;
	char job_id[JOB_ID_BYTES + 1]; /* empty until the job is durable */
	char headers[HEADERS_BYTES];
	bool awaits_result, is_duplicate, is_streaming, is_truncated;
	bool lacks_final_newline; /* the output so far does not end with a newline */
};

static void free_reply(struct reply *r)
{
	if (r->timer != NULL)
		loop_timer_free(r->timer);
	buf_release(&r->held);
	mem_free(r);
}

void delivery_reply_line(struct http_request *request, unsigned status, const char *text)
{
	char line[LINE_BYTES];
	size_t size = 0;

	for (; size < sizeof(line) - 1 && text[size] != '\0'; size++) {
		line[size] = text[size];
		if ((unsigned char)text[size] < ' ' || text[size] == '\x7f')
			line[size] = '?';
	}
	line[size++] = '\n';
	http_reply(request, status, text_type, span_of(line, size));
}

/* --- Statuses. */

static unsigned refusal_status(enum call_refusal why)
{
	if (why == CALL_BUSY || why == CALL_LEAVING || why == CALL_NO_STORE || why == CALL_LATE)
		return 503;
	if (why == CALL_KEY_REUSED)
		return 409;
	return why == CALL_DENIED || why == CALL_BAD ? 422 : 500;
}

static void explain_refusal(const struct call_refused *refused, struct err *text)
{
	if (refused->why == CALL_KEY_REUSED && refused->text.len > 0)
		(void)err_set(text, 0, "%.*s", (int)refused->text.len, refused->text.data);
	else if (refused->why == CALL_KEY_REUSED)
		(void)err_set(text, 0,
			      "the delivery ID was used with a different body or arguments");
	else
		call_explain_refusal(refused, text);
}

/* Describe a job's state in *text, and return the HTTP status for it. */
static unsigned describe_job(const struct job_info *job, struct err *text)
{
	struct err why;

	switch (job->state) {
	case CALL_JOB_QUEUED:
	case CALL_JOB_RUNNING:
		(void)err_set(text, 0, "job %s is %s", job->id, job_state_name(job->state));
		return 202;
	case CALL_JOB_EXITED:
		if (job->end.is_late) {
			(void)err_set(text, 0, "job %s was terminated at its timeout", job->id);
			return 504;
		}
		(void)err_set(text, 0, "job %s exited with status %u", job->id, job->end.code);
		/* is_flooded: the command was stopped because its input exceeded the limit. */
		return job->end.code == 0 && !job->end.is_flooded ? 200 : 500;
	case CALL_JOB_CANCELED:
		(void)err_set(text, 0, "job %s was canceled", job->id);
		return 409;
	case CALL_JOB_REFUSED:
		explain_refusal(&(struct call_refused){ .why = job->refusal,
							.text = span_str(job->reason) },
				&why);
		(void)err_wrap(text, err_copy(text, 0, &why), "job %s did not run", job->id);
		return refusal_status(job->refusal);
	case CALL_JOB_UNKNOWN:
		break;
	}
	(void)err_set(text, 0, "job %s may have run, but its result was lost", job->id);
	return 500;
}

/* Set the response headers. job is NULL if its state is not known yet. */
static void set_headers(struct reply *r, const struct job_info *job)
{
	char status[sizeof("Rpc-Exit-Status: 255\r\n")] = "";

	if (job != NULL && job->state == CALL_JOB_EXITED)
		(void)snprintf(status, sizeof(status), "Rpc-Exit-Status: %u\r\n", job->end.code);
	(void)snprintf(r->headers, sizeof(r->headers), "Rpc-Job: %s\r\n%s%s", r->job_id, status,
		       r->is_duplicate ? "Idempotent-Replayed: true\r\n" : "");
	r->request->headers = r->headers;
}

/* --- Output. */

static void send_piece(struct reply *r, struct span piece)
{
	if (piece.len > 0) /* pausing the command keeps the queue far below its limit */
		(void)http_stream_send(r->request, piece);
}

static void start_stream(void *arg)
{
	struct reply *r = arg;

	if (r->is_streaming)
		return;
	r->is_streaming = true;
	set_headers(r, NULL);
	http_stream_start(r->request, text_type);
	send_piece(r, buf_span(&r->held));
	buf_release(&r->held);
}

static void hold_piece(struct reply *r, struct span piece)
{
	size_t room = UNCHUNKED_BYTES_MAX - r->held.size;

	r->is_truncated = r->is_truncated || piece.len > room;
	buf_add(&r->held, span_of(piece.data, piece.len > room ? room : piece.len));
	if (!http_stream_is_chunked(r->request))
		return;
	if (r->held.size > HOLD_BYTES) {
		start_stream(r);
	} else if (r->timer == NULL) {
		r->timer = loop_timer_new(r->context->loop, start_stream, r);
		loop_timer_set(r->timer, loop_now_ms(r->context->loop) + HOLD_MS);
	}
}

static bool on_output(void *arg, int stream, struct span piece)
{
	struct reply *r = arg;

	(void)stream; /* both streams go to the response */
	if (r->is_duplicate || piece.len == 0)
		return true;
	r->lacks_final_newline = piece.data[piece.len - 1] != '\n';
	if (r->is_streaming)
		send_piece(r, piece);
	else
		hold_piece(r, piece);
	return http_stream_queued_bytes(r->request) <= QUEUED_BYTES_MAX;
}

static void on_drained(struct http_request *request)
{
	const struct reply *r = request->user;

	job_watch_resume(r->watch);
}

/* --- The end of a request. */

/* Respond with the state of the job alone. */
static void send_state(struct reply *r, const struct job_info *job)
{
	struct err state, text;
	unsigned status = describe_job(job, &state);
	bool has_failed = r->is_duplicate && job->state == CALL_JOB_EXITED && status != 200;

	(void)err_set(&text, 0, "%s: %s", r->is_duplicate ? "duplicate" : "accepted", state.text);
	if (has_failed)
		(void)err_hint(&text, 0, "to run it again, use %s",
			       r->awaits_result ? "rpc call with the same arguments and input"
						: "rpc rerun");
	set_headers(r, job);
	delivery_reply_line(r->request, status, PRINTABLE_ERR(&text));
}

/* Send the rest of the output, followed by the reason if it is incomplete or the command failed. */
static void send_result(struct reply *reply, const struct job_info *job)
{
	struct err state;
	unsigned status = describe_job(job, &state);
	bool is_incomplete = reply->is_truncated || job->end.is_cut;

	if (is_incomplete)
		buf_add_str(&reply->held, "\nrpc: the output was truncated\n");
	else if (status != 200 && reply->lacks_final_newline)
		buf_add_char(&reply->held, '\n');
	if (status != 200)
		buf_addf(&reply->held, "rpc: %s\n", state.text);
	else if (is_incomplete)
		status = 500; /* the command has succeeded, but 200 promises all output */
	if (!reply->is_streaming) {
		set_headers(reply, job);
		http_reply_buf(reply->request, status, text_type, &reply->held);
		return;
	}
	send_piece(reply, buf_span(&reply->held));
	/* The stream has begun with status 200, so only an abort can still signal a failure. */
	if (status == 200)
		http_stream_end(reply->request);
	else
		http_stream_abort(reply->request);
}

static void on_end(void *arg, const struct job_info *job)
{
	struct reply *r = arg;

	if (r->is_duplicate)
		send_state(r, job);
	else
		send_result(r, job);
	free_reply(r);
}

static void on_accepted(void *arg, const struct job_info *job, bool is_duplicate)
{
	struct reply *r = arg;

	r->is_duplicate = is_duplicate;
	(void)snprintf(r->job_id, sizeof(r->job_id), "%s", job->id);
	delivery_log_record(&r->context->log, &r->delivery,
			    is_duplicate ? DELIVERY_DUPLICATE : DELIVERY_ACCEPTED, job->id);
	if (r->awaits_result)
		return;
	send_state(r, job);
	free_reply(r);
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct reply *r = arg;
	unsigned status = refusal_status(why->why);
	enum delivery_outcome outcome = status < 500 ? DELIVERY_INVALID : DELIVERY_ERROR;
	struct err text;

	explain_refusal(why, &text);
	if (status == 503) {
		outcome = DELIVERY_BUSY;
		r->request->headers = "Retry-After: 10\r\n";
	}
	delivery_log_record(&r->context->log, &r->delivery, outcome, text.text);
	delivery_reply_line(r->request, status, text.text);
	free_reply(r);
}

static void on_gone(struct http_request *request)
{
	struct reply *r = request->user;

	if (r->job_id[0] == '\0')
		delivery_log_record(&r->context->log, &r->delivery, DELIVERY_DISCONNECTED,
				    "the sender left before the response; the job may still run");
	job_watch_release(r->watch);
	free_reply(r);
}

void delivery_reply_submit(struct delivery_context *context, struct http_request *request,
			   const struct hook_delivery *d, const struct job_request *job)
{
	struct reply *r = mem_alloc(sizeof(*r));
	const struct job_callbacks calls = { .on_accepted = on_accepted,
					     .on_refused = on_refused,
					     .on_output = job->is_direct ? on_output : NULL,
					     .on_end = job->is_direct ? on_end : NULL,
					     .arg = r };
	struct call_refused why;

	*r = (struct reply){ .context = context,
			     .request = request,
			     .delivery = *d,
			     .awaits_result = job->is_direct };
	/* Besides the output, leave room for two lines about a truncation and a failure. */
	buf_init(&r->held, UNCHUNKED_BYTES_MAX + 2 * LINE_BYTES);
	request->user = r;
	request->on_gone = on_gone;
	request->on_drained = on_drained;
	if (!job_table_submit(context->jobs, job, &calls, &r->watch, &why))
		on_refused(r, &why);
}
