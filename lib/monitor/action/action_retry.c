/*
 * The retry policy for webhooks and hooks. action_finish applies it to the result of each attempt.
 */
#include "monitor/action/action_retry.h"

#include "base/backoff.h"

#include "base/banned.h"

enum {
	EXIT_STATUS_RETRY = 75
};

enum action_result action_retry_classify_webhook(const struct http_answer *answer)
{
	unsigned status = answer->status;

	if (answer->outcome != HTTP_ANSWERED)
		return answer->outcome == HTTP_NOT_SENT ? ACTION_UNAVAILABLE : ACTION_FAILED;
	if (status / 100 == 2)
		return ACTION_DONE;
	if (status == 429 || (status >= 502 && status <= 504))
		return ACTION_UNAVAILABLE;
	return status >= 500 || status == 408 ? ACTION_FAILED : ACTION_REJECTED;
}

enum action_result action_retry_classify_hook(struct event_cause cause)
{
	return cause.kind == CAUSE_EXIT && cause.status == EXIT_STATUS_RETRY ? ACTION_FAILED
									     : ACTION_DONE;
}

bool action_retry_record(struct action_retry *retry, enum action_result result, uint64_t block_ms,
			 uint64_t now_ms)
{
	if (result == ACTION_DONE)
		retry->failing_since_ms = 0;
	else if (result == ACTION_FAILED && retry->failing_since_ms == 0)
		retry->failing_since_ms = now_ms;
	return result == ACTION_REJECTED ||
	       (result == ACTION_FAILED && now_ms - retry->failing_since_ms >= block_ms);
}

void action_retry_schedule(struct action_retry *retry, struct loop *loop, loop_fn *start, void *arg)
{
	uint64_t delay_ms = backoff_ms(ACTION_RETRY_BACKOFF_MS, ACTION_RETRY_BACKOFF_MS_MAX,
				       retry->attempt - 1);

	retry->attempt++;
	retry->timer = loop_timer_new(loop, start, arg);
	loop_timer_set(retry->timer, loop_now_ms(loop) + delay_ms);
}

void action_retry_cancel(struct action_retry *retry)
{
	loop_timer_free(retry->timer);
	retry->timer = NULL;
}
