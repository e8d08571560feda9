/*
 * Makes events durable before it delivers them to subscribers, and replays them at start-up.
 *
 * The first character of a log line gives its type:
 *
 * - E: an event
 * - H: history, that is, a subscriber's summary of earlier events or health checks
 * - N: the highest event number so far. It is stored separately because a checkpoint omits the
 *   events of forgotten subjects, and one of those may have that number.
 * - U: a record of when the monitor itself was running (uptime.h)
 *
 * Hooks start only when their event is durable, because otherwise a restart could lose the event
 * and reuse its number. If the disk fails or stalls, events are delivered without waiting.
 */
#include "bin/hbmon/journal/journal.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/journal/event_log.h"

#include "base/banned.h"

enum {
	NUMBERS_LOST = 1000 /* a restart skips this many event numbers */
};

struct held_event {
	struct held_event *next;
	struct event *event;
	uint64_t position;
};

struct journal {
	struct journal_config config;
	struct event_log *log; /* NULL if nothing is stored */
	struct journal_subscriber subscribers[JOURNAL_SUBSCRIBERS_MAX];
	size_t subscriber_count;
	struct held_event *first_held, **held_tail; /* events that are not durable yet */
	uint64_t last_number;
	size_t malformed_count;
	struct out line;
	struct metrics_histogram syncs;
	struct loop_timer *uptime_timer;
	uint64_t running_ms; /* the last Unix time at which the monitor is known to have run */
	uint64_t active_ms; /* like running_ms, but kept current between the marks; not stored */
	uint64_t previous_run_ms; /* see journal_previous_run_ms */
};

static uint64_t append_event(struct journal *j, const struct event *e)
{
	j->last_number = num_max(j->last_number, e->number);
	out_char(&j->line, 'E');
	event_save(e, &j->line);
	return event_log_append(j->log, out_drain(&j->line));
}

static void append_last_number(struct journal *j)
{
	char line[1 + NUM_TEXT_BYTES] = "N";
	size_t size = 1 + num_put(j->last_number, line + 1);

	(void)event_log_append(j->log, span_of(line, size)); /* the position is not needed */
}

void journal_store_history(void *arg, struct span line)
{
	struct journal *j = arg;

	if (j->log == NULL)
		return;
	out_char(&j->line, 'H');
	out_add(&j->line, line);
	(void)event_log_append(j->log, out_drain(&j->line)); /* nothing waits for it */
}

/* --- The monitor's own uptime. */

/* Store a gap, which is empty if the monitor has kept running. */
static void save_uptime(struct journal *j, struct uptime_gap gap)
{
	char line[UPTIME_LINE_BYTES];

	if (j->log != NULL)
		(void)event_log_append(j->log, uptime_format(gap, line)); /* nothing waits for it */
}

static void apply_uptime(struct journal *j, struct uptime_gap gap)
{
	j->running_ms = gap.to_ms;
	for (size_t i = 0; i < j->subscriber_count && gap.from_ms < gap.to_ms; i++)
		if (j->subscribers[i].on_gap != NULL)
			j->subscribers[i].on_gap(j->subscribers[i].arg, gap);
}

static void mark_uptime(struct journal *j, bool has_restarted)
{
	uint64_t now_ms = clock_wall_ms();
	bool has_gap = j->running_ms != 0 && j->running_ms < now_ms &&
		       (has_restarted || uptime_is_overdue(j->running_ms, now_ms));
	struct uptime_gap gap = { .from_ms = has_gap ? j->running_ms : now_ms, .to_ms = now_ms };

	/* What the monitor has seen since its last mark, such as a failure, precedes the gap. */
	if (gap.from_ms < j->active_ms && j->active_ms < now_ms)
		gap.from_ms = j->active_ms;
	if (has_restarted)
		j->previous_run_ms = gap.from_ms;
	save_uptime(j, gap);
	apply_uptime(j, gap);
	loop_timer_set(j->uptime_timer, loop_now_ms(j->config.loop) + UPTIME_MARK_MS);
}

void journal_mark_uptime(struct journal *j)
{
	mark_uptime(j, false);
}

uint64_t journal_previous_run_ms(const struct journal *j)
{
	return j->previous_run_ms;
}

static void on_uptime_timer(void *arg)
{
	mark_uptime(arg, false);
}

/* The current millisecond counts as a whole, so that the state of its events has some duration. */
static void note_activity(void *arg)
{
	struct journal *j = arg;
	uint64_t now_ms = clock_wall_ms();

	if (!uptime_is_overdue(j->running_ms, now_ms))
		j->active_ms = now_ms + 1;
}

/* --- Delivering events once they are durable. */

static void deliver(const struct journal *j, struct event *e)
{
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_event != NULL)
			j->subscribers[i].on_event(j->subscribers[i].arg, e);
}

