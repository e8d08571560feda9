/*
 * Holds the current state of each subject that a monitor watches (such as a sender, job or probe),
 * and posts an event for each change. For each subject, the table stores the last event, and
 * whether the subject is in maintenance, flapping or degraded.
 *
 * Every event carries its subject's complete state, so the last event is enough to restore the
 * subject after a restart.
 */
#include "bin/hbmon/event/subject_table.h"

#include "base/arena.h"
#include "base/mem.h"
#include "collections/key_table.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	KEY_BYTES = HEARTBEAT_NAME_BYTES + 1,
	SIZE_STEP_BYTES = 16,
	SIZE_CLASSES = (sizeof(struct subject) + KEY_BYTES) / SIZE_STEP_BYTES + 2
};

struct spare_block {
	struct spare_block *next;
};

struct subject_table {
	struct subject_table_config config;
	const struct config_sections *sections;
	subject_prepare_fn *prepare; /* may be NULL */
	void *prepare_arg;
	/* Subjects come from an arena, because the heap's overhead would add a fifth to each. */
	struct arena memory;
	struct spare_block *spares[SIZE_CLASSES]; /* the memory of removed subjects */
	struct key_table keys;
	struct subject **all;
	size_t cap;
};

struct span subject_key(struct span name, enum subject_type type, char key[static KEY_BYTES])
{
	key[0] = (char)('a' + type);
	memcpy(key + 1, name.data, name.len);
	return span_of(key, name.len + 1);
}

static struct span key_of(const void *all, size_t index)
{
	return span_str(((struct subject *const *)all)[index]->key);
}

struct subject *subject_table_find(const struct subject_table *s, struct span name,
				   enum subject_type type)
{
	char key[KEY_BYTES];
	size_t index =
		name.len > HEARTBEAT_NAME_BYTES
			? KEY_TABLE_NONE
			: key_table_find(&s->keys, key_of, s->all, subject_key(name, type, key));

	return index == KEY_TABLE_NONE ? NULL : s->all[index];
}

static size_t size_class(size_t key_size)
{
	return (offsetof(struct subject, key) + key_size + SIZE_STEP_BYTES) / SIZE_STEP_BYTES;
}

static struct subject *allocate_subject(struct subject_table *s, size_t key_size)
{
	size_t steps = size_class(key_size);
	struct spare_block *spare = s->spares[steps];

	if (spare == NULL)
		return arena_zalloc(&s->memory, steps, SIZE_STEP_BYTES);
	s->spares[steps] = spare->next;
	return memset(spare, 0, steps * SIZE_STEP_BYTES);
}

static struct subject *add_subject(struct subject_table *s, const struct event *e)
{
	char text[KEY_BYTES];
	struct span key = subject_key(span_str(e->name), e->type, text);
	size_t count = s->keys.count;
	struct subject *subject;

	(void)key_table_add(&s->keys, key_of, s->all, key); /* the key is new */
	s->all = mem_room(s->all, count, &s->cap, sizeof(s->all[0]));
	subject = allocate_subject(s, key.len);
	memcpy(subject->key, key.data, key.len);
	subject->owner = s;
	subject->suppression.half_life_ms = (uint32_t)s->config.half_life_ms;
	s->all[count] = subject;
	return subject;
}

struct event subject_last_event(const struct subject *s)
{
	return event_unpack(s->last, subject_name(s));
}

static void set_last(struct subject *s, const struct event *e)
{
	char *before = s->last;

	s->last = event_pack(e);
	mem_free(before); /* freed last, because e may point into it */
}

/* --- Time. Suppression uses the loop's clock, and events use the wall clock. */

static uint64_t until_wall_ms(const struct suppression *suppression)
{
	uint64_t until_ms = suppression->maintenance_until_ms;

	if (until_ms == 0 || until_ms == UINT64_MAX)
		return until_ms; /* no maintenance, or maintenance without an end */
	return until_ms + clock_wall_offset_ms();
}

