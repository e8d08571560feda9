/*
 * MariaDB and MySQL by libmariadb, in its non-blocking mode: each function comes as a pair, x_start
 * and x_cont, which return what to wait for, or 0 when the result is there. All statements of a
 * call go out as one message; the server stops at the first that fails.
 */
#include <errno.h>
#include <fcntl.h>
#include <mysql.h>
#include <string.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/sql_text.h"
#include "net/sql/sql_session.h"
#include "os/dynlib.h"
#include "os/fd.h"

#include "base/banned.h"

/* An X-macro, so that none can be forgotten. */
#define MYSQL_FUNCTIONS(X) \
	X(mysql_init) \
	X(mysql_options) \
	X(mysql_get_socket) \
	X(mysql_errno) \
	X(mysql_error) \
	X(mysql_sqlstate) \
	X(mysql_real_connect_start) \
	X(mysql_real_connect_cont) \
	X(mysql_real_query_start) \
	X(mysql_real_query_cont) \
	X(mysql_use_result) \
	X(mysql_num_fields) \
	X(mysql_fetch_row_start) \
	X(mysql_fetch_row_cont) \
	X(mysql_free_result) \
	X(mysql_more_results) \
	X(mysql_next_result_start) \
	X(mysql_next_result_cont) \
	X(mysql_reset_connection_start) \
	X(mysql_reset_connection_cont) \
	X(mysql_change_user_start) \
	X(mysql_change_user_cont) \
	X(mysql_close)

static struct {
	MYSQL_FUNCTIONS(DYNLIB_MEMBER)
} my;
static const char *const functions[] = { MYSQL_FUNCTIONS(DYNLIB_NAME) NULL };
static struct dynlib library = DYNLIB_INIT(functions, &my, "libmariadb3", "libmariadb.so.3");

enum {
	COLUMNS_MAX = 16, /* that on_row is given */
	CLIENT_ERRORS =
		2000, /* of the library, and not of the server: 2000 to 2999, 5000 to 5999 */
	SERVER_ERRORS = 3000,
	LIBRARY_ERRORS = 5000,
	LIBRARY_ERRORS_END = 6000
};

enum step {
	CONNECT,
	RESET,
	QUERY,
	ROW,
	NEXT_RESULT
};

struct mariadb {
	struct sql_session s; /* the first member: one is the other */
	MYSQL *db, *connected;
	MYSQL_RES *rows;
	MYSQL_ROW row;
	enum step step;
	int failure; /* of RESET, QUERY and NEXT_RESULT */
	char *database; /* that it was connected with, or NULL */
	bool needs_login; /* for a reset: the database may be another one */
	bool may_have_role; /* which even a login keeps: a reset is refused */
	bool is_done; /* the first step, within run: the next turn goes on */
};

/* The library would take a file that is missing for an empty one. */
static int check(const char *address, struct err *err)
{
	char first;
	int64_t r;
	int fd;

	if (dynlib_load(&library, err) < 0)
		return -ELIBACC;
	fd = fd_open(address, O_RDONLY, 0);
	r = fd < 0 ? fd : fd_read(fd, &first, sizeof(first)); /* a folder is none either */
	(void)fd_close(fd);
	return r < 0 ? err_wrap(err, err_set_errno(err, (int)r), "%s", address) : 0;
}

/* A reset keeps the database and the role. EXECUTE runs what the text may not show. */
static void note_lasting_settings(struct mariadb *m, struct span text)
{
	if (sql_text_has_word(text, "use") || sql_text_has_word(text, "execute"))
		m->needs_login = true;
	if (sql_text_has_word(text, "role") && sql_text_has_word(text, "set"))
		m->may_have_role = true;
}

/* A slower reset that also restores the database. Returns as act does. */
static int reauthenticate(struct mariadb *m, int ready)
{
	my_bool has_failed = 0;
	int wanted = ready != 0 ? my.mysql_change_user_cont(&has_failed, m->db, ready)
				: my.mysql_change_user_start(&has_failed, m->db, m->db->user,
							     m->db->passwd, m->database);

	m->failure = has_failed;
	m->needs_login = wanted != 0 || has_failed;
	return wanted;
}

