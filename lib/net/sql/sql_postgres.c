/*
 * The driver for PostgreSQL, using libpq in non-blocking mode. All statements of a call are sent as
 * one message, and the server stops at the first that fails.
 *
 * Rows are fetched in single-row mode, so a large result needs little memory.
 */
#include <errno.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/sql/pq_library.h"
#include "net/sql/sql_session.h"

#include "base/banned.h"

enum {
	COLUMNS_MAX = 16 /* columns passed to on_row */
};

struct postgres {
	struct sql_session s; /* must be first: the two are cast to each other */
	PGconn *db;
};

/* --- Results. */

static void pass_row(struct postgres *p, const PGresult *row)
{
	const char *values[COLUMNS_MAX];
	int count = pq->PQnfields(row);

	if (p->s.call.on_row == NULL)
		return;
	if (count > COLUMNS_MAX)
		count = COLUMNS_MAX;
	for (int i = 0; i < count; i++)
		values[i] = pq->PQgetisnull(row, 0, i) ? NULL : pq->PQgetvalue(row, 0, i);
	p->s.call.on_row(p->s.call.arg, values, (size_t)count);
}

static void note_error(struct postgres *p, const PGresult *result)
{
	const char *state = pq->PQresultErrorField(result, PG_DIAG_SQLSTATE);
	const char *text = pq->PQresultErrorField(result, PG_DIAG_MESSAGE_PRIMARY);
	const char *hint = pq->PQresultErrorField(result, PG_DIAG_MESSAGE_HINT);
	const char *severity = pq->PQresultErrorField(result, PG_DIAG_SEVERITY_NONLOCALIZED);
	struct err both;

	if (text == NULL)
		text = pq->PQerrorMessage(p->db);
	(void)err_set(&both, -EIO, hint != NULL ? "%s (%s)" : "%s", text, hint);
	sql_session_fail(&p->s, state, 0, both.text);
	/* After FATAL or PANIC, the server closes the session. */
	if (severity != NULL && strcmp(severity, "ERROR") != 0)
		p->s.outcome = SQL_LOST;
}

static bool is_commit_or_prepare(PGresult *result)
{
	const char *tag = pq->PQcmdStatus(result);

	return strcmp(tag, "COMMIT") == 0 || strcmp(tag, "PREPARE TRANSACTION") == 0;
}

/* Process and free one result. Return false if the session cannot continue. */
static bool use_result(struct postgres *p, PGresult *result)
{
	bool can_go_on = true;

	/* The cast silences -Wswitch-enum, because the set of statuses grows with libpq. */
	switch ((int)pq->PQresultStatus(result)) {
	case PGRES_SINGLE_TUPLE:
		pass_row(p, result);
		break;
	case PGRES_COMMAND_OK:
	case PGRES_TUPLES_OK: /* after the last row */
	case PGRES_EMPTY_QUERY:
		p->s.done++;
		if (is_commit_or_prepare(result))
			p->s.has_left_transaction = true;
		break;
	case PGRES_COPY_IN:
	case PGRES_COPY_OUT:
	case PGRES_COPY_BOTH:
		sql_session_fail(&p->s, "", 0, "COPY from or to the client is not supported");
		can_go_on = false;
		break;
	default: /* an error, or the status of a mode that is never enabled */
		note_error(p, result);
		break;
	}
	pq->PQclear(result);
	return can_go_on;
}

/* --- The connection. */

static void end(struct postgres *p)
{
	sql_session_end(&p->s, pq->PQerrorMessage(p->db));
}

static void on_event(void *arg, unsigned events);

static void send_rest(struct postgres *p)
{
	int r = pq->PQflush(p->db);

	if (r < 0)
		end(p);
	else
		sql_session_wait(&p->s, pq->PQsocket(p->db),
				 LOOP_READABLE | (r > 0 ? LOOP_WRITABLE : 0U), on_event);
}

