/*
 * A note is an entry of the topic SHARED_SENDER. Of a sender's notes, the latest counts.
 *
 *	key	the sender's name
 *	value	u8 enum note_kind, u64 Unix time in milliseconds, u64 the incarnation
 *
 * Inputs only list a name. The listed names are reviewed from a timer, once the view has settled,
 * and stay listed for as long as the outcome can change without a further input.
 */
#include "monitor/heartbeat/sender_sync.h"

#include "base/mem.h"
#include "core/alert/alert.h"
#include "monitor/alert/incident_details.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	NOTE_BYTES = 17,
	SOON_MS = 100, /* collects a burst of inputs */
	REVIEW_MS = 1000,
	RETURN_MS = 2000, /* for an adopted sender that has recovered to contact this monitor */
	NOTE_MS = 3600000, /* the lifetime of a note while all monitors are live */
	NOTE_ABSENT_MS = 7 * 24 * 3600000
};

/* The numbers are stored and sent. */
enum note_kind {
	NOTE_NONE,
	NOTE_FORGOTTEN,
	NOTE_HEARD
};

struct sender_note {
	enum note_kind kind;
	uint64_t time_ms, incarnation;
};

struct listed_sender {
	uint64_t incident_key, started_ms; /* of its latest incident; started_ms is 0 if none */
	uint64_t release_ms; /* loop time at which a recovered sender is forgotten, or 0 */
};

/* What the records of an incident say together. */
struct shared_failure {
	bool is_witnessed; /* a live monitor observes the failure */
	bool is_over; /* it has ended, or a monitor has observed a recovery */
	bool has_ended;
	uint64_t recovered_ms; /* when a monitor last observed a recovery, or 0 */
	uint64_t started_ms, incarnation;
	struct event_cause cause;
};

struct sender_sync {
	struct sender_sync_config config; /* monitor is NULL after sender_sync_stop */
	struct tree listed; /* name -> struct listed_sender */
	struct tree released; /* names that release has forgotten, until their events arrive */
	struct loop_timer *timer; /* runs review */
	uint64_t due_ms;
};

static void schedule(struct sender_sync *y, uint64_t delay_ms)
{
	uint64_t at_ms = loop_now_ms(y->config.loop) + delay_ms;

	if (at_ms >= y->due_ms)
		return;
	y->due_ms = at_ms;
	loop_timer_set(y->timer, at_ms);
}

static struct listed_sender *list_sender(struct sender_sync *y, struct span name)
{
	struct tree_node *n = tree_add(&y->listed, name);

	if (n->value == NULL)
		n->value = mem_zalloc(1, sizeof(struct listed_sender));
	schedule(y, SOON_MS);
	return n->value;
}

static bool is_declared(const struct sender_sync *y, struct span name)
{
	const struct config_sections *sections = subject_table_sections(y->config.subjects);

	return config_sections_find(sections, &sender_section, name) != NULL;
}

/* Return whether the event is about a process that this monitor knows only from an incident. */
static bool is_adopted(const struct event *e)
{
	return e->incarnation != 0 && e->interval_us == 0 &&
	       (e->address == NULL || strcmp(e->address, "-") == 0);
}

/* --- Notes. */

static struct sender_note latest_note(const struct sender_sync *y, struct span name)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(y->config.shared, SHARED_SENDER, name, entries);
	struct sender_note latest = { .kind = NOTE_NONE };

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		uint8_t kind = wire_u8(&w);
		struct sender_note n = { .kind = (enum note_kind)kind, .time_ms = wire_u64(&w) };

		n.incarnation = wire_u64(&w);
		if (wire_done(&w) == 0 && kind <= NOTE_HEARD && n.time_ms <= INT64_MAX &&
		    (n.time_ms > latest.time_ms ||
		     (n.time_ms == latest.time_ms && n.kind > latest.kind)))
			latest = n;
	}
	return latest;
}

