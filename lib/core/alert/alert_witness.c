/*
 * Monitors observe the same failure at different times, so a failure that this monitor observes may
 * belong to an incident that is open, to one that has just ended, or to none. Where that is in
 * doubt, the monitor waits, and opens a new incident if the failure persists.
 */
#include "core/alert/alert_witness.h"

#include "base/assert.h"
#include "base/mem.h"
#include "core/alert/alert_claim.h"

#include "base/banned.h"

static bool is_overruled(const struct alert_core *c, const struct alert_case *k)
{
	return !k->is_local && k->recovered_count > c->view.count / 2;
}

/* Return the receivers that an incident concerns if it ends at ended_ms. */
static uint32_t owed_receivers(const struct alert_core *c, const struct alert_case *k,
			       uint64_t ended_ms)
{
	bool is_muted = alert_case_is_muted(k);
	uint32_t owed = 0;

	for (size_t i = 0; i < c->queue_count; i++) {
		uint64_t after_ms = c->queues[i].route.after_ms;

		if (after_ms == 0 || (!is_muted && ended_ms >= k->started_ms + after_ms))
			owed |= (uint32_t)1 << i;
	}
	return owed & k->selected;
}

void alert_witness_end(struct alert_core *c, struct alert_case *k, uint64_t ended_ms)
{
	uint32_t owed = owed_receivers(c, k, ended_ms);
	struct alert_record r;

	if (!alert_state_load(c, k, &r))
		return;
	r.ended_ms = alert_max(ended_ms, k->started_ms);
	for (size_t i = 0; i < c->queue_count; i++)
		if ((owed >> i & 1) != 0)
			alert_record_delivery(&r, c->queues[i].route.key)->is_owed = true;
	alert_state_store(c, k, &r);
}

static void set_role(struct alert_core *c, struct alert_case *k, enum alert_role role)
{
	struct alert_record r;

	if (!alert_state_load(c, k, &r))
		return;
	r.role = role;
	r.is_retired = k->track->is_retired;
	r.recovered_ms = role == ALERT_ROLE_RECOVERED ? c->wall_ms : 0;
	if (role == ALERT_ROLE_FAILING) {
		r.is_acknowledged = k->track->is_acknowledged;
		r.is_paused = k->track->is_paused;
		r.is_recovering = k->track->is_recovering;
	}
	alert_state_store(c, k, &r);
}

/* A witness tells the others about an acknowledgement, maintenance and a delayed recovery. */
static void publish_muting(struct alert_core *c, struct alert_case *k)
{
	if (k->role == ALERT_ROLE_FAILING && k->ended_ms == 0 &&
	    (k->is_own_acknowledged != k->track->is_acknowledged ||
	     k->is_own_paused != k->track->is_paused ||
	     k->is_own_recovering != k->track->is_recovering))
		set_role(c, k, ALERT_ROLE_FAILING);
}

/* --- Sightings. */

static struct span copy_to(char **room, struct span text)
{
	struct span copy = span_of(*room, text.len);

	if (text.len > 0)
		memcpy(*room, text.data, text.len);
	*room += text.len;
	return copy;
}

static struct alert_sighting *new_sighting(const struct alert_failure *f, uint64_t since_ms)
{
	struct alert_sighting *s =
		mem_zalloc(1, sizeof(*s) + f->subject.len + f->zone.len + f->details.len);
	char *room = s->text;

	assert(f->zone.len <= ALERT_NAME_BYTES);
	assert(f->details.len <= ALERT_DETAILS_BYTES);
	s->failure = *f;
	s->failure.subject = copy_to(&room, f->subject);
	s->failure.zone = copy_to(&room, f->zone);
	s->failure.details = copy_to(&room, f->details);
	s->since_ms = since_ms;
	return s;
}

static void drop_sighting(struct alert_track *t)
{
	mem_free(t->sighting);
	t->sighting = NULL;
}

static void open_incident(struct alert_core *c, const struct alert_track *t,
			  const struct alert_sighting *s)
{
	struct alert_record r = { .failure = s->failure,
				  .role = s->recovered_ms == 0 ? ALERT_ROLE_FAILING
							       : ALERT_ROLE_RECOVERED,
				  .is_acknowledged = t->is_acknowledged,
				  .is_paused = t->is_paused,
				  .started_ms = s->since_ms,
				  .recovered_ms = s->recovered_ms };
	struct alert_case *k;

	alert_claim_read(c);
	k = alert_state_open(c, t, &r);
	if (k->selected == 0 && c->queue_count > 0)
		c->host.on_unrouted(c->host.arg, s->failure.details);
	if (s->recovered_ms != 0)
		alert_witness_end(c, k, s->recovered_ms);
}

