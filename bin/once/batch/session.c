/*
 * Renews and replaces the lease of a batch, and decides how long the batch waits for its store.
 */
#include "bin/once/batch/session.h"

#include "base/num.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/once/call/claim.h"

#include "base/banned.h"

enum exit_code batch_session_open(struct batch_session *s, const struct once_call *call)
{
	enum exit_code code;

	*s = (struct batch_session){ .store = call->run.store,
				     .end_ms = UINT64_MAX,
				     .patience_ms = call->has_default_wait ? CLAIM_RESULT_WAIT_MS
									   : call->wait_ms };
	code = claim_grant(call, &s->lease);
	s->ttl_s = s->lease.ttl_s;
	store_set_wait(s->store, 0);
	return code;
}

void batch_session_close(struct batch_session *s)
{
	struct err err;

	if (s->lease.id != 0 && !s->has_given_up) /* otherwise, or if this fails, it expires */
		(void)store_lease_revoke(s->store, s->lease.id, &err);
}

uint64_t batch_session_renew(struct batch_session *s)
{
	enum store_result result;
	struct err err;

	if (s->lease.id == 0)
		return UINT64_MAX;
	if (clock_now_ms() < s->renewal_retry_ms)
		return s->renewal_retry_ms;
	if (batch_session_is_down(s))
		return s->down_until_ms;
	result = lease_renew_if_due(&s->lease, &err);
	if (result == STORE_REFUSED) {
		s->lease.id = 0;
		return UINT64_MAX;
	}
	if (result == STORE_DONE)
		return clock_now_ms() + lease_due_ms(&s->lease) + 1;
	s->renewal_retry_ms = clock_now_ms() + CLAIM_RETRY_MS;
	return s->renewal_retry_ms;
}

bool batch_session_is_down(const struct batch_session *s)
{
	return s->has_given_up && clock_now_ms() < s->down_until_ms;
}

enum store_result batch_session_ensure_lease(struct batch_session *s, struct err *err)
{
	enum store_result result;
	struct lease lease;

	if (s->lease.id != 0)
		return STORE_DONE;
	result = lease_grant(&lease, s->store, STORE_PROCESS, s->ttl_s, err);
	if (result == STORE_DONE)
		s->lease = lease;
	return result;
}

bool batch_session_has_lost_lease(struct batch_session *s)
{
	struct lease copy;
	struct err err;

	if (s->lease.id == 0 || lease_adopt(&copy, s->store, s->lease.id, &err) != STORE_REFUSED)
		return false;
	s->lease.id = 0;
	return true;
}

enum exit_code batch_session_fail(struct batch_session *s, uint64_t *since_ms,
				  enum store_result result, const struct err *err)
{
	const uint64_t now_ms = clock_now_ms();

	if (cancel_pending_signal() != 0)
		return EXIT_YES; /* the signal may have interrupted the request */
	if (result != STORE_UNAVAILABLE && result != STORE_UNKNOWN)
		return store_report(result, err);
	s->down_until_ms = now_ms + CLAIM_RETRY_MS;
	if (s->has_given_up)
		return EXIT_UNAVAILABLE;
	/* Warn again only if the store has worked for a long time since the last failure. */
	if (*since_ms == 0 && now_ms > s->retry_ms + CLAIM_RESULT_WAIT_MS)
		s->has_warned = false;
	if (*since_ms == 0)
		*since_ms = now_ms;
	if (now_ms - *since_ms >= s->patience_ms || now_ms >= s->end_ms) {
		s->has_given_up = true;
		s->retry_ms = 0;
		return store_report(STORE_UNAVAILABLE, err);
	}
	if (!s->has_warned)
		log_warning_cause(err, "waiting for the store");
	s->has_warned = true;
	s->retry_ms = now_ms + CLAIM_RETRY_MS;
	return EXIT_YES;
}
