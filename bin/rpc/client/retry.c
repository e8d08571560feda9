/*
 * Runs one call to completion for an rpc client. Whenever repeating the call is safe, it fails over
 * to another server or retries with backoff.
 *
 * One attempt runs at a time. Up to 1 MiB of the command's input is retained, so that a later
 * attempt can send it again; a call that has read more is not retried. The exception is a call that
 * is sent with a hash of its input, for which all input is retained, up to 1 GiB.
 *
 * An attempt is "lost" if it was sent but its result never arrived, so that the command may have
 * started. After a lost attempt to submit a job, the call is "pinned" to that server. A "lookup"
 * only asks for the stored result of a key, and runs nothing.
 *
 * Before a call with a lasting key goes beyond the first server, the attempt "asks" its server for
 * the list of methods. If the method is not idempotent, the call is "confined" to the first server.
 */
#include "bin/rpc/client/retry.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/backoff.h"
#include "base/limit.h"
#include "base/mem.h"
#include "base/splitmix.h"
#include "cli/trace.h"
#include "os/random.h"
#include "bin/rpc/client/resumed_output.h"
#include "bin/rpc/job/stored_job.h"
#include "bin/rpc/link/refusal.h"

#include "base/banned.h"

enum {
	INPUT_RETAINED = 1 << 20,
	INPUT_HASHED_MAX = 1 << 30,
	BACKOFF_MS = 50, /* before the first retry; doubles with each further one */
	BACKOFF_MS_MAX = 5000,
	FAILOVER_MS_MIN = 250, /* bounds of the wait for one server while others are untried */
	FAILOVER_MS_MAX = 2000,
	PROBE_MS = 1000, /* for a sign of life from a server that must terminate a command */
	TERMINATE_MS = 7000 /* for the end of that command, which gets SIGKILL after 5 s */
};

struct attempt {
	struct call_client *client; /* config.targets[target] */
	size_t target;
	size_t sent; /* bytes of the retained input sent in this attempt */
	bool is_out_of_scope; /* its server would not recognize the key, so it was not sent */
	bool is_asking; /* the client's request is for the list of methods, and not the call */
	bool is_idempotent; /* according to that list */
};

struct retry {
	struct retry_config config;
	struct retry_events events;
	struct attempt current;
	struct loop_timer *retry_timer, *deadline_timer;
	struct loop_timer *failover_timer; /* gives up on a server that has not sent a greeting */
	struct buf input;
	bool is_input_discarded, is_input_complete;
	bool has_output; /* some output has been passed on */
	bool is_stopping; /* cancelled, or past the deadline: nothing more is sent */
	uint64_t lost_attempts; /* that may have started the command, with an unknown outcome */
	char scope[CALL_SCOPE_BYTES]; /* key scope of the server that last received the call */
	char server_id[CALL_SERVER_ID_BYTES]; /* of that server */
	struct resumed_output output;
	uint64_t attempts; /* started so far */
	uint64_t delay_ms, seed;
	size_t next_target; /* index of the target for the next attempt */
	struct retry_result result; /* the last failure */
	struct retry_result first_server_result; /* the last failure of config.targets[0] */
	struct buf methods; /* the output of rpc.list */
	bool is_confined;
};

static bool is_call_sent(const struct retry *retry)
{
	return !retry->current.is_asking && call_client_is_sent(retry->current.client);
}

static void drop(struct retry *retry)
{
	call_client_drop(retry->current.client);
	loop_timer_set(retry->failover_timer, UINT64_MAX);
}

void retry_free(struct retry *retry)
{
	if (retry == NULL)
		return;
	drop(retry);
	loop_timer_free(retry->failover_timer);
	loop_timer_free(retry->retry_timer);
	loop_timer_free(retry->deadline_timer);
	buf_release(&retry->input);
	buf_release(&retry->methods);
	mem_free(retry);
}

static void fail(struct retry *retry, enum exit_code code, const char *why)
{
	retry->result = (struct retry_result){ .code = code };
	(void)snprintf(retry->result.why, sizeof(retry->result.why), "%s", why);
}