static uint64_t until_loop_ms(uint64_t until_ms)
{
	uint64_t offset_ms = clock_wall_offset_ms();

	if (until_ms == 0 || until_ms == UINT64_MAX)
		return until_ms;
	return until_ms > offset_ms + 1 ? until_ms - offset_ms : 1;
}

static void on_due(void *arg);

static void schedule_timer(struct subject *s)
{
	uint64_t due_ms = suppression_due_ms(&s->suppression);

	if (due_ms != UINT64_MAX && s->timer == NULL)
		s->timer = loop_timer_new(s->owner->config.loop, on_due, s);
	if (s->timer != NULL)
		loop_timer_set(s->timer, due_ms);
}

/* --- Events. */

/*
 * Complete an event with the subject's condition and incident, post it, and store it as the
 * subject's last event. It triggers hooks and alerts unless announcement is SUPPRESSION_QUIET.
 */
static void post_event(struct subject *subject, const struct event *change,
		       enum suppression_result announcement)
{
	const struct suppression *suppression = &subject->suppression;
	struct event event = *change, *posted;

	event.condition =
		suppression_condition(suppression, loop_now_ms(subject->owner->config.loop));
	event.is_announced = announcement != SUPPRESSION_QUIET;
	event.announced = suppression->announced_state;
	event.announced_degraded = suppression->announced_degraded;
	event.has_hidden_failure = suppression->has_hidden_failure;
	/*
	 * An event has one condition, so maintenance or flapping hides that a subject is degraded.
	 * Store that in has_hidden_failure instead, from which a restart restores it.
	 */
	if (suppression->state == PEER_UP && event.condition != SUPPRESSION_CONDITION_NONE &&
	    event.condition != SUPPRESSION_CONDITION_DEGRADED)
		event.has_hidden_failure = suppression->is_degraded;
	event.maintenance_until_ms = until_wall_ms(suppression);
	if (!suppression->is_degraded)
		event.warnings = 0;
	posted = event_queue_post(subject->owner->config.events, &event);
	/* An incident is identified by the number of the event with which the subject went down. */
	if (subject->state != PEER_DOWN)
		posted->incident = 0;
	else if (posted->incident == 0)
		posted->incident = posted->number;
	set_last(subject, posted);
	schedule_timer(subject);
}

/* Post an event that leaves the state unchanged, such as a change of condition. */
static void post_same_state(struct subject *s, enum peer_state previous, struct event_cause cause,
			    enum suppression_result announcement)
{
	struct event e = subject_last_event(s);
	uint64_t now_ms = clock_wall_ms();
	bool is_failure_hidden = s->state == PEER_DOWN && s->suppression.has_hidden_failure;
	bool is_warning_hidden = s->suppression.is_degraded && e.has_hidden_failure;
	bool is_still_hidden = is_failure_hidden || is_warning_hidden;

	if (s->state != PEER_UP && now_ms > e.time_ms)
		e.silent_ms += now_ms - e.time_ms; /* the silence has continued since that event */
	e.previous = previous;
	e.cause = cause;
	e.number = 0; /* the queue assigns a new one */
	/*
	 * The hook gets the output once. Repeat it only if it has not been announced yet, and this
	 * event announces it or must preserve it for a later announcement.
	 */
	if (e.is_announced || (announcement == SUPPRESSION_QUIET && !is_still_hidden))
		e.output = span_of(NULL, 0);
	post_event(s, &e, announcement);
}

/*
 * Fill in the fields of e that depend on the previous event, and update s->state.
 *
 * s->state is still the previous state, and s->last is NULL if there is no previous event.
 */
