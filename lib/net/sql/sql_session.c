/*
 * Implements the part of a database session that the PostgreSQL and MariaDB drivers share: tracks
 * the request in progress, and delivers its rows and its result to the caller.
 *
 * The result callback, on_answer, always runs from the event loop, and never inside the function
 * that starts the request (`run`), so callers need not handle reentrancy.
 */
#include "net/sql/sql_session.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/span.h"

#include "base/banned.h"

static void on_late(void *arg)
{
	sql_session_answer(arg);
}

void sql_session_init(struct sql_session *s, struct loop *loop)
{
	s->loop = loop;
	s->late = loop_timer_new(loop, on_late, s);
}

static void unwatch(struct sql_session *s)
{
	loop_poll_free(s->poll);
	s->poll = NULL;
}

void sql_session_disconnect(struct sql_session *s)
{
	if (s == NULL)
		return;
	unwatch(s); /* before its descriptor is closed */
	loop_timer_free(s->late);
	mem_free((void *)(uintptr_t)s->call.text);
	mem_free(s->message);
	mem_free(s->detail);
	mem_free(s->hint);
	if (s->dial != NULL)
		sql_dial_cancel(s->dial);
	else
		s->discard(s);
}

bool sql_session_is_open(const struct sql_session *s)
{
	return !s->is_finished;
}

bool sql_explain_timeout(const struct sql_session *s, struct err *err)
{
	struct address address = { .size = 0 };
	char text[ADDRESS_TEXT_BYTES];

	if (s != NULL && s->dial != NULL)
		address = sql_dial_address(s->dial);
	if (address.size > 0)
		err_set(err, 0, "timed out while connecting to %s", address_text(&address, text));
	else
		err_set(err, 0, "timed out");
	return address.size > 0;
}

void sql_session_wait(struct sql_session *s, int fd, unsigned events, loop_poll_fn *on_event)
{
	if (s->poll == NULL) {
		/* Keep the connection from leaking to child processes. */
		(void)fcntl(fd, F_SETFD, FD_CLOEXEC);
		s->poll = loop_poll_new(s->loop, fd, on_event, s);
	}
	if (s->poll != NULL)
		loop_poll_set(s->poll, events);
}

void sql_session_dial(struct sql_session *s, const struct sql_dial_ops *ops)
{
	s->discard = ops->discard;
	s->dial = sql_dial_start(s->loop, ops, s);
	if (s->dial != NULL)
		return;
	s->is_outage = true;
	sql_session_end(s, "cannot connect: too many threads or open files");
}

bool sql_session_begin(struct sql_session *s, const struct sql_call *call)
{
	assert(call->on_answer != NULL);
	assert(s->call.on_answer == NULL);
	s->call = *call;
	if (call->text != NULL)
		s->call.text = mem_copy(call->text, strlen(call->text));
	s->is_starting = true;
	s->outcome = SQL_DONE;
	s->state[0] = '\0';
	s->number = 0;
	s->place = (struct sql_place){ 0, 0 };
	s->line = 0;
	s->has_left_transaction = false;
	if (!s->is_finished) {
		s->why.text[0] = s->why.hint[0] = '\0';
		s->is_outage = false;
		return true;
	}
	s->outcome = SQL_UNREACHABLE; /* s->why still explains why the session ended */
	sql_session_answer(s);
	return false;
}

void sql_session_fail(struct sql_session *s, const char *state, unsigned number, const char *text)
{
	struct span line = span_str(text);

	if (s->outcome != SQL_DONE)
		return;
	s->outcome = SQL_REFUSED;
	s->number = number;
	(void)snprintf(s->state, sizeof(s->state), "%s", state != NULL ? state : "");
	line.len = span_find(line, '\n');
	(void)err_set(&s->why, -EIO, "%.*s", (int)line.len, line.data);
}

void sql_session_fail_with(struct sql_session *s, unsigned number,
			   const struct sql_diagnostic *error)
{
	struct err both;

	if (s->outcome != SQL_DONE)
		return;
	s->message = mem_copy(error->message, strlen(error->message));
	s->detail = mem_copy(error->detail, strlen(error->detail));
	s->hint = mem_copy(error->hint, strlen(error->hint));
	s->line = error->line;
	(void)err_set(&both, -EIO, error->hint[0] != '\0' ? "%s (%s)" : "%s", error->message,
		      error->hint);
	sql_session_fail(s, error->state, number, both.text);
}

void sql_session_pass_row(struct sql_session *s, const struct sql_column *columns, size_t count)
{
	if (s->outcome == SQL_DONE && s->call.observer.on_row != NULL)
		s->call.observer.on_row(s->call.observer.arg, s->place, columns, count);
}

void sql_session_pass_warning(struct sql_session *s, const struct sql_diagnostic *warning)
{
	if (s->outcome == SQL_DONE && s->call.observer.on_warning != NULL)
		s->call.observer.on_warning(s->call.observer.arg, s->place, warning);
}

void sql_session_end_command(struct sql_session *s, const uint64_t *rows)
{
	if (s->outcome == SQL_DONE && s->call.observer.on_done != NULL &&
	    !s->call.observer.on_done(s->call.observer.arg, s->place.command, rows))
		sql_session_fail(s, "", 0, "unexpected number of rows");
	if (s->outcome == SQL_DONE)
		s->place = (struct sql_place){ .command = s->place.command + 1 };
}

void sql_session_answer(struct sql_session *s)
{
	char *message = s->message, *detail = s->detail, *hint = s->hint;
	struct sql_call call = s->call;
	struct err why = s->why;
	char state[SQL_STATE_BYTES];
	struct sql_answer answer = { .outcome = s->outcome,
				     .number = s->number,
				     .state = state,
				     .text = why.text,
				     .error = { .message = message != NULL ? message : why.text,
						.state = state,
						.detail = detail != NULL ? detail : "",
						.hint = hint != NULL ? hint : "",
						.line = s->line },
				     .place = s->place,
				     .is_outage = s->is_outage,
				     .has_left_transaction = s->has_left_transaction };

	/* on_answer must not run inside the driver's `run`, so come back from a timer. */
	if (s->is_starting) {
		loop_timer_set(s->late, loop_now_ms(s->loop));
		return;
	}
	/* The callback may start another call or free s, so the answer must use only copies. */
	memcpy(state, s->state, sizeof(state));
	s->call = (struct sql_call){ .text = NULL };
	mem_free((void *)(uintptr_t)call.text);
	s->message = s->detail = s->hint = NULL;
	call.on_answer(call.arg, &answer);
	mem_free(message);
	mem_free(detail);
	mem_free(hint);
}

void sql_session_end(struct sql_session *s, const char *why)
{
	bool was_connected = s->is_connected;

	unwatch(s);
	s->is_finished = true;
	s->is_connected = false;
	if (s->outcome == SQL_DONE)
		sql_session_fail(s, s->state, s->number, why);
	s->outcome = was_connected ? SQL_LOST : SQL_UNREACHABLE;
	if (s->call.on_answer != NULL)
		sql_session_answer(s);
}
