/*
 * Serves the calls that arrive on one connection in rpc's own protocol, and relays input and output
 * between the client and its commands.
 *
 * Flow control is credit-based: on each output stream of a call, the server sends only about one
 * window of data that the client has not acknowledged. A client that reads one call's output slowly
 * therefore blocks only that call's command.
 */
#include "bin/rpc/server/connection.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/mem.h"
#include "collections/list.h"
#include "os/clock.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/link/call_link.h"
#include "bin/rpc/server/job_calls.h"

#include "base/banned.h"

enum {
	CALLS_MAX = 4096, /* concurrent calls per connection */
	HELD_BYTES_MAX = 128 << 20, /* of all incomplete frames and unread answers of the server */
	CREDIT_BYTES = CALL_WINDOW_BYTES / 4 /* credit is granted in batches of this size */
};

struct server_call {
	struct server_call *next, **prev_next;
	struct rpc_connection *connection;
	struct command *command;
	uint32_t number;
	int64_t credit[3]; /* output bytes that may still be sent, by stream */
	uint32_t uncredited_input; /* input bytes consumed but not yet credited */
	uint32_t unconsumed_input; /* input bytes received but not yet consumed */
};

struct rpc_connection {
	struct rpc_connection *next, **prev_next;
	struct rpc_server *server;
	struct call_link *link;
	struct err mismatch; /* see call_link_config */
	struct caller caller;
	struct server_call *calls;
	size_t call_count;
	struct job_calls job_calls;
	size_t held_bytes; /* this connection's share of server->held_bytes */
	uint32_t last_call_number; /* the highest so far; numbers must increase */
	bool has_output; /* a command has sent output, which the client may still be reading */
};

static void free_call(struct server_call *call)
{
	LIST_UNLINK(call);
	call->connection->call_count--;
	mem_free(call);
}

static struct server_call *find_call(const struct rpc_connection *c, uint32_t number)
{
	struct server_call *call = c->calls;

	while (call != NULL && call->number != number)
		call = call->next;
	return call;
}

/* --- Events from commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct server_call *call = arg;
	struct call_link *link = call->connection->link;

	call->connection->has_output = true;
	call->credit[stream] -= (int64_t)piece.len;
	call_write(call_link_out(link), stream == STDOUT_FILENO ? CALL_OUTPUT : CALL_ERRORS,
		   call->number, piece);
	return call->credit[stream] > 0 && !call_link_is_full(link);
}

static void on_input_consumed(void *arg, size_t bytes)
{
	struct server_call *call = arg;

	call->unconsumed_input -= (uint32_t)bytes;
	call->uncredited_input += (uint32_t)bytes;
	if (call->uncredited_input < CREDIT_BYTES)
		return;
	call_write_credit(call_link_out(call->connection->link), call->number, STDIN_FILENO,
			  call->uncredited_input);
	call->uncredited_input = 0;
}

static void on_command_end(void *arg, const struct call_end *end)
{
	struct server_call *call = arg;

	call_write_end(call_link_out(call->connection->link), call->number, end);
	free_call(call);
}

static void on_refused(void *arg, const struct call_refused *why)
{
	struct server_call *call = arg;

	call_write_refused(call_link_out(call->connection->link), call->number, why);
	free_call(call);
}

static void resume(struct server_call *call)
{
	for (int i = STDOUT_FILENO; i <= STDERR_FILENO; i++)
		if (call->credit[i] > 0)
			command_resume(call->command, i);
}

static void on_room(void *arg)
{
	struct rpc_connection *c = arg;

	for (struct server_call *call = c->calls; call != NULL; call = call->next)
		resume(call);
	job_calls_resume(&c->job_calls);
}

/* --- Frames from the client. */

static void refuse(struct rpc_connection *c, uint32_t number, const struct call_refused *why)
{
	call_write_refused(call_link_out(c->link), number, why);
}

/* Answer a built-in method, rpc.NAME, which runs no command. */
static void call_builtin(struct rpc_connection *c, uint32_t number, struct span method)
{
	struct buf text = BUF_INIT(LIMIT_RECORD_BYTES), *out = call_link_out(c->link);
	struct call_record record = {
		.caller = &c->caller, .method = method, .is_known = true, .began_us = clock_now_us()
	};
	const struct call_end success = { .code = 0 };
	struct call_refused why;
	struct span rest;

	if (!c->server->call_builtin(c->server, &c->caller, span_from(method, strlen("rpc.")),
				     &text, &why)) {
		record.is_known = why.why != CALL_NO_METHOD;
		call_log_refusal(c->server->call_log, &record, &why);
		refuse(c, number, &why);
		return;
	}
	call_log_end(c->server->call_log, &record, &success);
	assert(buf_error(&text) == 0); /* the limit exceeds the largest method list */
	/* Send the output in as many frames as it needs. */
	for (rest = buf_span(&text); rest.len > 0; rest = span_from(rest, CALL_DATA_BYTES_MAX)) {
		struct span piece = rest;

		if (piece.len > CALL_DATA_BYTES_MAX)
			piece.len = CALL_DATA_BYTES_MAX;
		call_write(out, CALL_OUTPUT, number, piece);
	}
	call_write_end(out, number, &success);
	buf_release(&text);
}

