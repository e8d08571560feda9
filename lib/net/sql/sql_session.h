/*
 * What the drivers of net/sql/sql.h have in common: the call under way, its answer, and the wait
 * for the connection's descriptor. Private to them; each embeds a session as its first member.
 */
#ifndef NET_SQL_SQL_SESSION_H
#define NET_SQL_SQL_SESSION_H

#include "net/sql/sql.h"

struct sql_session {
	struct loop *loop;
	struct loop_poll *poll; /* of the connection's descriptor */
	struct loop_timer *late; /* answers what is known at once */
	struct sql_call call; /* under way while on_answer is set; owns its text */
	enum sql_outcome outcome; /* of the call so far */
	char state[SQL_STATE_BYTES];
	unsigned number;
	size_t done; /* statements of the call; the driver counts them */
	bool has_left_transaction; /* in the call */
	struct err why; /* of the call, or of the end of the session */
	bool is_connected, is_finished;
	bool is_starting; /* inside of run: an answer waits for the loop; run ends this */
};

void sql_session_init(struct sql_session *s, struct loop *loop);
void sql_session_release(struct sql_session *s);
bool sql_session_is_open(const struct sql_session *s);

/*
 * Waits for a sum of loop_event. While it connects, a library may open one descriptor after the
 * other, with the same number: sql_session_unwatch comes before each step of that.
 */
void sql_session_wait(struct sql_session *s, int fd, unsigned events, loop_poll_fn *on_event);
void sql_session_unwatch(struct sql_session *s);

/* Keeps the call. False: there is no connection any more, and the answer follows. */
bool sql_session_begin(struct sql_session *s, const struct sql_call *call);

/* The first reason counts. Of a text of several lines it takes the first. */
void sql_session_fail(struct sql_session *s, const char *state, unsigned number, const char *text);

/* The call is over. The session may be gone when this returns, as with the next one. */
void sql_session_answer(struct sql_session *s);

/* The connection is over: so is what runs, and each later call. */
void sql_session_end(struct sql_session *s, const char *why);

#endif
