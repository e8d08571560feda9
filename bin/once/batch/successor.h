/*
 * Claims the next new item of a batch in the request that stores a success, and without a read, so
 * that an item takes one round trip instead of three. Such an item is the job's *successor*.
 *
 * The claim is made only together with that result, so a job still has at most one item in doubt.
 * A successor that cannot start as soon as the response has arrived is withdrawn: its record is
 * deleted, and the item is later read and claimed like any other.
 */
#ifndef ONCE_BATCH_SUCCESSOR_H
#define ONCE_BATCH_SUCCESSOR_H

#include "client/recipes/request_group.h"
#include "bin/once/batch/items.h"
#include "bin/once/batch/session.h"

struct item_successor {
	struct batch_item *item; /* NULL: there is none, and the other members are not valid */
	struct once_call call; /* whoever clears `item` releases call.run, or takes it over */
	struct lease lease;
	bool is_claimed; /* the store has acknowledged the claim, and no withdrawal has begun */
	/* private */
	uint64_t failing_since_ms;
};

/* Add the claim of s->item to the group that has the result of `previous`. */
void successor_offer(struct item_successor *s, const struct item_template *t,
		     const struct once_call *previous, const struct lease *lease,
		     struct request_group *group);

/* Return whether the claim allows the command to start, as a claim after a read would. */
bool successor_may_start(const struct item_successor *s, const struct batch_session *session);

/*
 * Delete the claim, if it may have been made, when the previous result has been settled. Return
 * false if this must be repeated at session->retry_ms. Set *code if a failure has been logged.
 */
bool successor_withdraw(struct item_successor *s, struct batch_session *session,
			enum exit_code *code);

#endif
