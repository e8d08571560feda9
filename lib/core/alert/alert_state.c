/*
 * The store is the source of truth. A struct alert_case only caches what its records add up to, so
 * that a tick does not have to decode them.
 */
#include "core/alert/alert_state.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/splitmix.h"
#include "codec/hash/xxh.h"
#include "codec/wire.h"
#include "collections/list.h"

#include "base/banned.h"

enum {
	ID_BYTES = 8,
	TRACK_KEY_BYTES = 1 + ALERT_NAME_BYTES
};

/* The sums over all records of an incident, by receiver. */
struct delivery_totals {
	uint64_t stamps[ALERT_RECEIVERS_MAX];
	uint64_t resolved_stamps[ALERT_RECEIVERS_MAX];
	uint64_t sent_ms[ALERT_RECEIVERS_MAX];
	uint16_t causes[ALERT_RECEIVERS_MAX];
	uint64_t in_flight_ms;
	uint32_t accepted, refused;
};

bool alert_state_is_time(struct alert_core *c, uint64_t at)
{
	if (at <= c->now_at)
		return true;
	c->due_at = alert_min(c->due_at, at);
	return false;
}

/* Convert a past Unix time. A time in the future, from another clock, counts as now. */
static uint64_t to_core_time(const struct alert_core *c, uint64_t time_ms)
{
	uint64_t age_ms = c->wall_ms - alert_min(time_ms, c->wall_ms);

	return c->now_at - alert_min(age_ms, c->now_at);
}

/* --- Tracks. */

static struct span track_key(enum alert_kind kind, struct span subject,
			     char room[static TRACK_KEY_BYTES])
{
	assert(subject.len > 0);
	assert(subject.len <= ALERT_NAME_BYTES);
	room[0] = (char)kind;
	memcpy(room + 1, subject.data, subject.len);
	return span_of(room, subject.len + 1);
}

struct alert_track *alert_state_find_track(const struct alert_core *c, enum alert_kind kind,
					   struct span subject)
{
	char room[TRACK_KEY_BYTES];
	const struct tree_node *node = tree_find(&c->tracks, track_key(kind, subject, room));

	return node == NULL ? NULL : node->value;
}

struct alert_track *alert_state_add_track(struct alert_core *c, enum alert_kind kind,
					  struct span subject)
{
	char room[TRACK_KEY_BYTES];
	struct tree_node *node = tree_add(&c->tracks, track_key(kind, subject, room));
	struct alert_track *t = node->value;

	if (t == NULL) {
		t = node->value = mem_zalloc(1, sizeof(*t));
		t->node = node;
		t->kind = kind;
	}
	return t;
}

struct span alert_state_subject(const struct alert_track *t)
{
	return span_from(tree_key(t->node), 1);
}

void alert_state_list_track(struct alert_core *c, struct alert_track *t)
{
	struct alert_track **list = t->kind == ALERT_ZONE ? &c->zones : &c->waiting;

	if (!t->is_listed)
		LIST_PUSH(list, t);
	t->is_listed = true;
}

static void free_if_unused(struct alert_core *c, struct alert_track *t)
{
	if (t->is_listed || t->health != ALERT_HEALTHY || t->sighting != NULL || t->cases != NULL ||
	    t->members != NULL)
		return;
	tree_remove(&c->tracks, t->node);
	mem_free(t);
}

void alert_state_unlist_track(struct alert_core *c, struct alert_track *t)
{
	if (t->is_listed)
		LIST_UNLINK(t);
	t->is_listed = false;
	free_if_unused(c, t);
}

/* --- Incidents. */

static struct span id_key(uint64_t id, char room[static ID_BYTES])
{
	struct wire_writer w = wire_writer(room, ID_BYTES);

	wire_put_u64(&w, id);
	return span_of(room, ID_BYTES);
}

static size_t get_entries(const struct alert_core *c, uint64_t id,
			  struct alert_entry out[static ALERT_MONITORS_MAX])
{
	char room[ID_BYTES];

