/*
 * Reads or changes the records of several requests with one round trip to the store, and one sync.
 *
 *	request_group_init(&g, store);
 *	while (...a record is left... && !request_group_is_full(&g))
 *		request_group_add_claim(&g, r, &lease, &is_done);
 *	request_group_send(&g);
 *
 * This is only a shortcut. If a member's *is_done stays false, the caller makes that request with
 * request_record.h, which finds out why, and recognizes a write whose response was lost. The
 * records, of which none may have a guard key, must not change until the group has been sent.
 */
#ifndef CLIENT_RECIPES_REQUEST_GROUP_H
#define CLIENT_RECIPES_REQUEST_GROUP_H

#include "client/recipes/request_record.h"

enum {
	REQUEST_GROUP_MAX = 100 /* their operations are within the limits of a transaction */
};

/* All members are private. */
struct request_group {
	struct store *store;
	struct kv_program program;
	struct request_member *members;
	size_t count, output_bytes;
};

void request_group_init(struct request_group *g, struct store *s);
bool request_group_is_full(const struct request_group *g);

/* Like request_record_read, without the output. */
void request_group_add_read(struct request_group *g, struct request_record *r, bool *is_done);

/*
 * Like request_record_start with r->print, for a record without a lease. If it is not done, repeat
 * it with request_record_restore.
 */
void request_group_add_claim(struct request_group *g, struct request_record *r,
			     const struct lease *lease, bool *is_done);

/*
 * Like request_group_add_claim, after request_record_assume_none. The claim is made only if the key
 * has neither a record nor steps, and only together with the change of `previous` in this group. If
 * it is not done, or not wanted any more, call request_record_withdraw.
 */
void request_group_add_successor(struct request_group *g, struct request_record *r,
				 const struct request_record *previous, const struct lease *lease,
				 bool *is_done);

/* Like request_record_finish. kept_s is 0 or REQUEST_FOREVER. */
void request_group_add_result(struct request_group *g, struct request_record *r,
			      enum request_state state, uint64_t kept_s, bool *is_done);

/*
 * Like request_record_forget, but only if the record has no steps, and without revoking its lease.
 * The record need not have been read: r->revision may come from a listing.
 */
void request_group_add_deletion(struct request_group *g, struct request_record *r, bool *is_done);

/* Send the members, if there are any, and release the group. */
void request_group_send(struct request_group *g);

#endif
