/*
 * Sends alerts for a monitor. It feeds the monitor's events and the state that the monitors share
 * to core/alert, and delivers the resulting messages to the receivers.
 *
 * The callbacks for these inputs only update core/alert and set a timer. The timer's callback then
 * sends the messages, and posts the events that report failing or recovered receivers. As a result,
 * core/alert is never reentered from one of its own callbacks.
 */
#include "bin/hbmon/alert/alerter.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/printable.h"
#include "codec/hash/xxh.h"
#include "os/log.h"
#include "bin/hbmon/alert/dependencies.h"
#include "bin/hbmon/alert/incident_details.h"
#include "bin/hbmon/alert/subject_health.h"
#include "bin/hbmon/notify/receiver.h"
#include "bin/hbmon/notify/receiver_settings.h"
#include "bin/hbmon/notify/silence.h"

#include "base/banned.h"

static_assert((int)ALERT_MONITORS_MAX == (int)SHARED_MONITORS_MAX, "entries are passed through");
static_assert((int)ALERT_RECORD_BYTES <= (int)SHARED_VALUE_BYTES, "a record is one entry");

enum {
	ERROR_BYTES = 512,
	RECONNECT_MS = 2000, /* for the way to a receiver to return after the quorum has */
	RESULTS = ALERT_REJECTED + 1,
	DEPENDENCIES_BYTES = 1 << 20,
	DEPENDENCY_DETECTIONS = 2, /* the least wait for the failure of a dependency */
	GRACE_DETECTIONS = 3 /* the least grace period, in detection times */
};

/* What is kept about a receiver across reloads, for as long as its name is configured. */
struct destination {
	struct alerter *owner;
	size_t index; /* in the alerter and in the core */
	struct receiver *receiver;
	struct receiver *sending; /* the receiver of the running attempt, or NULL */
	uint64_t results[RESULTS];
	uint64_t attempt_ms; /* start of the last attempt */
	uint64_t failed_ms; /* first failure with a quorum since the last delivery, or 0 */
	bool has_rejected; /* a message since it was last healthy, so the network is not at fault */
	char error[ERROR_BYTES]; /* of the last attempt; empty after a success */
};

struct receiver_list {
	struct receiver *items[ALERT_RECEIVERS_MAX];
	size_t count;
};

struct alerter {
	struct alerter_context context;
	struct alert_core *core;
	struct loop_timer *timer;
	struct destination *destinations[ALERT_RECEIVERS_MAX];
	size_t count;
	struct receiver_list prepared;
	struct buf dependencies; /* of the last route_incident */
	char labels[ALERT_DETAILS_BYTES]; /* likewise */
	uint64_t suspect_ms, detect_ms;
	uint64_t started_ms; /* Unix time */
	uint64_t position, change; /* of the last record, on the disk and in the shared table */
	/* Failed attempts that began before this time are ignored; UINT64_MAX without a quorum. */
	uint64_t quorum_since_ms;
	bool is_stopping;
};

static struct alert_time current_time(const struct alerter *a)
{
	return (struct alert_time){ loop_now_ms(a->context.loop), clock_wall_ms() };
}

static void schedule_tick(const struct alerter *a)
{
	loop_timer_set(a->timer, alert_due_ms(a->core));
}

/* --- The core's host. */

static enum shared_topic topic_of(enum alert_table table)
{
	return table == ALERT_TABLE_INCIDENTS ? SHARED_INCIDENT : SHARED_DELIVERY;
}

