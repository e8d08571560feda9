/*
 * Work of the leader: it ends expired leases, compacts old history and watches the quota. Each step
 * is an entry of the log, so that all members do the same.
 */
#include "core/kv/lease.h"
#include "replica/state.h"

#include "base/banned.h"

enum {
	DUTY_MS = 500, /* between looks at the history and the quota */
	RETRY_MS = 2000, /* of an expiry that was proposed and not applied */
	EXPIRIES_MAX = 256, /* in a turn */
	STALL_MS = 250, /* who wakes so much too late may have missed renewals */
	OWN_TIMEOUT_MS = 5000,
	PRESSES = 3, /* compactions for want of room, the last one of everything */
	STEP_MAX = 500, /* revisions between two cuts of the history */
	CUT_MAX = 4 * STEP_MAX /* at once: what they leave behind is freed while others wait */
};

void replica_ignore(void *arg, enum replica_result result, const struct kv_reply *reply)
{
	(void)arg; /* what did not happen is proposed again by the next look */
	(void)result;
	(void)reply;
}

/* --- leases */

static uint64_t lease_deadline_ms(const struct replica *r, const struct kv_lease *lease)
{
	return loop_now_ms(r->config.loop) + lease->ttl_s * 1000;
}

void replica_lease_changed(struct replica *r, uint64_t id)
{
	const struct kv_lease *lease = kv_lease_find(r->state.kv, id);

	if (lease == NULL)
		lease_timers_remove(r->leases, id);
	else
		lease_timers_set(r->leases, id, lease_deadline_ms(r, lease));
}

void replica_leads(struct replica *r)
{
	const struct kv *kv = r->state.kv;

	for (const struct kv_lease *l = kv_lease_first(kv); l != NULL; l = kv_lease_next(l))
		lease_timers_set(r->leases, l->id, lease_deadline_ms(r, l));
	r->age_count = 0;
	r->duty_ms = 0;
}

void replica_leases_replaced(struct replica *r)
{
	lease_timers_free(r->leases);
	r->leases = lease_timers_new();
	replica_leads(r);
}

int64_t replica_lease_left_ms(const struct replica *r, uint64_t lease)
{
	uint64_t deadline_ms = lease_timers_get(r->leases, lease);
	uint64_t now_ms = loop_now_ms(r->config.loop);

	if (deadline_ms == UINT64_MAX)
		return -1;
	return deadline_ms > now_ms ? (int64_t)(deadline_ms - now_ms) : 0;
}

static void expire_leases(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop), id;

	for (int i = 0; i < EXPIRIES_MAX && lease_timers_due(r->leases, now_ms, &id); i++) {
		const struct kv_lease *lease = kv_lease_find(r->state.kv, id);
		struct kv_entry entry = { .type = KV_ENTRY_LEASE_EXPIRE, .lease = id };

		if (lease == NULL) {
			lease_timers_remove(r->leases, id);
			continue;
		}
		entry.renewal = lease->renewal;
		lease_timers_set(r->leases, id, now_ms + RETRY_MS);
		replica_write(r, &entry, OWN_TIMEOUT_MS, replica_ignore, NULL);
	}
}

/* --- history and quota */

/* The latest revision that is older than keep_ms; 0 where none is known. */
static uint64_t aged_revision(struct replica *r, uint64_t revision)
{
	const uint32_t ages = sizeof(r->ages) / sizeof(r->ages[0]);
	uint64_t now_ms = loop_now_ms(r->config.loop), keep_ms = r->config.keep_ms, aged = 0;
	uint32_t old = 0;

	while (old < r->age_count && r->ages[old].ms + keep_ms <= now_ms)
		aged = r->ages[old++].revision;
	/* The newest of the old ones stays, to say the same again. */
	if (old > 1) {
		for (uint32_t i = old - 1; i < r->age_count; i++)
			r->ages[i - (old - 1)] = r->ages[i];
		r->age_count -= old - 1;
	}
	if (r->age_count < ages &&
	    (r->age_count == 0 || now_ms - r->ages[r->age_count - 1].ms >= keep_ms / (ages - 2))) {
		r->ages[r->age_count].ms = now_ms;
		r->ages[r->age_count++].revision = revision;
	}
	return aged;
}

static bool has_alarm(const struct replica *r, enum replica_alarm alarm)
{
	return r->state.alarms[alarm - 1][0] != 0;
}