/*
 * Deliver the held events that have become durable, in order, or all of them if the disk has
 * stalled. Then tell the subscribers that the log has made progress.
 */
static void deliver_durable(void *arg)
{
	struct journal *j = arg;

	while (j->first_held != NULL && (event_log_is_stalled(j->log) ||
					 event_log_is_durable(j->log, j->first_held->position))) {
		struct held_event *h = j->first_held;

		j->first_held = h->next;
		if (j->first_held == NULL)
			j->held_tail = &j->first_held;
		deliver(j, h->event);
		event_release(h->event);
		mem_free(h);
	}
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_progress != NULL)
			j->subscribers[i].on_progress(j->subscribers[i].arg);
}

/* Store a new event, and hold it until it is durable. Without a log, deliver it at once. */
static void on_event(void *arg, struct event *e)
{
	struct journal *j = arg;
	uint64_t position;
	struct held_event *h;

	if (uptime_is_overdue(j->running_ms, e->time_ms))
		mark_uptime(j, false); /* a gap must precede the events that follow it */
	if (j->log == NULL) {
		deliver(j, e);
		return;
	}
	position = append_event(j, e);
	h = mem_zalloc(1, sizeof(*h));
	*h = (struct held_event){ .event = event_retain(e), .position = position };
	*j->held_tail = h;
	j->held_tail = &h->next;
	if (event_log_is_stalled(j->log))
		deliver_durable(j);
}

/* --- Checkpoints: the events that are still needed, in order, and then the completed actions. */

struct selected_event {
	uint64_t number;
	const struct event *event; /* NULL to use the subject's last event */
	const struct subject *subject;
};

struct event_selection {
	struct selected_event *all;
	size_t count, cap;
};

static void add_selected(struct event_selection *s, struct selected_event added)
{
	s->all = mem_room(s->all, s->count, &s->cap, sizeof(s->all[0]));
	s->all[s->count++] = added;
}

static void select_event(void *arg, struct event *e)
{
	add_selected(arg, (struct selected_event){ .number = e->number, .event = e });
}

static void select_last(void *arg, struct subject *s)
{
	add_selected(arg, (struct selected_event){ .number = subject_last_event(s).number,
						   .subject = s });
}

static bool is_hook_result(const struct selected_event *s)
{
	return s->event != NULL && s->event->kind == EVENT_HOOK;
}

/* The result of a hook has the number of its event, and must follow that event. */
static int compare(const void *a, const void *b)
{
	const struct selected_event *left = a, *right = b;

	if (left->number != right->number)
		return left->number < right->number ? -1 : 1;
	return (int)is_hook_result(left) - (int)is_hook_result(right);
}

static void save_selected(struct journal *j, const struct selected_event *selected)
{
	struct event last;

	if (selected->event == NULL)
		last = subject_last_event(selected->subject);
	(void)append_event(j, selected->event == NULL ? &last : selected->event);
}

/*
 * Write everything that a restart needs to a new file: the last event of each subject, the events
 * that subscribers have not finished with, the undelivered events, and the subscribers' own state.
 */
static void write_checkpoint(void *arg)
{
	struct journal *j = arg;
	struct event_selection selection = { .count = 0 };

	append_last_number(j);
	subject_table_each(j->config.subjects, select_last, &selection);
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].list_pending != NULL)
			j->subscribers[i].list_pending(j->subscribers[i].arg, select_event,
						       &selection);
	for (const struct held_event *h = j->first_held; h != NULL; h = h->next)
		select_event(&selection, h->event);
	if (selection.count > 0)
		qsort(selection.all, selection.count, sizeof(selection.all[0]), compare);
	/* An event may have been selected more than once, but is saved only once. */
	for (size_t i = 0; i < selection.count; i++)
		if (i == 0 || compare(&selection.all[i], &selection.all[i - 1]) != 0)
			save_selected(j, &selection.all[i]);
	mem_free(selection.all);
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_checkpoint != NULL)
			j->subscribers[i].on_checkpoint(j->subscribers[i].arg);
	/* An empty gap records the last time at which the monitor is known to have run. */
	save_uptime(j, (struct uptime_gap){ .from_ms = j->running_ms, .to_ms = j->running_ms });
}

/* --- After a restart. */

static void load_event(struct journal *j, struct event *e)
{
	j->running_ms = num_max(j->running_ms, e->time_ms);
	j->active_ms = num_max(j->active_ms, e->time_ms + 1);
	j->last_number = num_max(j->last_number, e->number);
	if (e->kind == EVENT_STATE_CHANGE)
		subject_table_restore(j->config.subjects, e);
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_replay != NULL)
			j->subscribers[i].on_replay(j->subscribers[i].arg, e);
}