static size_t get_entries(void *arg, enum alert_table table, struct span key,
			  struct alert_entry out[static ALERT_MONITORS_MAX])
{
	const struct alerter *a = arg;
	struct shared_entry e[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(a->context.shared, topic_of(table), key, e);

	for (size_t i = 0; i < count; i++)
		out[i] =
			(struct alert_entry){ e[i].monitor, e[i].is_own, e[i].is_live, e[i].value };
	return count;
}

static void put_entry(void *arg, enum alert_table table, struct span key, struct span value,
		      uint64_t expires_ms)
{
	struct alerter *a = arg;
	uint64_t position =
		shared_state_put(a->context.shared, topic_of(table), key, value, expires_ms);

	if (table != ALERT_TABLE_INCIDENTS)
		return;
	a->position = position;
	a->change = shared_state_sync(a->context.shared)->table.last_number;
}

static void forget_incident(void *arg, struct span key)
{
	const struct alerter *a = arg;

	shared_state_forget(a->context.shared, SHARED_INCIDENT, key);
}

static bool is_durable(void *arg)
{
	const struct alerter *a = arg;

	return shared_state_is_durable(a->context.shared, a->position) ||
	       shared_state_is_stalled(a->context.shared);
}

static bool is_replicated(void *arg)
{
	const struct alerter *a = arg;
	const struct shared_sync *sync = shared_state_sync(a->context.shared);

	for (const struct shared_link *l = sync->links; l < sync->links + sync->link_count; l++)
		if (shared_sync_is_live(sync, l, clock_now_ms()) && l->feed.received < a->change)
			return false;
	return true;
}

static struct alert_view get_view(void *arg)
{
	const struct alerter *a = arg;
	struct shared_view v = shared_state_view(a->context.shared);

	return (struct alert_view){ .count = v.count, .live = v.live, .is_settled = v.is_settled };
}

/* Monitors, quorums and receivers are watched even while they have no subject. */
static bool is_monitored(const struct alerter *a, const struct incident *i)
{
	const struct subject *s;

	if (i->type != SUBJECT_SENDER && i->type != SUBJECT_JOB && i->type != SUBJECT_PROBE)
		return true;
	s = subject_table_find(a->context.subjects, span_str(i->name), i->type);
	return s != NULL && s->state != PEER_UNKNOWN;
}

/* Return a bit for each receiver that gets the incident. */
static uint32_t select_receivers(const struct alerter *a, const struct incident *incident)
{
	struct receiver_filter filters[ALERT_RECEIVERS_MAX];

	for (size_t i = 0; i < a->count; i++) {
		const struct receiver *r = a->destinations[i]->receiver;

		filters[i] = receiver_filter(r);
		/* A receiver is not told about its own failure. */
		filters[i].is_excluded = incident->type == SUBJECT_RECEIVER &&
					 strcmp(incident->name, receiver_name(r)) == 0;
	}
	return receiver_settings_select(filters, a->count, incident->group, incident->severity);
}

/*
 * Tell the core what the configuration says about an incident: which receivers get it (one bit for
 * each), with which other incidents it is grouped, and what it depends on.
 */
static struct alert_routing route_incident(void *arg, struct span details)
{
	struct alerter *a = arg;
	struct incident incident =
		incident_details_decode(&(struct alert_summary){ .details = details });
	struct incident labels = { .severity = incident.severity,
				   .group = incident.group,
				   .zone = incident.zone };
	struct alert_routing routing = {
		.labels = incident_details_encode(&labels, a->labels),
		.group = incident.group == NULL ? 0 : xxh3(span_str(incident.group), 0),
		.is_warning = incident.severity == SEVERITY_WARNING,
		.is_unmonitored = !is_monitored(a, &incident),
	};
	uint64_t probe_detect_ms;

