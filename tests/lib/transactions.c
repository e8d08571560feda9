/*
 * Runs many transactions from one process, for benchmarks.
 *
 *	transactions serve SOCKET PLAN COUNT CLIENTS
 *	transactions bare|login PG MY COUNT LOG
 *	transactions plain PG MY COUNT
 *
 * - serve sends them to tpc-coord serve from CLIENTS concurrent clients. Each % in the plan is
 *   replaced by the transaction's name. The parameter :one has the value 1.
 * - bare issues the same two-phase commit statements directly, in sequence, on open sessions. It
 *   syncs each commit decision to the file LOG.
 * - login is like bare, but opens new sessions for each transaction, as tpc-coord does.
 * - plain does an ordinary commit in each database, in sequence.
 *
 * PG and MY are PostgreSQL and MariaDB addresses as in tpc-coord(1), without the scheme. Both
 * databases need a table account(id, balance). The exit status is 1 on any failure.
 */
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "codec/wire_buf.h"
#include "core/txn/plan_wire.h"
#include "core/txn/request.h"
#include "daemon/control.h"
#include "net/socket.h"
#include "net/sql/sql.h"
#include "net/unix_socket.h"
#include "os/fd.h"
#include "os/fs/file.h"

enum {
	CLIENTS_MAX = 1000
};

static void fail(const char *why)
{
	fprintf(stderr, "transactions: %s\n", why);
	exit(1);
}

/* --- Through a coordinator. */

struct client {
	const char *socket;
	struct span plan;
	unsigned number, count;
	pthread_t thread;
};

static void ask(const char *path, const struct txn_request *request)
{
	struct buf out = BUF_INIT(TXN_REQUEST_BYTES), in = BUF_INIT(TXN_REPLY_BYTES);
	struct wire_writer w = wire_buf(&out);
	struct txn_reply reply;
	struct err err;
	int fd = unix_socket_connect(path, &err);

	if (fd < 0)
		fail(err.text);
	txn_request_write(&w, request);
	if (wire_end(&w) < 0 || control_exchange(fd, buf_span(&out), &in, NULL) < 0)
		fail("no reply");
	fd_release(fd);
	if (txn_reply_read(buf_span(&in), &reply) < 0 || reply.status != 0)
		fail("no good reply");
	if (request->kind == TXN_REQUEST_COMMIT && reply.outcome != 1)
		fail(reply.why.len > 0 ? reply.why.data : "not committed");
	buf_release(&out);
	buf_release(&in);
}

static void write_plan(struct span plan, struct span gid, struct buf *out)
{
	struct buf text = BUF_INIT(TXN_PLAN_BYTES);
	struct arena arena = ARENA_INIT;
	struct wire_writer w;
	struct txn_plan parsed;
	struct span piece;

	while (span_cut(&plan, '%', &piece)) {
		buf_add(&text, piece);
		if (plan.data != NULL)
			buf_add(&text, gid);
	}
	if (txn_plan_read(&parsed, buf_span(&text), &arena, NULL) < 0)
		fail("malformed plan");
	buf_reset(out);
	w = wire_buf(out);
	txn_plan_wire_write(&w, &parsed);
	if (wire_end(&w) < 0)
		fail("the plan is too large");
	arena_release(&arena);
	buf_release(&text);
}

static void *run_client(void *arg)
{
	static const struct txn_parameter one = { .name = { "one", 3 }, .value = { "1", 1 } };
	const struct client *c = arg;
	struct buf plan = BUF_INIT(TXN_PLAN_BYTES);
	char gid[64];

	for (unsigned i = 0; i < c->count; i++) {
		struct txn_request request = { .kind = TXN_REQUEST_BEGIN,
					       .timeout_ms = 30000,
					       .parameters = { &one, 1 },
					       .gid = span_of(gid, 0) };

		request.gid.len = (size_t)snprintf(gid, sizeof(gid), "b%d.%u.%u", (int)getpid(),
						   c->number, i);
		write_plan(c->plan, request.gid, &plan);
		request.text = buf_span(&plan);
		ask(c->socket, &request);
		request.kind = TXN_REQUEST_COMMIT;
		request.parameters.count = 0;
		request.text = span_of("", 0);
		ask(c->socket, &request);
	}
	buf_release(&plan);
	return NULL;
}

static void serve(const char *socket, const char *path, unsigned count, unsigned clients)
{
	struct client all[CLIENTS_MAX];
	struct buf plan = BUF_INIT(TXN_PLAN_BYTES);
	struct err err;

	if (clients == 0 || clients > CLIENTS_MAX)
		fail("too many clients");
	if (file_read(path, &plan, &err) < 0)
		fail(err.text);
	for (unsigned i = 0; i < clients; i++) {
		all[i] = (struct client){ .socket = socket,
					  .plan = buf_span(&plan),
					  .number = i,
					  .count = count / clients };
		if (pthread_create(&all[i].thread, NULL, run_client, &all[i]) != 0)
			fail("no thread");
	}
	for (unsigned i = 0; i < clients; i++)
		pthread_join(all[i].thread, NULL);
	buf_release(&plan);
}

