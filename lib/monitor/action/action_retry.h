/*
 * Retries failed webhooks and hooks: which failures are retried, for how long, and with what
 * backoff. A sender's newest event is retried until the result is ACTION_DONE, but an older event
 * may be dropped so that it does not block newer ones.
 */
#ifndef MONITOR_ACTION_ACTION_RETRY_H
#define MONITOR_ACTION_ACTION_RETRY_H

#include "monitor/event/event_cause.h"
#include "net/http/http_loop.h"
#include "net/loop.h"

enum {
	ACTION_RETRY_BACKOFF_MS =
		1000, /* before the second attempt; doubles with each further one */
	ACTION_RETRY_BACKOFF_MS_MAX = 300000,
	ACTION_RETRY_BLOCK_TIMEOUTS = 10 /* block_ms, in multiples of --hook-timeout */
};

/* The outcome of one attempt. */
enum action_result {
	ACTION_DONE, /* do not retry */
	ACTION_REJECTED, /* retry unless a newer event is waiting */
	ACTION_FAILED, /* retry, but hold up newer events for only block_ms */
	ACTION_UNAVAILABLE /* retry in order: the receiver would not accept newer events either */
};

/* The retry state of one sender in one action queue. */
struct action_retry {
	uint64_t attempt; /* starts at 1; above 1, the action may already have taken effect */
	uint64_t failing_since_ms; /* first ACTION_FAILED since the last ACTION_DONE, or 0 */
	struct loop_timer *timer; /* NULL unless a retry is scheduled */
};

/* Classify the response to a webhook request; see --webhook in hbmon-watch(1). */
enum action_result action_retry_classify_webhook(const struct http_answer *answer);

/* Classify the result of a hook, which is retried only after exit status 75 (EX_TEMPFAIL). */
enum action_result action_retry_classify_hook(struct event_cause cause);

/*
 * Record the result of an attempt. Return whether to drop the event if a newer one is waiting:
 * after ACTION_REJECTED, or after ACTION_FAILED once the failures have lasted for block_ms.
 */
bool action_retry_record(struct action_retry *retry, enum action_result result, uint64_t block_ms,
			 uint64_t now_ms);

/* Count another attempt, and call start after the backoff. start must call action_retry_cancel. */
void action_retry_schedule(struct action_retry *retry, struct loop *loop, loop_fn *start,
			   void *arg);

/* Free the timer of a scheduled retry, if there is one. */
void action_retry_cancel(struct action_retry *retry);

#endif