static void carry_over(struct subject *s, struct event *e)
{
	enum peer_state state = e->state;
	bool has_restarted = e->cause.kind == CAUSE_RESTARTED;
	struct event last = { .since_ms = 0 };

	if (s->last != NULL)
		last = subject_last_event(s);
	e->reason = e->cause;
	e->warnings = last.warnings; /* post_event clears them with the degraded condition */
	e->since_ms = clock_wall_ms();
	/* If the state continues, so do its start time and its incident. */
	if (s->last != NULL && s->state == state && !has_restarted) {
		e->since_ms = last.since_ms;
		e->incident = last.incident;
	}
	/* A suspicion remembers when the uptime began, so that a false one does not reset it. */
	if (state == PEER_SUSPECT)
		e->up_since_ms = s->state == PEER_UP ? last.since_ms : last.up_since_ms;

	/* The suspicion was false, so the earlier uptime continues. */
	if (state == PEER_UP && last.up_since_ms != 0 && !has_restarted)
		e->since_ms = last.up_since_ms;
	/* An acknowledgment lasts until the failure is over. */
	if (state != PEER_UP && state != PEER_LEFT && s->state != PEER_UNKNOWN)
		e->is_acknowledged = last.is_acknowledged;
	s->state = state;
}

void subject_table_update(struct subject_table *table, const struct event *change)
{
	struct subject *subject = subject_table_find(table, span_str(change->name), change->type);
	struct event event = *change;
	bool is_new = subject == NULL || subject->state == PEER_UNKNOWN;
	enum suppression_result announcement;
	uint64_t maintenance_ms;

	if (subject == NULL)
		subject = add_subject(table, change);
	carry_over(subject, &event);
	/*
	 * The callback applies operators' requests, and returns a new subject's maintenance time.
	 */
	maintenance_ms = table->prepare == NULL
				 ? 0
				 : table->prepare(table->prepare_arg, subject, &event, is_new);
	if (is_new && maintenance_ms > 0)
		suppression_maintain(&subject->suppression,
				     loop_now_ms(table->config.loop) + maintenance_ms);
	/*
	 * A probe that was down, and then suspect only while its quorum was missing, has not failed
	 * again, so nothing is announced.
	 */
	if (event.type == SUBJECT_PROBE && event.state == PEER_DOWN &&
	    subject->suppression.state == PEER_DOWN) {
		subject->suppression.is_suspect = false;
		post_event(subject, &event, SUPPRESSION_QUIET);
		return;
	}
	announcement = suppression_change(&subject->suppression, event.state,
					  event_cause_to_peer(event.cause),
					  loop_now_ms(table->config.loop));
	/* The first contact with a monitor runs no hooks. */
	if (is_new && event.type == SUBJECT_MONITOR && event.state == PEER_UP)
		announcement = SUPPRESSION_QUIET;
	post_event(subject, &event, announcement);
}

/* Post the event that is due when flapping, the delay of a change, or maintenance has ended. */
static void on_due(void *arg)
{
	struct subject *subject = arg;
	enum peer_state announced_before = subject->suppression.announced_state;
	bool was_maintained = subject->suppression.maintenance_until_ms != 0;
	uint64_t now_ms = loop_now_ms(subject->owner->config.loop);
	enum suppression_result announcement = suppression_tick(&subject->suppression, now_ms);
	struct event last = subject_last_event(subject);

	if (announcement == SUPPRESSION_STABLE) { /* flapping has ended */
		post_same_state(subject, announced_before,
				(struct event_cause){ .kind = CAUSE_STABLE }, announcement);
	} else if (announcement != SUPPRESSION_QUIET) { /* a withheld change is announced now */
		/* For a failure, use its reason: the last cause may be an operator's request. */
		post_same_state(subject, announced_before,
				subject->state == PEER_DOWN ? last.reason : last.cause,
				announcement);
	} else if (was_maintained && subject->suppression.maintenance_until_ms == 0) {
		/* Maintenance has ended, and there is no change to announce. */
		post_same_state(subject, last.state,
				(struct event_cause){ .kind = CAUSE_MAINTENANCE }, announcement);
	} else {
		schedule_timer(subject);
	}
}