static void write_note(const struct sender_sync *y, struct span name, enum note_kind kind,
		       uint64_t incarnation)
{
	struct shared_view v = shared_state_view(y->config.shared);
	uint64_t now_ms = clock_wall_ms(), latest_ms = latest_note(y, name).time_ms;
	uint64_t time_ms = now_ms > latest_ms ? now_ms : latest_ms + 1;
	/* NOTE_HEARD must outlive the note that it overrules. */
	bool is_brief = kind == NOTE_FORGOTTEN && v.is_settled && v.live == v.count;
	char value[NOTE_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	wire_put_u8(&w, (uint8_t)kind);
	wire_put_u64(&w, time_ms);
	wire_put_u64(&w, incarnation);
	(void)shared_state_put(y->config.shared, SHARED_SENDER, name, span_of(value, w.used),
			       time_ms + (is_brief ? NOTE_MS : NOTE_ABSENT_MS));
}

static bool is_forgotten_by(struct sender_note note, uint64_t incarnation)
{
	return note.kind == NOTE_FORGOTTEN && incarnation != 0 && incarnation <= note.incarnation;
}

/* Forget the sender if another monitor has. Return whether that is still undecided. */
static bool follow_note(const struct sender_sync *y, struct span name)
{
	const struct subject *subject =
		subject_table_find(y->config.subjects, name, SUBJECT_SENDER);
	struct sender *s = monitor_find(y->config.monitor, name);
	struct sender_note note = latest_note(y, name);

	if (s == NULL || subject == NULL || subject->state == PEER_UNKNOWN ||
	    !is_forgotten_by(note, s->incarnation))
		return false;
	if (!s->is_unconfirmed &&
	    note.time_ms + (clock_now_us() - s->heard_us) / 1000 < clock_wall_ms())
		write_note(y, name, NOTE_HEARD, s->incarnation);
	else if (!s->is_unconfirmed && subject->state == PEER_UP)
		return true;
	else if (subject->state == PEER_UP || subject->state == PEER_SUSPECT ||
		 !is_declared(y, name)) /* the other monitor may only have lost its section */
		monitor_forget(s);
	return false;
}

/* --- Incidents. */

static struct incident details_of(const struct alert_record *r)
{
	const struct alert_summary incident = { .details = r->failure.details };

	return incident_details_decode(&incident);
}

static struct shared_failure read_failure(const struct sender_sync *y,
					  const struct listed_sender *l)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count =
		shared_state_get(y->config.shared, SHARED_INCIDENT,
				 span_of(&l->incident_key, sizeof(l->incident_key)), entries);
	struct shared_failure f = { .started_ms = UINT64_MAX, .is_over = count == 0 };
	struct alert_record r;

	for (size_t i = 0; i < count; i++) {
		if (!alert_record_decode(entries[i].value, &r))
			continue;
		f.is_witnessed |= r.role == ALERT_ROLE_FAILING && entries[i].is_live;
		f.is_over |= r.role == ALERT_ROLE_RECOVERED || r.ended_ms != 0;
		f.has_ended |= r.ended_ms != 0;
		if (r.role == ALERT_ROLE_RECOVERED && !r.is_retired &&
		    r.recovered_ms > f.recovered_ms)
			f.recovered_ms = r.recovered_ms;
		if (r.started_ms >= f.started_ms)
			continue;
		f.started_ms = r.started_ms;
		f.incarnation = r.failure.fact;
		f.cause = event_cause_parse(span_str(details_of(&r).cause));
	}
	return f;
}

/* Return whether a recovery that this monitor has missed has ended the failure of the event. */
static bool is_resolved(const struct shared_failure *f, const struct event *down)
{
	return f->has_ended && f->recovered_ms > down->since_ms &&
	       f->incarnation >= down->incarnation;
}

/*
 * Forget a sender, on this monitor only, once its failure has been over for wait_ms. Return whether
 * it is still down.
 */
static bool release(struct sender_sync *y, struct sender *s, struct listed_sender *l, bool is_over,
		    uint64_t wait_ms)
{
	uint64_t now_ms = loop_now_ms(y->config.loop);

	if (!is_over)
		l->release_ms = 0;
	else if (l->release_ms == 0)
		l->release_ms = now_ms + wait_ms;
	if (!is_over || now_ms < l->release_ms)
		return true;
	(void)tree_add(&y->released, span_str(s->name));
	monitor_forget(s);
	return false;
}

/* Bring a sender in line with its latest incident. Return whether to review it again. */
static bool follow_incident(struct sender_sync *y, struct span name, struct listed_sender *l)
{
	const struct subject *subject =
		subject_table_find(y->config.subjects, name, SUBJECT_SENDER);
	struct sender *s = monitor_find(y->config.monitor, name);
	struct shared_failure f = read_failure(y, l);
	struct sender_note note = latest_note(y, name);
	struct event last = { .state = PEER_UNKNOWN };

	if (subject != NULL)
		last = subject_last_event(subject);
	f.is_over |= note.kind == NOTE_HEARD && note.time_ms > f.started_ms &&
		     note.incarnation >= f.incarnation;
	if (last.state == PEER_DOWN && is_adopted(&last))
		return s != NULL && release(y, s, l, f.is_over, RETURN_MS);
	if (last.state == PEER_DOWN)
		return s != NULL && is_resolved(&f, &last) &&
		       release(y, s, l, true, monitor_detect_ms(y->config.monitor));
	l->release_ms = 0;
	if (f.is_over || is_forgotten_by(note, f.incarnation) ||
	    (f.incarnation == 0 && !is_declared(y, name)))
		return false;
	/* Monitors that have adopted the sender may have no other way to learn of its recovery. */
	if (last.state == PEER_UP && s != NULL && !s->is_unconfirmed &&
	    last.since_ms > f.started_ms && last.incarnation >= f.incarnation)
		write_note(y, name, NOTE_HEARD, last.incarnation);
	if (f.is_witnessed && last.state != PEER_UP && last.state != PEER_SUSPECT &&
	    (subject == NULL || last.incarnation < f.incarnation))
		monitor_adopt(y->config.monitor, name, f.incarnation, f.cause);
	return true;
}