static void fail_with_error(struct retry *retry, enum exit_code code, const struct err *err)
{
	fail(retry, code, err->text);
	(void)snprintf(retry->result.hint, sizeof(retry->result.hint), "%s", err->hint);
}

/* A status from EXIT_UNKNOWN upwards may stand for an unknown outcome or a signal. */
static bool is_repeatable(const struct retry *retry)
{
	const struct call_end *end = &retry->result.end;

	if (!retry->result.is_completed)
		return retry->result.code != EXIT_UNKNOWN;
	return end->code != 0 && end->code < EXIT_UNKNOWN && !end->is_late && !end->is_flooded &&
	       !retry->is_stopping;
}

static void finish(struct retry *retry)
{
	struct retry_events events = retry->events;
	struct retry_result result = retry->result;

	result.target = retry->current.target;
	result.is_repeatable = is_repeatable(retry);
	retry_free(retry);
	events.on_end(events.arg, &result);
}

/* End without a result from the command. After a lost attempt, the outcome remains unknown. */
static void give_up(struct retry *retry)
{
	struct err err;

	if (retry->lost_attempts > 0 && retry->result.code != EXIT_UNKNOWN) {
		(void)err_set_hinted(&err, 0,
				     ERR_TEXT("the command may have run, and the retry failed: %s",
					      retry->result.why),
				     "%s", retry->result.hint);
		fail_with_error(retry, EXIT_UNKNOWN, &err);
	} else if (retry->is_confined && retry->result.hint[0] == '\0') {
		(void)snprintf(retry->result.hint, sizeof(retry->result.hint),
			       "only the first server knows whether this key has run; a call with "
			       "--id fails over only if the method is declared idempotent");
	}
	finish(retry);
}

/* --- Output: only what no earlier attempt has passed on. */

static void on_output(void *arg, int stream, struct span piece)
{
	struct retry *retry = arg;

	retry->has_output = true;
	piece = resumed_output_add(&retry->output, stream, piece);
	if (piece.len > 0)
		retry->events.on_output(retry->events.arg, stream, piece);
}

/* --- Input. */

/* Send the retained input that this attempt has not sent yet, as far as flow control allows. */
static void send_input(struct retry *retry)
{
	struct span rest = span_from(buf_span(&retry->input), retry->current.sent);

	if (!is_call_sent(retry))
		return;
	while (rest.len > 0 && call_client_room(retry->current.client) > 0) {
		struct span piece = rest;

		if (piece.len > call_client_room(retry->current.client))
			piece.len = call_client_room(retry->current.client);
		call_client_write(retry->current.client, piece);
		retry->current.sent += piece.len;
		rest = span_from(rest, piece.len);
	}
	/* If the input has been discarded, retry_end_input sends its end instead. */
	if (retry->is_input_complete && rest.len == 0 && !retry->is_input_discarded)
		call_client_end_input(retry->current.client);
}

static void on_room(void *arg)
{
	struct retry *retry = arg;

	if (!retry->is_input_discarded && retry->current.sent < retry->input.size)
		send_input(retry);
	if (retry_room(retry) > 0)
		retry->events.on_room(retry->events.arg);
}

/* Return whether input can go directly to the server, because no retained byte precedes it. */
static bool can_write_directly(const struct retry *retry)
{
	return call_client_has_request(retry->current.client) &&
	       (retry->is_input_discarded || retry->current.sent == retry->input.size);
}

size_t retry_room(const struct retry *retry)
{
	if (retry->is_input_complete)
		return 0;
	if (retry->config.hashes_input)
		return INPUT_RETAINED;
	if (!retry->is_input_discarded && retry->input.size < INPUT_RETAINED)
		return INPUT_RETAINED - retry->input.size;
	return can_write_directly(retry) ? call_client_room(retry->current.client) : 0;
}

static void start_attempt(struct retry *retry);
static void stop(struct retry *retry);