	/*
	 * Select no receiver for an incident that says that this monitor is down. The other
	 * monitors send that, and this monitor reports its lost quorum instead.
	 */
	if (incident.type == SUBJECT_MONITOR && strcmp(incident.state, "down") == 0 &&
	    strcmp(incident.name, shared_state_name(a->context.shared)) == 0)
		return routing;
	buf_reset(&a->dependencies);
	probe_detect_ms = dependencies_list(subject_table_sections(a->context.subjects), &incident,
					    &a->dependencies);
	routing.dependencies = buf_span(&a->dependencies);
	/* Delay the alert for as long as it can take to detect that a dependency has failed too. */
	if (routing.dependencies.len > 0)
		routing.dependency_wait_ms = DEPENDENCY_DETECTIONS * a->detect_ms + probe_detect_ms;
	routing.receivers = select_receivers(a, &incident);
	return routing;
}

static struct span relabel_incident(void *arg, struct span details,
				    char room[static ALERT_DETAILS_BYTES])
{
	const struct alerter *a = arg;
	const struct config_sections *sections = subject_table_sections(a->context.subjects);
	struct incident i = incident_details_decode(&(struct alert_summary){ .details = details });
	struct subject_labels labels = subject_labels_find(sections, i.type, span_str(i.name));

	if (!is_monitored(a, &i))
		return details; /* a removed subject keeps its last labels */
	subject_health_apply_labels(&i, &labels);
	return incident_details_encode(&i, room);
}

static void warn_unrouted(void *arg, struct span details)
{
	struct incident i = incident_details_decode(&(struct alert_summary){ .details = details });

	(void)arg;
	log_warning("%s %s is %s, but no %sreceiver matches it (group %s, severity %s)",
		    subject_type_names[i.type], i.name, i.state,
		    i.type == SUBJECT_RECEIVER ? "other " : "", i.group == NULL ? "-" : i.group,
		    severity_names[i.severity]);
}

static enum alert_result result_of(const struct err *error, bool is_rejected)
{
	if (error == NULL)
		return ALERT_DELIVERED;
	return is_rejected ? ALERT_REJECTED : ALERT_FAILED;
}

/* Log and count the result of an attempt, and report it to the core. error is NULL on success. */
static void on_sent(void *arg, const struct err *error, bool is_rejected)
{
	struct destination *destination = arg;
	const struct alerter *alerter = destination->owner;
	enum alert_result result = result_of(error, is_rejected);
	const char *error_text = error == NULL ? "" : PRINTABLE_ERR(error);
	bool is_new_error =
		error != NULL && strncmp(destination->error, error_text, ERROR_BYTES - 1) != 0;

	/* Log an error only if it differs from that of the previous attempt. */
	if (result == ALERT_REJECTED && is_new_error)
		log_error_cause(error, "receiver %s has rejected a message",
				receiver_name(destination->receiver));
	else if (is_new_error)
		log_warning_cause(error, "cannot deliver to receiver %s, retrying",
				  receiver_name(destination->receiver));
	(void)snprintf(destination->error, sizeof(destination->error), "%s", error_text);
	destination->results[result]++;
	destination->has_rejected |= result == ALERT_REJECTED;
	/*
	 * failed_ms is the time of the first failure since the last delivery. An attempt counts
	 * only if it began while this monitor had a quorum (quorum_since_ms). Otherwise, this
	 * monitor's own network may have been at fault.
	 */
	if (result == ALERT_DELIVERED)
		destination->failed_ms = 0;
	else if (destination->failed_ms == 0 && destination->attempt_ms >= alerter->quorum_since_ms)
		destination->failed_ms = loop_now_ms(alerter->context.loop);
	receiver_release(destination->sending);
	destination->sending = NULL;
	alert_sent(alerter->core, destination->index, result, current_time(alerter));
	if (result == ALERT_FAILED) /* honor any Retry-After header of the response */
		alert_postpone(alerter->core, destination->index,
			       receiver_retry_after_ms(destination->receiver));
	schedule_tick(alerter);
}

/* Let a warning end where the outage began that it has not outlasted, if there is one. */
static void end_at_outage(struct incident *i, const struct alert_summary *from)
{
	if (from->superseded_ms == 0)
		return;
	i->ended_ms = from->superseded_ms;
	i->is_superseded = true;
}

/* Decode an incident, and add the subject's current title, which is valid until a reload. */
static struct incident describe_incident(const struct alerter *a, const struct alert_summary *from)
{
	const struct config_sections *sections = subject_table_sections(a->context.subjects);
	struct incident i = incident_details_decode(from);

