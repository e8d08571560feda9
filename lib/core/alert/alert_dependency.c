/*
 * Withholds the alerts about a monitored subject (a sender, job or probe) while a subject that it
 * depends on is down.
 *
 * Dependencies can form a chain, in which C depends on B, and B depends on A. When A fails, each
 * call of alert_tick extends the suppression by at least one link. No alert about C escapes in the
 * meantime, because that alert is delayed while the alert about B has not been sent.
 *
 * An outage is an incident of a dependency. The bit sets of an incident have one bit for each
 * receiver: its route matches (selected), a message to it has been started (attempted), it has
 * accepted or rejected one (answered), it has only rejected them (never_accepted), or it must still
 * learn about the ended incident (owed).
 */
#include "core/alert/alert_dependency.h"

#include "base/num.h"
#include "codec/wire.h"

#include "base/banned.h"

/*
 * Return whether the outage of a dependency explains an incident. It does so while the dependency
 * is down, and for one grace period afterwards. This function also starts that grace period.
 *
 * Times that end in _ms are Unix times, and those that end in _at are on the core's monotonic
 * clock. dependency->failing_until_ms is when the dependency was last failing here.
 */
static bool is_explained(struct alert_core *c, struct alert_incident *incident,
			 const struct alert_incident *outage)
{
	const struct alert_subject *dependency = outage->subject;
	bool is_down = outage->ended_ms == 0 && dependency->is_failing;
	uint64_t last_down_ms = num_max(dependency->failing_until_ms, outage->started_ms);
	uint64_t grace_end_ms =
		(outage->ended_ms != 0 ? outage->ended_ms : last_down_ms) + c->grace_ms;
	uint64_t end_by_wall_clock_at, end_by_core_clock_at;

	if (outage->is_warning && !incident->is_warning)
		return false; /* a warning does not suppress a critical alert */
	/* An incident that has ended is explained if it overlapped with the outage. */
	if (incident->ended_ms != 0) {
		if (incident->ended_ms + incident->dependency_wait_ms < outage->started_ms)
			return false; /* it ended too long before the outage began */
		return is_down || incident->ended_ms < grace_end_ms;
	}
	/* The incident is still open. */
	if (is_down)
		return true;
	if (c->wall_ms >= grace_end_ms)
		return false; /* it has outlasted the grace period */
	/*
	 * The grace period is running. Fix its end (grace_at) at the dependency's first recovery
	 * during this incident. If each recovery moved it, a flapping dependency would hide the
	 * incident forever.
	 */
	if (incident->grace_at == 0 && !dependency->is_failing &&
	    dependency->failing_until_ms > incident->started_ms)
		incident->grace_at = c->now_at + c->grace_ms;
	/*
	 * The period ends by whichever clock is first, in case the wall clock is set back. Without
	 * grace_at, it counts from when this monitor learned of the outage or its end.
	 */
	end_by_wall_clock_at = c->now_at + (grace_end_ms - c->wall_ms);
	if (incident->grace_at != 0)
		end_by_core_clock_at = incident->grace_at;
	else
		end_by_core_clock_at = num_max(outage->seen_at, outage->ended_at) + c->grace_ms;
	return !alert_state_is_time(c, num_min(end_by_wall_clock_at, end_by_core_clock_at));
}

static bool is_in_maintenance(const struct alert_incident *incident)
{
	return incident->is_paused || incident->subject->is_paused;
}

/*
 * Return the bit set of receivers that are about to get the first message about a dependency's
 * outage. The messages about the dependent incident wait for that message.
 */
static uint32_t awaiting_receivers(const struct alert_core *c,
				   const struct alert_incident *incident,
				   const struct alert_incident *outage)
{
	/*
	 * A receiver with a delay (after_ms) gets only escalations. Do not wait for one if the
	 * outage is muted, or began much later than the incident.
	 */
	bool may_escalate = !alert_incident_is_muted(outage) &&
			    outage->started_ms <= incident->started_ms + c->grace_ms;
	uint32_t receivers = outage->selected;

	/* An ended outage is still sent to the receivers that are owed it or may have got it. */
	if (outage->ended_ms != 0)
		return (outage->owed | outage->attempted) & ~outage->answered;
	for (size_t i = 0; i < c->queue_count; i++)
		if (c->queues[i].route.after_ms > 0 && !may_escalate)
			receivers &= ~((uint32_t)1 << i);
	/* Do not wait for an alert that is put off until the dependency's maintenance ends. */
	if (is_in_maintenance(outage))
		receivers &= ~outage->deferred;
	return receivers & ~outage->answered;
}

/* Record that the receivers in this bit set are never to learn about an ended incident. */
static void waive(struct alert_core *c, struct alert_incident *incident, uint32_t receivers)
{
	struct alert_record r;

	if (receivers == 0 || !alert_state_load(c, incident, &r))
		return;
	for (size_t i = 0; i < c->queue_count; i++)
		if ((receivers >> i & 1) != 0)
			alert_record_delivery(&r, c->queues[i].route.key)->is_waived = true;
	alert_state_store(c, incident, &r);
}

/*
 * Work out from the outages of an incident's dependencies which receivers get no alert about the
 * incident. Each set has one bit per receiver; alert_dependency.h has the full rules.
 *
 * The alert is "suppressed" if the alert about an outage stands for it, and "deferred" until
 * maintenance ends. It is "held" in both cases, and while the alert about an outage is awaited.
 */
static void review(struct alert_core *c, struct alert_incident *incident)
{
	struct wire names =
		wire_reader(span_of(incident->dependencies, incident->dependencies_size));
	uint32_t suppressed = 0, awaiting = 0, withheld;
	struct span name;

	/* Each name is preceded by one byte with its length. */
	while ((name = wire_raw(&names, wire_u8(&names))).len > 0) {
		const struct alert_subject *subject = alert_state_find_subject(c, ALERT_DOWN, name);
		const struct alert_incident *outages = subject == NULL ? NULL : subject->incidents;

		for (const struct alert_incident *outage = outages; outage != NULL;
		     outage = outage->next_in_subject) {
			uint32_t accepted, suppressed_itself;

			if (!is_explained(c, incident, outage))
				continue;
			/*
			 * The incident is suppressed for a receiver that has accepted the alert
			 * about the outage. It is also suppressed if that alert is withheld (waived
			 * or suppressed itself), because of a further dependency.
			 */
			accepted = outage->answered & ~outage->never_accepted;
			suppressed_itself =
				outage->suppressed & ~outage->attempted & outage->selected;
			suppressed |= accepted | outage->waived | suppressed_itself;
			awaiting |= awaiting_receivers(c, incident, outage);
		}
	}
	if (suppressed != incident->suppressed)
		c->due_at = 0; /* tick again: its dependents may have been reviewed already */
	/* An alert whose suppression ends during maintenance waits for the end of maintenance. */
	if (is_in_maintenance(incident))
		incident->deferred = (incident->deferred | incident->suppressed) & ~suppressed;
	else
		incident->deferred = 0;
	incident->suppressed = suppressed;
	withheld = suppressed | incident->deferred;
	/* A receiver that may have got the alert needs it, so that the recovery can follow. */
	incident->held = (awaiting | withheld) & ~incident->attempted;
	/* If it has ended while withheld, and was never sent, the receiver never learns of it. */
	if (incident->ended_ms != 0)
		waive(c, incident, withheld & incident->owed & ~incident->attempted);
}

void alert_dependency_tick(struct alert_core *c)
{
	for (struct alert_incident *incident = c->active; incident != NULL;
	     incident = incident->next)
		if (incident->dependencies_size > 0)
			review(c, incident);
}