void subject_set_maintenance(struct subject *s, uint64_t for_ms)
{
	uint64_t now_ms = loop_now_ms(s->owner->config.loop);

	if (for_ms == 0) {
		suppression_maintain(&s->suppression, now_ms);
		schedule_timer(s); /* on_due ends it, as if it had expired */
		return;
	}
	suppression_maintain(&s->suppression, now_ms + for_ms);
	post_same_state(s, s->state, (struct event_cause){ .kind = CAUSE_MAINTENANCE },
			SUPPRESSION_QUIET);
}

uint64_t subject_maintenance_ms(const struct subject *s)
{
	uint64_t now_ms = loop_now_ms(s->owner->config.loop);
	uint64_t until_ms = s->suppression.maintenance_until_ms;

	return until_ms > now_ms ? until_ms - now_ms : 0;
}

bool subject_set_degraded(struct subject *s, bool is_degraded)
{
	enum suppression_result result;

	if (s->suppression.state != PEER_UP)
		return false;
	result = suppression_degrade(&s->suppression, is_degraded,
				     loop_now_ms(s->owner->config.loop));
	post_same_state(
		s, s->state,
		(struct event_cause){ .kind = is_degraded ? CAUSE_DEGRADED : CAUSE_RECOVERED },
		result);
	return true;
}

bool subject_degrade(struct subject *subject, struct event_cause cause, unsigned warnings,
		     struct span output)
{
	uint64_t now_ms = loop_now_ms(subject->owner->config.loop);
	struct event event = subject_last_event(subject);

	if (subject->suppression.state != PEER_UP)
		return false;
	event.previous = subject->state;
	event.cause = cause;
	event.number = 0; /* the queue assigns a new one */
	event.output = output;
	event.warnings = warnings;
	/*
	 * CAUSE_DUPLICATE means that several processes use the sender's name. That is not announced
	 * if the sender is degraded already.
	 */
	if (cause.kind == CAUSE_DUPLICATE && subject->suppression.is_degraded) {
		post_event(subject, &event, SUPPRESSION_QUIET);
	} else if (cause.kind == CAUSE_DUPLICATE || subject->suppression.is_degraded) {
		/*
		 * Announce a duplicate or a further warning, but do not count it toward flapping.
		 * If a duplicate counted, the death of one process could start flapping, and that
		 * would delay the alert for the other process.
		 */
		post_event(subject, &event, suppression_warn(&subject->suppression, now_ms));
	} else {
		post_event(subject, &event,
			   suppression_degrade(&subject->suppression, true, now_ms));
	}
	return true;
}

bool subject_acknowledge(struct subject *s)
{
	struct event last = subject_last_event(s);

	if (s->suppression.state != PEER_DOWN)
		return false;
	last.is_acknowledged = true;
	set_last(s, &last);
	post_same_state(s, s->state, (struct event_cause){ .kind = CAUSE_ACKNOWLEDGED },
			SUPPRESSION_QUIET);
	return true;
}

bool subject_unacknowledge(struct subject *s)
{
	struct event last = subject_last_event(s);
	struct event_cause reason = last.reason;

	if (!last.is_acknowledged)
		return false;
	last.is_acknowledged = false;
	set_last(s, &last);
	post_same_state(s, s->state, reason, SUPPRESSION_QUIET);
	return true;
}

void subject_retire(struct subject *s)
{
	struct event e = subject_last_event(s);

	if (s->state == PEER_UNKNOWN)
		return;
	e.previous = s->state;
	e.state = PEER_UNKNOWN;
	e.cause = e.reason = (struct event_cause){ .kind = CAUSE_FORGOTTEN };
	e.number = 0;
	e.output = span_of(NULL, 0);
	s->state = PEER_UNKNOWN;
	s->suppression = (struct suppression){ .half_life_ms = s->suppression.half_life_ms };
	post_event(s, &e, SUPPRESSION_QUIET);
}

bool subject_forget(struct subject *s)
{
	if (s->state != PEER_DOWN && s->state != PEER_LEFT)
		return false;
	subject_retire(s);
	return true;
}

/* --- Restoring after a restart. */