	i.title = subject_labels_find(sections, i.type, span_str(i.name)).title;
	i.outages_ms = from->outages_ms;
	if (i.ended_ms != 0) /* until the recovery, a receiver must take the warning for open */
		end_at_outage(&i, from);
	return i;
}

/*
 * Write an incident to out as Alertmanager needs it, and return the number of alerts, which is at
 * most ALERT_LABELS_MAX. Alertmanager keeps an alert for each set of labels, so those with former
 * labels are withdrawn. So is the current one, if the receiver no longer matches it.
 */
static size_t describe_alerts(const struct destination *d, const struct alert_summary *from,
			      struct incident *out)
{
	out[0] = describe_incident(d->owner, from);
	out[0].is_withdrawn = (select_receivers(d->owner, &out[0]) >> d->index & 1) == 0;
	for (size_t i = 0; i < from->former_count; i++) {
		struct incident former = incident_details_decode(
			&(struct alert_summary){ .details = from->former_labels[i] });
		struct incident *alert = &out[1 + i];

		*alert = out[0];
		alert->group = former.group;
		alert->zone = former.zone;
		alert->severity = former.severity;
		alert->is_withdrawn = true;
	}
	return 1 + from->former_count;
}

/*
 * Start to deliver a message of the core to the receiver with this index. on_sent gets the result.
 */
static void send_message(void *arg, size_t receiver, const struct alert_message *m)
{
	const struct alerter *a = arg;
	struct destination *d = a->destinations[receiver];
	bool is_alertmanager = receiver_route(d->receiver)->refresh_ms > 0;
	struct incident *incidents = mem_zalloc(m->count * ALERT_LABELS_MAX, sizeof(incidents[0]));
	struct notification n = { .monitor = shared_state_name(a->context.shared),
				  .page_url = a->context.page_url,
				  .is_resolved = m->is_resolved,
				  .reminder = m->round,
				  .incidents = incidents };

	incident_details_format_id(m->id, n.id);
	for (size_t i = 0; i < m->count; i++) {
		if (is_alertmanager)
			n.incident_count +=
				describe_alerts(d, &m->incidents[i], incidents + n.incident_count);
		else
			incidents[n.incident_count++] = describe_incident(a, &m->incidents[i]);
	}
	d->attempt_ms = loop_now_ms(a->context.loop);
	d->sending = receiver_retain(d->receiver);
	receiver_send(d->receiver, &n, on_sent, d);
	mem_free(incidents);
}

/* --- Inputs. */

/*
 * Pass a subject's event to the core, as one observation for each kind of incident. is_restored
 * says that the event is the subject's last one, replayed at startup or after a reload.
 */
static void observe(const struct alerter *a, const struct subject *subject,
		    const struct event *event, bool is_restored)
{
	struct alert_time now = current_time(a);
	/*
	 * A restored suspicion counts from this monitor's start, as nothing could be heard before.
	 */
	uint64_t since_ms = event->since_ms > a->started_ms ? event->since_ms : a->started_ms;
	uint64_t age_ms = now.wall_ms > since_ms ? now.wall_ms - since_ms : 0;
	struct shared_view view = shared_state_view(a->context.shared);

	for (enum alert_kind kind = ALERT_DOWN; kind <= ALERT_SUSPECT; kind++) {
		struct subject_health_room room;
		struct alert_observation observation =
			subject_health_observe(subject, event, kind, &room);

		observation.is_restored = is_restored;
		observation.is_update &= !is_restored; /* a replayed event has no new details */
		/* A suspicion opens an incident only once it has lasted for suspect_ms. */
		if (kind == ALERT_SUSPECT && age_ms < a->suspect_ms)
			observation.delay_ms = a->suspect_ms - age_ms;
		/*
		 * If a silent sender is declared down while this monitor lacks a quorum, delay the
		 * incident by one detection time. After a partition, the other monitors' views of
		 * the sender may arrive before the incident that they have already opened.
		 */
		if (kind == ALERT_DOWN && event->type == SUBJECT_SENDER && !is_restored &&
		    event->reason.kind == CAUSE_SILENT && view.live < view.quorum)
			observation.delay_ms = a->detect_ms;
		alert_observe(a->core, &observation, now);
	}
}

static void on_event(void *arg, struct event *e)
{
	const struct alerter *a = arg;
	const struct subject *s =
		subject_table_find(a->context.subjects, span_str(e->name), e->type);

	/* A forgotten subject may have been freed since its last event was posted. */
	if (e->kind != EVENT_STATE_CHANGE || (s == NULL && e->state != PEER_UNKNOWN))
		return;
	observe(a, s, e, false);
	schedule_tick(a);
}

static void observe_last_event(void *arg, struct subject *s)
{
	struct event e = subject_last_event(s);

	observe(arg, s, &e, true);
}

static void on_incident_entry(void *arg, const struct shared_entry *e)
{
	const struct alerter *a = arg;

	alert_notice(a->core, e->key, e->value);
	schedule_tick(a);
}

static void on_view(void *arg)
{
	const struct alerter *a = arg;

	alert_notice_view(a->core);
	schedule_tick(a);
}

static void wake(void *arg)
{
	const struct alerter *a = arg;

	alert_wake(a->core);
	schedule_tick(a);
}

static void on_claims_entry(void *arg, const struct shared_entry *e)
{
	(void)e;
	wake(arg);
}

/* Return whether this monitor lacked a quorum at the last call of track_quorum. */
static bool lacks_quorum(const struct alerter *a)
{
	return a->quorum_since_ms == UINT64_MAX;
}

/* Disregard the failed attempts of a period without a quorum. */
static void track_quorum(struct alerter *a)
{
	struct shared_view v = shared_state_view(a->context.shared);

	if (v.live < v.quorum) {
		a->quorum_since_ms = UINT64_MAX;
		for (size_t i = 0; i < a->count; i++)
			a->destinations[i]->failed_ms = 0;
	} else if (lacks_quorum(a)) {
		a->quorum_since_ms = loop_now_ms(a->context.loop) + RECONNECT_MS;
	}
}

/*
 * Return whether a failure is the receiver's, and not that of this monitor's network. Attempts fail
 * long before a lost quorum is detected, so a quorum must have been heard after the failure.
 */
static bool is_at_fault(const struct alerter *a, const struct destination *d)
{
	const struct shared_sync *sync = shared_state_sync(a->context.shared);
	uint32_t heard = 1; /* this monitor, and the others heard after the failure */

	for (const struct shared_link *l = sync->links; l < sync->links + sync->link_count; l++)
		if (l->role == SHARED_LINK_OTHER && d->failed_ms != 0 &&
		    l->current_ms > d->failed_ms)
			heard++;
	return d->has_rejected || heard >= shared_state_view(a->context.shared).quorum;
}

/* Post an event if a receiver, which is itself a monitored subject, has failed or recovered. */
static void update_receiver_subject(const struct alerter *a, struct destination *destination)
{
	enum alert_health health = alert_receiver_status(a->core, destination->index).health;
	const char *name = receiver_name(destination->receiver);
	const struct subject *subject =
		subject_table_find(a->context.subjects, span_str(name), SUBJECT_RECEIVER);
	struct event event = { .name = name,
			       .type = SUBJECT_RECEIVER,
			       .previous = subject == NULL ? PEER_UNKNOWN : subject->state,
			       .address = "-",
			       .blame = "-" };
	bool is_reported_failing = event.previous == PEER_DOWN || event.previous == PEER_SUSPECT;

	/* The receiver works, and no message is waiting, so forget its earlier failures. */
	if (health == ALERT_HEALTHY &&
	    alert_receiver_status(a->core, destination->index).pending == 0) {
		destination->failed_ms = 0; /* another monitor may have delivered the message */
		destination->has_rejected = false;
	}
	if (health == ALERT_FAILING && event.previous != PEER_DOWN && is_at_fault(a, destination)) {
		/* The receiver is at fault, and not this monitor's network. */
		event.state = PEER_DOWN;
		event.cause.kind = CAUSE_START_FAILED;
		event.output = span_str(destination->error);
	} else if (health == ALERT_FAILING && !is_reported_failing && lacks_quorum(a)) {
		/* This monitor is cut off, so it cannot tell whether the receiver works. */
		event.state = PEER_SUSPECT;
		event.cause.kind = CAUSE_ISOLATED;
		event.output = span_str(destination->error);
	} else if (health == ALERT_HEALTHY && is_reported_failing) {
		event.state = PEER_UP;
		event.cause.kind = CAUSE_HEARD;
	} else {
		return; /* no change */
	}
	subject_table_update(a->context.subjects, &event);
}

static void add_id(void *arg, uint64_t id)
{
	struct buf *ids = arg;

	buf_addf(ids, "%s%016" PRIx64, ids->size > 0 ? "|" : "", id);
}

/* The core ticks after every change, and for each refresh. */
static void update_silence(const struct alerter *a, const struct destination *d)
{
	struct buf ids = BUF_INIT(MESSAGE_BODY_BYTES);

	if (receiver_silence(d->receiver) == NULL)
		return;
	if (!a->is_stopping)
		alert_each_silenced(a->core, d->index, add_id, &ids);
	silence_update(receiver_silence(d->receiver), buf_span(&ids));
	buf_release(&ids);
}

static void on_timer(void *arg)
{
	struct alerter *a = arg;

	track_quorum(a);
	alert_tick(a->core, current_time(a));
	for (size_t i = 0; i < a->count; i++) {
		update_receiver_subject(a, a->destinations[i]);
		update_silence(a, a->destinations[i]);
	}
	schedule_tick(a);
	if (alerter_is_idle(a))
		a->context.on_idle(a->context.arg);
}

/* --- Configuration. */

static void release_receivers(struct receiver_list *list)
{
	while (list->count > 0)
		receiver_release(list->items[--list->count]);
}

/*
 * Validate the dependencies, and add a receiver to list for each [receiver] section. If a is NULL,
 * the receivers are only validated, and cannot send. On failure, list is left empty.
 */
static int open_receivers(struct receiver_list *list, const struct config_sections *sections,
			  struct alerter *a, struct err *err)
{
	const struct config_section *section = NULL;
	struct receiver_context context = { .loop = NULL };
	int r = dependencies_check(sections, err);

