/*
 * Translates an event about a subject (such as a sender, job or probe) into an observation, which
 * tells core/alert whether the subject is failing or healthy.
 *
 * An event carries its subject's complete state, so the result does not depend on earlier events.
 */
#include "bin/hbmon/alert/subject_health.h"

#include "base/array.h"
#include "bin/hbmon/alert/incident_details.h"
#include "bin/hbmon/event/health.h"

#include "base/banned.h"

/*
 * Flapping and maintenance take precedence in the event's condition. A subject that returns
 * degraded reports that in a second event, which s already reflects.
 */
static bool is_degraded(const struct subject *s, const struct event *e)
{
	bool is_hidden = e->condition != SUPPRESSION_CONDITION_NONE || e->previous != PEER_UP;

	return e->condition == SUPPRESSION_CONDITION_DEGRADED ||
	       (is_hidden && s->suppression.is_degraded);
}

/* Return whether flap suppression still hides the start or the end of an incident. */
static bool is_held_back(const struct event *e, enum alert_kind kind, enum alert_health health)
{
	const bool is_announced =
		kind == ALERT_DOWN ? e->announced == PEER_DOWN : e->announced_degraded;

	if (kind == ALERT_SUSPECT)
		return false;
	/* A failure counts only once it has been announced. */
	if (health == ALERT_FAILING)
		return !is_announced || (kind == ALERT_DOWN && e->has_hidden_failure);
	/* An announced failure lasts for as long as the subject is flapping. */
	return e->state == PEER_UP && e->condition == SUPPRESSION_CONDITION_FLAPPING &&
	       is_announced;
}

/* Return what the event means for an incident if maintenance is disregarded. */
static enum alert_health judge_event(const struct subject *s, const struct event *e,
				     enum alert_kind kind)
{
	enum alert_health health;

	if (e->state == PEER_UNKNOWN) /* it was forgotten, and s may be NULL */
		return ALERT_HEALTHY;
	/* The monitor's own incident covers its isolation, but not a check that it cannot start. */
	if (event_lacks_evidence(e) && e->reason.kind != CAUSE_ISOLATED && kind == ALERT_SUSPECT)
		return ALERT_FAILING;
	health = health_for_alert(health_observed(e, is_degraded(s, e)), kind);
	return is_held_back(e, kind, health) ? ALERT_UNDECIDED : health;
}

/* Return why the failure began. The event's own cause may be the end of a suppression. */
static struct event_cause cause_of(const struct event *e, enum alert_kind kind)
{
	if (kind != ALERT_DEGRADED)
		return e->reason;
	if (e->type == SUBJECT_MONITOR && e->cause.kind == CAUSE_ISOLATED)
		return e->cause;
	/* These causes explain the event, but not why the subject is degraded. */
	if (e->cause.kind == CAUSE_MAINTENANCE || e->cause.kind == CAUSE_STABLE ||
	    e->cause.kind == CAUSE_ACKNOWLEDGED || event_cause_to_peer(e->cause) != PEER_NO_CAUSE)
		return (struct event_cause){ .kind = CAUSE_DEGRADED };
	return e->cause;
}

/* Return the bit for the cause of a warning, or 0 if it has none. The bits are stored and sent. */
static uint16_t warning_bit(enum event_cause_kind cause)
{
	static const enum event_cause_kind causes[] = { CAUSE_MISCONFIGURED, CAUSE_DUPLICATE,
							CAUSE_SLOW,          CAUSE_CERTIFICATE,
							CAUSE_PARTIAL,       CAUSE_ISOLATED };
	size_t i = 0;

	/* Unlisted causes share one bit. A failing canary is critical, and gets the next. */
	if (cause == CAUSE_NO_RESPONSE)
		return 2U << (ARRAY_COUNT(causes) + 1);
	while (i < ARRAY_COUNT(causes) && causes[i] != cause)
		i++;
	return (uint16_t)(cause == CAUSE_DEGRADED ? 0 : 2U << i);
}

/* Return whether an event reports a result. Others, such as an acknowledgement, lack the output. */
static bool is_report(const struct event *e, enum alert_kind kind)
{
	if (kind == ALERT_DEGRADED)
		return cause_of(e, kind).kind != CAUSE_DEGRADED;
	return e->cause.kind == e->reason.kind && (e->is_announced || e->output.len > 0);
}

