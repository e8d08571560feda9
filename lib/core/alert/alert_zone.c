/*
 * Membership is derived from the times in the records and is not itself recorded. If a zone's
 * incident turns out to have ended earlier, or not to concern a receiver, its members are therefore
 * delivered individually.
 */
#include "core/alert/alert_zone.h"

#include "base/num.h"
#include "core/alert/alert_lifecycle.h"

#include "base/banned.h"

enum {
	CENSUS_MS = 250 /* interval for counting a zone's subjects while they are failing */
};

/* The open members of a zone. */
struct zone_failures {
	size_t count;
	/* When the newest appeared, or 0 if that was not after the zone's last incident. */
	uint64_t newest_at;
	bool is_blamed; /* one of the new ones is blamed on the zone */
};

bool alert_zone_contains(const struct alert_incident *zone, const struct alert_incident *member)
{
	if (member->ended_ms == 0)
		return zone->ended_ms == 0;
	return member->ended_ms >= zone->started_ms &&
	       (zone->ended_ms == 0 || member->ended_ms <= zone->ended_ms);
}

bool alert_zone_overlaps(const struct alert_incident *zone, const struct alert_incident *member)
{
	return (member->ended_ms == 0 || member->ended_ms + ALERT_SKEW_MS >= zone->started_ms) &&
	       (zone->ended_ms == 0 || member->started_ms <= zone->ended_ms + ALERT_SKEW_MS);
}

bool alert_zone_has_member(const struct alert_incident *zone, uint32_t receiver)
{
	for (const struct alert_incident *incident = zone->subject->members; incident != NULL;
	     incident = incident->next_in_zone)
		if ((incident->selected & receiver) != 0 && alert_zone_overlaps(zone, incident))
			return true;
	return false;
}

bool alert_zone_covers(const struct alert_core *c, const struct alert_incident *incident,
		       size_t index)
{
	uint32_t receiver = (uint32_t)1 << index;

	if (incident->is_relapse && incident->ended_ms == 0)
		return false;
	for (const struct alert_incident *z = incident->zone == NULL ? NULL
								     : incident->zone->incidents;
	     z != NULL; z = z->next_in_subject) {
		uint32_t told = z->ended_ms == 0 ? z->selected : z->owed | z->attempted;

		/* The messages under a reused ID may have been about a later failure. */
		if ((told & ~z->rejected & receiver) == 0 || z->is_id_reused ||
		    !alert_zone_contains(z, incident))
			continue;
		/* A message that was sent late, during a partition, may have omitted the member. */
		if (z->ended_ms == 0 || (z->delivered & receiver) == 0 || c->view.count == 1 ||
		    alert_state_has_reported(c, z, incident, &c->queues[index].route))
			return true;
	}
	return false;
}

static struct zone_failures count_failures(const struct alert_subject *zone)
{
	struct zone_failures f = { .count = 0 };
	uint64_t last_ended_ms = 0;

	for (const struct alert_incident *z = zone->incidents; z != NULL; z = z->next_in_subject)
		last_ended_ms = num_max(last_ended_ms, z->ended_ms);
	for (const struct alert_incident *incident = zone->members; incident != NULL;
	     incident = incident->next_in_zone) {
		if (incident->ended_ms != 0)
			continue;
		f.count++;
		if (incident->started_ms <= last_ended_ms)
			continue;
		f.newest_at = num_max(f.newest_at, incident->seen_at);
		f.is_blamed |= incident->is_zone_blamed;
	}
	return f;
}

static bool is_acknowledged(const struct alert_incident *member)
{
	return member->is_acknowledged ||
	       (member->ended_ms == 0 && member->subject->is_acknowledged);
}

/* A zone's incident is acknowledged once all its members are, and for as long as any is. */
static void review_acknowledgement(struct alert_core *c, struct alert_incident *z)
{
	bool has_any = false, has_all = true, has_new = false;

	for (const struct alert_incident *incident = z->subject->members; incident != NULL;
	     incident = incident->next_in_zone) {
		if (!alert_zone_contains(z, incident))
			continue;
		has_any |= is_acknowledged(incident);
		has_all &= is_acknowledged(incident);
		has_new |= incident->started_ms + ALERT_HOLD_MS_MAX >= z->started_ms;
	}
	/* The members that have opened the zone's incident may arrive after it. */
	if (has_any && has_all && !z->is_acknowledged &&
	    (has_new || alert_state_is_time(c, z->seen_at + ALERT_HOLD_MS_MAX)))
		alert_state_acknowledge(c, z, ALERT_CAUSE_ANY);
	else if (!has_any && z->has_own_acknowledgement)
		alert_state_acknowledge(c, z, 0);
}

/*
 * Mark the open members that an acknowledged zone must not hide, because they have failed after
 * another has recovered. Return whether the acknowledgement covers any other open member.
 */