static void join_incident(struct alert_core *c, struct alert_case *k,
			  const struct alert_sighting *s)
{
	struct alert_record r;

	if (!alert_state_load(c, k, &r))
		return;
	r.role = ALERT_ROLE_FAILING;
	r.failure.is_zone_blamed |= s->failure.is_zone_blamed;
	r.started_ms = alert_max(s->since_ms, k->started_ms + 1); /* keep the opener's details */
	r.recovered_ms = 0;
	r.is_acknowledged = k->track->is_acknowledged;
	r.is_paused = k->track->is_paused;
	r.is_recovering = false;
	alert_state_store(c, k, &r);
}

/* Record the details of a sighting, if they are an update or have a cause that is new. */
static void update_incident(struct alert_core *c, struct alert_case *k,
			    const struct alert_sighting *s, bool is_update)
{
	struct alert_incident current;
	struct alert_record r;

	if ((s->failure.causes & ~k->causes) == 0 &&
	    (!is_update || !alert_state_describe(c, k, &current) ||
	     span_equal(current.details, s->failure.details)))
		return;
	if (!alert_state_load(c, k, &r))
		return;
	r.failure.details = s->failure.details;
	r.failure.causes |= s->failure.causes;
	r.updated_ms = alert_max(c->wall_ms, r.updated_ms + 1);
	alert_state_store(c, k, &r);
}

/* Return whether this monitor has recorded the sighting in k, possibly before a restart. */
static bool is_recorded_in(const struct alert_case *k, const struct alert_sighting *s)
{
	return k->role == ALERT_ROLE_FAILING ||
	       (k->role == ALERT_ROLE_RECOVERED && s->is_restored &&
		s->since_ms <= k->own_recovered_ms);
}

/* Return the open incident that a sighting belongs to, or NULL. */
static struct alert_case *find_open(const struct alert_track *t, const struct alert_sighting *s)
{
	struct alert_case *found = NULL;

	for (struct alert_case *k = t->cases; k != NULL; k = k->next_in_track) {
		bool has_lasted = k->failing_count > 0 && k->fact == s->failure.fact;

		if (k->ended_ms == 0 && is_recorded_in(k, s))
			return k;
		if (k->ended_ms != 0 || (k->role == ALERT_ROLE_RECOVERED && !has_lasted))
			continue;
		if (found == NULL || k->fact == s->failure.fact)
			found = k;
	}
	return found;
}

/*
 * Return when a sighting may open an incident, given that it may be a late view of one that has
 * ended. Return 0 if it cannot be.
 */
static uint64_t doubt_ends_at(const struct alert_core *c, const struct alert_track *t,
			      const struct alert_sighting *s)
{
	uint64_t at = 0;

	for (const struct alert_case *k = t->cases; k != NULL; k = k->next_in_track) {
		bool is_alike = k->role == ALERT_ROLE_NONE && k->fact == s->failure.fact;

		if (k->ended_ms == 0)
			continue;
		if (is_recorded_in(k, s) ||
		    (is_alike && (k->is_fact_unique || s->since_ms <= k->ended_ms)))
			at = alert_max(at, is_overruled(c, k) ? ALERT_NEVER
							      : k->ended_at + c->patience_ms);
		else if (is_alike && s->since_ms <= k->ended_ms + ALERT_SKEW_MS)
			at = alert_max(at, s->counts_at + ALERT_SKEW_MS);
	}
	return at;
}

/* Return whether a subject is known to be down, which makes a suspicion redundant. */
static bool is_known_down(const struct alert_core *c, struct span subject)
{
	const struct alert_track *down = alert_state_find_track(c, ALERT_DOWN, subject);

	for (const struct alert_case *k = down == NULL ? NULL : down->cases; k != NULL;
	     k = k->next_in_track)
		if (k->ended_ms == 0)
			return true;
	return false;
}

