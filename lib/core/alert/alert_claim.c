/*
 * Implements the distributed lock that lets one monitor at a time send alerts to a receiver. A
 * monitor requests the lock by publishing a numbered ticket, which the other monitors confirm.
 *
 * Each monitor keeps its tickets for all receivers in a single entry of the table that the monitors
 * share. A monitor can therefore confirm another monitor's ticket even for a receiver that is
 * missing from its own configuration.
 */
#include "core/alert/alert_claim.h"

#include "base/assert.h"

#include "base/num.h"
#include "codec/hash/xxh.h"

#include "base/banned.h"

static size_t get_claims(const struct alert_core *c,
			 struct alert_entry out[static ALERT_MONITORS_MAX])
{
	return c->host.get(c->host.arg, ALERT_TABLE_CLAIMS, SPAN_LITERAL("claims"), out);
}

/* Note when each receiver last accepted a test message from the monitor that wrote claims. */
static void read_accepted_tests(struct alert_core *c, const struct alert_claims *claims)
{
	for (size_t i = 0; i < claims->test_count; i++)
		for (struct alert_queue *q = c->queues; q < c->queues + c->queue_count; q++)
			if (q->route.key == claims->tests[i].receiver)
				q->accepted_ms =
					num_max(q->accepted_ms, claims->tests[i].accepted_ms);
}

/*
 * The clock is the highest ticket that this monitor has seen. The generation floor is a counter
 * above which new incidents start, so that they do not reuse the ID of a removed incident.
 */
void alert_claim_read(struct alert_core *c)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_claims(c, entries);
	struct alert_claims claims;

	/*
	 * Also compute the salt of incident IDs, which is the sum of the hashes of all monitors'
	 * names. Every monitor has an entry here, which the others keep while it is absent.
	 */
	c->salt = xxh3(span_str(c->host.name), 0);
	for (size_t i = 0; i < count; i++) {
		if (!entries[i].is_own)
			c->salt += xxh3(span_str(entries[i].monitor), 0);
		if (!alert_claims_decode(entries[i].value, &claims))
			continue;
		read_accepted_tests(c, &claims);
		/*
		 * Publish a higher value, which confirms another monitor's ticket. If the value is
		 * from this monitor's own entry, that entry predates a restart, and its obsolete
		 * tickets must be replaced.
		 */
		if (claims.clock > c->clock || claims.generation_floor > c->generation_floor)
			c->have_claims_changed = true;
		c->clock = num_max(c->clock, claims.clock);
		if (claims.generation_floor > c->generation_floor)
			c->generation_floor = claims.generation_floor;
	}
}

void alert_claim_request(struct alert_core *c, struct alert_queue *q)
{
	assert(q->phase == ALERT_IDLE);
	q->phase = ALERT_CLAIMING;
	q->phase_at = c->now_at;
	q->ticket = ++c->clock;
	c->have_claims_changed = true;
}

/* Return whether another monitor holds an earlier ticket for q's receiver. */
static bool is_ahead(const struct alert_core *c, const struct alert_queue *q, const char *monitor,
		     const struct alert_claims *claims)
{
	for (size_t i = 0; i < claims->count; i++) {
		uint64_t ticket = claims->items[i].ticket;

		if (claims->items[i].receiver == q->route.key)
			return ticket < q->ticket ||
			       (ticket == q->ticket && strcmp(monitor, c->host.name) < 0);
	}
	return false;
}

bool alert_claim_is_granted(struct alert_core *c, const struct alert_queue *q)
{
	/* The longest turn of one monitor: to claim, sync, send and share the result. */
	uint64_t turn_ms = 2 * ALERT_CLAIM_ANSWER_MS + ALERT_CLAIM_SYNC_MS + q->route.timeout_ms;
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_claims(c, entries);
	struct alert_claims claims;
	uint32_t confirmed_count = 1; /* monitors that have seen the ticket, including this one */

	assert(q->phase == ALERT_CLAIMING);
	for (size_t i = 0; i < count; i++) {
		if (entries[i].is_own || !entries[i].is_live)
			continue;
		if (!alert_claims_decode(entries[i].value, &claims))
			continue;
		/* Wait for an earlier ticket, but at most one turn for each monitor. */
		if (is_ahead(c, q, entries[i].monitor, &claims))
			return alert_state_is_time(c, q->phase_at + c->view.count * turn_ms);
		/* A monitor's clock is the highest ticket that it has seen. */
		confirmed_count += claims.clock >= q->ticket ? 1 : 0;
	}
	/* Send once all live monitors have seen the ticket, or have had the time to. */
	return confirmed_count >= c->view.live ||
	       alert_state_is_time(c, q->phase_at + ALERT_CLAIM_ANSWER_MS);
}

void alert_claim_release(struct alert_core *c, struct alert_queue *q)
{
	c->have_claims_changed |= q->ticket != 0;
	q->ticket = 0;
	q->phase = ALERT_IDLE;
}

void alert_claim_publish(struct alert_core *c)
{
	struct alert_claims claims = { .clock = c->clock, .generation_floor = c->generation_floor };
	char room[ALERT_RECORD_BYTES];

	if (c->view.count <= 1)
		return; /* no other monitor would read them */
	if (!c->have_claims_changed)
		return;
	c->have_claims_changed = false;
	for (size_t i = 0; i < c->queue_count; i++) {
		/* An accepted test message shows the other monitors that the receiver works. */
		if (c->queues[i].tested_ms != 0) {
			claims.tests[claims.test_count].receiver = c->queues[i].route.key;
			claims.tests[claims.test_count++].accepted_ms = c->queues[i].tested_ms;
		}
		if (c->queues[i].ticket == 0)
			continue; /* this monitor does not claim the receiver */
		claims.items[claims.count].receiver = c->queues[i].route.key;
		claims.items[claims.count++].ticket = c->queues[i].ticket;
	}
	c->host.put(c->host.arg, ALERT_TABLE_CLAIMS, SPAN_LITERAL("claims"),
		    alert_claims_encode(&claims, room), c->wall_ms + ALERT_RETENTION_MS);
}