	return c->host.get(c->host.arg, ALERT_TABLE_INCIDENTS, id_key(id, room), out);
}

struct alert_case *alert_state_find(const struct alert_core *c, uint64_t id)
{
	char room[ID_BYTES];
	const struct tree_node *node = tree_find(&c->cases, id_key(id, room));

	return node == NULL ? NULL : node->value;
}

struct alert_case *alert_state_add(struct alert_core *c, uint64_t id, const struct alert_record *r)
{
	const struct alert_failure *f = &r->failure;
	char room[ID_BYTES];
	struct tree_node *node = tree_add(&c->cases, id_key(id, room));
	struct alert_case *k = node->value;

	if (k != NULL)
		return k;
	k = node->value = mem_zalloc(1, sizeof(*k));
	k->id = id;
	k->fact = f->fact;
	k->generation = r->generation;
	k->is_local = f->is_local;
	k->is_fact_unique = f->is_fact_unique;
	k->track = alert_state_add_track(c, f->kind, f->subject);
	k->next_in_track = k->track->cases;
	if (k->next_in_track != NULL)
		k->next_in_track->prev_in_track = &k->next_in_track;
	k->prev_in_track = &k->track->cases;
	k->track->cases = k;
	if (f->kind == ALERT_DOWN && f->zone.len > 0) {
		k->zone = alert_state_add_track(c, ALERT_ZONE, f->zone);
		k->next_in_zone = k->zone->members;
		if (k->next_in_zone != NULL)
			k->next_in_zone->prev_in_zone = &k->next_in_zone;
		k->prev_in_zone = &k->zone->members;
		k->zone->members = k;
	}
	return k;
}

void alert_state_activate(struct alert_core *c, struct alert_case *k)
{
	if (!k->is_active)
		LIST_PUSH(&c->active, k);
	k->is_active = true;
}

void alert_state_touch(struct alert_core *c, struct alert_case *k)
{
	alert_state_activate(c, k);
	k->is_dirty = true;
	c->due_at = 0;
}

void alert_state_remove(struct alert_core *c, struct alert_case *k)
{
	char room[ID_BYTES];

	*k->prev_in_track = k->next_in_track;
	if (k->next_in_track != NULL)
		k->next_in_track->prev_in_track = k->prev_in_track;
	if (k->track->sighting != NULL)
		alert_state_list_track(c, k->track);
	free_if_unused(c, k->track);
	if (k->zone != NULL) {
		*k->prev_in_zone = k->next_in_zone;
		if (k->next_in_zone != NULL)
			k->next_in_zone->prev_in_zone = k->prev_in_zone;
		free_if_unused(c, k->zone);
	}
	if (k->is_active)
		LIST_UNLINK(k);
	tree_remove(&c->cases, tree_find(&c->cases, id_key(k->id, room)));
	mem_free(k->own_record);
	mem_free(k->sent_at);
	mem_free(k);
}

void alert_state_forget(struct alert_core *c, struct alert_case *k)
{
	char room[ID_BYTES];

	c->host.forget(c->host.arg, id_key(k->id, room));
	alert_state_remove(c, k);
}

bool alert_state_are_writers_live(const struct alert_core *c, const struct alert_case *k)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);

	for (size_t i = 0; i < count; i++)
		if (!entries[i].is_live)
			return false;
	return true;
}

/* --- Merging. */

/* Decode the record that began first. Every monitor chooses the same one. */
static bool read_earliest(const struct alert_entry *entries, size_t count, struct alert_record *out)
{
	const struct alert_entry *best = NULL;
	uint64_t best_ms = 0;

	for (size_t i = 0; i < count; i++) {
		if (!alert_record_decode(entries[i].value, out))
			continue;
		if (best == NULL || out->started_ms < best_ms ||
		    (out->started_ms == best_ms && strcmp(entries[i].monitor, best->monitor) < 0)) {
			best = &entries[i];
			best_ms = out->started_ms;
		}
	}
	return best != NULL && alert_record_decode(best->value, out);
}