static bool review_relapses(const struct alert_incident *z)
{
	uint64_t first_recovery_ms = ALERT_NEVER;
	bool has_covered = false;

	for (const struct alert_incident *incident = z->subject->members; incident != NULL;
	     incident = incident->next_in_zone)
		if (incident->ended_ms != 0 && alert_zone_contains(z, incident))
			first_recovery_ms = num_min(first_recovery_ms, incident->ended_ms);
	for (struct alert_incident *incident = z->subject->members; incident != NULL;
	     incident = incident->next_in_zone) {
		incident->is_relapse = z->is_acknowledged && incident->ended_ms == 0 &&
				       !is_acknowledged(incident) &&
				       incident->started_ms > first_recovery_ms;
		has_covered |= incident->ended_ms == 0 && !incident->is_relapse;
	}
	return z->is_acknowledged && has_covered;
}

/* Derive the routing of a zone's open incident from its members, and end it if it is over. */
static void review_open(struct alert_core *c, struct alert_incident *z)
{
	uint64_t recovered_at = 0, ended_ms = c->wall_ms;
	bool has_open = false, is_muted = true, is_waiting;
	bool has_recovering = false, has_failing = false;

	review_acknowledgement(c, z);
	is_waiting = review_relapses(z);
	z->selected = 0;
	for (const struct alert_incident *incident = z->subject->members; incident != NULL;
	     incident = incident->next_in_zone) {
		if (!alert_zone_contains(z, incident))
			continue;
		z->selected |= incident->selected;
		has_open |= incident->ended_ms == 0;
		is_muted &= alert_incident_is_muted(incident);
		has_recovering |= incident->is_recovering;
		is_waiting |= incident->is_recovering && incident->ended_ms == 0;
		has_failing |= incident->ended_ms == 0 && !incident->is_recovering;
		recovered_at = num_max(recovered_at, incident->ended_at);
		ended_ms = num_max(ended_ms, incident->ended_ms);
	}
	z->is_paused = is_muted || (has_recovering && !has_failing);
	is_waiting |= recovered_at == 0;
	if (!has_open || (!is_waiting && alert_state_is_time(c, recovered_at + c->grace_ms)))
		alert_lifecycle_end(c, z, ended_ms);
	z->subject->is_acknowledged |= z->is_acknowledged && z->ended_ms == 0;
}

static bool has_open_incident(const struct alert_subject *zone)
{
	for (const struct alert_incident *z = zone->incidents; z != NULL; z = z->next_in_subject)
		if (z->ended_ms == 0)
			return true;
	return false;
}

/* Look at a zone whose members have recently failed: open its incident, and hold back messages. */
static void review_failures(struct alert_core *c, struct alert_subject *zone,
			    const struct zone_failures *f)
{
	struct alert_census census = c->host.census(c->host.arg, alert_subject_name(zone));
	bool is_all_down = census.size >= 2 && census.down == census.size;

	if (census.size >= 2 && !is_all_down)
		zone->hold_at = census.suspect > 0 ? ALERT_NEVER : f->newest_at + ALERT_QUIET_MS;
	(void)alert_state_is_time(c, c->now_at + CENSUS_MS);
	if ((f->is_blamed || (is_all_down && f->count >= 2)) && !has_open_incident(zone)) {
		struct alert_record r = { .failure = { .kind = ALERT_ZONE,
						       .subject = alert_subject_name(zone) },
					  .started_ms = c->wall_ms };

		(void)alert_state_open(c, zone, &r);
	}
}

/* Return whether the zone needs another review even if nothing changes. */
static bool review_zone(struct alert_core *c, struct alert_subject *zone)
{
	struct zone_failures f = count_failures(zone);
	bool is_recent = f.newest_at != 0 && c->now_at < f.newest_at + ALERT_HOLD_MS_MAX;

	zone->hold_at = 0;
	zone->is_acknowledged = false;
	if (is_recent)
		review_failures(c, zone, &f);
	for (struct alert_incident *z = zone->incidents; z != NULL; z = z->next_in_subject)
		if (z->ended_ms == 0)
			review_open(c, z);
		else if ((z->unresolved | (z->owed & ~z->delivered)) != 0)
			alert_state_activate(c, z); /* its first member may have arrived */
	for (struct alert_incident *incident = zone->members; incident != NULL && zone->has_changed;
	     incident = incident->next_in_zone)
		if ((incident->owed & ~incident->delivered) != 0)
			alert_state_activate(c, incident); /* it may no longer be covered */
	zone->has_changed = false;
	return is_recent || has_open_incident(zone);
}

void alert_zone_tick(struct alert_core *c)
{
	struct alert_subject *next;

	for (struct alert_subject *zone = c->zones; zone != NULL; zone = next) {
		next = zone->next;
		if (!review_zone(c, zone))
			alert_state_finish_review(c, zone);
	}
}