static bool has_cause(const struct incident *i, enum event_cause_kind kind)
{
	char text[EVENT_CAUSE_TEXT_BYTES];

	return strcmp(i->cause, event_cause_text((struct event_cause){ .kind = kind }, text)) == 0;
}

void subject_health_apply_labels(struct incident *i, const struct subject_labels *labels)
{
	/* A monitor whose canary fails reports no other failures, which is like being down. */
	bool is_blind = i->type == SUBJECT_MONITOR &&
			(has_cause(i, CAUSE_NO_RESPONSE) || has_cause(i, CAUSE_ISOLATED));
	bool is_outage = strcmp(i->state, "down") == 0 || is_blind;

	i->group = labels->group;
	i->zone = labels->zone;
	i->severity = is_outage ? (enum severity)labels->severity : SEVERITY_WARNING;
}

/* Fill in failure f, whose kind is set, from an event. The encoded details are stored in room. */
static void describe_failure(const struct subject *s, const struct event *e,
			     struct alert_failure *f, char room[static ALERT_DETAILS_BYTES])
{
	static const char *const states[] = {
		[ALERT_DOWN] = "down", [ALERT_DEGRADED] = "degraded", [ALERT_SUSPECT] = "suspect"
	};
	struct subject_labels labels = subject_labels(s);
	char cause[EVENT_CAUSE_TEXT_BYTES];
	struct incident i = { .type = e->type,
			      .name = e->name,
			      .state = states[f->kind],
			      .cause = event_cause_text(cause_of(e, f->kind), cause),
			      .blame = e->blame == NULL ? "-" : e->blame,
			      .output = e->output };

	subject_health_apply_labels(&i, &labels);
	f->details = incident_details_encode(&i, room);
	/* The incarnation identifies a process or a job's run at all monitors, or is 0. */
	f->fact = e->incarnation;
	f->causes = f->kind == ALERT_DEGRADED ? warning_bit(cause_of(e, f->kind).kind) : 0;
	/* A job's incarnation is the ID of one run, so no other failure has the same one. */
	f->is_fact_unique = f->kind == ALERT_DOWN && e->type == SUBJECT_JOB && f->fact != 0;
	/* Other monitors cannot overrule a degradation, a suspicion or a receiver's failure. */
	f->is_local = f->kind != ALERT_DOWN || e->type == SUBJECT_RECEIVER;
}

struct alert_observation subject_health_observe(const struct subject *s, const struct event *e,
						enum alert_kind kind,
						struct subject_health_room *room)
{
	struct alert_observation observation = {
		.failure = { .kind = kind,
			     .subject = subject_key(span_str(e->name), e->type, room->key) },
		.health = judge_event(s, e, kind),
		.since_ms = e->state == PEER_UP ? e->time_ms : e->since_ms,
		.is_retired = e->reason.kind == CAUSE_FORGOTTEN,
		.is_update = is_report(e, kind),
		.is_acknowledged = e->is_acknowledged,
		.is_paused = e->condition == SUPPRESSION_CONDITION_MAINTENANCE
	};
	bool is_down = kind == ALERT_DOWN && e->state == PEER_DOWN;
	bool is_hidden_report;

	/*
	 * is_recovering means that the subject is up again, and only flap suppression delays the
	 * end of the incident. That excludes a subject that has no result yet (pending). For the
	 * kinds other than ALERT_DOWN, it also excludes one that is still degraded.
	 */
	observation.is_recovering = observation.health == ALERT_UNDECIDED && e->state == PEER_UP &&
				    e->reason.kind != CAUSE_PENDING &&
				    (kind == ALERT_DOWN || !is_degraded(s, e));
	/* Maintenance masks a failure, announced or not, so that it opens no incident. */
	observation.is_masked =
		observation.is_paused && (observation.health == ALERT_FAILING || is_down);
	if (observation.is_masked)
		observation.health = ALERT_UNDECIDED;
	if (kind == ALERT_DOWN && e->state == PEER_UP)
		observation.up_since_ms = e->since_ms;
	/* A further failure that flap suppression hides still belongs to an open incident. */
	is_hidden_report = is_down && !observation.is_masked && e->has_hidden_failure &&
			   e->cause.kind == e->reason.kind && e->type != SUBJECT_PROBE;
	if (is_hidden_report)
		observation.is_update = true;
	if (observation.health == ALERT_FAILING || is_hidden_report)
		describe_failure(s, e, &observation.failure, room->details);
	return observation;
}
