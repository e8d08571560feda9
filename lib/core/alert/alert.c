/*
 * A tick merges the records that have changed, and then visits every active incident: for the
 * witness rules, for the zones, and once for each receiver. Ticks are spaced in proportion to that
 * work, so that a burst of inputs costs linear time.
 */
#include "core/alert/alert.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "codec/wire.h"
#include "collections/list.h"
#include "core/alert/alert_claim.h"
#include "core/alert/alert_history.h"
#include "core/alert/alert_queue.h"
#include "core/alert/alert_witness.h"
#include "core/alert/alert_zone.h"

#include "base/banned.h"

enum {
	VISITS_PER_MS = 100, /* after a tick, rest 1 ms for this many incidents */
	UNSETTLED_MS = 100, /* a short stall may pass without a notice of the view */
	SWEEP_MS = 6 * 3600 * 1000
};

static const uint64_t clock_offset_ms = (uint64_t)1 << 40;

struct alert_core *alert_new(const struct alert_host *host)
{
	struct alert_core *c = mem_zalloc(1, sizeof(*c));

	c->host = *host;
	c->next_suspect_at = ALERT_NEVER;
	c->have_claims_changed = true;
	return c;
}

void alert_free(struct alert_core *c)
{
	if (c == NULL)
		return;
	for (struct tree_node *n = tree_first(&c->cases); n != NULL; n = tree_next(n)) {
		struct alert_case *k = n->value;

		mem_free(k->own_record);
		mem_free(k->sent_at);
		mem_free(k);
	}
	for (struct tree_node *n = tree_first(&c->tracks); n != NULL; n = tree_next(n)) {
		struct alert_track *t = n->value;

		mem_free(t->sighting);
		mem_free(t);
	}
	for (size_t i = 0; i < c->queue_count; i++)
		mem_free(c->queues[i].batch);
	tree_release(&c->cases);
	tree_release(&c->tracks);
	mem_free(c);
}

static void set_time(struct alert_core *c, struct alert_time t)
{
	bool has_jumped = c->wall_ms != 0 && t.wall_ms > c->wall_ms + ALERT_DAY_MS;

	c->now_at = t.now_ms + clock_offset_ms;
	c->wall_ms = t.wall_ms;
	c->view = c->host.view(c->host.arg);
	if (!has_jumped)
		return;
	/* Entries expire by the wall clock, and a step leaves no time for a sweep to renew them. */
	c->have_claims_changed = true;
	for (struct alert_case *k = c->active; k != NULL; k = k->next)
		alert_state_revive(c, k);
}

/* --- Configuration. */

void alert_set_receivers(struct alert_core *c, const struct alert_route *routes, size_t count)
{
	struct alert_queue queues[ALERT_RECEIVERS_MAX] = { { .phase = ALERT_IDLE } };

	assert(count <= ALERT_RECEIVERS_MAX);
	for (size_t i = 0; i < count; i++) {
		queues[i].health = ALERT_UNDECIDED;
		for (size_t j = 0; j < c->queue_count; j++) {
			if (c->queues[j].route.key != routes[i].key)
				continue;
			queues[i] = c->queues[j];
			c->queues[j].batch = NULL;
		}
		queues[i].route = routes[i];
		queues[i].batch_max = ALERT_BATCH_MAX;
		/* The new settings may have repaired the receiver. */
		queues[i].retry_at = queues[i].refresh_at = queues[i].rejected_at = 0;
	}
	for (size_t i = 0; i < c->queue_count; i++)
		mem_free(c->queues[i].batch);
	memcpy(c->queues, queues, sizeof(queues));
	c->queue_count = count;
	c->have_claims_changed = true;
	c->due_at = 0;
	for (struct tree_node *n = tree_first(&c->cases); n != NULL; n = tree_next(n)) {
		struct alert_case *k = n->value;

		k->given_up = k->ever_attempted = 0;
		alert_state_note_attempts(c, k);
		alert_state_touch(c, k);
	}
}

void alert_restore_failure(struct alert_core *c, size_t receiver, uint64_t since_ms)
{
	struct alert_queue *q = &c->queues[receiver];

	assert(receiver < c->queue_count);
	if (q->health != ALERT_UNDECIDED)
		return;
	q->health = ALERT_FAILING;
	q->doubted_ms = since_ms;
}

void alert_confirm_receiver(struct alert_core *c, size_t receiver, struct alert_time t)
{
	assert(receiver < c->queue_count);
	set_time(c, t);
	c->queues[receiver].is_confirmed = true;
	c->queues[receiver].tested_ms = c->wall_ms;
	c->have_claims_changed = true;
	c->due_at = 0;
}

void alert_set_patience(struct alert_core *c, uint64_t patience_ms)
{
	c->patience_ms = patience_ms;
	c->due_at = 0;
}

/* --- Inputs. */

void alert_observe(struct alert_core *c, const struct alert_observation *o, struct alert_time t)
{
	set_time(c, t);
	alert_witness_observe(c, o);
}

bool alert_acknowledge_warnings(struct alert_core *c, struct span subject, struct alert_time t)
{
	set_time(c, t);
	return alert_witness_acknowledge(c, subject);
}

void alert_notice(struct alert_core *c, struct span key, struct span value)
{
	struct wire w = wire_reader(key);
	uint64_t id = wire_u64(&w);
	struct alert_record r;

	if (wire_done(&w) == 0 && alert_record_decode(value, &r)) {
		struct alert_case *k = alert_state_add(c, id, &r);

		alert_state_note_attempts(c, k);
		alert_state_touch(c, k);
	}
}

