/*
 * The backoff is not reset if a sender fails again soon after a restart. Otherwise a sender that
 * always crashes would be restarted in a tight loop.
 */
#include "monitor/action/restarter.h"

#include "base/mem.h"
#include "collections/map.h"
#include "monitor/event/subject_table.h"

#include "base/banned.h"

enum {
	BACKOFF_MS = 10000, /* doubles after each restart */
	BACKOFF_MS_MAX = 600000
};

/* A sender that has been down at least once. */
struct failed_sender {
	struct restarter *owner;
	struct event *event; /* the latest */
	struct loop_timer *timer;
	uint64_t restart_ms; /* earliest time of the next restart */
	uint64_t backoff_ms; /* delay from that restart to the following one */
};

struct restarter {
	struct restarter_config config;
	struct action_queue *queue;
	struct map names; /* sender name -> index in all */
	struct failed_sender **all;
	size_t cap;
};

static bool is_down(const struct event *e)
{
	return e->state == PEER_DOWN && !e->is_acknowledged;
}

/* The end of maintenance posts an event, which leads here again. */
static void restart_if_due(void *arg)
{
	struct failed_sender *f = arg;
	struct action_queue *queue = f->owner->queue;
	uint64_t now_ms = loop_now_ms(f->owner->config.loop);

	if (queue == NULL || !is_down(f->event) || f->event->maintenance_until_ms != 0)
		return;
	if (now_ms >= f->restart_ms) {
		if (!action_queue_has_pending(queue, f->event))
			action_queue_add(queue, f->event);
		f->restart_ms = now_ms + f->backoff_ms;
		f->backoff_ms *= 2;
		if (f->backoff_ms > BACKOFF_MS_MAX)
			f->backoff_ms = BACKOFF_MS_MAX;
	}
	loop_timer_set(f->timer, f->restart_ms);
}

static struct failed_sender *find_or_add(struct restarter *r, const struct event *e)
{
	const uint64_t *index = map_find(&r->names, span_str(e->name));
	size_t count = r->names.count;
	struct failed_sender *f;

	if (index != NULL)
		return r->all[*index];
	if (e->state != PEER_DOWN)
		return NULL;
	r->all = mem_room(r->all, count, &r->cap, sizeof(struct failed_sender *));
	f = mem_zalloc(1, sizeof(*f));
	f->owner = r;
	f->backoff_ms = BACKOFF_MS;
	f->timer = loop_timer_new(r->config.loop, restart_if_due, f);
	r->all[count] = f;
	(void)map_add(&r->names, span_str(e->name), count); /* the name is new */
	return f;
}

static void free_sender(struct failed_sender *f)
{
	loop_timer_free(f->timer);
	event_release(f->event);
	mem_free(f);
}

static void forget(struct restarter *r, struct span name)
{
	size_t index = *map_find(&r->names, name);

	free_sender(r->all[index]);
	map_remove(&r->names, name);
	r->all[index] = r->all[r->names.count];
	if (index < r->names.count)
		r->names.entries[index].value = index;
}

static void on_event(void *arg, struct event *e)
{
	struct restarter *r = arg;
	bool is_relevant = e->kind == EVENT_STATE_CHANGE && e->type == SUBJECT_SENDER;
	struct failed_sender *f = is_relevant ? find_or_add(r, e) : NULL;

	if (f == NULL)
		return;
	/* A pending restart would hit the process that has replaced the failed one. */
	if (r->queue != NULL && !is_down(e))
		action_queue_cancel(r->queue, e);
	if (loop_now_ms(r->config.loop) > f->restart_ms + f->backoff_ms)
		f->backoff_ms = BACKOFF_MS; /* the sender stayed up long enough */
	if (f->event != NULL)
		event_release(f->event);
	f->event = event_retain(e);
	if (e->state == PEER_UNKNOWN)
		forget(r, span_str(e->name));
	else
		restart_if_due(f);
}

static void resume_subject(void *arg, struct subject *subject)
{
	struct event last = subject_last_event(subject), *copy = event_copy(&last);

	on_event(arg, copy);
	event_release(copy);
}

/* Resume with the senders that were down before the monitor restarted. */
static void on_start(void *arg)
{
	struct restarter *r = arg;

	subject_table_each(r->config.subjects, resume_subject, r);
}

struct restarter *restarter_new(const struct restarter_config *config)
{
	struct restarter *r = mem_zalloc(1, sizeof(*r));

	r->config = *config;
	map_init(&r->names, 0); /* no seed: the names are authenticated */
	journal_subscribe(config->journal, &(struct journal_subscriber){ .on_event = on_event,
									 .on_start = on_start,
									 .arg = r });
	return r;
}

void restarter_set_queue(struct restarter *r, struct action_queue *queue)
{
	r->queue = queue;
	for (size_t i = 0; i < r->names.count; i++)
		restart_if_due(r->all[i]);
}

void restarter_free(struct restarter *r)
{
	if (r == NULL)
		return;
	for (size_t i = 0; i < r->names.count; i++)
		free_sender(r->all[i]);
	mem_free(r->all);
	map_release(&r->names);
	mem_free(r);
}