/* Starts the step (ready is 0), or goes on with it. Returns what it waits for; 0: it is done. */
static int run_step(struct mariadb *m, int ready)
{
	const char *text = m->s.call.text;

	switch (m->step) {
	case CONNECT:
		return ready != 0 ? my.mysql_real_connect_cont(&m->connected, m->db, ready)
				  : my.mysql_real_connect_start(&m->connected, m->db, NULL, NULL,
								NULL, NULL, 0, NULL,
								CLIENT_MULTI_STATEMENTS);
	case RESET:
		if (m->needs_login)
			return reauthenticate(m, ready);
		return ready != 0 ? my.mysql_reset_connection_cont(&m->failure, m->db, ready)
				  : my.mysql_reset_connection_start(&m->failure, m->db);
	case QUERY:
		return ready != 0
			       ? my.mysql_real_query_cont(&m->failure, m->db, ready)
			       : my.mysql_real_query_start(&m->failure, m->db, text, strlen(text));
	case ROW:
		return ready != 0 ? my.mysql_fetch_row_cont(&m->row, m->rows, ready)
				  : my.mysql_fetch_row_start(&m->row, m->rows);
	case NEXT_RESULT:
		return ready != 0 ? my.mysql_next_result_cont(&m->failure, m->db, ready)
				  : my.mysql_next_result_start(&m->failure, m->db);
	}
	assert(!"invalid step");
	return 0;
}

static void end(struct mariadb *m)
{
	sql_session_end(&m->s, my.mysql_error(m->db));
}

/* An error of the server ends the call, one of the library the session. */
static void fail(struct mariadb *m)
{
	unsigned number = my.mysql_errno(m->db);

	if ((number >= CLIENT_ERRORS && number < SERVER_ERRORS) ||
	    (number >= LIBRARY_ERRORS && number < LIBRARY_ERRORS_END)) {
		end(m);
		return;
	}
	sql_session_fail(&m->s, my.mysql_sqlstate(m->db), number, my.mysql_error(m->db));
	sql_session_answer(&m->s);
}

static void pass_row(struct mariadb *m)
{
	const char *values[COLUMNS_MAX];
	size_t count = my.mysql_num_fields(m->rows);

	if (m->s.call.on_row == NULL)
		return;
	if (count > COLUMNS_MAX)
		count = COLUMNS_MAX;
	for (size_t i = 0; i < count; i++)
		values[i] = m->row[i];
	m->s.call.on_row(m->s.call.arg, values, count);
}

/* Behind a result that is used up. False: it was the last one, and the call is answered. */
static bool leave_result(struct mariadb *m)
{
	m->s.done++;
	if (my.mysql_more_results(m->db)) {
		m->step = NEXT_RESULT;
		return true;
	}
	sql_session_answer(&m->s);
	return false;
}

static void wait_for(struct mariadb *m, int wanted);

/* A step is done: which is the next? False: none, and the session may be gone. */
static bool advance(struct mariadb *m)
{
	switch (m->step) {
	case CONNECT:
		if (m->connected == NULL) {
			end(m);
			return false;
		}
		m->s.is_connected = true;
		if (m->db->db != NULL)
			m->database = mem_copy(m->db->db, strlen(m->db->db));
		wait_for(m, 0);
		m->step = m->s.call.text != NULL ? QUERY : RESET;
		return m->s.call.on_answer != NULL;
	case RESET:
		if (m->failure != 0)
			fail(m);
		else
			sql_session_answer(&m->s);
		return false;
	case QUERY:
	case NEXT_RESULT:
		if (m->failure != 0) {
			fail(m);
			return false;
		}
		m->rows = my.mysql_use_result(m->db);
		m->step = ROW;
		return m->rows != NULL || leave_result(m);
	case ROW:
		if (m->row != NULL) {
			pass_row(m);
			return true;
		}
		my.mysql_free_result(m->rows); /* all were read: nothing is waited for */
		m->rows = NULL;
		if (my.mysql_errno(m->db) == 0)
			return leave_result(m);
		fail(m);
		return false;
	}
	assert(!"invalid step");
	return false;
}

static void on_event(void *arg, unsigned events);

