/*
 * Sends one request about jobs (list, show, attach, tail, cancel, rerun or resolve) to an rpc
 * server, and receives the complete response.
 *
 * Once the server has sent the description of a job, the query reconnects after every lost
 * connection, until its deadline. It resumes where it stopped, so no output and no listed job is
 * lost or repeated.
 */
#ifndef RPC_CLIENT_JOB_QUERY_H
#define RPC_CLIENT_JOB_QUERY_H

#include "base/exit.h"
#include "bin/rpc/client/call_client.h"

struct job_query;

struct job_query_config {
	struct loop *loop;
	struct call_client *client; /* borrowed */
	struct call_job_request request; /* copied */
	uint64_t due_ms; /* deadline as a value of loop_now_ms; 0: none */
	bool waits_for_server; /* reconnect until then even before a job has been described */
};

struct job_query_result {
	/* EXIT_YES if the response is complete, EXIT_DEADLINE, or the status for a failure. */
	enum exit_code code;
	bool was_sent; /* the server may have received the request */
	bool was_lost; /* a connection failed after that, so a later refusal proves nothing */
	bool is_mixed; /* with EXIT_YES: the standard output passed on is not the last run's */
	const char *why; /* the failure; for a deadline, why there is no connection, or "" */
	const char *hint; /* its remedy, or "" */
};

struct job_query_events {
	/* Receive a job's description. A followed job is described after each connection. */
	void (*on_job)(void *arg, const struct call_job *job);
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_lost)(void *arg, const char *why); /* once per outage; the query reconnects */
	void (*on_end)(void *arg, const struct job_query_result *result); /* the last callback */
	void *arg;
};

/* Start a query. No callback runs before this returns. */
struct job_query *job_query_start(const struct job_query_config *config,
				  const struct job_query_events *events);

/* Free a query, whether or not it has ended, but not from a callback. The job is not affected. */
void job_query_free(struct job_query *q);

#endif