/* Refuse a call because the connection already carries CALLS_MAX. */
static void refuse_excess(struct rpc_connection *c, uint32_t number, struct span method)
{
	const struct call_record record = {
		.caller = &c->caller,
		.method = method,
		.is_known = methods_find(&c->server->methods, method) != NULL,
		.began_us = clock_now_us(),
	};
	const struct call_refused why = { .why = CALL_BUSY };

	call_log_refusal(c->server->call_log, &record, &why);
	refuse(c, number, &why);
}

/*
 * Handle a START frame: answer a built-in method at once, or queue the call with the executor.
 * Return -EBADMSG if the frame is invalid, and otherwise 0, even if the call is refused.
 */
static int start_call(struct rpc_connection *c, const struct call_frame *frame)
{
	struct call_start start;
	struct call_refused why;
	struct command_callbacks calls = { .on_output = on_output,
					   .on_input_consumed = on_input_consumed,
					   .on_end = on_command_end,
					   .on_refused = on_refused };
	struct server_call *call;
	int r = call_read_start(frame->payload, &start);

	if (r < 0 || frame->call <= c->last_call_number)
		return -EBADMSG;
	c->last_call_number = frame->call;
	if (span_starts(start.method, SPAN_LITERAL("rpc."))) {
		if (start.is_lookup) /* of a stored result, which a built-in method never has */
			refuse(c, frame->call, &(struct call_refused){ .why = CALL_KEY_UNUSED });
		else
			call_builtin(c, frame->call, start.method);
		return 0;
	}
	if (c->call_count == CALLS_MAX) {
		refuse_excess(c, frame->call, start.method);
		return 0;
	}
	call = mem_zalloc(1, sizeof(*call));
	*call = (struct server_call){ .connection = c,
				      .number = frame->call,
				      .credit = { [STDOUT_FILENO] = CALL_WINDOW_BYTES,
						  [STDERR_FILENO] = CALL_WINDOW_BYTES } };
	calls.arg = call;
	if (!executor_add(c->server->executor, methods_find(&c->server->methods, start.method),
			  &start, &c->caller, &calls, &call->command, &why)) {
		refuse(c, frame->call, &why);
		mem_free(call);
		return 0;
	}
	LIST_PUSH(&c->calls, call);
	c->call_count++;
	return 0;
}

static int start_job_call(struct rpc_connection *c, const struct call_frame *frame)
{
	if (frame->call <= c->last_call_number)
		return -EBADMSG;
	c->last_call_number = frame->call;
	return job_calls_start(&c->job_calls, frame);
}

/*
 * Flow control limits a command's later output, but nothing limits the number of requests. So what
 * is still unsent after a request counts against the caller's memory.
 */
static int answer_request(struct rpc_connection *c, const struct call_frame *frame)
{
	int r;

	if (frame->type == CALL_INPUT) /* each piece of a job's input is answered with credit */
		r = job_calls_receive(&c->job_calls, frame);
	else if (frame->type == CALL_START)
		r = start_call(c, frame);
	else
		r = start_job_call(c, frame);
	call_link_hold_queue(c->link);
	return r;
}

static int add_credit(struct server_call *call, struct span payload)
{
	unsigned stream;
	uint32_t bytes;
	int r = call_read_credit(payload, &stream, &bytes);

	if (r < 0 || stream == STDIN_FILENO || bytes > 2 * CALL_WINDOW_BYTES)
		return -EBADMSG;
	call->credit[stream] += bytes;
	if (call->credit[stream] > 2 * CALL_WINDOW_BYTES)
		return -EBADMSG;
	if (!call_link_is_full(call->connection->link))
		resume(call);
	return 0;
}

/*
 * Dispatch a frame from the client. Return 0, or -EBADMSG if it violates the protocol. Frames for a
 * call that has ended are ignored: the client sent them before it saw the end.
 */
static int on_frame(void *arg, const struct call_frame *frame)
{
	struct rpc_connection *c = arg;
	struct server_call *call;

	if (frame->type == CALL_START || frame->type == CALL_SUBMIT ||
	    frame->type == CALL_JOB_REQUEST)
		return answer_request(c, frame);
	if (frame->call > c->last_call_number)
		return -EBADMSG; /* that call was never started */
	call = find_call(c, frame->call);
	if (call == NULL) { /* the call concerns a job, or has ended */
		if (frame->type == CALL_INPUT) /* a job's input is answered at once, with credit */
			return answer_request(c, frame);
		return job_calls_receive(&c->job_calls, frame);
	}
	if (frame->type == CALL_CREDIT)
		return add_credit(call, frame->payload);
	if (frame->type == CALL_CANCEL) {
		command_stop(call->command);
		return 0;
	}
	if (frame->type == CALL_INPUT_END) {
		command_end_input(call->command);
		return 0;
	}
	if (frame->type != CALL_INPUT)
		return -EBADMSG;
	if (call->unconsumed_input > CALL_WINDOW_BYTES)
		return -EBADMSG; /* the client has exceeded its credit */
	call->unconsumed_input += (uint32_t)frame->payload.len;
	command_write(call->command, frame->payload);
	return 0;
}