static void send_call(struct postgres *p)
{
	const char *text = p->s.call.text;

	if (!pq->PQsendQuery(p->db, text != NULL ? text : "DISCARD ALL")) {
		end(p);
		return;
	}
	(void)pq->PQsetSingleRowMode(p->db); /* cannot fail directly after PQsendQuery */
	send_rest(p);
}

/* Process results. This also detects that the server has closed an idle session. */
static void on_event(void *arg, unsigned events)
{
	struct postgres *p = arg;
	PGresult *result;

	if (!pq->PQconsumeInput(p->db) || pq->PQstatus(p->db) == CONNECTION_BAD) {
		end(p);
		return;
	}
	if (p->s.call.on_answer == NULL)
		return;
	if (events & LOOP_WRITABLE)
		send_rest(p);
	while (!p->s.is_finished && !pq->PQisBusy(p->db)) {
		result = pq->PQgetResult(p->db);
		if (result != NULL && use_result(p, result))
			continue;
		if (p->s.outcome == SQL_DONE && pq->PQtransactionStatus(p->db) == PQTRANS_IDLE)
			p->s.has_left_transaction = true;
		if (result != NULL || p->s.outcome == SQL_LOST ||
		    pq->PQstatus(p->db) == CONNECTION_BAD)
			end(p);
		else
			sql_session_answer(&p->s);
		return;
	}
}

static void on_connecting(void *arg, unsigned events)
{
	struct postgres *p = arg;
	PostgresPollingStatusType status;

	(void)events; /* only one event is polled at a time */
	sql_session_unwatch(&p->s);
	status = pq->PQconnectPoll(p->db);
	if (status == PGRES_POLLING_READING || status == PGRES_POLLING_WRITING) {
		sql_session_wait(&p->s, pq->PQsocket(p->db),
				 status == PGRES_POLLING_READING ? LOOP_READABLE : LOOP_WRITABLE,
				 on_connecting);
		return;
	}
	if (status != PGRES_POLLING_OK || pq->PQsetnonblocking(p->db, 1) != 0) {
		end(p);
		return;
	}
	p->s.is_connected = true;
	if (p->s.call.on_answer != NULL)
		send_call(p);
	else
		sql_session_wait(&p->s, pq->PQsocket(p->db), LOOP_READABLE, on_event);
}

static void ignore_notice(void *arg, const PGresult *notice)
{
	(void)arg;
	(void)notice; /* by default libpq prints notices to stderr */
}

/* The address comes last, so that its settings override the defaults. */
static struct sql_session *connect_session(struct loop *loop, const char *address)
{
	static const char *const names[] = { "client_encoding", "fallback_application_name",
					     "dbname", NULL };
	const char *const values[] = { "UTF8", "tpc-coord", address, NULL };
	struct postgres *p = mem_zalloc(1, sizeof(*p));

	sql_session_init(&p->s, loop);
	p->db = pq->PQconnectStartParams(names, values, 1);
	assert(p->db != NULL); /* fails only if out of memory */
	pq->PQsetNoticeReceiver(p->db, ignore_notice, NULL);
	if (pq->PQstatus(p->db) == CONNECTION_BAD)
		end(p);
	else
		sql_session_wait(&p->s, pq->PQsocket(p->db), LOOP_WRITABLE, on_connecting);
	return &p->s;
}

static void run(struct sql_session *s, const struct sql_call *call)
{
	if (sql_session_begin(s, call) && s->is_connected)
		send_call((struct postgres *)s);
	s->is_starting = false;
}

static void disconnect(struct sql_session *s)
{
	struct postgres *p = (struct postgres *)s;

	if (s == NULL)
		return;
	sql_session_release(s); /* before its descriptor is closed */
	pq->PQfinish(p->db);
	mem_free(p);
}

const struct sql_driver sql_postgres = {
	.check = pq_library_check_address,
	.connect = connect_session,
	.run = run,
	.is_open = sql_session_is_open,
	.disconnect = disconnect,
};