void alert_notice_view(struct alert_core *c)
{
	for (struct alert_case *k = c->active; k != NULL; k = k->next)
		k->is_dirty = true;
	c->have_claims_changed = true; /* the others may hold an entry from before a restart */
	c->due_at = 0;
}

void alert_wake(struct alert_core *c)
{
	c->due_at = 0;
}

void alert_sent(struct alert_core *c, size_t receiver, enum alert_result result,
		struct alert_time t)
{
	assert(receiver < c->queue_count);
	set_time(c, t);
	alert_queue_finish(c, receiver, result);
}

void alert_postpone(struct alert_core *c, size_t receiver, uint64_t delay_ms)
{
	assert(receiver < c->queue_count);
	c->queues[receiver].retry_at =
		alert_max(c->queues[receiver].retry_at, c->now_at + delay_ms);
}

/* Renew the records of open incidents before they expire, and look for expired incidents. */
static void sweep(struct alert_core *c)
{
	bool is_first = c->sweep_at == 0;

	c->sweep_at = c->now_at + SWEEP_MS;
	c->have_claims_changed = true;
	for (struct tree_node *n = tree_first(&c->cases); n != NULL; n = tree_next(n)) {
		struct alert_case *k = n->value;
		struct alert_record r;

		if (k->ended_ms != 0 && c->wall_ms > k->ended_ms + ALERT_RETENTION_MS)
			alert_state_touch(c, k);
		else if (k->ended_ms == 0 && !is_first && alert_state_load(c, k, &r))
			alert_state_store(c, k, &r);
	}
}

static void merge_changes(struct alert_core *c)
{
	struct alert_case *next;

	for (struct alert_case *k = c->active; k != NULL; k = next) {
		next = k->next;
		if (k->is_dirty && !alert_state_merge(c, k))
			alert_state_remove(c, k);
		else
			alert_state_restore_attempts(c, k);
	}
}

/* Take the finished incidents out of the active list, and return the number of the others. */
static size_t deactivate_finished(struct alert_core *c)
{
	struct alert_case *next;
	size_t count = 0;

	for (struct alert_case *k = c->active; k != NULL; k = next) {
		next = k->next;
		if (k->merge_at != 0 && alert_state_is_time(c, k->merge_at))
			alert_state_touch(c, k);
		if (!c->view.is_settled || k->ended_ms == 0 || k->is_dirty || k->merge_at != 0 ||
		    alert_queue_has_work(c, k)) {
			count++;
		} else {
			LIST_UNLINK(k);
			k->is_active = false;
		}
	}
	return count;
}

void alert_tick(struct alert_core *c, struct alert_time t)
{
	size_t visits;

	set_time(c, t);
	merge_changes(c);
	if (c->sweep_at <= c->now_at) {
		sweep(c);
		merge_changes(c);
	}
	c->due_at = c->sweep_at;
	alert_claim_read(c);
	if (c->view.is_settled) {
		alert_witness_tick(c);
		alert_zone_tick(c);
	} else {
		c->due_at = c->now_at + UNSETTLED_MS;
	}
	for (size_t i = 0; i < c->queue_count; i++)
		alert_queue_tick(c, i);
	visits = deactivate_finished(c);
	alert_history_tick(c);
	alert_claim_publish(c);
	for (const struct alert_track *w = c->waiting; w != NULL; w = w->next)
		visits++;
	c->rested_at = c->now_at + visits / VISITS_PER_MS;
}

uint64_t alert_due_ms(const struct alert_core *c)
{
	return alert_max(alert_max(c->due_at, c->rested_at), clock_offset_ms) - clock_offset_ms;
}

void alert_stop(struct alert_core *c)
{
	c->is_stopped = true;
	c->due_at = 0;
}

/* --- Results. */

struct alert_receiver_status alert_receiver_status(const struct alert_core *c, size_t receiver)
{
	const struct alert_queue *q = &c->queues[receiver];

	assert(receiver < c->queue_count);
	return (struct alert_receiver_status){ .health = q->health,
					       .pending = q->pending,
					       .is_busy = q->phase != ALERT_IDLE };
}

static int compare_newest_first(const void *a, const void *b)
{
	const struct alert_case *x = *(const struct alert_case *const *)a;
	const struct alert_case *y = *(const struct alert_case *const *)b;

	if (x->started_ms != y->started_ms)
		return x->started_ms > y->started_ms ? -1 : 1;
	return (x->id > y->id) - (x->id < y->id);
}

void alert_each(const struct alert_core *c, size_t ended_max, alert_incident_fn *each, void *arg)
{
	const struct alert_case **all = mem_zalloc(c->cases.count, sizeof(all[0]));
	size_t count = 0, ended = 0;

	for (const struct tree_node *n = tree_first(&c->cases); n != NULL; n = tree_next(n)) {
		const struct alert_case *k = n->value;

		if (k->track->kind != ALERT_ZONE && k->seen_at != 0 &&
		    (k->ended_ms == 0 || ended_max > 0))
			all[count++] = k;
	}
	qsort(all, count, sizeof(all[0]), compare_newest_first);
	for (size_t i = 0; i < count; i++) {
		struct alert_incident incident;

		if ((all[i]->ended_ms == 0 || ended++ < ended_max) &&
		    alert_state_describe(c, all[i], &incident))
			each(arg, &incident);
	}
	mem_free(all);
}