/* Return for how long the message of an attempt without a recorded result may still arrive. */
static uint64_t in_flight_ms(const struct alert_core *c, const struct alert_delivery *d,
			     const struct alert_route *route)
{
	uint64_t over_ms = d->stamp + route->timeout_ms + 2 * (uint64_t)ALERT_SKEW_MS;

	return d->is_sending && over_ms > c->wall_ms ? over_ms - c->wall_ms : 0;
}

/* A monitor that crashes during an attempt cannot raise its stamp afterwards, so readers do. */
static uint64_t effective_stamp(const struct alert_core *c, const struct alert_delivery *d,
				const struct alert_route *route)
{
	return d->stamp + (d->is_sending && in_flight_ms(c, d, route) == 0);
}

static void merge_deliveries(struct alert_core *c, struct alert_case *k,
			     const struct alert_record *r, struct delivery_totals *totals)
{
	for (size_t j = 0; j < r->delivery_count; j++) {
		const struct alert_delivery *d = &r->deliveries[j];
		size_t i = 0;

		while (i < c->queue_count && c->queues[i].route.key != d->receiver)
			i++;
		if (i == c->queue_count)
			continue;
		k->owed |= (uint32_t)d->is_owed << i;
		k->attempted |= (uint32_t)(d->stamp != 0) << i;
		k->delivered |= (uint32_t)(d->sent_ms != 0) << i;
		totals->accepted |= (uint32_t)d->is_accepted << i;
		totals->in_flight_ms =
			alert_max(totals->in_flight_ms, in_flight_ms(c, d, &c->queues[i].route));
		totals->causes[i] |= d->causes;
		totals->stamps[i] += effective_stamp(c, d, &c->queues[i].route);
		totals->resolved_stamps[i] =
			alert_max(totals->resolved_stamps[i], d->resolved_stamps);
		if (d->sent_ms > totals->sent_ms[i]) {
			totals->sent_ms[i] = d->sent_ms;
			totals->refused &= ~((uint32_t)1 << i);
			totals->refused |= (uint32_t)d->is_rejected << i;
		}
		if (!d->is_rejected)
			c->queues[i].accepted_ms = alert_max(c->queues[i].accepted_ms, d->sent_ms);
	}
}

static void merge_view(struct alert_case *k, const struct alert_entry *e,
		       const struct alert_record *r)
{
	bool is_witness = e->is_live && r->role == ALERT_ROLE_FAILING;

	if (e->is_own) {
		k->role = r->role;
		k->own_started_ms = r->started_ms;
		k->own_recovered_ms = r->recovered_ms;
		k->is_own_acknowledged = r->is_acknowledged;
		k->is_own_paused = r->is_paused;
		k->is_own_recovering = r->is_recovering;
		k->has_own_acknowledgement = r->acknowledged_causes != 0;
		if (r->ended_ms == 0) {
			k->own_record = mem_copy(e->value.data, e->value.len);
			k->own_record_size = (uint32_t)e->value.len;
		}
	} else if (is_witness) {
		k->failing_count++;
	}
	if (r->role == ALERT_ROLE_RECOVERED)
		k->recovered_count++;
	if (r->ended_ms != 0 && (k->ended_ms == 0 || r->ended_ms < k->ended_ms))
		k->ended_ms = r->ended_ms;
	k->causes |= r->failure.causes;
	k->acknowledged_causes |= r->acknowledged_causes;
	k->is_zone_blamed |= r->failure.is_zone_blamed;
	k->is_acknowledged |= (is_witness || r->role == ALERT_ROLE_RECOVERED) && r->is_acknowledged;
	k->is_paused |= is_witness && r->is_paused;
}