/* Readable is always waited for: so an idle session hears that the server has ended it. */
static void wait_for(struct mariadb *m, int wanted)
{
	sql_session_wait(&m->s, my.mysql_get_socket(m->db),
			 LOOP_READABLE | (wanted & MYSQL_WAIT_WRITE ? LOOP_WRITABLE : 0U),
			 on_event);
}

/* Goes on until it has to wait. */
static void resume(struct mariadb *m, int ready)
{
	int wanted;

	if (m->step == CONNECT)
		sql_session_unwatch(&m->s);
	do {
		wanted = run_step(m, ready);
		ready = 0;
	} while (wanted == 0 && advance(m));
	if (wanted != 0)
		wait_for(m, wanted);
}

static void on_event(void *arg, unsigned events)
{
	struct mariadb *m = arg;

	if (m->s.call.on_answer == NULL && m->step != CONNECT) {
		sql_session_end(&m->s, "the server closed the session");
		return;
	}
	if (events & LOOP_WRITABLE)
		wait_for(m, 0);
	if (m->is_done) {
		m->is_done = false;
		if (advance(m))
			resume(m, 0);
		return;
	}
	resume(m, (events & (LOOP_READABLE | LOOP_HANGUP) ? MYSQL_WAIT_READ : 0) |
			  (events & LOOP_WRITABLE ? MYSQL_WAIT_WRITE : 0));
}

static struct sql_session *connect_session(struct loop *loop, const char *address)
{
	struct mariadb *m = mem_zalloc(1, sizeof(*m));
	unsigned no = 0;

	sql_session_init(&m->s, loop);
	m->db = my.mysql_init(NULL);
	assert(m->db != NULL); /* only without memory */
	/* None of them can fail. What the file says counts: it is read later. */
	(void)my.mysql_options(m->db, MYSQL_OPT_NONBLOCK, NULL);
	(void)my.mysql_options(m->db, MYSQL_SET_CHARSET_NAME, "utf8mb4");
	(void)my.mysql_options(m->db, MYSQL_OPT_LOCAL_INFILE, &no);
	(void)my.mysql_options(m->db, MYSQL_READ_DEFAULT_FILE, address);
	(void)my.mysql_options(m->db, MYSQL_READ_DEFAULT_GROUP, "tpc-coord");
	m->step = CONNECT;
	resume(m, 0);
	return &m->s;
}

/*
 * The library looks for the answer right behind the question, and a fast server has it there. The
 * socket can be written to then, so that the next turn comes at once.
 */
static void run(struct sql_session *s, const struct sql_call *call)
{
	struct mariadb *m = (struct mariadb *)s;
	int wanted;

	if (call->text != NULL)
		note_lasting_settings(m, span_str(call->text));
	if (!sql_session_begin(s, call) || !s->is_connected) {
		/* It is answered, or sent when there is a connection. */
	} else if (call->text == NULL && m->may_have_role) {
		sql_session_fail(s, "", 0, "a session with a role cannot be reset");
		sql_session_answer(s);
	} else {
		m->step = call->text != NULL ? QUERY : RESET;
		wanted = run_step(m, 0);
		m->is_done = wanted == 0 && m->failure == 0;
		if (wanted == 0 && m->failure != 0)
			(void)advance(m); /* there may be no socket any more */
		else
			wait_for(m, m->is_done ? MYSQL_WAIT_WRITE : wanted);
	}
	s->is_starting = false;
}

/* To say goodbye could block where the server hangs: who does not listen hears the end. */
static void disconnect(struct sql_session *s)
{
	struct mariadb *m = (struct mariadb *)s;
	int fd;

	if (s == NULL)
		return;
	fd = my.mysql_get_socket(m->db);
	if (fd >= 0 && (s->call.on_answer != NULL || s->is_finished || m->step == CONNECT))
		(void)shutdown(fd, SHUT_RDWR);
	sql_session_release(s); /* before its descriptor is closed */
	if (m->rows != NULL && s->is_finished)
		my.mysql_free_result(m->rows);
	my.mysql_close(m->db);
	mem_free(m->database);
	mem_free(m);
}

const struct sql_driver sql_mariadb = {
	.check = check,
	.connect = connect_session,
	.run = run,
	.is_open = sql_session_is_open,
	.disconnect = disconnect,
};