void retry_write(struct retry *retry, struct span bytes)
{
	/*
	 * Keep a copy of the input for a retry, up to INPUT_RETAINED. Keep even more if the bytes
	 * cannot be sent now, because earlier input is still unsent or no attempt is in progress.
	 */
	if (!retry->is_input_discarded &&
	    (retry->input.size < INPUT_RETAINED || !can_write_directly(retry))) {
		buf_add(&retry->input, bytes);
		/* Only input that is kept for hashing can exceed the limit of the buffer. */
		if (buf_error(&retry->input) < 0 && !retry->is_stopping) {
			fail(retry, EXIT_MALFORMED, "the input of a call with a key exceeds 1 GiB");
			stop(retry);
		}
		send_input(retry);
		return;
	}
	/* The input is too large to retain, so the call ends when this attempt does. */
	retry->is_input_discarded = true;
	buf_release(&retry->input);
	assert(call_client_has_request(retry->current.client));
	call_client_write(retry->current.client, bytes);
}

void retry_end_input(struct retry *retry)
{
	retry->is_input_complete = true;
	if (retry->config.hashes_input && !retry->is_stopping) {
		retry->config.input_hash = call_input_hash(buf_span(&retry->input));
		start_attempt(retry);
	} else if (retry->is_input_discarded && call_client_has_request(retry->current.client)) {
		call_client_end_input(retry->current.client);
	} else {
		send_input(retry);
	}
}

/* --- Ending an attempt. */

/* Record a refusal as the result. Return whether a retry might succeed. */
static bool record_refusal(struct retry *retry, const struct call_refused *refused)
{
	struct refusal_meaning meaning = refusal_meaning_of(refused->why);
	struct err err;

	call_explain_refusal(refused, &err);
	fail_with_error(retry, meaning.code, &err);
	retry->result.refusal = refused->why;
	/* An earlier job with this key has an unknown outcome, and the text is its ID. */
	if (refused->why == CALL_KEY_CRASHED && job_id_is_valid(refused->text))
		(void)snprintf(retry->result.unknown_job, sizeof(retry->result.unknown_job), "%.*s",
			       (int)refused->text.len, refused->text.data);
	/* Follow the server's suggested delay, unless there are other servers to try. */
	if (refused->retry_ms > retry->delay_ms && retry->config.count == 1)
		retry->delay_ms = refused->retry_ms;
	return meaning.may_retry;
}

/* Record that the output comes from several runs, which turns a success into an error. */
static void fail_as_mixed(struct retry *retry, const struct call_end *end)
{
	struct err err;

	(void)err_set_hinted(&err, 0, RESUMED_OUTPUT_MIXED,
			     "discard the output, and repeat the call");
	fail_with_error(retry, end->code == 0 ? EXIT_IO : retry->result.code, &err);
	retry->result.is_mixed = true;
}

/*
 * Record the outcome of an attempt. Return true if it is final, and false if a retry is possible.
 */
