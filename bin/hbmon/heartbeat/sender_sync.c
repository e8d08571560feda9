/*
 * Makes redundant monitors agree on the state of each sender. A monitor publishes what it knows
 * about a sender as a note, which is an entry in the shared state under the topic SHARED_SENDER:
 *
 *	key	the sender's name
 *	value	u8 state, u8 cause, u8 exit status, u32 interval in microseconds,
 *		u64 epoch, u64 incarnation, u64 sequence number, u64 Unix time of its expiry in ms
 *
 * A note that a sender was forgotten has no exit status. That byte is 1 if the note is extended
 * (see write_note), and otherwise 0.
 *
 * When a sender changes its state or a note arrives, the sender's name is just added to a work
 * list. A timer processes that list, but not while this monitor is still waiting for the tables of
 * the other monitors. A name stays on the list until this monitor agrees with the newest note.
 */
#include "bin/hbmon/heartbeat/sender_sync.h"

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	NOTE_BYTES = 39,
	SOON_MS = 100, /* collects a burst of inputs */
	TURN_MS = 200, /* monitors take turns, so that usually only one writes a note */
	REVIEW_MS = 1000,
	ADOPT_US = 1000000, /* for the sender to tell this monitor itself */
	NOTE_MS = 3600000, /* the lifetime of a note while all monitors are live */
	NOTE_LONG_MS = 7 * 24 * 3600000 /* its lifetime while a monitor may be absent */
};

static const uint64_t extended_note_ms = (uint64_t)366 * 24 * 3600000;

/* In the order in which they follow one heartbeat. The numbers are stored and sent. */
enum note_state {
	NOTE_NONE,
	NOTE_ALIVE, /* up or suspect */
	NOTE_DOWN,
	NOTE_LEFT, /* including a sender that is down because it has not returned */
	NOTE_FORGOTTEN
};

struct sender_note {
	enum note_state state;
	uint64_t epoch; /* the incarnation, unless the note had to supersede a higher one */
	uint64_t expires_ms;
	bool is_extended; /* for NOTE_FORGOTTEN: it was written for a monitor that was absent */
	struct sender_evidence evidence;
};

struct sender_sync {
	struct sender_sync_config config; /* monitor is NULL after sender_sync_stop */
	/* name -> when its last note arrived (clock_now_us), or 0 if it has only changed here */
	struct map work_list;
	struct loop_timer *timer; /* runs review */
	uint64_t due_ms;
};

static void schedule(struct sender_sync *sync, uint64_t delay_ms)
{
	uint64_t at_ms = loop_now_ms(sync->config.loop) + delay_ms;

	if (at_ms >= sync->due_ms)
		return;
	sync->due_ms = at_ms;
	loop_timer_set(sync->timer, at_ms);
}

static uint64_t *list_sender(struct sender_sync *sync, struct span name)
{
	(void)map_add(&sync->work_list, name, 0); /* a listed name keeps its time */
	schedule(sync, SOON_MS + (uint64_t)TURN_MS * shared_state_view(sync->config.shared).rank);
	return map_find(&sync->work_list, name);
}

/* --- Notes. */

/* Return whether note a describes a later moment in the life of a sender than note b. */
static bool is_newer(const struct sender_note *a, const struct sender_note *b)
{
	if (a->epoch != b->epoch)
		return a->epoch > b->epoch;
	if (a->evidence.incarnation != b->evidence.incarnation)
		return a->evidence.incarnation > b->evidence.incarnation;
	/*
	 * Both notes are about the same process. Leaving and being forgotten are final. Otherwise
	 * the later heartbeat wins, and the order of the states breaks a tie.
	 */
	if (a->state >= NOTE_LEFT || b->state >= NOTE_LEFT ||
	    a->evidence.sequence == b->evidence.sequence)
		return a->state > b->state;
	return a->evidence.sequence > b->evidence.sequence;
}

/*
 * Parse all monitors' notes about a sender, and return the newest, with the latest expiry of any of
 * them. Its state is NOTE_NONE if there is no valid note.
 */
