/*
 * Withholds the alerts about a monitored subject (a sender, job or probe) while a subject that it
 * depends on is down.
 *
 * Dependencies can form a chain, in which C depends on B, and B depends on A. When A fails, each
 * call of alert_tick extends the suppression by at least one link. No alert about C escapes in the
 * meantime, because that alert is delayed while the alert about B has not been sent.
 */
#include "core/alert/alert_dependency.h"

#include "base/num.h"
#include "codec/wire.h"

#include "base/banned.h"

/* Return whether an outage of a dependency explains an incident, and start the grace period. */
static bool is_explained(struct alert_core *c, struct alert_incident *incident,
			 const struct alert_incident *outage)
{
	const struct alert_subject *subject = outage->subject;
	bool is_down = outage->ended_ms == 0 && subject->is_failing;
	uint64_t known_ms = num_max(subject->failing_until_ms, outage->started_ms);
	uint64_t until_ms = (outage->ended_ms != 0 ? outage->ended_ms : known_ms) + c->grace_ms;

	if (outage->is_warning && !incident->is_warning)
		return false;
	if (incident->ended_ms != 0)
		return incident->ended_ms + incident->dependency_wait_ms >= outage->started_ms &&
		       (is_down || incident->ended_ms < until_ms);
	if (is_down || c->wall_ms >= until_ms)
		return is_down;
	/* Only the first recovery during this failure counts, or flapping would hide it forever. */
	if (incident->grace_at == 0 && !subject->is_failing &&
	    subject->failing_until_ms > incident->started_ms)
		incident->grace_at = c->now_at + c->grace_ms;
	/* The core's clock limits the wait if the wall clock is set back. */
	return !alert_state_is_time(
		c, num_min(c->now_at + (until_ms - c->wall_ms),
			   incident->grace_at != 0
				   ? incident->grace_at
				   : num_max(outage->seen_at, outage->ended_at) + c->grace_ms));
}

/* Return the receivers that are about to get the first message about a dependency's outage. */
static uint32_t awaiting_receivers(const struct alert_core *c,
				   const struct alert_incident *incident,
				   const struct alert_incident *outage)
{
	/* An escalation does not wait for that of a dependency that has failed much later. */
	bool may_escalate = !alert_incident_is_muted(outage) &&
			    outage->started_ms <= incident->started_ms + c->grace_ms;
	uint32_t receivers = outage->selected;

	if (outage->ended_ms != 0)
		return (outage->owed | outage->attempted) & ~outage->delivered;
	for (size_t i = 0; i < c->queue_count; i++)
		if (c->queues[i].route.after_ms > 0 && !may_escalate)
			receivers &= ~((uint32_t)1 << i);
	return receivers & ~outage->delivered;
}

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

static void review(struct alert_core *c, struct alert_incident *incident)
{
	struct wire names =
		wire_reader(span_of(incident->dependencies, incident->dependencies_size));
	uint32_t suppressed = 0, held = 0;
	struct span name;

	while ((name = wire_raw(&names, wire_u8(&names))).len > 0) {
		const struct alert_subject *subject = alert_state_find_subject(c, ALERT_DOWN, name);

		for (const struct alert_incident *outage = subject == NULL ? NULL
									   : subject->incidents;
		     outage != NULL; outage = outage->next_in_subject) {
			if (!is_explained(c, incident, outage))
				continue;
			suppressed |= (outage->delivered & ~outage->rejected) | outage->waived |
				      (outage->suppressed & ~outage->attempted & outage->selected);
			held |= awaiting_receivers(c, incident, outage);
		}
	}
	if (suppressed != incident->suppressed)
		c->due_at = 0; /* its own dependents may have been reviewed already */
	incident->suppressed = suppressed;
	/* A receiver that may have got the alert needs it, so that the recovery can follow. */
	incident->held = (held | suppressed) & ~incident->attempted;
	if (incident->ended_ms != 0)
		waive(c, incident, suppressed & incident->owed & ~incident->attempted);
}

void alert_dependency_tick(struct alert_core *c)
{
	for (struct alert_incident *incident = c->active; incident != NULL;
	     incident = incident->next)
		if (incident->dependencies_size > 0)
			review(c, incident);
}