static void apply_totals(const struct alert_core *c, struct alert_case *k,
			 const struct delivery_totals *totals)
{
	k->rejected = k->delivered & ~totals->accepted;
	k->refused = totals->refused;
	k->merge_at = totals->in_flight_ms == 0 ? 0 : c->now_at + totals->in_flight_ms;
	mem_free(k->sent_at);
	k->sent_at = NULL;
	if ((k->ended_ms == 0 ? k->delivered : k->refused) != 0)
		k->sent_at = mem_zalloc(c->queue_count, sizeof(k->sent_at[0]));
	for (size_t i = 0; i < c->queue_count; i++) {
		k->unresolved |= (uint32_t)(totals->resolved_stamps[i] < totals->stamps[i]) << i;
		k->outdated |= (uint32_t)((k->causes & ~totals->causes[i]) != 0) << i;
		if (k->sent_at != NULL)
			k->sent_at[i] = to_core_time(c, totals->sent_ms[i]);
	}
}

/* Return whether a message with this ID may have described a later failure. */
static bool is_usurped(const struct alert_case *k, const struct alert_entry *entries, size_t count)
{
	struct alert_record r;

	for (size_t i = 0; i < count && k->ended_ms != 0; i++) {
		if (!alert_record_decode(entries[i].value, &r) ||
		    r.started_ms <= k->ended_ms + ALERT_SKEW_MS)
			continue;
		for (size_t j = 0; j < r.delivery_count; j++)
			if (r.deliveries[j].sent_ms != 0 && r.deliveries[j].stamp != 0)
				return true;
	}
	return false;
}

/* Return whether a recovery has been delayed, and no live witness has a failure to escalate. */
static bool is_recovering(const struct alert_entry *entries, size_t count)
{
	bool is_found = false;

	for (size_t i = 0; i < count; i++) {
		struct alert_record r;

		if (!alert_record_decode(entries[i].value, &r) || r.role == ALERT_ROLE_NONE ||
		    (r.role == ALERT_ROLE_FAILING && !entries[i].is_live))
			continue;
		if (r.role == ALERT_ROLE_FAILING && !r.is_recovering && !r.is_acknowledged)
			return false;
		is_found |= r.is_recovering;
	}
	return is_found;
}

/* Schedule everything that depends on an incident. */
static void propagate(struct alert_core *c, struct alert_case *k)
{
	alert_state_activate(c, k);
	if (k->zone != NULL)
		alert_state_list_track(c, k->zone);
	if (k->track->kind == ALERT_ZONE)
		k->track->has_changed = true;
	if (k->track->kind == ALERT_ZONE || k->track->sighting != NULL)
		alert_state_list_track(c, k->track);
}

bool alert_state_merge(struct alert_core *c, struct alert_case *k)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);
	struct delivery_totals totals = { .stamps = { 0 } };
	uint16_t known_causes = k->causes;
	struct alert_record r;

	if (!read_earliest(entries, count, &r))
		return false;
	if (k->seen_at == 0 || r.started_ms != k->started_ms)
		k->started_at = to_core_time(c, r.started_ms);
	/* Only alert_notice makes a new incident dirty, so this does not delay one opened here. */
	if (k->seen_at == 0 && k->is_dirty && c->view.count > 1 &&
	    k->started_at + ALERT_HISTORY_MS < c->now_at)
		k->complete_at = c->now_at + ALERT_HOLD_MS_MAX;
	if (k->seen_at == 0)
		k->seen_at = c->now_at;
	k->started_ms = r.started_ms;
	if (k->track->kind != ALERT_ZONE)
		k->selected = c->host.route(c->host.arg, r.failure.details);
	k->role = ALERT_ROLE_NONE;
	k->owed = k->attempted = k->delivered = k->unresolved = 0;
	k->failing_count = k->recovered_count = 0;
	k->outdated = k->acknowledged_causes = 0;
	mem_free(k->own_record);
	k->own_record = NULL;
	k->is_acknowledged = k->is_paused = k->is_dirty = k->is_removable = false;
	for (size_t i = 0; i < count; i++) {
		if (!alert_record_decode(entries[i].value, &r))
			continue;
		merge_view(k, &entries[i], &r);
		merge_deliveries(c, k, &r, &totals);
	}
	if (k->ended_ms != 0 && k->ended_at == 0) {
		k->ended_at = c->now_at;
		k->given_up = 0;
	}
	if (k->causes != known_causes)
		k->cause_at = c->now_at;
	k->is_acknowledged |= ((k->causes | ALERT_CAUSE_ANY) & ~k->acknowledged_causes) == 0;
	k->is_usurped = is_usurped(k, entries, count);
	k->is_recovering = is_recovering(entries, count);
	apply_totals(c, k, &totals);
	propagate(c, k);
	return true;
}

