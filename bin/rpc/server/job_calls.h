/*
 * Serves the requests about jobs that arrive on one rpc connection: submitting a job (a SUBMIT
 * frame), and listing, following or changing jobs (a JOB_REQUEST frame).
 *
 * Once a job has been submitted, the end of the request or of the connection never affects the job.
 */
#ifndef RPC_SERVER_JOB_CALLS_H
#define RPC_SERVER_JOB_CALLS_H

#include "bin/rpc/link/call_link.h"
#include "bin/rpc/server/connection.h"

struct job_call;

struct job_calls {
	struct rpc_server *server; /* the first three members are borrowed */
	const struct caller *caller;
	struct call_link *link;
	struct job_call *first; /* NULL if no call is in progress */
	size_t count;
};

/* Begin a call with its SUBMIT or JOB_REQUEST frame. Return 0, or -EBADMSG if it is malformed. */
[[nodiscard]] int job_calls_start(struct job_calls *all, const struct call_frame *frame);

/* Handle a later frame, or ignore it if its call has ended. Return 0 or -EBADMSG. */
[[nodiscard]] int job_calls_receive(struct job_calls *all, const struct call_frame *frame);

/* Resume the output that was paused because the link was full. */
void job_calls_resume(struct job_calls *all);

/* Refuse the calls that follow a job to which the caller no longer has access. */
void job_calls_end_revoked(struct job_calls *all);

/* Free all calls without a response. A submission whose input is incomplete is discarded. */
void job_calls_release(struct job_calls *all);

#endif