static void review(void *arg)
{
	struct sender_sync *y = arg;
	struct tree_node *next;

	y->due_ms = UINT64_MAX;
	if (y->config.monitor == NULL || y->listed.count == 0)
		return;
	schedule(y, REVIEW_MS);
	if (!shared_state_view(y->config.shared).is_settled)
		return;
	for (struct tree_node *n = tree_first(&y->listed); n != NULL; n = next) {
		struct listed_sender *l = n->value;
		bool is_undecided = follow_note(y, tree_key(n));

		if (l->started_ms != 0 && follow_incident(y, tree_key(n), l))
			is_undecided = true;
		next = tree_next(n);
		if (!is_undecided) {
			mem_free(l);
			tree_remove(&y->listed, n);
		}
	}
}

/* --- Inputs. */

static void on_event(void *arg, struct event *e)
{
	struct sender_sync *y = arg;
	struct span name = span_str(e->name);
	struct tree_node *released;

	if (e->kind != EVENT_STATE_CHANGE || e->type != SUBJECT_SENDER)
		return;
	released = e->state == PEER_UNKNOWN ? tree_find(&y->released, name) : NULL;
	if (released != NULL)
		tree_remove(&y->released, released);
	if (released != NULL || e->incarnation == 0)
		return;
	if (e->state == PEER_UNKNOWN && !is_adopted(e) &&
	    !is_forgotten_by(latest_note(y, name), e->incarnation))
		write_note(y, name, NOTE_FORGOTTEN, e->incarnation);
	else if (e->state == PEER_UP && e->previous != PEER_UP &&
		 is_forgotten_by(latest_note(y, name), e->incarnation))
		write_note(y, name, NOTE_HEARD, e->incarnation);
}

static void on_note(void *arg, const struct shared_entry *e)
{
	if (heartbeat_name_is_valid(e->key))
		(void)list_sender(arg, e->key);
}

static void on_record(void *arg, const struct shared_entry *e)
{
	struct alert_record r;
	struct listed_sender *l;
	struct incident i;

	if (e->key.len != sizeof(l->incident_key) || !alert_record_decode(e->value, &r) ||
	    r.failure.kind != ALERT_DOWN)
		return;
	i = details_of(&r);
	if (i.type != SUBJECT_SENDER || !heartbeat_name_is_valid(span_str(i.name)))
		return;
	l = list_sender(arg, span_str(i.name));
	if (r.started_ms < l->started_ms)
		return;
	l->started_ms = r.started_ms;
	memcpy(&l->incident_key, e->key.data, e->key.len);
}

/* --- Lifecycle. */

struct sender_sync *sender_sync_new(const struct sender_sync_config *config)
{
	struct sender_sync *y = mem_zalloc(1, sizeof(*y));

	y->config = *config;
	y->timer = loop_timer_new(config->loop, review, y);
	y->due_ms = UINT64_MAX;
	shared_state_each(config->shared, SHARED_SENDER, on_note, y);
	shared_state_each(config->shared, SHARED_INCIDENT, on_record, y);
	shared_state_subscribe(
		config->shared, SHARED_SENDER,
		&(struct shared_subscriber){ .on_entry = on_note, .on_view = review, .arg = y });
	shared_state_subscribe(config->shared, SHARED_INCIDENT,
			       &(struct shared_subscriber){ .on_entry = on_record, .arg = y });
	event_queue_subscribe(config->events, on_event, y);
	return y;
}

void sender_sync_stop(struct sender_sync *y)
{
	if (y != NULL)
		y->config.monitor = NULL;
}

void sender_sync_free(struct sender_sync *y)
{
	if (y == NULL)
		return;
	for (struct tree_node *n = tree_first(&y->listed); n != NULL; n = tree_next(n))
		mem_free(n->value);
	tree_release(&y->listed);
	tree_release(&y->released);
	loop_timer_free(y->timer);
	mem_free(y);
}
