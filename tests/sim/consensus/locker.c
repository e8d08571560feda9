/*
 * Lockers: clients that obtain a lease, acquire the lock with it, and write while they hold the
 * lock. A locker renews its lease, and eventually releases the lock or dies and lets the lease
 * expire. It relies on a lease for 90% of the TTL, counted from when it sent the request.
 */
#include "sim/consensus/sim.h"

enum {
	SECOND = 1000000
};

static struct sim_op *leased(struct sim *s, uint32_t at, enum op_type type)
{
	const struct sim_client *c = &s->clients[at];
	struct sim_op *op = client_op(s, at, type);

	op->lease = c->lease;
	op->ttl_s = c->ttl_s;
	op->token = c->token;
	op->value = ++s->next_value;
	return op;
}

static struct sim_op *holder_next(struct sim *s, uint32_t at, uint64_t *sleep_us)
{
	struct sim_client *c = &s->clients[at];
	uint64_t what = sim_random(s, 20);
	struct sim_op *op;

	if (what < 14)
		return leased(s, at, OP_GUARDED);
	if (what < 18) {
		op = leased(s, at, what < 17 ? OP_UNLOCK : OP_REVOKE);
		c->token = 0; /* the client no longer relies on the lock */
		if (op->type == OP_REVOKE)
			c->valid_until_us = 0;
		return op;
	}
	c->phase = LOCKER_DEAD;
	*sleep_us = sim_random(s, (c->ttl_s + 2) * SECOND);
	return NULL;
}

/* Start over as a new locker, abandoning the old lease. */
static void start_over(struct sim_client *c)
{
	c->phase = LOCKER_NEW;
	c->token = c->valid_until_us = 0;
}

struct sim_op *locker_next(struct sim *s, uint32_t at, uint64_t *sleep_us)
{
	struct sim_client *c = &s->clients[at];

	if (c->phase == LOCKER_DEAD)
		start_over(c);
	if (c->phase == LOCKER_NEW) {
		c->lease = ++s->next_lease;
		c->ttl_s = 2 + sim_random(s, 3);
		return leased(s, at, OP_GRANT);
	}
	if (s->now_us >= c->renew_us)
		return leased(s, at, OP_RENEW);
	if (c->phase == LOCKER_HOLDS)
		return holder_next(s, at, sleep_us);
	return leased(s, at, OP_LOCK);
}

static void count_on_lease(struct sim_client *c, const struct sim_op *op)
{
	c->valid_until_us = op->invoked_us + c->ttl_s * SECOND / 10 * 9;
	c->renew_us = op->invoked_us + c->ttl_s * SECOND / 3;
}

void locker_answered(struct sim *s, uint32_t at, const struct sim_op *op,
		     const struct client_answer *a)
{
	struct sim_client *c = &s->clients[at];

	/* The lease is gone, or the lock has changed hands. */
	if (a->result.error != KV_OK || (op->type == OP_GUARDED && !a->result.succeeded)) {
		judge_lost_lease(s, at);
		start_over(c);
		return;
	}
	switch ((int)op->type) {
	case OP_GRANT:
		c->phase = LOCKER_TRIES;
		count_on_lease(c, op);
		break;
	case OP_RENEW:
		count_on_lease(c, op);
		break;
	case OP_LOCK:
		if (a->result.succeeded) {
			c->phase = LOCKER_HOLDS;
			c->token = a->result.revision;
			judge_locked(s, at);
		}
		break;
	case OP_UNLOCK:
		c->phase = LOCKER_TRIES;
		break;
	case OP_REVOKE:
		start_over(c);
		break;
	default:
		break;
	}
}