/* Open or join an incident for the track's sighting. Return false if that has to wait. */
static bool decide(struct alert_core *c, struct alert_track *t)
{
	struct alert_sighting *s = t->sighting;
	struct alert_case *k;
	uint64_t doubt_at;

	if (s == NULL)
		return true;
	if (!c->view.is_settled)
		return false;
	if (!alert_state_is_time(c, s->counts_at)) {
		if (t->kind == ALERT_SUSPECT)
			c->next_suspect_at = alert_min(c->next_suspect_at, s->counts_at);
		return false;
	}
	k = find_open(t, s);
	doubt_at = k == NULL ? doubt_ends_at(c, t, s) : 0;
	if (s->recovered_ms != 0) {
		if (k == NULL && doubt_at == 0)
			open_incident(c, t, s);
		drop_sighting(t);
		return true;
	}
	if (k == NULL && (!alert_state_is_time(c, doubt_at) ||
			  (t->kind == ALERT_SUSPECT && is_known_down(c, alert_state_subject(t)))))
		return false;
	if (k == NULL)
		open_incident(c, t, s);
	else if (k->role != ALERT_ROLE_FAILING)
		join_incident(c, k, s);
	if (k != NULL)
		update_incident(c, k, s, s->is_update);
	s->is_recorded = true;
	s->is_update = false;
	return true;
}

/* Replace the details of a track's sighting, which remains the same failure. */
static void renew_sighting(struct alert_track *t, const struct alert_failure *update)
{
	const struct alert_sighting *old = t->sighting;
	struct alert_failure f = old->failure;
	struct alert_sighting *s;

	f.details = update->details;
	f.causes = update->causes;
	s = new_sighting(&f, old->since_ms);
	s->counts_at = old->counts_at;
	s->is_restored = old->is_restored;
	s->is_recorded = old->is_recorded;
	s->is_update = true;
	drop_sighting(t);
	t->sighting = s;
}

static void update_sighting(struct alert_core *c, struct alert_track *t,
			    const struct alert_observation *o)
{
	struct alert_sighting *s = t->sighting;
	bool counts = s != NULL && s->counts_at <= c->now_at;

	if (o->health == ALERT_FAILING) {
		if (counts && s->recovered_ms == 0) {
			if (o->is_update)
				renew_sighting(t, &o->failure);
			return;
		}
		drop_sighting(t);
		t->sighting = new_sighting(&o->failure, o->since_ms);
		t->sighting->is_restored = o->is_restored;
		t->sighting->is_update = o->is_update;
		t->sighting->counts_at = c->now_at + o->delay_ms;
	} else if (!counts || s->is_recorded || c->view.is_settled ||
		   (s->is_restored && o->health == ALERT_UNDECIDED)) {
		drop_sighting(t);
	} else if (o->health == ALERT_HEALTHY && s->recovered_ms == 0) {
		s->recovered_ms = c->wall_ms; /* it is recorded once the view has settled */
	}
}

/* Return whether this monitor has recorded an acknowledgement of the track's open incident. */
static bool was_acknowledged(const struct alert_track *t)
{
	for (const struct alert_case *k = t->cases; k != NULL; k = k->next_in_track)
		if (k->ended_ms == 0 && k->role == ALERT_ROLE_FAILING && k->is_own_acknowledged)
			return true;
	return false;
}

void alert_witness_observe(struct alert_core *c, const struct alert_observation *o)
{
	struct alert_track *t = alert_state_find_track(c, o->failure.kind, o->failure.subject);

	assert(o->failure.kind != ALERT_ZONE);
	if (t == NULL && o->health == ALERT_HEALTHY)
		return;
	if (t == NULL)
		t = alert_state_add_track(c, o->failure.kind, o->failure.subject);
	for (struct alert_case *k = t->cases; k != NULL; k = k->next_in_track)
		if (k->is_dirty)
			(void)alert_state_merge(c, k); /* the next tick removes an expired one */
	(void)decide(c, t); /* the previous sighting may have become due since the last tick */
	t->health = o->health;
	t->is_retired = o->is_retired;
	/* A recovery clears the subject's acknowledgement, but the incident still needs it. */
	t->is_acknowledged = o->is_acknowledged || (o->is_recovering && was_acknowledged(t));
	t->is_recovering = o->is_recovering;
	t->is_paused = o->is_paused;
	update_sighting(c, t, o);
	for (struct alert_case *k = t->cases; k != NULL; k = k->next_in_track) {
		if (o->is_restored && o->health == ALERT_HEALTHY &&
		    o->since_ms <= k->own_started_ms)
			continue;
		if (k->role == ALERT_ROLE_FAILING && o->health == ALERT_HEALTHY)
			set_role(c, k, ALERT_ROLE_RECOVERED);
		else
			publish_muting(c, k);
	}
	if (t->sighting != NULL || t->cases != NULL)
		c->due_at = 0;
	if (decide(c, t))
		alert_state_unlist_track(c, t);
	else
		alert_state_list_track(c, t);
}