/* --- Directly to the databases. */

struct step {
	bool is_postgres;
	const char *text;
	bool needs_decision; /* log the commit decision before this step */
};

struct by_hand {
	struct loop *loop;
	char **addresses;
	bool needs_new_sessions; /* for each transaction */
	struct sql_session *postgres, *mariadb;
	const struct step *steps;
	size_t step_count, next;
	unsigned count;
	int log_fd;
};

static void next_step(struct by_hand *h);

/*
 * Make the commit decision durable. Only one transaction is open at a time, so each record
 * overwrites the previous one, which is cheaper to sync than an append.
 */
static void log_decision(const struct by_hand *h)
{
	char record[32];
	int len = snprintf(record, sizeof(record), "commit %20zu\n", h->next / h->step_count);

	if (pwrite(h->log_fd, record, (size_t)len, 0) != len || fd_sync_data(h->log_fd) < 0)
		fail("cannot log the decision");
}

static void on_answer(void *arg, const struct sql_answer *a)
{
	if (a->outcome != SQL_DONE)
		fail(a->text);
	next_step(arg);
}

/* Close the sessions, if any, and start both logins at once. */
static void open_sessions(struct by_hand *h)
{
	sql_postgres.disconnect(h->postgres);
	sql_mariadb.disconnect(h->mariadb);
	h->postgres = sql_postgres.connect(h->loop, h->addresses[0]);
	h->mariadb = sql_mariadb.connect(h->loop, h->addresses[1]);
}

static void next_step(struct by_hand *h)
{
	const struct step *step = &h->steps[h->next++ % h->step_count];
	struct sql_call call = { .text = step->text, .on_answer = on_answer, .arg = h };

	if (h->next > h->count * h->step_count) {
		loop_stop(h->loop);
		return;
	}
	if (step == h->steps && (h->postgres == NULL || h->needs_new_sessions))
		open_sessions(h);
	if (step->needs_decision)
		log_decision(h);
	if (step->is_postgres)
		sql_postgres.run(h->postgres, &call);
	else
		sql_mariadb.run(h->mariadb, &call);
}

static void by_hand(char **addresses, const struct step *steps, size_t step_count, unsigned count,
		    int log_fd, bool needs_new_sessions)
{
	struct by_hand h = { .loop = loop_new(),
			     .addresses = addresses,
			     .needs_new_sessions = needs_new_sessions,
			     .steps = steps,
			     .step_count = step_count,
			     .count = count,
			     .log_fd = log_fd };
	struct err err;

	if (sql_postgres.check(addresses[0], &err) < 0 || sql_mariadb.check(addresses[1], &err) < 0)
		fail(err.text);
	next_step(&h);
	loop_run(h.loop);
	sql_postgres.disconnect(h.postgres);
	sql_mariadb.disconnect(h.mariadb);
	loop_free(h.loop);
}

#define PG_UPDATE "UPDATE account SET balance = balance - 1 WHERE id = 1"
#define MY_UPDATE "UPDATE account SET balance = balance + 1 WHERE id = 1"

int main(int argc, char **argv)
{
	static const struct step bare[] = {
		{ true, "BEGIN", false },
		{ true, PG_UPDATE, false },
		{ true, "PREPARE TRANSACTION 'bare'", false },
		{ false, "XA START 'bare'", false },
		{ false, MY_UPDATE, false },
		{ false, "XA END 'bare'", false },
		{ false, "XA PREPARE 'bare'", false },
		{ true, "COMMIT PREPARED 'bare'", true },
		{ false, "XA COMMIT 'bare'", false },
	};
	static const struct step plain[] = {
		{ true, "BEGIN", false },  { true, PG_UPDATE, false },  { true, "COMMIT", false },
		{ false, "BEGIN", false }, { false, MY_UPDATE, false }, { false, "COMMIT", false },
	};
	bool needs_new_sessions = argc > 1 && strcmp(argv[1], "login") == 0;

	if (argc == 6 && strcmp(argv[1], "serve") == 0)
		serve(argv[2], argv[3], (unsigned)atoi(argv[4]), (unsigned)atoi(argv[5]));
	else if (argc == 6 && (needs_new_sessions || strcmp(argv[1], "bare") == 0))
		by_hand(argv + 2, bare, ARRAY_COUNT(bare), (unsigned)atoi(argv[4]),
			fd_open(argv[5], O_WRONLY | O_CREAT, 0600), needs_new_sessions);
	else if (argc == 5 && strcmp(argv[1], "plain") == 0)
		by_hand(argv + 2, plain, ARRAY_COUNT(plain), (unsigned)atoi(argv[4]), -1, false);
	else
		fail("serve SOCKET PLAN COUNT CLIENTS | bare|login PG MY COUNT LOG | "
		     "plain PG MY COUNT");
	return 0;
}
