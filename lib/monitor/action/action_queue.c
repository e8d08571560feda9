/*
 * A queue for each sender, and one of the senders whose first event may begin.
 */
#include "monitor/action/action_queue.h"

#include "base/err.h"
#include "base/mem.h"
#include "collections/map.h"
#include "os/log.h"

#include "base/banned.h"

struct waiting {
	struct waiting *next;
	struct event *event;
};

struct actions {
	struct actions_config config;
	struct loop_timer *timer; /* to start the next ones */
	struct map names; /* to the place in all */
	struct action **all;
	size_t cap;
	struct action *ready, **last_ready;
	size_t count, running, ending;
	bool is_full; /* as was told */
};

static void push_ready(struct action *a)
{
	struct actions *s = a->owner;

	a->event = a->first->event;
	a->next_ready = NULL;
	*s->last_ready = a;
	s->last_ready = &a->next_ready;
	loop_timer_set(s->timer, loop_now_ms(s->config.loop));
}

static void drop_first(struct action *a)
{
	struct waiting *w = a->first;

	a->first = w->next;
	if (a->first == NULL)
		a->last = &a->first;
	a->owner->count--;
	a->attempt = 1;
	a->is_cancelled = false;
	event_release(w->event);
	mem_free(w);
}

static void append(struct action *a, struct event *e)
{
	struct waiting *w = mem_zalloc(1, sizeof(*w));

	w->event = event_keep(e);
	*a->last = w;
	a->last = &w->next;
	a->owner->count++;
}

/* --- One action. */

static void report_end(const struct action *a, const char *cause, struct span output, bool is_done)
{
	struct event end = { .name = a->name,
			     .state = a->owner->config.word,
			     .previous = a->event->state,
			     .cause = cause,
			     .number = a->event->number,
			     .output = output,
			     .is_job = a->event->is_job,
			     .is_done = is_done };

	(void)events_add(a->owner->config.events, &end);
}

static void on_pause_end(void *arg)
{
	struct action *a = arg;

	loop_timer_free(a->timer);
	a->timer = NULL;
	push_ready(a);
}

static void try_later(struct action *a)
{
	uint64_t pause_ms = ACTIONS_PAUSE_MS;

	for (uint64_t i = 1; i < a->attempt && pause_ms < ACTIONS_PAUSE_MS_MAX; i++)
		pause_ms *= 2;
	if (pause_ms > ACTIONS_PAUSE_MS_MAX)
		pause_ms = ACTIONS_PAUSE_MS_MAX;
	a->attempt++;
	a->timer = loop_timer_new(a->owner->config.loop, on_pause_end, a);
	loop_timer_set(a->timer, loop_now_ms(a->owner->config.loop) + pause_ms);
}

/* Where a later event waits already, this one is outdated. */
static bool is_outdated(const struct action *a)
{
	return a->owner->config.is_newest_only && a->first->next != NULL;
}

/* Return whether a failed event must make way for the newer events of its sender. */
static bool must_yield(const struct action *a, enum action_result result, uint64_t now_ms)
{
	if (a->first->next == NULL)
		return false;
	return result == ACTION_REJECTED ||
	       (result == ACTION_FAILED &&
		now_ms - a->failing_since_ms >= a->owner->config.block_ms);
}

void action_end(struct action *a, const char *cause, struct span output, enum action_result result)
{
	struct actions *s = a->owner;
	uint64_t now_ms = loop_now_ms(s->config.loop);
	bool is_again = result != ACTION_DONE && !is_outdated(a);

	if (result == ACTION_DONE)
		a->failing_since_ms = 0;
	else if (result == ACTION_FAILED && a->failing_since_ms == 0)
		a->failing_since_ms = now_ms;
	if (is_again && must_yield(a, result, now_ms)) {
		log_error(
			"--%s: dropped an event that blocks newer ones: name=%s state=%s cause=%s",
			s->config.word, a->name, a->event->state, cause);
		is_again = false;
	}
	report_end(a, cause, output, !is_again);
	a->is_running = false;
	s->running--;
	loop_timer_set(s->timer, now_ms); /* there is room for another one */
	if (is_again) {
		try_later(a);
	} else {
		a->is_ending = true;
		s->ending++;
	}
	if (actions_are_idle(s))
		s->config.on_idle(s->config.idle_arg);
}

/* That it has ended is kept. */
static void finish(struct action *a)
{
	struct actions *s = a->owner;

	a->is_ending = false;
	s->ending--;
	a->done = a->first->event->number;
	drop_first(a);
	if (a->first != NULL)
		push_ready(a);
	else if (actions_are_idle(s))
		s->config.on_idle(s->config.idle_arg);
}

static void start_next(void *arg)
{
	struct actions *s = arg;
	struct err err;

	while (s->ready != NULL && s->running < ACTIONS_RUNNING_MAX) {
		struct action *a = s->ready;
		int r;

		s->ready = a->next_ready;
		if (s->ready == NULL)
			s->last_ready = &s->ready;
		while (is_outdated(a))
			drop_first(a);
		a->event = a->first->event;
		a->is_running = true;
		s->running++;
		if (a->is_cancelled) {
			action_end(a, "cancelled", span_of(NULL, 0), ACTION_DONE);
			continue;
		}
		r = s->config.start(s->config.start_arg, a);
		if (r < 0)
			action_end(a, "failed", span_str((err_set_errno(&err, r), err.text)),
				   ACTION_DONE);
	}
}