static bool record_outcome(struct retry *retry, const struct call_result *result)
{
	/* A retry needs all input. Once output has arrived, it also needs a key to replay it. */
	bool can_repeat =
		!retry->is_input_discarded && (!retry->has_output || retry->config.key.len > 0);

	switch (result->outcome) {
	case CALL_COMPLETED:
		retry->result = (struct retry_result){ .code = result->end.code,
						       .is_replayed = result->end.is_replayed };
		if (result->end.is_late)
			fail(retry, EXIT_DEADLINE, "terminated at its deadline");
		else if (result->end.is_flooded)
			fail(retry, EXIT_MALFORMED,
			     "terminated because its input exceeds the server's limit");
		else if (result->end.is_cut) /* missing output turns a success into an error */
			fail(retry, result->end.code == 0 ? EXIT_IO : retry->result.code,
			     result->end.is_replayed
				     ? "already ran, but the stored output is truncated"
				     : "the command ran, but its output is truncated");
		else if (resumed_output_is_mixed(&retry->output))
			fail_as_mixed(retry, &result->end);
		retry->result.is_completed = true;
		retry->result.end = result->end;
		return true;
	case CALL_WAS_REFUSED:
		/* An unused key, or a failed earlier call, settles what a lost lookup left open. */
		if (retry->config.is_lookup && (result->refused.why == CALL_KEY_UNUSED ||
						result->refused.why == CALL_KEY_FAILED))
			retry->lost_attempts = 0; /* the outcome is no longer unknown */
		if (!record_refusal(retry, &result->refused))
			return true; /* a retry would be refused too */
		return !can_repeat;
	case CALL_NOT_SENT:
		fail(retry, result->error == -EACCES ? EXIT_DENIED : EXIT_UNAVAILABLE, result->why);
		if (!can_repeat)
			return true;
		/* Denied access is final, unless there is another server to try. */
		return result->error == -EACCES && retry->config.count == 1;
	case CALL_LOST:
		if (!retry->config.is_query) /* a query changes nothing, so it leaves no doubt */
			retry->lost_attempts++;
		fail(retry, retry->config.is_query ? EXIT_UNAVAILABLE : EXIT_UNKNOWN, result->why);
		return !can_repeat;
	}
	return true;
}

/* The first attempt on each server is allowed even if no retries are left. */
static bool may_retry(const struct retry *retry)
{
	return retry->lost_attempts <= retry->config.retries &&
	       (retry->attempts < retry->config.count || retry->attempts <= retry->config.retries);
}

/* Return whether the last server may have accepted the job. Only that server knows its ID. */
static bool is_pinned_to_server(const struct retry *retry)
{
	return retry->config.is_detached && retry->lost_attempts > 0;
}

/* After a failed attempt, give up or schedule the next one. `silence` is a timeout, or NULL. */
static void retry_or_give_up(struct retry *retry, bool is_final, const char *silence)
{
	uint64_t now_ms = loop_now_ms(retry->config.loop), delay_ms;
	bool is_last_attempt = is_final || retry->is_stopping || !may_retry(retry);
	bool has_untried_server, is_out_of_time;

	loop_timer_set(retry->failover_timer, UINT64_MAX);
	/* If this server may have accepted the job, retry here: no other can tell the job's ID. */
	if (is_pinned_to_server(retry))
		retry->next_target = retry->current.target;
	/* Fail over at once, and back off only before a server is tried again. */
	has_untried_server = retry->attempts < retry->config.count && !is_pinned_to_server(retry);
	delay_ms = has_untried_server ? 0 : retry->delay_ms;
	is_out_of_time = retry->config.due_ms > 0 && now_ms + delay_ms >= retry->config.due_ms;
	if (is_last_attempt || is_out_of_time) {
		give_up(retry);
		return;
	}
	if (silence != NULL && retry->events.on_silence != NULL)
		retry->events.on_silence(retry->events.arg, silence);
	if (delay_ms > 0) {
		delay_ms = backoff_jitter_ms(delay_ms, splitmix_next(&retry->seed));
		retry->delay_ms = backoff_ms(retry->delay_ms, BACKOFF_MS_MAX, 1); /* double it */
	}
	TRACE("retry of=rpc-call pause-ms=%" PRIu64, delay_ms);
	loop_timer_set(retry->retry_timer, now_ms + delay_ms);
}

static void on_end(void *arg, const struct call_result *result)
{
	struct retry *retry = arg;
	bool is_final = record_outcome(retry, result);

	if (retry->current.target == 0)
		retry->first_server_result = retry->result;
	if (result->outcome == CALL_COMPLETED)
		finish(retry);
	else
		retry_or_give_up(retry, is_final, result->error == -ETIMEDOUT ? result->why : NULL);
}

/* --- Asking whether the method is idempotent. */

static void request_call(struct retry *retry);

/* Continue as if the first server were the only one. */
static void confine(struct retry *retry)
{
	retry->is_confined = true;
	retry->attempts = (retry->attempts + retry->config.count - 1) / retry->config.count;
	retry->config.count = 1;
	retry->next_target = 0;
	retry->result = retry->first_server_result;
	retry_or_give_up(retry, /* is_final */ retry->result.code == EXIT_DENIED, NULL);
}

