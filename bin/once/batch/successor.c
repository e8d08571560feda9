/*
 * Makes and withdraws the claim of a successor.
 */
#include "bin/once/batch/successor.h"

#include "client/store_loss.h"
#include "os/clock.h"
#include "os/log.h"

#include "base/banned.h"

void successor_offer(struct item_successor *s, const struct item_template *t,
		     const struct once_call *previous, const struct lease *lease,
		     struct request_group *group)
{
	struct request_record *record = &s->call.run.record;

	*s = (struct item_successor){ .item = s->item, .lease = *lease };
	item_open_call(t, s->item, &s->call);
	request_record_assume_none(record);
	once_call_bind(&s->call);
	request_group_add_successor(group, record, &previous->run.record, lease, &s->is_claimed);
}

/* The response may have revealed a loss, and the item may then have run before. */
bool successor_may_start(const struct item_successor *s, const struct batch_session *session)
{
	return s->is_claimed && s->lease.id == session->lease.id &&
	       !store_loss_is_pending(s->call.run.store);
}

bool successor_withdraw(struct item_successor *s, struct batch_session *session,
			enum exit_code *code)
{
	struct request_record *record = &s->call.run.record;

	s->is_claimed = false;
	if (record->revision == 0 && !record->has_lost_response)
		return true; /* the store has not made the claim */
	if (clock_now_ms() < session->retry_ms)
		return false;
	if (!batch_session_is_down(session)) {
		const enum store_result result = request_record_withdraw(record);

		if (result == STORE_DONE)
			return true;
		*code = batch_session_fail(session, &s->failing_since_ms, result, &record->why);
		if (*code == EXIT_YES)
			return false;
	}
	log_error("%s: not started, but the store may record it as crashed", s->call.run.key);
	return true;
}
