/*
 * The part of a database session that is the same for the PostgreSQL and MariaDB drivers of
 * net/sql/sql.h: the request in progress (a struct sql_call), its result, and the polling of the
 * socket. Private to those drivers. Each driver's own session struct starts with a struct
 * sql_session.
 */
#ifndef NET_SQL_SQL_SESSION_H
#define NET_SQL_SQL_SESSION_H

#include "net/sql/sql.h"
#include "net/sql/sql_dial.h"

struct sql_session {
	struct loop *loop;
	struct sql_dial *dial; /* while connecting, when its thread owns the library's handle */
	loop_fn *discard; /* closes the connection and frees the driver's struct */
	struct loop_poll *poll; /* for the connection's socket */
	struct loop_timer *late; /* defers a result that is known inside run */
	struct sql_call call; /* active while on_answer is set; owns its text */
	enum sql_outcome outcome; /* of the current call so far */
	char state[SQL_STATE_BYTES];
	unsigned number;
	struct sql_place place; /* advanced by the driver until the call fails */
	char *message, *detail, *hint; /* of the current call's error, or NULL */
	uint64_t line;
	bool is_outage; /* set by the driver; see struct sql_answer */
	bool has_left_transaction; /* during the current call */
	struct err why; /* why the call failed or the session ended */
	bool is_connected, is_finished;
	bool is_starting; /* inside run, where results are deferred; the driver clears it */
};

/* Initialize a zeroed session. */
void sql_session_init(struct sql_session *s, struct loop *loop);

/* These implement the members of struct sql_driver with the same names. */
void sql_session_disconnect(struct sql_session *s);
bool sql_session_is_open(const struct sql_session *s);

/* Start connecting, or end the session if that is impossible. ops->on_done must clear s->dial. */
void sql_session_dial(struct sql_session *s, const struct sql_dial_ops *ops);

/* Poll fd for a mask of loop_event. */
void sql_session_wait(struct sql_session *s, int fd, unsigned events, loop_poll_fn *on_event);

/*
 * Store the call and copy its text; no other call may be active. Return false if the session has
 * ended; SQL_UNREACHABLE is then reported later.
 */
bool sql_session_begin(struct sql_session *s, const struct sql_call *call);

/* Record an error, unless the call already has one. Only the first line of text is kept. */
void sql_session_fail(struct sql_session *s, const char *state, unsigned number, const char *text);

/* Like sql_session_fail, but with all parts of the error. */
void sql_session_fail_with(struct sql_session *s, unsigned number,
			   const struct sql_diagnostic *error);

/* Pass a row or a warning to the observer, unless the call has failed. */
void sql_session_pass_row(struct sql_session *s, const struct sql_column *columns, size_t count);
void sql_session_pass_warning(struct sql_session *s, const struct sql_diagnostic *warning);

/*
 * Report the row count of the current command, or NULL, and advance to the next command unless the
 * call has failed or the observer rejects the count.
 */
void sql_session_end_command(struct sql_session *s, const uint64_t *rows);

/*
 * Finish the call and run on_answer, which may free the session. While is_starting is set, this is
 * deferred to a timer.
 */
void sql_session_answer(struct sql_session *s);

/*
 * Mark the connection as ended, which fails the current call and all later ones. This may run
 * on_answer, which may free the session.
 */
void sql_session_end(struct sql_session *s, const char *why);

#endif
