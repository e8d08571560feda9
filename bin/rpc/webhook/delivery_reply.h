/*
 * Submits the job for a webhook request, and sends the HTTP response: a refusal, an acknowledgement
 * of the job, or the output of its command.
 */
#ifndef RPC_WEBHOOK_DELIVERY_REPLY_H
#define RPC_WEBHOOK_DELIVERY_REPLY_H

#include "net/http/http_server.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/webhook/delivery_log.h"

/* The parts of the server that a delivery uses. They must outlive its request. */
struct delivery_context {
	struct loop *loop;
	struct job_table *jobs;
	struct delivery_log log;
};

/*
 * Submit the job, log the delivery, and respond to the request, now or later. The response to a
 * direct job carries its output and status; any other job is acknowledged once it is durable. The
 * job continues if the sender disconnects. d and job are copied.
 */
void delivery_reply_submit(struct delivery_context *context, struct http_request *request,
			   const struct hook_delivery *d, const struct job_request *job);

/* Respond with one line of text. Control characters in the text are replaced. */
void delivery_reply_line(struct http_request *request, unsigned status, const char *text);

#endif