/* Return whether a monitor has seen the subject removed, and none has seen it recover. */
static bool is_retired(const struct alert_entry *entries, size_t count)
{
	bool is_found = false;

	for (size_t i = 0; i < count; i++) {
		struct alert_record r;

		if (!alert_record_decode(entries[i].value, &r) || r.role != ALERT_ROLE_RECOVERED)
			continue;
		if (!r.is_retired)
			return false;
		is_found = true;
	}
	return is_found;
}

bool alert_state_describe(const struct alert_core *c, const struct alert_case *k,
			  struct alert_incident *out)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);
	struct alert_record r;
	uint64_t updated_ms = 0;

	if (!read_earliest(entries, count, &r))
		return false;
	*out = (struct alert_incident){ .id = k->id,
					.details = r.failure.details,
					.started_ms = r.started_ms,
					.ended_ms = k->ended_ms,
					.is_retired =
						k->ended_ms != 0 && is_retired(entries, count),
					.is_acknowledged = k->is_acknowledged };
	for (size_t i = 0; i < count; i++) {
		if (alert_record_decode(entries[i].value, &r) && r.updated_ms > updated_ms) {
			updated_ms = r.updated_ms;
			out->details = r.failure.details;
		}
	}
	return true;
}

struct alert_delivery alert_state_total(const struct alert_core *c, const struct alert_case *k,
					const struct alert_route *route)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);
	struct alert_delivery total = { .receiver = route->key };

	for (size_t i = 0; i < count; i++) {
		const struct alert_delivery *d;
		struct alert_record r;

		if (!alert_record_decode(entries[i].value, &r))
			continue;
		d = alert_record_delivery(&r, route->key);
		total.stamp += effective_stamp(c, d, route);
		total.sent_ms = alert_max(total.sent_ms, d->sent_ms);
	}
	return total;
}

static bool has_witnessed(const struct alert_core *c, const struct alert_case *k,
			  const char *monitor)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);
	struct alert_record r;

	for (size_t i = 0; i < count; i++)
		if (strcmp(entries[i].monitor, monitor) == 0)
			return alert_record_decode(entries[i].value, &r) &&
			       r.role != ALERT_ROLE_NONE;
	return false;
}

bool alert_state_has_reported(const struct alert_core *c, const struct alert_case *zone,
			      const struct alert_case *member, const struct alert_route *route)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, zone->id, entries);

	for (size_t i = 0; i < count; i++) {
		const struct alert_delivery *d;
		struct alert_record r;

		/* A monitor that opened the zone's incident later has omitted the member. */
		if (!alert_record_decode(entries[i].value, &r) ||
		    r.started_ms > member->ended_ms + ALERT_SKEW_MS)
			continue;
		d = alert_record_delivery(&r, route->key);
		if (d->is_accepted &&
		    (d->stamp <= member->ended_ms || has_witnessed(c, member, entries[i].monitor)))
			return true;
	}
	return false;
}

/* --- Writing. */