static struct sender_note newest_note(const struct sender_sync *sync, struct span name)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	size_t count = shared_state_get(sync->config.shared, SHARED_SENDER, name, entries);
	struct sender_note newest = { .state = NOTE_NONE };
	uint64_t expires_ms = 0;

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		uint8_t state = wire_u8(&w), cause = wire_u8(&w);
		struct sender_note note = { .state = (enum note_state)state,
					    .evidence.cause = (enum peer_cause)cause };

		note.evidence.status = wire_u8(&w);
		note.evidence.interval_us = wire_u32(&w);
		note.epoch = wire_u64(&w);
		note.evidence.incarnation = wire_u64(&w);
		note.evidence.sequence = wire_u64(&w);
		note.expires_ms = wire_u64(&w);
		if (wire_done(&w) < 0)
			continue;
		if (state == NOTE_NONE || state > NOTE_FORGOTTEN || cause > PEER_ISOLATED ||
		    note.expires_ms > INT64_MAX)
			continue; /* a field is out of range */
		expires_ms = num_max(expires_ms, note.expires_ms);
		note.is_extended = note.state == NOTE_FORGOTTEN && note.evidence.status != 0;
		/* Of two copies of one note, prefer the extended copy. */
		if (is_newer(&note, &newest) || (note.is_extended && !is_newer(&newest, &note)))
			newest = note;
	}
	newest.expires_ms = expires_ms;
	return newest;
}

static bool is_a_monitor_absent(const struct sender_sync *sync)
{
	struct shared_view v = shared_state_view(sync->config.shared);

	return v.is_settled && v.live < v.count;
}

/* Return for how long a note that is written now must last. */
static uint64_t lifetime_ms(const struct sender_sync *sync, bool is_extended)
{
	const struct shared_quota *topic =
		&shared_state_sync(sync->config.shared)->table.topics[SHARED_SENDER];
	struct shared_view v = shared_state_view(sync->config.shared);

	/* A monitor may never return, so leave half of the topic for notes that expire soon. */
	if (is_extended && topic->bytes < topic->bytes_max / 2)
		return extended_note_ms;
	return v.is_settled && v.live == v.count ? NOTE_MS : NOTE_LONG_MS;
}

/*
 * Publish the note n. It expires no earlier than `newest`, the note that it supersedes.
 *
 * When an absent monitor returns, the others write their expired notes again. They cannot do that
 * for a sender that they have forgotten, so such a note is extended: it lasts for a year.
 */