	while (r == 0 &&
	       (section = config_sections_next(sections, &receiver_section, section)) != NULL) {
		if (section->is_pattern)
			continue; /* a pattern only supplies settings to other sections */
		if (a != NULL)
			context = (struct receiver_context){ a->context.loop, a->context.children };
		if (list->count == ALERT_RECEIVERS_MAX)
			r = config_section_error(section, NULL, err, "more than %d receivers",
						 ALERT_RECEIVERS_MAX);
		else
			r = receiver_open(&list->items[list->count], section,
					  a == NULL ? NULL : &context, err);
		list->count += r == 0 ? 1 : 0;
	}
	if (r < 0)
		release_receivers(list);
	return r;
}

int alerter_check(const struct config_sections *sections, struct err *err)
{
	struct receiver_list list = { .count = 0 };
	int r = open_receivers(&list, sections, NULL, err);

	release_receivers(&list);
	return r;
}

struct alerter *alerter_new(const struct alerter_context *context)
{
	struct alerter *a = mem_zalloc(1, sizeof(*a));

	a->context = *context;
	a->dependencies = (struct buf)BUF_INIT(DEPENDENCIES_BYTES);
	a->started_ms = clock_wall_ms();
	a->timer = loop_timer_new(context->loop, on_timer, a);
	a->core = alert_new(&(struct alert_host){ .name = shared_state_name(context->shared),
						  .history_max = ALERTER_HISTORY_MAX,
						  .arg = a,
						  .get = get_entries,
						  .put = put_entry,
						  .forget = forget_incident,
						  .is_durable = is_durable,
						  .is_replicated = is_replicated,
						  .view = get_view,
						  .route = route_incident,
						  .relabel = relabel_incident,
						  .on_unrouted = warn_unrouted,
						  .send = send_message });
	shared_state_subscribe(context->shared, SHARED_INCIDENT,
			       &(struct shared_subscriber){ .on_entry = on_incident_entry,
							    .on_view = on_view,
							    .on_durable = wake,
							    .arg = a });
	shared_state_subscribe(
		context->shared, SHARED_DELIVERY,
		&(struct shared_subscriber){ .on_entry = on_claims_entry, .arg = a });
	shared_state_each(context->shared, SHARED_INCIDENT, on_incident_entry, a);
	event_queue_subscribe(context->events, on_event, a);
	return a;
}

int alerter_prepare(struct alerter *a, const struct config_sections *sections, struct err *err)
{
	release_receivers(&a->prepared);
	return open_receivers(&a->prepared, sections, a, err);
}

static void free_destination(struct destination *d)
{
	if (d == NULL)
		return;
	if (d->sending != NULL)
		receiver_cancel(d->sending);
	receiver_release(d->sending);
	receiver_release(d->receiver);
	mem_free(d);
}

/* Return where the destination with this name is stored, or NULL. */
static struct destination **find_destination(struct alerter *a, const char *name)
{
	for (size_t i = 0; i < a->count; i++)
		if (a->destinations[i] != NULL &&
		    strcmp(receiver_name(a->destinations[i]->receiver), name) == 0)
			return &a->destinations[i];
	return NULL;
}

/*
 * Replace the receivers in use with those that alerter_prepare has opened. A receiver whose name
 * remains keeps its destination, which holds its counters and its running attempt.
 */
static void adopt_receivers(struct alerter *a)
{
	struct destination *destinations[ALERT_RECEIVERS_MAX] = { NULL };
	struct alert_route routes[ALERT_RECEIVERS_MAX] = { { .key = 0 } };

	for (size_t i = 0; i < a->prepared.count; i++) {
		struct receiver *receiver = a->prepared.items[i];
		const struct receiver_route *route = receiver_route(receiver);
		struct destination **old_slot = find_destination(a, receiver_name(receiver));

		destinations[i] =
			old_slot == NULL ? mem_zalloc(1, sizeof(*destinations[i])) : *old_slot;
		if (old_slot != NULL) {
			silence_inherit(receiver_silence(receiver),
					receiver_silence((*old_slot)->receiver));
			*old_slot = NULL; /* it has moved, so it is not freed below */
		}
		receiver_release(destinations[i]->receiver);
		destinations[i]->owner = a;
		destinations[i]->index = i;
		destinations[i]->receiver = receiver;
		routes[i] = (struct alert_route){ .key = xxh3(span_str(receiver_name(receiver)), 0),
						  .after_ms = route->after_ms,
						  .repeat_ms = route->repeat_ms,
						  .group_wait_ms = route->group_wait_ms,
						  .refresh_ms = route->refresh_ms,
						  .timeout_ms = route->timeout_ms };
	}
	/* The remaining old destinations are those of removed receivers. */
	for (size_t i = 0; i < a->count; i++)
		free_destination(a->destinations[i]);
	memcpy(a->destinations, destinations, sizeof(destinations));
	a->count = a->prepared.count;
	a->prepared.count = 0;
	alert_set_receivers(a->core, routes, a->count);
	for (size_t i = 0; i < a->count; i++) {
		const struct subject *subject = subject_table_find(
			a->context.subjects, span_str(receiver_name(destinations[i]->receiver)),
			SUBJECT_RECEIVER);

		/* A receiver that was down before a restart stays down until a delivery. */
		if (subject != NULL && subject->state == PEER_DOWN)
			alert_restore_failure(a->core, i, subject_last_event(subject).since_ms);
	}
}

static void retire_if_removed(void *arg, struct subject *s)
{
	if (subject_type(s) == SUBJECT_RECEIVER && find_destination(arg, subject_name(s)) == NULL)
		subject_retire(s);
}

void alerter_adopt(struct alerter *a, const struct alerter_config *config)
{
	uint64_t least_ms = GRACE_DETECTIONS * config->detect_ms;

	adopt_receivers(a);
	a->suspect_ms = config->suspect_ms;
	a->detect_ms = config->detect_ms;
	alert_set_grace_period(a->core,
			       config->suspect_ms > least_ms ? config->suspect_ms : least_ms);
	event_queue_flush(a->context.events); /* older events must not follow the latest ones */
	subject_table_each(a->context.subjects, observe_last_event, a);
	subject_table_each(a->context.subjects, retire_if_removed, a);
	schedule_tick(a);
}

struct receiver *alerter_receiver(const struct alerter *a, size_t index)
{
	return index < a->count ? a->destinations[index]->receiver : NULL;
}

void alerter_confirm(struct alerter *a, const struct receiver *r)
{
	for (size_t i = 0; i < a->count; i++)
		if (a->destinations[i]->receiver == r)
			alert_confirm_receiver(a->core, i, current_time(a));
	schedule_tick(a);
}

bool alerter_acknowledge(struct alerter *a, const struct subject *s, uint64_t *position_out)
{
	if (!alert_acknowledge_warnings(a->core, span_str(s->key), current_time(a)))
		return false;
	*position_out = a->position;
	schedule_tick(a);
	return true;
}

void alerter_stop(struct alerter *a)
{
	alert_stop(a->core);
	a->is_stopping = true;
	for (size_t i = 0; i < a->count; i++)
		update_silence(a, a->destinations[i]);
	schedule_tick(a);
}

bool alerter_is_idle(const struct alerter *a)
{
	for (size_t i = 0; i < a->count; i++)
		if (alert_receiver_status(a->core, i).is_busy ||
		    silence_is_busy(receiver_silence(a->destinations[i]->receiver)))
			return false;
	return true;
}

size_t alerter_pending_count(const struct alerter *a)
{
	size_t count = 0;

	for (size_t i = 0; i < a->count; i++)
		count += alert_receiver_status(a->core, i).pending;
	return count;
}

void alerter_free(struct alerter *a)
{
	if (a == NULL)
		return;
	for (size_t i = 0; i < a->count; i++)
		free_destination(a->destinations[i]);
	release_receivers(&a->prepared);
	buf_release(&a->dependencies);
	alert_free(a->core);
	loop_timer_free(a->timer);
	mem_free(a);
}

/* --- Reports. */

struct incident_visitor {
	const struct alerter *alerter;
	incident_fn *each;
	void *arg;
};

static void visit_incident(void *arg, const struct alert_summary *from)
{
	const struct incident_visitor *v = arg;
	struct incident i = describe_incident(v->alerter, from);

	end_at_outage(&i, from);
	v->each(v->arg, &i);
}

void alerter_each_incident(const struct alerter *a, incident_fn *each, void *arg)
{
	alert_each(a->core, ALERTER_HISTORY_MAX, visit_incident,
		   &(struct incident_visitor){ a, each, arg });
}

static void count_open(void *arg, const struct alert_summary *from)
{
	uint64_t *counts = arg;

	if (from->superseded_ms == 0)
		counts[incident_details_decode(from).severity]++;
}

void alerter_write_metrics(const struct alerter *a, struct metrics_writer *w)
{
	static const char *const results[RESULTS] = { [ALERT_DELIVERED] = "delivered",
						      [ALERT_FAILED] = "failed",
						      [ALERT_REJECTED] = "rejected" };
	uint64_t counts[SEVERITY_WARNING + 1] = { 0 };

	alert_each(a->core, 0, count_open, counts); /* 0 excludes the ended incidents */
	metrics_begin(w, "incidents_open", METRICS_GAUGE, "Incidents that have not been resolved.");
	for (size_t i = 0; i <= SEVERITY_WARNING; i++)
		metrics_sample(w, &(struct metrics_label){ "severity", severity_names[i] }, 1,
			       counts[i]);
	metrics_begin(w, "notifications_total", METRICS_COUNTER,
		      "Attempts of this monitor to deliver a message to a receiver.");
	/* Write one sample for each pair of a receiver and a result. */
	for (size_t i = 0; i < a->count * RESULTS; i++) {
		const struct destination *d = a->destinations[i / RESULTS];
		const struct metrics_label labels[] = { { "receiver", receiver_name(d->receiver) },
							{ "result", results[i % RESULTS] } };

		metrics_sample(w, labels, 2, d->results[i % RESULTS]);
	}
	metrics_begin(w, "notifications_pending", METRICS_GAUGE,
		      "Incidents about which a receiver has yet to get a message.");
	for (size_t i = 0; i < a->count; i++) {
		const struct metrics_label label = { "receiver",
						     receiver_name(a->destinations[i]->receiver) };

		metrics_sample(w, &label, 1, alert_receiver_status(a->core, i).pending);
	}
}