/*
 * At the quota history goes before writes are refused, in the end all of it. So it does while they
 * are refused, for what was deleted is history too. Returns the revision to compact to, or 0.
 */
static uint64_t make_room(struct replica *r, const struct kv_status *status)
{
	uint64_t history = status->revision - status->compact_revision;

	if (status->bytes <= r->config.quota_bytes)
		r->presses = 0;
	if (status->bytes <= r->config.quota_bytes || status->scrub_left > 0 || history == 0)
		return 0;
	if (has_alarm(r, REPLICA_ALARM_NO_SPACE))
		return status->revision;
	if (status->compact_revision >= r->pressed_revision) { /* what was asked for is done */
		r->presses++;
		r->pressed_revision =
			r->presses < PRESSES ? status->revision - history / 8 : status->revision;
	}
	return r->pressed_revision;
}

/* The store may be larger as long as history that can go makes up for it. */
static bool is_full(const struct replica *r, const struct kv_status *status)
{
	uint64_t quota = r->config.quota_bytes;

	if (status->scrub_left > 0)
		return status->bytes > 2 * quota;
	return status->bytes > quota &&
	       (r->presses > PRESSES || status->revision == status->compact_revision ||
		status->version_count <= status->key_count);
}

/* So many revisions at once are worth an entry. */
static uint64_t compact_step(const struct replica *r)
{
	uint64_t tenth = r->config.keep_revisions / 10;

	return tenth < STEP_MAX ? tenth : STEP_MAX;
}

/* The revision to compact to for the size of history, with some room for more; 0: it is small. */
static uint64_t large_revision(const struct replica *r, const struct kv_status *status)
{
	uint64_t keep = r->config.keep_bytes;

	if (status->past_bytes <= keep || status->scrub_left > 0)
		return 0;
	return kv_revision_behind(r->state.kv, status->past_bytes - keep + keep / 8,
				  status->compact_revision + CUT_MAX);
}

/* Old revisions go when there are too many of them, or they are too old or too large. */
static void compact(struct replica *r, const struct kv_status *status)
{
	uint64_t keep = r->config.keep_revisions, target = 0, pressed = make_room(r, status);
	uint64_t large = large_revision(r, status);
	struct kv_entry entry = { .type = KV_ENTRY_COMPACT };

	if (r->config.keep_ms != UINT64_MAX)
		target = aged_revision(r, status->revision);
	if (large > target)
		target = large;
	if (status->revision > keep &&
	    status->revision - keep > status->compact_revision + compact_step(r) &&
	    status->revision - keep > target)
		target = status->revision - keep;
	if (target > status->compact_revision + CUT_MAX)
		target = status->compact_revision + CUT_MAX;
	if (pressed > target)
		target = pressed;
	if (target <= status->compact_revision)
		return;
	entry.revision = target;
	replica_write(r, &entry, OWN_TIMEOUT_MS, replica_ignore, NULL);
}

void replica_duties(struct replica *r)
{
	uint64_t now_ms = loop_now_ms(r->config.loop);
	bool has_stalled = now_ms > r->wake_ms && now_ms - r->wake_ms > STALL_MS;
	struct kv_status status;

	if (!r->is_leader)
		return;
	/* After a stall the sockets come first: a renewal may lie there. */
	if (!has_stalled)
		expire_leases(r);
	kv_status(r->state.kv, &status);
	if (now_ms < r->duty_ms && status.revision < r->duty_revision)
		return;
	r->duty_ms = now_ms + DUTY_MS;
	r->duty_revision = status.revision + STEP_MAX;
	replica_check_hashes(r);
	compact(r, &status);
	replica_set_limit(r, &status);
	if (status.scrub_left > 0)
		replica_write(r, &(struct kv_entry){ .type = KV_ENTRY_NOOP }, OWN_TIMEOUT_MS,
			      replica_ignore, NULL);
	if (is_full(r, &status) && !has_alarm(r, REPLICA_ALARM_NO_SPACE)) {
		r->presses = 0; /* whoever ends it has deleted something */
		replica_set_alarm(r, REPLICA_ALARM_NO_SPACE, r->config.self, true, OWN_TIMEOUT_MS,
				  replica_ignore, NULL);
	}
}

uint64_t replica_duty_deadline(const struct replica *r)
{
	uint64_t next_ms;

	if (!r->is_leader)
		return UINT64_MAX;
	next_ms = lease_timers_next(r->leases);
	return next_ms < r->duty_ms ? next_ms : r->duty_ms;
}
