/*
 * A line of the log is an event behind an "E", or a job behind a "J". Behind an "F" are the names
 * of the fields of the events that follow.
 *
 * Hooks begin when their event is on the disk: otherwise a restart could forget it and give its
 * number to another one. A disk that fails or hangs does not hold them up.
 */
#include "monitor/journal/journal.h"

#include <stdlib.h>

#include "base/mem.h"
#include "monitor/journal/event_log.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	NUMBERS_LOST = 1000 /* events that output had, but not the disk: their numbers are used */
};

struct held {
	struct held *next;
	struct event *event;
	uint64_t position;
};

struct journal {
	struct journal_config config;
	struct event_log *log;
	struct held *first, **last; /* events that are not on the disk yet */
	uint64_t last_number;
	struct event_columns columns; /* of the events that are read */
	size_t bad;
	struct out line;
};

static uint64_t add_event(struct journal *s, const struct event *e)
{
	out_char(&s->line, 'E');
	event_save(e, &s->line);
	return event_log_append(s->log, out_drain(&s->line));
}

static void add_columns(struct journal *s)
{
	out_char(&s->line, 'F');
	event_save_columns(&s->line);
	(void)event_log_append(s->log, out_drain(&s->line)); /* nobody waits for it */
}

uint64_t journal_save_job(struct journal *s, struct span line)
{
	out_char(&s->line, 'J');
	out_add(&s->line, line);
	return event_log_append(s->log, out_drain(&s->line));
}

bool journal_is_durable(const struct journal *s, uint64_t position)
{
	return event_log_is_durable(s->log, position);
}

/* --- Events that go on when they are kept. */

static void hand_on(void *arg)
{
	struct journal *s = arg;

	while (s->first != NULL &&
	       (event_log_is_stalled(s->log) || event_log_is_durable(s->log, s->first->position))) {
		struct held *h = s->first;

		s->first = h->next;
		if (s->first == NULL)
			s->last = &s->first;
		s->config.use(s->config.arg, h->event);
		event_release(h->event);
		mem_free(h);
	}
	s->config.on_progress(s->config.arg);
}

static void keep(void *arg, struct event *e)
{
	struct journal *s = arg;
	uint64_t position = add_event(s, e);
	struct held *h;

	h = mem_zalloc(1, sizeof(*h));
	*h = (struct held){ .event = event_retain(e), .position = position };
	*s->last = h;
	s->last = &h->next;
	if (event_log_is_stalled(s->log))
		hand_on(s);
}

/* --- A summary: the events that are needed still, in order, and what is done. */

struct selected {
	uint64_t number;
	const struct event *event; /* NULL: the last one of this subject */
	const struct subject *subject;
};

struct selection {
	struct selected *all;
	size_t count, cap;
};

static void add_selected(struct selection *s, struct selected added)
{
	s->all = mem_room(s->all, s->count, &s->cap, sizeof(s->all[0]));
	s->all[s->count++] = added;
}

static void select_event(void *arg, struct event *e)
{
	add_selected(arg, (struct selected){ .number = e->number, .event = e });
}

static void select_last(void *arg, struct subject *s)
{
	add_selected(arg,
		     (struct selected){ .number = subject_last_event(s).number, .subject = s });
}

static int compare(const void *a, const void *b)
{
	const struct selected *left = a, *right = b;

	return left->number < right->number ? -1 : left->number > right->number;
}

static void keep_selected(struct journal *s, const struct selected *selected)
{
	struct event last;

	if (selected->event == NULL)
		last = subject_last_event(selected->subject);
	(void)add_event(s, selected->event == NULL ? &last : selected->event); /* nobody waits */
}

static void keep_end(void *arg, struct event *e)
{
	(void)add_event(arg, e); /* nobody waits for it */
}

static void write_checkpoint(void *arg)
{
	struct journal *s = arg;
	struct selection selection = { .count = 0 };

	add_columns(s);
	subject_table_each(s->config.subjects, select_last, &selection);
	for (struct action_queue *const *a = s->config.actions; *a != NULL; a++)
		action_queue_each_pending(*a, select_event, &selection);
	for (const struct held *h = s->first; h != NULL; h = h->next)
		select_event(&selection, h->event);
	if (selection.count > 0)
		qsort(selection.all, selection.count, sizeof(selection.all[0]), compare);
	for (size_t i = 0; i < selection.count; i++)
		if (i == 0 || selection.all[i].number != selection.all[i - 1].number)
			keep_selected(s, &selection.all[i]);
	mem_free(selection.all);
	for (struct action_queue *const *a = s->config.actions; *a != NULL; a++)
		action_queue_each_completed(*a, keep_end, s);
	job_tracker_save_all(s->config.jobs);
}

/* --- After a restart. */

static void load_event(struct journal *s, struct event *e)
{
	if (e->number > s->last_number)
		s->last_number = e->number;
	if (e->kind == EVENT_STATE_CHANGE)
		subject_table_restore(s->config.subjects, e);
	for (struct action_queue *const *a = s->config.actions; *a != NULL; a++)
		action_queue_restore(*a, e);
	s->config.restored(s->config.arg, e);
}

static void load(void *arg, struct span line)
{
	struct journal *s = arg;
	struct event *e = NULL;

	if (span_starts(line, SPAN_LITERAL("F")) &&
	    event_load_columns(span_from(line, 1), &s->columns))
		return;
	if (span_starts(line, SPAN_LITERAL("E")))
		e = event_load(span_from(line, 1), &s->columns);
	if (e != NULL) {
		load_event(s, e);
		event_release(e);
	} else if (!span_starts(line, SPAN_LITERAL("J")) ||
		   !job_tracker_restore(s->config.jobs, span_from(line, 1))) {
		s->bad++;
	}
}

int journal_open(struct journal **out, const struct journal_config *config, struct err *err)
{
	struct journal *s = mem_zalloc(1, sizeof(*s));
	struct event_log_config log = { .loop = config->loop,
					.directory = config->directory,
					.load = load,
					.write_checkpoint = write_checkpoint,
					.on_progress = hand_on,
					.arg = s };
	int r;

	s->config = *config;
	s->last = &s->first;
	out_open(&s->line, -1);
	*out = s; /* a summary may be asked for in the next call */
	r = event_log_open(&s->log, &log, err);
	if (r < 0) {
		*out = NULL;
		journal_free(s);
		return r;
	}
	add_columns(s); /* what was there may be of another version */
	if (s->bad > 0)
		log_warning("--state %s: %zu lines are not understood, and left out",
			    config->directory, s->bad);
	if (s->last_number > 0)
		event_queue_set_next_number(config->events,
					    (s->last_number / NUMBERS_LOST + 1) * NUMBERS_LOST + 1);
	event_queue_subscribe(config->events, keep, s);
	subject_table_start(config->subjects);
	for (struct action_queue *const *a = config->actions; *a != NULL; a++)
		action_queue_start(*a);
	return 0;
}

bool journal_is_idle(const struct journal *s)
{
	return event_log_is_idle(s->log);
}

bool journal_is_saved(const struct journal *s)
{
	return event_log_is_idle(s->log) && event_log_is_durable(s->log, 0);
}

void journal_free(struct journal *s)
{
	if (s == NULL)
		return;
	while (s->first != NULL) {
		struct held *h = s->first;

		s->first = h->next;
		event_release(h->event);
		mem_free(h);
	}
	out_release(&s->line);
	event_log_free(s->log);
	mem_free(s);
}