/* Load a line of type H or U. Return false for any other line. */
static bool load_history(struct journal *j, struct span line)
{
	struct uptime_gap gap;

	if (uptime_parse(line, &gap)) {
		apply_uptime(j, gap);
		return true;
	}
	if (!span_starts(line, SPAN_LITERAL("H")))
		return false;
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_history != NULL)
			j->subscribers[i].on_history(j->subscribers[i].arg, span_from(line, 1));
	return true;
}

/* Apply one line of the log at start-up, and count it if it is malformed. */
static void load(void *arg, struct span line)
{
	struct journal *j = arg;
	struct event *e = NULL;

	/* An N line sets the highest event number, which must not decrease. */
	if (span_starts(line, SPAN_LITERAL("N")) &&
	    num_parse(span_from(line, 1), j->last_number, INT64_MAX, &j->last_number) == 0)
		return;
	if (load_history(j, line)) /* an H or U line */
		return;
	if (span_starts(line, SPAN_LITERAL("E")))
		e = event_load(span_from(line, 1));
	if (e != NULL) {
		load_event(j, e);
		event_release(e);
	} else {
		j->malformed_count++;
	}
}

struct journal *journal_new(const struct journal_config *config)
{
	struct journal *j = mem_zalloc(1, sizeof(*j));

	j->config = *config;
	j->held_tail = &j->first_held;
	out_open(&j->line, -1);
	j->uptime_timer = loop_timer_new(config->loop, on_uptime_timer, j);
	event_queue_subscribe(config->events, on_event, j);
	loop_before_sleep(config->loop, note_activity, j);
	return j;
}

void journal_subscribe(struct journal *j, const struct journal_subscriber *subscriber)
{
	assert(j->subscriber_count < JOURNAL_SUBSCRIBERS_MAX);
	j->subscribers[j->subscriber_count++] = *subscriber;
}

int journal_open(struct journal *j, const char *directory, struct err *err)
{
	struct event_log_config log = { .loop = j->config.loop,
					.directory = directory,
					.may_be_new = j->config.may_be_new,
					.load = load,
					.write_checkpoint = write_checkpoint,
					.on_progress = deliver_durable,
					.arg = j,
					.syncs = &j->syncs };
	const bool has_restarted = true;
	int r = event_log_open(&j->log, &log, err);

	if (r < 0)
		return r;
	mark_uptime(j, has_restarted);
	if (j->malformed_count > 0)
		log_warning("--state %s: skipped %zu unrecognized line%s", directory,
			    j->malformed_count, num_plural(j->malformed_count));
	/* The last process may have printed events that it never stored. Skip their numbers. */
	if (j->last_number > 0)
		event_queue_set_next_number(j->config.events, j->last_number + NUMBERS_LOST + 1);
	subject_table_start(j->config.subjects);
	for (size_t i = 0; i < j->subscriber_count; i++)
		if (j->subscribers[i].on_start != NULL)
			j->subscribers[i].on_start(j->subscribers[i].arg);
	return 0;
}

void journal_store(struct journal *j, const struct event *e)
{
	if (j->log != NULL)
		(void)append_event(j, e); /* nothing waits for it */
}

void journal_verify(struct journal *j)
{
	if (j->log != NULL)
		event_log_verify(j->log);
}

bool journal_is_idle(const struct journal *j)
{
	return j->log == NULL || event_log_is_idle(j->log);
}

bool journal_is_saved(const struct journal *j)
{
	return j->log == NULL || (event_log_is_idle(j->log) && event_log_is_durable(j->log, 0));
}

bool journal_has_failed(const struct journal *j)
{
	return j->log != NULL && event_log_has_failed(j->log);
}

bool journal_has_moved(const struct journal *j)
{
	return j->log != NULL && event_log_has_moved(j->log);
}

bool journal_is_disk_full(const struct journal *j)
{
	return j->log != NULL && event_log_is_disk_full(j->log);
}

void journal_write_metrics(const struct journal *j, struct metrics_writer *w)
{
	metrics_histogram(w, "journal_fsync_duration_seconds",
			  "Time taken to sync events to the state directory.", &j->syncs);
	metrics_gauge(w, "journal_failed",
		      "Whether events cannot be written to the state directory.",
		      journal_has_failed(j));
}

void journal_free(struct journal *j)
{
	if (j == NULL)
		return;
	while (j->first_held != NULL) {
		struct held_event *h = j->first_held;

		j->first_held = h->next;
		event_release(h->event);
		mem_free(h);
	}
	loop_remove_hook(j->config.loop, note_activity, j);
	loop_timer_free(j->uptime_timer);
	out_release(&j->line);
	event_log_free(j->log);
	mem_free(j);
}