static void on_list_output(void *arg, int stream, struct span piece)
{
	struct retry *retry = arg;

	(void)stream;
	buf_add(&retry->methods, piece);
}

/* Each line of the list begins with a method's name, and then "idem" or "once". */
static bool is_listed_as_idempotent(struct span list, struct span method)
{
	struct span line, name;

	while (span_cut(&list, '\n', &line))
		if (span_cut(&line, '\t', &name) && span_equal(name, method))
			return span_starts(line, SPAN_LITERAL("idem\t"));
	return false;
}

static void on_list_end(void *arg, const struct call_result *result)
{
	struct retry *retry = arg;

	retry->current.is_asking = false;
	if (result->outcome == CALL_LOST) {
		on_end(retry,
		       &(struct call_result){ .outcome = CALL_NOT_SENT, .why = result->why });
	} else if (result->outcome != CALL_COMPLETED) {
		on_end(retry, result);
	} else if (is_listed_as_idempotent(buf_span(&retry->methods), retry->config.method)) {
		retry->current.is_idempotent = true;
		request_call(retry);
		on_room(retry);
	} else {
		confine(retry);
	}
}

/* Replace the unsent request of a ready client with one for the list of methods. */
static void ask_for_methods(struct retry *retry)
{
	const struct call_events events = { .on_output = on_list_output,
					    .on_end = on_list_end,
					    .arg = retry };

	buf_reset(&retry->methods);
	retry->current.is_asking = true;
	call_client_redirect(retry->current.client, &events);
	call_client_send(retry->current.client,
			 &(struct call_start){ .method = SPAN_LITERAL("rpc.list") }, NULL);
	call_client_end_input(retry->current.client);
}

/* Return whether the key may have run on the first server, and nothing prevents a second run. */
static bool may_run_twice(const struct retry *retry)
{
	return retry->current.target != 0 && retry->lost_attempts == 0 &&
	       !retry->current.is_idempotent && retry->events.needs_first_server != NULL &&
	       retry->events.needs_first_server(retry->events.arg);
}

/* --- Starting an attempt. */

static bool is_overdue(const struct retry *retry)
{
	return retry->config.due_ms > 0 && retry->config.due_ms <= loop_now_ms(retry->config.loop);
}

static struct call_start make_call_start(const struct retry *retry)
{
	const struct retry_config *c = &retry->config;
	bool has_deadline = c->due_ms > 0 && !c->is_detached; /* a job outlives the deadline */

	return (struct call_start){ .method = c->method,
				    .key = c->key,
				    .input_hash = c->input_hash,
				    .timeout_ms =
					    has_deadline ? c->due_ms - loop_now_ms(c->loop) : 0,
				    .is_repeated = retry->lost_attempts > 0,
				    .is_lookup = c->is_lookup,
				    .is_detached = c->is_detached,
				    .is_key_generated = c->is_key_generated,
				    .count = c->argument_count };
}

/* Return whether this server would recognize the call that was last sent. */
static bool knows_key(const struct retry *retry, const struct call_client *client)
{
	return span_equal(call_client_scope(client), span_of(retry->scope, sizeof(retry->scope))) &&
	       (!is_pinned_to_server(retry) ||
		span_equal(call_client_server_id(client),
			   span_of(retry->server_id, sizeof(retry->server_id))));
}

/*
 * Send the call to a server that has greeted the client. A key prevents a second run only within
 * its scope, so a call with a key that may have started is not sent anywhere else.
 */