/* --- All of them. */

static struct action *find(const struct actions *s, struct span name)
{
	const uint64_t *place = map_find(&s->names, name);

	return place == NULL ? NULL : s->all[*place];
}

static struct action *action_of(struct actions *s, struct span name)
{
	size_t count = s->names.count;
	struct action *a = find(s, name);

	if (a != NULL)
		return a;
	s->all = mem_room(s->all, count, &s->cap, sizeof(struct action *));
	a = mem_zalloc(1, sizeof(*a));
	a->owner = s;
	a->attempt = 1;
	a->name = mem_copy(name.data, name.len);
	a->last = &a->first;
	s->all[count] = a;
	(void)map_add(&s->names, name, count); /* it was not there */
	return a;
}

/* All but the first, which is under way or about to be. */
static void drop_waiting(struct action *a)
{
	struct waiting *first = a->first;

	while (first != NULL && first->next != NULL) {
		struct waiting *next = first->next;

		first->next = next->next;
		a->owner->count--;
		event_release(next->event);
		mem_free(next);
	}
	if (first != NULL)
		a->last = &first->next;
}

void actions_add(struct actions *s, struct event *e)
{
	struct action *a = action_of(s, span_str(e->name));

	if (s->count >= LIMIT_HOOKS) {
		if (!s->is_full)
			log_error("--%s: %zu events wait already: of each sender only the newest "
				  "does from now on",
				  s->config.word, s->count);
		drop_waiting(a);
	}
	s->is_full = s->count >= LIMIT_HOOKS;
	append(a, e);
	if (a->timer != NULL) /* do not make the new event wait for the backoff of an old one */
		on_pause_end(a);
	else if (a->first->event == e)
		push_ready(a);
}

void actions_hear(struct actions *s, const struct event *e)
{
	struct action *a;

	if (!e->is_done || strcmp(e->state, s->config.word) != 0)
		return;
	a = find(s, span_str(e->name));
	if (a != NULL && a->is_ending)
		finish(a);
}

void actions_cancel(struct actions *s, struct span name)
{
	struct action *a = find(s, name);

	if (a == NULL || a->first == NULL)
		return;
	a->is_cancelled = true;
	if (a->timer != NULL)
		on_pause_end(a);
}

bool actions_has(const struct actions *s, struct span name)
{
	const struct action *a = find(s, name);

	return a != NULL && a->first != NULL;
}

uint64_t actions_done(const struct actions *s, struct span name)
{
	const struct action *a = find(s, name);

	return a == NULL ? 0 : a->done;
}

bool actions_are_idle(const struct actions *s)
{
	return s->running == 0 && s->ending == 0 && s->ready == NULL;
}

size_t actions_left(const struct actions *s)
{
	return s->count;
}

/* --- After a restart. */

void actions_restore(struct actions *s, struct event *e)
{
	struct action *a;

	if (strcmp(e->state, s->config.word) == 0 && e->is_done) {
		a = action_of(s, span_str(e->name));
		while (a->first != NULL && a->first->event->number <= e->number)
			drop_first(a);
		a->done = e->number;
	} else if (e->is_announced && !s->config.is_chosen) {
		a = action_of(s, span_str(e->name));
		if (e->number > a->done)
			append(a, e);
	}
}

void actions_start(struct actions *s)
{
	for (size_t i = 0; i < s->names.count; i++)
		if (s->all[i]->first != NULL) {
			s->all[i]->attempt = 2; /* it may have been under way */
			push_ready(s->all[i]);
		}
}

void actions_each(const struct actions *s, actions_fn *each, void *arg)
{
	for (size_t i = 0; i < s->names.count; i++)
		for (struct waiting *w = s->all[i]->first; w != NULL; w = w->next)
			each(arg, w->event);
}

void actions_each_end(const struct actions *s, actions_fn *each, void *arg)
{
	for (size_t i = 0; i < s->names.count; i++) {
		struct event end = { .name = s->all[i]->name,
				     .state = s->config.word,
				     .number = s->all[i]->done,
				     .is_done = true };

		if (end.number > 0)
			each(arg, &end);
	}
}

/* --- Their life. */

struct actions *actions_new(const struct actions_config *config)
{
	struct actions *s = mem_zalloc(1, sizeof(*s));

	s->config = *config;
	s->last_ready = &s->ready;
	s->timer = loop_timer_new(config->loop, start_next, s);
	map_init(&s->names, 0); /* names are those of known senders */
	return s;
}

void actions_free(struct actions *s)
{
	if (s == NULL)
		return;
	for (size_t i = 0; i < s->names.count; i++) {
		while (s->all[i]->first != NULL)
			drop_first(s->all[i]);
		loop_timer_free(s->all[i]->timer);
		mem_free(s->all[i]->name);
		mem_free(s->all[i]);
	}
	mem_free(s->all);
	map_release(&s->names);
	loop_timer_free(s->timer);
	mem_free(s);
}
