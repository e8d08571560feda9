/*
 * Sends the requests of HTTP saga steps to one service, and repeats a request that may have failed
 * temporarily. Repeating is safe because every request has an idempotency key.
 */
#ifndef COORDINATOR_PARTICIPANT_HTTP_HTTP_SENDER_H
#define COORDINATOR_PARTICIPANT_HTTP_HTTP_SENDER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "net/loop.h"

struct http_sender;
struct http_sending;

struct http_sending_result {
	unsigned status; /* of the last attempt; 0 if it got no complete response */
	bool was_sent; /* an attempt may have reached the service */
	bool is_in_doubt; /* an attempt may have had an effect that no response has confirmed */
	struct span body; /* of the last response */
	bool is_too_large; /* the body exceeded TXN_OUTPUT_BYTES, and is empty */
	struct err reason; /* why there is no response, if status is 0 */
};

struct http_sending_request {
	/* All of these are borrowed until on_done is called or the sending is cancelled. */
	const char *method, *url;
	const char *headers; /* each ends in "\r\n" */
	struct span body;
	uint64_t deadline_ms; /* on the clock of loop_now_ms */
	bool is_brief; /* give up after a few attempts, because the caller retries */
	/* Called once, by the deadline. The result is valid only during the call. */
	void (*on_done)(void *arg, const struct http_sending_result *result);
	void *arg;
};

/* Create a sender, or set err and return NULL. */
struct http_sender *http_sender_new(struct loop *loop, struct err *err);

/* Free a sender whose sendings have all ended or been cancelled. */
void http_sender_free(struct http_sender *s);

/* Start sending. The result is valid until on_done is called or the sending is cancelled. */
struct http_sending *http_sender_start(struct http_sender *s,
				       const struct http_sending_request *request);

/* Stop, and call on_done now. Return the result's was_sent. */
bool http_sending_stop(struct http_sending *sending);

/* Stop without calling on_done. The service may still carry out the request. */
void http_sending_cancel(struct http_sending *sending);

#endif