static void send_call(struct retry *retry)
{
	struct call_start start = make_call_start(retry);
	const struct call_client *client = retry->current.client;
	struct span scope = call_client_scope(client);

	if (is_overdue(retry))
		return; /* on_deadline follows in this loop iteration */
	/* An earlier attempt was lost, and this server would not recognize its key. */
	if (start.is_repeated && start.key.len > 0 && !knows_key(retry, client)) {
		/* on_failover ends this attempt, and moves on to the next server. */
		retry->current.is_out_of_scope = true;
		loop_timer_set(retry->failover_timer, loop_now_ms(retry->config.loop));
		return;
	}
	if (retry->events.approve != NULL && !retry->events.approve(retry->events.arg, client)) {
		retry_cancel(retry);
		return;
	}
	if (may_run_twice(retry)) {
		ask_for_methods(retry);
		return;
	}
	memcpy(retry->scope, scope.data, sizeof(retry->scope));
	memcpy(retry->server_id, call_client_server_id(client).data, sizeof(retry->server_id));
	loop_timer_set(retry->failover_timer, UINT64_MAX);
	call_client_send(retry->current.client, &start, retry->config.arguments);
	send_input(retry);
}

static void on_ready(void *arg)
{
	send_call(arg);
	on_room(arg);
}

static void on_failover(void *arg)
{
	struct retry *retry = arg;
	const char *text = "the server does not respond";
	struct err why;

	if (retry->current.is_out_of_scope)
		text = is_pinned_to_server(retry) ? "this is not the server that received the job"
						  : "this server would not recognize the key";
	(void)err_set(&why, 0, "%s: %s", call_client_address(retry->current.client), text);
	drop(retry);
	on_end(retry, &(struct call_result){ .outcome = CALL_NOT_SENT, .why = why.text });
}

/*
 * Limit the wait for this server's greeting to its share of the remaining time, so that the untried
 * servers get theirs.
 */
static void set_failover(const struct retry *retry)
{
	uint64_t now_ms = loop_now_ms(retry->config.loop), wait_ms = FAILOVER_MS_MAX;

	if (retry->attempts >= retry->config.count || is_pinned_to_server(retry))
		return; /* there is no other server to try */
	if (retry->config.due_ms > 0) {
		uint64_t left_ms = retry->config.due_ms - now_ms;
		uint64_t untried_servers = retry->config.count - retry->attempts;

		wait_ms = left_ms / (untried_servers + 1);
		/* Raise a tiny share to the minimum, but leave half of the time for the others. */
		if (wait_ms < FAILOVER_MS_MIN)
			wait_ms = left_ms / 2 < FAILOVER_MS_MIN ? left_ms / 2 : FAILOVER_MS_MIN;
	}
	loop_timer_set(retry->failover_timer,
		       now_ms + (wait_ms < FAILOVER_MS_MAX ? wait_ms : FAILOVER_MS_MAX));
}

/* Send the call of the current attempt, now or as soon as its server has greeted the client. */
static void request_call(struct retry *retry)
{
	const struct call_events events = { .on_ready = on_ready,
					    .on_output = on_output,
					    .on_room = on_room,
					    .on_end = on_end,
					    .arg = retry };

	call_client_request(retry->current.client, &events);
	if (call_client_is_ready(retry->current.client))
		send_call(retry);
}

/* Start an attempt on the next target. No callback runs before this returns. */
static void start_attempt(struct retry *retry)
{
	const struct retry_config *c = &retry->config;

	retry->current = (struct attempt){ .client = c->targets[retry->next_target],
					   .target = retry->next_target };
	resumed_output_rewind(&retry->output);
	retry->next_target = (retry->current.target + 1) % c->count;
	retry->attempts++;
	set_failover(retry);
	request_call(retry);
}

static void on_retry_timer(void *arg)
{
	struct retry *retry = arg;

	if (retry->is_stopping)
		give_up(retry);
	else if (!is_overdue(retry)) /* otherwise on_deadline follows */
		start_attempt(retry);
}

/* --- Deadline and cancellation. */

/*
 * Stop trying. End now if no server has the call; otherwise wait for the command's termination,
 * but only as long as the server responds.
 */