void subject_table_restore(struct subject_table *table, const struct event *event)
{
	struct subject *subject = subject_table_find(table, span_str(event->name), event->type);
	enum peer_state state = event->state;
	/* During maintenance or flapping, has_hidden_failure records that it is degraded. */
	bool has_hidden_warning =
		event->has_hidden_failure && event->condition != SUPPRESSION_CONDITION_NONE;
	struct suppression *suppression;

	if (subject == NULL)
		subject = add_subject(table, event);
	subject->state = state;
	suppression = &subject->suppression;
	/*
	 * suppression->state is the last state other than suspect. If the events before a suspicion
	 * have been compacted away, use the state that was last announced.
	 */
	if (state != PEER_SUSPECT)
		suppression->state = state;
	else if (suppression->state == PEER_UNKNOWN)
		suppression->state = event->announced;
	suppression->is_suspect = state == PEER_SUSPECT;
	suppression->is_degraded = event->condition == SUPPRESSION_CONDITION_DEGRADED ||
				   (suppression->state == PEER_UP && has_hidden_warning);
	/* The penalty is not stored, so the timer announces the end of flapping at once. */
	suppression->is_flapping = event->condition == SUPPRESSION_CONDITION_FLAPPING;
	suppression->announced_state = event->announced;
	suppression->announced_degraded = event->announced_degraded;
	suppression->has_hidden_failure = event->has_hidden_failure;
	suppression->maintenance_until_ms = until_loop_ms(event->maintenance_until_ms);
	set_last(subject, event);
}

void subject_table_start(struct subject_table *s)
{
	for (size_t i = 0; i < s->keys.count; i++)
		schedule_timer(s->all[i]);
}

void subject_table_each(const struct subject_table *s, subject_fn *each, void *arg)
{
	for (size_t i = 0; i < s->keys.count; i++)
		if (s->all[i]->state != PEER_UNKNOWN)
			each(arg, s->all[i]);
}

/* --- Lifecycle. */

static void free_subject(struct subject *s)
{
	struct spare_block **spares = &s->owner->spares[size_class(strlen(s->key))];
	const struct spare_block spare = { .next = *spares };

	loop_timer_free(s->timer);
	mem_free(s->last);
	*spares = memcpy(s, &spare, sizeof(spare));
}

void subject_table_remove_forgotten(struct subject_table *s, enum subject_type type)
{
	size_t kept = 0;

	for (size_t i = 0; i < s->keys.count; i++)
		if (s->all[i]->state == PEER_UNKNOWN && subject_type(s->all[i]) == type)
			free_subject(s->all[i]);
		else
			s->all[kept++] = s->all[i];
	if (kept < s->keys.count)
		key_table_rebuild(&s->keys, key_of, s->all, kept);
}

struct subject_table *subject_table_new(const struct subject_table_config *config)
{
	struct subject_table *s = mem_zalloc(1, sizeof(*s));

	s->config = *config;
	return s;
}

void subject_table_set_half_life(struct subject_table *s, uint64_t half_life_ms)
{
	if (half_life_ms == s->config.half_life_ms)
		return;
	s->config.half_life_ms = half_life_ms;
	for (size_t i = 0; i < s->keys.count; i++) {
		suppression_set_half_life(&s->all[i]->suppression, (uint32_t)half_life_ms);
		schedule_timer(s->all[i]);
	}
}

void subject_table_set_prepare(struct subject_table *s, subject_prepare_fn *prepare, void *arg)
{
	s->prepare = prepare;
	s->prepare_arg = arg;
}

void subject_table_set_sections(struct subject_table *s, const struct config_sections *sections)
{
	s->sections = sections;
}

const struct config_sections *subject_table_sections(const struct subject_table *s)
{
	return s->sections;
}

const struct config_sections *subject_sections(const struct subject *s)
{
	return s->owner->sections;
}

void subject_table_free(struct subject_table *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->keys.count; i++)
		free_subject(s->all[i]);
	mem_free(s->all);
	arena_release(&s->memory);
	key_table_release(&s->keys);
	mem_free(s);
}