bool alert_state_load(const struct alert_core *c, const struct alert_case *k,
		      struct alert_record *out)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);
	bool has_own = false;

	for (size_t i = 0; i < count && !has_own; i++)
		has_own = entries[i].is_own && alert_record_decode(entries[i].value, out);
	if (!has_own) {
		if (!read_earliest(entries, count, out))
			return false;
		out->role = ALERT_ROLE_NONE;
		out->recovered_ms = 0;
		out->acknowledged_causes = 0;
		out->delivery_count = 0;
	}
	/* The record will outlive the older ones, so it must not reopen the incident then. */
	if (k->ended_ms != 0)
		out->ended_ms = k->ended_ms;
	return true;
}

void alert_state_store(struct alert_core *c, struct alert_case *k, const struct alert_record *r)
{
	char key[ID_BYTES], value[ALERT_RECORD_BYTES];

	c->host.put(c->host.arg, ALERT_TABLE_INCIDENTS, id_key(k->id, key),
		    alert_record_encode(r, value), c->wall_ms + ALERT_RETENTION_MS);
	if (!alert_state_merge(c, k))
		k->is_dirty = true;
	c->due_at = 0;
}

void alert_state_acknowledge(struct alert_core *c, struct alert_case *k, uint16_t causes)
{
	struct alert_record r;

	if (!alert_state_load(c, k, &r))
		return;
	r.acknowledged_causes = causes;
	alert_state_store(c, k, &r);
}

void alert_state_note_attempts(const struct alert_core *c, struct alert_case *k)
{
	struct alert_entry entries[ALERT_MONITORS_MAX];
	size_t count = get_entries(c, k->id, entries);

	for (size_t i = 0; i < count; i++) {
		struct alert_record r;

		if (!alert_record_decode(entries[i].value, &r))
			continue;
		for (size_t j = 0; j < r.delivery_count; j++)
			for (size_t q = 0; q < c->queue_count; q++)
				if (r.deliveries[j].stamp != 0 &&
				    r.deliveries[j].receiver == c->queues[q].route.key)
					k->ever_attempted |= (uint32_t)1 << q;
	}
}

void alert_state_restore_attempts(struct alert_core *c, struct alert_case *k)
{
	uint32_t lost = k->ever_attempted & ~k->attempted;
	struct alert_record r;

	k->ever_attempted = k->attempted;
	if (lost == 0 || alert_case_is_expiring(c, k) || !alert_state_load(c, k, &r))
		return;
	for (size_t i = 0; i < c->queue_count; i++)
		if ((lost >> i & 1) != 0)
			alert_record_delivery(&r, c->queues[i].route.key)->stamp = c->wall_ms;
	alert_state_store(c, k, &r);
}

void alert_state_revive(struct alert_core *c, struct alert_case *k)
{
	if (k->own_record != NULL && k->ended_ms == 0) {
		char key[ID_BYTES];

		c->host.put(c->host.arg, ALERT_TABLE_INCIDENTS, id_key(k->id, key),
			    span_of(k->own_record, k->own_record_size),
			    c->wall_ms + ALERT_RETENTION_MS);
	}
	k->complete_at = c->view.count > 1 ? c->now_at + ALERT_HOLD_MS_MAX : 0;
	alert_state_touch(c, k);
}

/*
 * A single monitor has no other to agree with, so it includes the time. Its IDs are then unique
 * even if it forgets the generations in a restart.
 */
static uint64_t derive_id(const struct alert_core *c, const struct alert_track *t,
			  const struct alert_record *r)
{
	uint64_t id = xxh3(tree_key(t->node), c->salt);

	id = splitmix_of(id ^ r->failure.fact);
	id = splitmix_of(id ^ r->generation);
	return c->view.count > 1 ? id : splitmix_of(id ^ r->started_ms);
}

struct alert_case *alert_state_open(struct alert_core *c, const struct alert_track *t,
				    struct alert_record *r)
{
	struct alert_case *k;

	r->generation = c->generation_floor + 1;
	for (k = t->cases; k != NULL; k = k->next_in_track)
		if (k->fact == r->failure.fact && k->generation >= r->generation)
			r->generation = k->generation + 1;
	k = alert_state_add(c, derive_id(c, t, r), r);
	alert_state_store(c, k, r);
	return k;
}
