/*
 * Steps are counted from the beginning of the failure, which its events know. So after a restart of
 * the monitor those come that were not done yet.
 *
 * A sender that fails again soon after it was started waits longer for the next start, as if it had
 * been down all the time: otherwise one that cannot live would be started without end.
 */
#include "monitor/action/escalation.h"

#include "base/mem.h"
#include "base/num.h"
#include "collections/map.h"
#include "monitor/event/subject_table.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	MAINTENANCE_POLL_MS = 10000
};

struct incident {
	struct escalation *owner;
	struct event *event; /* the last one of its sender */
	size_t step; /* the first that is not added yet */
	struct loop_timer *timer;
	int64_t started_ms; /* on the loop's clock, as the next one; perhaps before that began */
	uint64_t restart_ms; /* not before this */
	uint64_t backoff_ms; /* until the one after that */
};

struct escalation {
	struct escalation_config config;
	struct map names; /* to the place in all */
	struct incident **all;
	size_t cap;
};

/* --- Steps as text. */

static bool parse_delay(struct span text, uint64_t *after_ms, size_t *size)
{
	*size = span_find(text, ':');
	return *size < text.len &&
	       num_parse_duration(span_of(text.data, *size), 0, 30ULL * 86400000, after_ms) == 0;
}

/* Up to a comma behind which another step begins. */
static size_t command_size(struct span text)
{
	uint64_t after_ms;
	size_t skipped;

	for (size_t i = 0; i < text.len; i++)
		if (text.data[i] == ',' && parse_delay(span_from(text, i + 1), &after_ms, &skipped))
			return i;
	return text.len;
}

size_t escalation_parse(struct span text, struct escalation_step steps[ESCALATION_STEPS_MAX])
{
	size_t count = 0, size;

	while (text.len > 0) {
		struct escalation_step *s = &steps[count];

		if (count == ESCALATION_STEPS_MAX || !parse_delay(text, &s->after_ms, &size) ||
		    (count > 0 && s->after_ms < s[-1].after_ms))
			return 0;
		text = span_from(text, size + 1);
		size = command_size(text);
		if (size == 0)
			return 0;
		s->command = span_of(text.data, size);
		text = span_from(text, size + 1);
		count++;
	}
	return count;
}

/* --- A failure. */

static bool is_down(const struct event *e)
{
	return e->state == PEER_DOWN && !e->is_acknowledged;
}

/* Adds those whose time has come. When the next one is due, from now. */
static uint64_t add_steps(struct incident *f, uint64_t now_ms)
{
	const struct escalation_config *c = &f->owner->config;
	const struct event *e = f->event;
	uint64_t for_ms = (uint64_t)((int64_t)now_ms - f->started_ms);

	if (e->announced != e->state)
		return UINT64_MAX; /* it flaps */
	for (; f->step < c->step_count; f->step++) {
		if (for_ms < c->after_ms[f->step])
			return c->after_ms[f->step] - for_ms;
		if (action_queue_last_completed(c->steps[f->step], span_str(e->name)) < e->incident)
			action_queue_add(c->steps[f->step], f->event);
	}
	return UINT64_MAX;
}

static uint64_t restart(struct incident *f, uint64_t now_ms)
{
	struct action_queue *queue = f->owner->config.restart;

	if (queue == NULL || f->event->is_job)
		return UINT64_MAX;
	if (now_ms >= f->restart_ms) {
		if (!action_queue_has_pending(queue, span_str(f->event->name)))
			action_queue_add(queue, f->event);
		f->restart_ms = now_ms + f->backoff_ms;
		f->backoff_ms *= 2;
		if (f->backoff_ms > ESCALATION_RESTART_MS_MAX)
			f->backoff_ms = ESCALATION_RESTART_MS_MAX;
	}
	return f->restart_ms - now_ms;
}

static void run_due_actions(void *arg)
{
	struct incident *f = arg;
	uint64_t now_ms = loop_now_ms(f->owner->config.loop), step_ms, restart_ms;

	if (!is_down(f->event))
		return;
	if (f->event->maintenance_until_ms != 0) { /* an event comes when it ends */
		step_ms = restart_ms = MAINTENANCE_POLL_MS;
	} else {
		step_ms = add_steps(f, now_ms);
		restart_ms = restart(f, now_ms);
	}
	if (restart_ms < step_ms)
		step_ms = restart_ms;
	if (step_ms < UINT64_MAX)
		loop_timer_set(f->timer, now_ms + step_ms);
}

/* --- All of them. */

static struct incident *find_or_add_incident(struct escalation *s, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct span name = subject_key(span_str(e->name), e->is_job, key);
	const uint64_t *index = map_find(&s->names, name);
	size_t count = s->names.count;
	struct incident *f;

	if (index != NULL)
		return s->all[*index];
	if (e->state != PEER_DOWN)
		return NULL;
	s->all = mem_room(s->all, count, &s->cap, sizeof(struct incident *));
	f = mem_zalloc(1, sizeof(*f));
	f->owner = s;
	f->backoff_ms = ESCALATION_RESTART_MS;
	f->timer = loop_timer_new(s->config.loop, run_due_actions, f);
	s->all[count] = f;
	(void)map_add(&s->names, name, count); /* it was not there */
	return f;
}

static void on_event(void *arg, struct event *e)
{
	struct escalation *s = arg;
	struct incident *f = e->kind == EVENT_STATE_CHANGE ? find_or_add_incident(s, e) : NULL;
	uint64_t now_ms = loop_now_ms(s->config.loop), wall_ms = clock_wall_ms();

	if (f == NULL)
		return;
	/* A pending restart would hit the process that has replaced the failed one. */
	if (s->config.restart != NULL && !e->is_job && !is_down(e))
		action_queue_cancel(s->config.restart, span_str(e->name));
	/* From here on the clock on the wall may be set: it says nothing of a time that passes. */
	if (f->event == NULL || f->event->incident != e->incident) {
		f->step = 0;
		f->started_ms = (int64_t)now_ms;
		f->started_ms -= wall_ms > e->since_ms ? (int64_t)(wall_ms - e->since_ms) : 0;
	}
	if (now_ms > f->restart_ms + f->backoff_ms) /* it has lived for long enough */
		f->backoff_ms = ESCALATION_RESTART_MS;
	if (f->event != NULL)
		event_release(f->event);
	f->event = event_retain(e);
	run_due_actions(f);
}

static void resume_subject(void *arg, struct subject *subject)
{
	struct event last = subject_last_event(subject), *copy = event_copy(&last);

	on_event(arg, copy);
	event_release(copy);
}

/* Resume the incidents that were open before a restart. */
static void on_start(void *arg)
{
	struct escalation *s = arg;

	subject_table_each(s->config.subjects, resume_subject, s);
}

struct escalation *escalation_new(const struct escalation_config *config)
{
	struct escalation *s = mem_zalloc(1, sizeof(*s));

	s->config = *config;
	map_init(&s->names, 0); /* names are those of known senders */
	journal_subscribe(config->journal, &(struct journal_subscriber){ .on_event = on_event,
									 .on_start = on_start,
									 .arg = s });
	return s;
}

void escalation_free(struct escalation *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->names.count; i++) {
		loop_timer_free(s->all[i]->timer);
		event_release(s->all[i]->event);
		mem_free(s->all[i]);
	}
	mem_free(s->all);
	map_release(&s->names);
	mem_free(s);
}