static void write_note(const struct sender_sync *sync, struct span name,
		       const struct sender_note *n, const struct sender_note *newest)
{
	bool is_extended = n->state == NOTE_FORGOTTEN && is_a_monitor_absent(sync);
	uint64_t expires_ms =
		num_max(clock_wall_ms() + lifetime_ms(sync, is_extended), newest->expires_ms);
	char value[NOTE_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	wire_put_u8(&w, (uint8_t)n->state);
	wire_put_u8(&w, (uint8_t)n->evidence.cause);
	wire_put_u8(&w, is_extended ? 1 : n->evidence.status);
	wire_put_u32(&w, n->evidence.interval_us);
	wire_put_u64(&w, n->epoch);
	wire_put_u64(&w, n->evidence.incarnation);
	wire_put_u64(&w, n->evidence.sequence);
	wire_put_u64(&w, expires_ms);
	(void)shared_state_put(sync->config.shared, SHARED_SENDER, name, span_of(value, w.used),
			       expires_ms);
}

/* Return what this monitor knows, as a note. sender may be NULL. */
static struct sender_note own_note(const struct sender_sync *sync, const struct sender *sender)
{
	const struct subject *subject =
		sender == NULL ? NULL
			       : subject_table_find(sync->config.subjects, span_str(sender->name),
						    SUBJECT_SENDER);
	struct sender_note note = { .state = NOTE_ALIVE };
	struct event last;

	if (subject == NULL || subject->state == PEER_UNKNOWN)
		return (struct sender_note){ .state = NOTE_NONE };
	last = subject_last_event(subject);
	note.epoch = sender->incarnation;
	note.evidence = (struct sender_evidence){ .incarnation = sender->incarnation,
						  .sequence = sender->window.highest,
						  .interval_us = sender->peer.detector.interval_us,
						  .cause = event_cause_to_peer(last.reason),
						  .status = (uint8_t)last.reason.status };
	/* A sender that is down only because it has not returned in time still counts as left. */
	if (last.state == PEER_LEFT || note.evidence.cause == PEER_LEAVE)
		note.state = NOTE_LEFT;
	else if (last.state == PEER_DOWN)
		note.state = NOTE_DOWN;
	return note;
}

/*
 * Raise the sequence number or the epoch of own until it is newer than a note that it is known to
 * follow. For example, a new process has a lower incarnation if its host's clock was set back.
 */
static void supersede(struct sender_note *own, const struct sender_note *note)
{
	if (own->evidence.incarnation == note->evidence.incarnation) {
		own->epoch = note->epoch;
		own->evidence.sequence =
			num_max(own->evidence.sequence, note->evidence.sequence + 1);
	}
	if (!is_newer(own, note))
		own->epoch = note->epoch + 1;
}

/* --- The rule. */

/* Make this monitor's state of a sender follow another monitor's note. */
static void adopt(const struct sender_sync *sync, struct span name, const struct sender_note *note)
{
	/* A sender that was alive may have died since. Making it suspect starts a check. */
	static const enum peer_state states[] = {
		[NOTE_ALIVE] = PEER_SUSPECT, [NOTE_DOWN] = PEER_DOWN, [NOTE_LEFT] = PEER_LEFT
	};
	const struct config_sections *sections = subject_table_sections(sync->config.subjects);
	bool is_declared = inventory_declares(sections, name);

	/*
	 * The note's writer may declare other senders than this monitor. Do not forget a sender
	 * that is declared here, or add an undeclared one that has never run (incarnation 0).
	 */
	if (note->state == NOTE_FORGOTTEN && !is_declared)
		monitor_forget(monitor_find(sync->config.monitor, name));
	else if (note->state != NOTE_FORGOTTEN && (is_declared || note->evidence.incarnation != 0))
		monitor_adopt(sync->config.monitor, name, states[note->state], &note->evidence);
}

/*
 * Compare this monitor's state of a sender with the newest note. If they disagree, write a new note
 * or adopt that one. Return false if the sender must be reviewed again later.
 *
 * noted_us is when the last note arrived, or 0 if the sender has only changed here.
 */
static bool reconcile(const struct sender_sync *sync, struct span name, uint64_t noted_us)
{
	const struct sender *s = monitor_find(sync->config.monitor, name);
	struct sender_note own = own_note(sync, s), note = newest_note(sync, name);
	bool is_alive = own.state == NOTE_ALIVE; /* up or suspect */
	bool has_answered_here = is_alive && sender_is_confirmed(s);
	bool is_up = has_answered_here && s->peer.state == PEER_UP;
	/* The sender has changed here, or has been heard, since the last note arrived. */
	bool has_news_since_note =
		own.state != NOTE_NONE &&
		(noted_us == 0 || (sender_is_confirmed(s) && s->heard_us > noted_us));

	if (note.state == NOTE_NONE && (is_alive || own.state == NOTE_NONE))
		return true; /* a sender needs no note until it fails or leaves */
	if (note.state == NOTE_FORGOTTEN && own.state == NOTE_NONE)
		return true; /* it is forgotten here too */
	if (own.state == note.state) {
		bool is_note_about_newer_process =
			is_alive && !has_news_since_note &&
			note.evidence.incarnation > own.evidence.incarnation;

		if (!is_note_about_newer_process)
			return true; /* they agree */
	}

	/* They disagree. What has happened here since the note arrived must rank above the note. */
	if (has_news_since_note)
		supersede(&own, &note);
	if (is_newer(&own, &note)) {
		/*
		 * This monitor has the newer information, so it publishes that. But to declare a
		 * sender alive, it must see it up, and have heard it after the note.
		 */
		if (is_alive && !(is_up && has_news_since_note))
			return false;
		write_note(sync, name, &own, &note);
		return true;
	}

	/*
	 * The note is newer. Do not adopt it while the sender is up here. Nor while the sender has
	 * answered here and is only suspect, because the failure detector will soon reach its own
	 * verdict; only a note that forgets the sender overrides that.
	 */
	if (is_up || (has_answered_here && note.state != NOTE_FORGOTTEN))
		return false;
	if (clock_now_us() < noted_us + ADOPT_US)
		return false; /* give the sender time to tell this monitor itself */
	adopt(sync, name, &note);
	return true;
}

/* Reconcile each sender on the work list, and remove those on which the monitors now agree. */
static void review(void *arg)
{
	struct sender_sync *sync = arg;

	sync->due_ms = UINT64_MAX; /* the timer has fired */
	if (sync->config.monitor == NULL || sync->work_list.count == 0)
		return; /* stopped, or nothing to do */
	schedule(sync, REVIEW_MS);
	if (!shared_state_view(sync->config.shared).is_settled)
		return; /* the tables of the other monitors have not arrived yet */
	for (size_t i = sync->work_list.count; i > 0; i--) {
		const struct map_entry e = sync->work_list.entries[i - 1];

		if (reconcile(sync, e.key, e.value))
			map_remove(&sync->work_list, e.key);
	}
}

/* --- Inputs. */

/* A forgotten sender may be freed before the next review, so its note is written at once. */
static void note_forgotten(const struct sender_sync *sync, const struct event *e)
{
	struct sender_note note = newest_note(sync, span_str(e->name));
	struct sender_note own = { .state = NOTE_FORGOTTEN,
				   .epoch = e->incarnation,
				   .evidence.incarnation = e->incarnation };

	if (note.state != NOTE_ALIVE)
		supersede(&own, &note);
	if (note.state != NOTE_FORGOTTEN && is_newer(&own, &note))
		write_note(sync, span_str(e->name), &own, &note);
}

/*
 * A monitor that runs alone only updates the notes that remain from its time in a cluster. They
 * would otherwise restore the earlier states when the cluster grows again.
 */
static bool needs_notes(const struct sender_sync *sync, const char *name)
{
	return shared_state_view(sync->config.shared).count > 1 ||
	       newest_note(sync, span_str(name)).state != NOTE_NONE;
}

static void on_event(void *arg, struct event *e)
{
	if (e->kind != EVENT_STATE_CHANGE || e->type != SUBJECT_SENDER ||
	    !needs_notes(arg, e->name))
		return;
	if (e->state == PEER_UNKNOWN)
		note_forgotten(arg, e);
	else if (e->state != PEER_SUSPECT)
		(void)list_sender(arg, span_str(e->name));
}

static void on_note(void *arg, const struct shared_entry *e)
{
	if (heartbeat_name_is_valid(e->key))
		*list_sender(arg, e->key) = clock_now_us();
}

static void list_if_ended(void *arg, const struct sender *s)
{
	if ((s->peer.state == PEER_DOWN || s->peer.state == PEER_LEFT) && needs_notes(arg, s->name))
		*list_sender(arg, span_str(s->name)) = clock_now_us();
}

/*
 * Extend a note that a sender was forgotten. The monitor that is now absent still counted as live
 * when the note was written, but may not have received the note, or not have acted on it.
 */
static void extend_if_forgotten(void *arg, const struct shared_entry *e)
{
	struct sender_note note;

	if (e->is_live && !e->is_own)
		return; /* its writer extends it, which takes no further room */
	note = newest_note(arg, e->key);
	if (note.state == NOTE_FORGOTTEN && !note.is_extended)
		write_note(arg, e->key, &note, &note);
}

/* Keep the notes that an absent monitor will need, and renew those that a new one may need. */
static void on_view(void *arg)
{
	struct sender_sync *sync = arg;

	if (is_a_monitor_absent(sync))
		shared_state_each(sync->config.shared, SHARED_SENDER, extend_if_forgotten, sync);
	if (sync->config.monitor != NULL)
		monitor_each(sync->config.monitor, list_if_ended, sync);
}

/* --- Lifecycle. */

struct sender_sync *sender_sync_new(const struct sender_sync_config *config)
{
	struct sender_sync *sync = mem_zalloc(1, sizeof(*sync));

	sync->config = *config;
	map_init(&sync->work_list, 0); /* no seed: the names are authenticated */
	sync->timer = loop_timer_new(config->loop, review, sync);
	sync->due_ms = UINT64_MAX;
	shared_state_each(config->shared, SHARED_SENDER, on_note, sync);
	shared_state_subscribe(config->shared, SHARED_SENDER,
			       &(struct shared_subscriber){
				       .on_entry = on_note, .on_view = on_view, .arg = sync });
	event_queue_subscribe(config->events, on_event, sync);
	return sync;
}

void sender_sync_stop(struct sender_sync *sync)
{
	if (sync != NULL)
		sync->config.monitor = NULL;
}

void sender_sync_free(struct sender_sync *sync)
{
	if (sync == NULL)
		return;
	map_release(&sync->work_list);
	loop_timer_free(sync->timer);
	mem_free(sync);
}
