/*
 * The driver for MariaDB and MySQL, using libmariadb's non-blocking API. Each operation is a pair,
 * x_start and x_cont, which return the events to wait for, or 0 when the result is ready. All
 * statements of a call are sent as one message, and the server stops at the first that fails.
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

/* One list generates both the function pointers and the symbol names. */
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
	COLUMNS_MAX = 16, /* columns passed to on_row */
	CLIENT_ERRORS = 2000, /* the library's own errors are 2000 to 2999 and 5000 to 5999 */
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
	struct sql_session s; /* must be first: the two are cast to each other */
	MYSQL *db, *connected;
	MYSQL_RES *rows;
	MYSQL_ROW row;
	enum step step;
	int failure; /* result of RESET, QUERY or NEXT_RESULT */
	char *database; /* the initial database, or NULL */
	bool needs_login; /* the database may have changed, so a reset must log in again */
	bool may_have_role; /* a role survives even a new login, so a reset is refused */
	bool is_done; /* the first step completed inside run; continue from the loop */
};

/* Check that the option file is readable, because the library treats a missing file as empty. */
static int check(const char *address, struct err *err)
{
	char first;
	int64_t r;
	int fd;

	if (dynlib_load(&library, err) < 0)
		return -ELIBACC;
	fd = fd_open(address, O_RDONLY, 0);
	r = fd < 0 ? fd : fd_read(fd, &first, sizeof(first)); /* also rejects a directory */
	(void)fd_close(fd);
	return r < 0 ? err_wrap(err, err_set_errno(err, (int)r), "%s", address) : 0;
}

/*
 * Detect statements that may change the database or the role, both of which survive a reset.
 * EXECUTE may run statements that the text does not show.
 */
static void note_lasting_settings(struct mariadb *m, struct span text)
{
	if (sql_text_has_word(text, "use") || sql_text_has_word(text, "execute"))
		m->needs_login = true;
	if (sql_text_has_word(text, "role") && sql_text_has_word(text, "set"))
		m->may_have_role = true;
}

/* Do a slower reset that also restores the database. Return the same as run_step. */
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

/* Start the step (ready is 0) or continue it. Return the events to wait for, or 0 when done. */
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

/* A server error ends the call; a library error ends the session. */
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

/* Move on from a consumed result. Return false if it was the last, and the call is answered. */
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

/* Choose the step after a completed one. Return false if there is none; m may then be freed. */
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
		my.mysql_free_result(m->rows); /* all rows were read, so this does not block */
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

/* Always poll for input, so that an idle session notices when the server closes it. */
static void wait_for(struct mariadb *m, int wanted)
{
	sql_session_wait(&m->s, my.mysql_get_socket(m->db),
			 LOOP_READABLE | (wanted & MYSQL_WAIT_WRITE ? LOOP_WRITABLE : 0U),
			 on_event);
}

/* Run steps until one has to wait. */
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
	assert(m->db != NULL); /* fails only if out of memory */
	/* These calls cannot fail. The option file is read later, and overrides them. */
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
 * The library reads directly after sending, so with a fast server the first step may complete here.
 * In that case poll for writability, which continues immediately in the next loop iteration.
 */
static void run(struct sql_session *s, const struct sql_call *call)
{
	struct mariadb *m = (struct mariadb *)s;
	int wanted;

	if (call->text != NULL)
		note_lasting_settings(m, span_str(call->text));
	if (!sql_session_begin(s, call) || !s->is_connected) {
		/* The call has failed already, or will be sent once connected. */
	} else if (call->text == NULL && m->may_have_role) {
		sql_session_fail(s, "", 0, "a session with a role cannot be reset");
		sql_session_answer(s);
	} else {
		m->step = call->text != NULL ? QUERY : RESET;
		wanted = run_step(m, 0);
		m->is_done = wanted == 0 && m->failure == 0;
		if (wanted == 0 && m->failure != 0)
			(void)advance(m); /* the socket may be closed */
		else
			wait_for(m, m->is_done ? MYSQL_WAIT_WRITE : wanted);
	}
	s->is_starting = false;
}

/* A graceful close could block if the server hangs, so shut down a busy or failed socket first. */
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
