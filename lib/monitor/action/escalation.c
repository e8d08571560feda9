/*
 * Delays are measured from the start of the failure, which is stored in its events, so a restarted
 * monitor runs only the remaining steps.
 *
 * The restart backoff is not reset if a sender fails again soon after a restart. Otherwise a sender
 * that always crashes would be restarted in a tight loop.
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
	struct event *event; /* the sender's latest event */
	size_t step; /* index of the next step to queue */
	struct loop_timer *timer;
	int64_t started_ms; /* start of the failure on the loop's clock; may be negative */
	uint64_t restart_ms; /* earliest time of the next restart */
	uint64_t backoff_ms; /* delay from that restart to the following one */
};

struct escalation {
	struct escalation_config config;
	struct escalation_policy policy;
	struct map names; /* subject key -> index in all */
	struct incident **all;
	size_t cap;
};

/* --- Parsing. */

static bool parse_delay(struct span text, uint64_t *after_ms, size_t *size)
{
	*size = span_find(text, ':');
	return *size < text.len &&
	       num_parse_duration(span_of(text.data, *size), 0, 30ULL * 86400000, after_ms) == 0;
}

/* Return the length of the command, which ends at a comma that is followed by "TIME:". */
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

/* --- One incident. */

static bool is_down(const struct event *e)
{
	return e->state == PEER_DOWN && !e->is_acknowledged;
}

/* Queue the steps that are due. Return the delay until the next step, or UINT64_MAX. */
static uint64_t add_steps(struct incident *f, uint64_t now_ms)
{
	const struct escalation_policy *c = &f->owner->policy;
	const struct event *e = f->event;
	uint64_t for_ms = (uint64_t)((int64_t)now_ms - f->started_ms);

	if (e->announced != e->state)
		return UINT64_MAX; /* suppressed by flapping */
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
	struct action_queue *queue = f->owner->policy.restart;

	if (queue == NULL || f->event->type != SUBJECT_SENDER)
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
	if (f->event->maintenance_until_ms != 0) { /* the end of maintenance also posts an event */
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

/* --- All incidents. */

static struct incident *find_or_add_incident(struct escalation *s, const struct event *e)
{
	char key[HEARTBEAT_NAME_BYTES + 1];
	struct span name = subject_key(span_str(e->name), e->type, key);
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
	(void)map_add(&s->names, name, count); /* the key is new */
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
	if (s->policy.restart != NULL && e->type == SUBJECT_SENDER && !is_down(e))
		action_queue_cancel(s->policy.restart, span_str(e->name));
	/* Convert to the monotonic clock once, so that a wall clock step does not affect delays. */
	if (f->event == NULL || f->event->incident != e->incident) {
		f->step = 0;
		f->started_ms = (int64_t)now_ms;
		f->started_ms -= wall_ms > e->since_ms ? (int64_t)(wall_ms - e->since_ms) : 0;
	}
	if (now_ms > f->restart_ms + f->backoff_ms) /* the sender stayed up long enough */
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
	map_init(&s->names, 0); /* no seed: the names are authenticated */
	journal_subscribe(config->journal, &(struct journal_subscriber){ .on_event = on_event,
									 .on_start = on_start,
									 .arg = s });
	return s;
}

void escalation_set_policy(struct escalation *s, const struct escalation_policy *policy)
{
	s->policy = *policy;
	for (size_t i = 0; i < s->names.count; i++)
		run_due_actions(s->all[i]);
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