bool alert_witness_acknowledge(struct alert_core *c, struct span subject)
{
	bool has_open = false;

	if (is_known_down(c, subject))
		return false;
	for (enum alert_kind kind = ALERT_DEGRADED; kind <= ALERT_SUSPECT; kind++) {
		const struct alert_track *t = alert_state_find_track(c, kind, subject);

		for (struct alert_case *k = t == NULL ? NULL : t->cases; k != NULL;
		     k = k->next_in_track) {
			if (k->ended_ms != 0)
				continue;
			alert_state_acknowledge(c, k, k->causes | ALERT_CAUSE_ANY);
			has_open = true;
		}
	}
	return has_open;
}

/* --- Review. */

static bool overlaps_another(const struct alert_case *k, const struct alert_sighting *s)
{
	for (const struct alert_case *other = k->track->cases; other != NULL;
	     other = other->next_in_track)
		if (other != k && other->started_ms <= s->recovered_ms &&
		    (other->ended_ms == 0 || other->ended_ms >= s->since_ms))
			return true;
	return false;
}

/*
 * Return whether the two sides of a partition have given one ID to different failures, and this
 * monitor's is the later one or may have been left out of the messages.
 */
static bool has_collided(const struct alert_case *k)
{
	if (k->ended_ms == 0 || k->role == ALERT_ROLE_NONE || k->is_fact_unique)
		return false;
	return k->own_started_ms > k->ended_ms + ALERT_SKEW_MS ||
	       (k->is_usurped && k->role == ALERT_ROLE_RECOVERED);
}

/* Move this monitor's failure to a new incident. One that still lasts is decided afresh. */
static void separate(struct alert_core *c, struct alert_case *k)
{
	struct alert_record r;

	if (k->role == ALERT_ROLE_RECOVERED && alert_state_load(c, k, &r)) {
		struct alert_sighting *s = new_sighting(&r.failure, r.started_ms);

		s->recovered_ms = alert_max(r.recovered_ms, r.started_ms);
		if (!overlaps_another(k, s))
			open_incident(c, k->track, s);
		mem_free(s);
	}
	set_role(c, k, ALERT_ROLE_NONE);
}

static bool is_over(struct alert_core *c, struct alert_case *k)
{
	if (k->role == ALERT_ROLE_RECOVERED)
		return k->failing_count == 0 || is_overruled(c, k);
	if (k->role == ALERT_ROLE_FAILING || k->failing_count > 0) {
		k->orphaned_at = 0;
		return false;
	}
	if (k->orphaned_at == 0)
		k->orphaned_at = c->now_at;
	return k->track->health == ALERT_HEALTHY &&
	       alert_state_is_time(c, k->orphaned_at + c->patience_ms);
}

static void review(struct alert_core *c, struct alert_case *k)
{
	const struct alert_sighting *s = k->track->sighting;

	/* This monitor has lost its view in a restart, so it has not observed a recovery. */
	if (k->role == ALERT_ROLE_FAILING && k->track->health == ALERT_HEALTHY)
		set_role(c, k, ALERT_ROLE_NONE);
	publish_muting(c, k);
	if (k->ended_ms == 0 && is_over(c, k))
		alert_witness_end(c, k, c->wall_ms);
	if (has_collided(k))
		separate(c, k);
	/* Partitioned monitors may each have opened an incident for the same failure. */
	if (k->ended_ms == 0 && k->role == ALERT_ROLE_NONE && k->failing_count == 0 && s != NULL &&
	    s->is_recorded)
		join_incident(c, k, s);
}

void alert_witness_tick(struct alert_core *c)
{
	struct alert_track *next;

	assert(c->view.is_settled);
	for (struct alert_case *k = c->active; k != NULL; k = k->next)
		if (k->track->kind != ALERT_ZONE)
			review(c, k);
	c->next_suspect_at = ALERT_NEVER;
	for (struct alert_track *t = c->waiting; t != NULL; t = next) {
		next = t->next;
		if (decide(c, t))
			alert_state_unlist_track(c, t);
	}
}