static void audit_closing(const struct rpc_connection *c, const char *why)
{
	audit_refusal(c->server->audit, &(struct audit_event){ .what = "connection closed",
							       .address = &c->caller.address,
							       .identity = span_str(c->caller.name),
							       .detail = why });
}

/*
 * Record that the connection now holds `bytes` of memory. Return 0, or -ENOBUFS to close it.
 *
 * All connections share a budget of HELD_BYTES_MAX. So that no caller can take all of it, a
 * caller's connections may together hold only as much as is still free. Administrators are exempt.
 */
static int on_held(void *arg, size_t bytes)
{
	struct rpc_connection *c = arg;
	struct rpc_server *s = c->server;
	bool has_grown = bytes > c->held_bytes;
	size_t caller_bytes = 0;

	s->held_bytes = s->held_bytes - c->held_bytes + bytes;
	c->held_bytes = bytes;
	if (!has_grown || c->caller.is_admin)
		return 0;
	if (s->held_bytes <= HELD_BYTES_MAX / 2)
		return 0; /* with half still free, no caller can hold more than is free */
	for (const struct rpc_connection *other = s->connections; other != NULL;
	     other = other->next)
		if (caller_is_same(&other->caller, &c->caller))
			caller_bytes += other->held_bytes;
	if (caller_bytes + s->held_bytes <= HELD_BYTES_MAX)
		return 0;
	audit_closing(c, "the caller's unread answers and incomplete requests use too much memory");
	return -ENOBUFS;
}

static void on_end(void *arg, int error)
{
	struct rpc_connection *c = arg;

	if (error == -EPROTONOSUPPORT)
		audit_closing(c, c->mismatch.text);
	if (error == -EKEYREVOKED)
		audit_tls_failure(c->server->audit, &c->caller.address, c->caller.name,
				  call_link_tls_error(c->link),
				  call_link_has_refused_certificate(c->link));
	rpc_connection_free(c);
}

/* --- Public interface. */

void rpc_connection_open(struct rpc_server *s, struct stream *stream, const struct caller *caller)
{
	struct rpc_connection *c = mem_zalloc(1, sizeof(*c));
	struct call_hello hello = { .retention_ms = job_table_retention_ms(s->jobs) };
	const struct key_scope scope =
		key_scope_of_caller(&s->id, job_table_state_id(s->jobs), caller->name);

	*c = (struct rpc_connection){ .server = s, .caller = *caller };
	c->link = call_link_new(&(struct call_link_config){ .loop = s->loop,
							    .stream = stream,
							    .takes_turns = true,
							    .on_frame = on_frame,
							    .on_held = on_held,
							    .on_room = on_room,
							    .on_end = on_end,
							    .mismatch = &c->mismatch,
							    .arg = c });
	c->job_calls = (struct job_calls){ .server = s, .caller = &c->caller, .link = c->link };
	LIST_PUSH(&s->connections, c);
	s->connection_count++;
	memcpy(hello.scope, scope.text, CALL_SCOPE_BYTES);
	memcpy(hello.server_id, s->id.text, CALL_SERVER_ID_BYTES);
	memcpy(hello.caller, caller->name, strnlen(caller->name, CALL_CALLER_BYTES_MAX));
	call_write_hello(call_link_out(c->link), &hello);
	call_link_send(c->link);
}

void rpc_connection_free(struct rpc_connection *c)
{
	while (c->calls != NULL) {
		command_detach(c->calls->command);
		free_call(c->calls);
	}
	job_calls_release(&c->job_calls);
	LIST_UNLINK(c);
	c->server->connection_count--;
	c->server->held_bytes -= c->held_bytes;
	call_link_free(c->link);
	mem_free(c);
}

size_t rpc_connection_count_of(const struct rpc_server *s, const struct caller *caller)
{
	size_t count = 0;

	for (const struct rpc_connection *c = s->connections; c != NULL; c = c->next)
		if (caller_is_same(&c->caller, caller))
			count++;
	return count;
}

void rpc_connection_finish_all(struct rpc_server *s)
{
	for (struct rpc_connection *c = s->connections; c != NULL; c = c->next)
		if (!c->has_output)
			call_link_finish(c->link);
}

bool rpc_connection_has_reader(const struct rpc_server *s)
{
	for (const struct rpc_connection *c = s->connections; c != NULL; c = c->next)
		if (c->has_output)
			return true;
	return false;
}

void rpc_connection_check_all(struct rpc_server *s)
{
	for (struct rpc_connection *c = s->connections; c != NULL; c = c->next)
		if (c->calls != NULL || c->job_calls.count > 0)
			call_link_check_peer(c->link);
}

void rpc_connection_close_revoked(struct rpc_server *s)
{
	for (struct rpc_connection *c = s->connections; c != NULL; c = c->next) {
		job_calls_end_revoked(&c->job_calls);
		call_link_check_peer(c->link);
	}
}