static void stop(struct retry *retry)
{
	uint64_t now_ms = loop_now_ms(retry->config.loop);

	retry->is_stopping = true;
	loop_timer_set(retry->deadline_timer, now_ms + TERMINATE_MS);
	if (is_call_sent(retry)) {
		call_client_probe(retry->current.client, PROBE_MS);
		return;
	}
	drop(retry);
	loop_timer_set(retry->retry_timer, now_ms);
}

/*
 * Act on the deadline of the call, which begins to stop it. The timer expires a second time if the
 * server has not reported the end of the stopped call within TERMINATE_MS.
 */
static void on_deadline(void *arg)
{
	struct retry *retry = arg;
	bool is_sent = is_call_sent(retry);
	struct err why;

	if (retry->config.is_query) { /* it has no command whose end must be awaited */
		fail(retry, EXIT_DEADLINE, "the server does not respond");
		finish(retry);
	} else if (retry->is_stopping && is_sent) { /* the second expiry */
		fail(retry, EXIT_UNKNOWN,
		     retry->config.is_detached
			     ? "the server has not said whether it accepted the job"
			     : "the server has not confirmed that the command terminated");
		finish(retry);
	} else { /* begin to stop the call */
		if (retry->attempts == 0 && !retry->is_stopping) {
			/*
			 * The call was waiting for the end of its input, to hash it. Nothing was
			 * sent, but an earlier call with this key may have run.
			 */
			fail(retry, EXIT_UNKNOWN,
			     "the deadline passed before the end of the input");
		} else if (call_client_has_request(retry->current.client) && !is_sent) {
			/* The attempt is still connecting. */
			(void)err_set(&why, 0, "cannot reach %s before the deadline",
				      call_client_address(retry->current.client));
			fail(retry, EXIT_UNAVAILABLE, why.text);
		}
		/* Cancel the submission. The server ignores that if it has all of the input. */
		if (retry->config.is_detached && is_sent)
			call_client_cancel(retry->current.client);
		stop(retry);
	}
}

struct retry *retry_start(const struct retry_config *config, const struct retry_events *events)
{
	struct retry *retry = mem_zalloc(1, sizeof(*retry));
	struct call_start start;
	struct err err;
	int r;

	retry->config = *config;
	retry->events = *events;
	retry->delay_ms = BACKOFF_MS;
	random_fill(&retry->seed, sizeof(retry->seed));
	buf_init(&retry->input, config->hashes_input ? INPUT_HASHED_MAX : 2 * INPUT_RETAINED);
	buf_init(&retry->methods, LIMIT_RECORD_BYTES);
	retry->retry_timer = loop_timer_new(config->loop, on_retry_timer, retry);
	retry->deadline_timer = loop_timer_new(config->loop, on_deadline, retry);
	retry->current.client = config->targets[0]; /* so that the call can be stopped unsent */
	retry->failover_timer = loop_timer_new(config->loop, on_failover, retry);
	start = make_call_start(retry);
	r = call_start_validate(&start, config->arguments, &err);
	if (r < 0)
		fail_with_error(retry, EXIT_MALFORMED, &err);
	else if (is_overdue(retry))
		fail(retry, EXIT_DEADLINE, "the deadline passed before the call was sent");
	if (r < 0 || is_overdue(retry)) {
		stop(retry); /* on_end follows from the loop */
		return retry;
	}
	if (config->due_ms > 0)
		loop_timer_set(retry->deadline_timer, config->due_ms);
	/* A call with a hash of its input starts only in retry_end_input. */
	if (!config->hashes_input)
		start_attempt(retry); /* directly, because a timer could add a millisecond */
	return retry;
}

bool retry_may_have_started(const struct retry *retry)
{
	return retry->lost_attempts > 0 || is_call_sent(retry);
}

void retry_cancel(struct retry *retry)
{
	if (retry->result.code == EXIT_YES)
		fail(retry, EXIT_UNAVAILABLE, ""); /* the caller knows why nothing was sent */
	if (is_call_sent(retry))
		call_client_cancel(retry->current.client);
	if (!retry->is_stopping)
		stop(retry);
}
