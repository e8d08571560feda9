/*
 * Follows a counter's value for `dcount watch`. The value is the sum of one or more store keys, so
 * this module reads those keys once, and then updates the sum whenever the store reports a change
 * to one of them.
 */
#include "bin/dcount/counter/counter_watch.h"

#include <stdckdint.h>

#include "base/num.h"
#include "core/kv/request/limit.h"
#include "os/clock.h"

#include "base/banned.h"

static bool condition_holds(const struct wait_condition *c, int64_t value)
{
	if (!c->is_set)
		return false;
	if (value < c->number)
		return c->less;
	return value > c->number ? c->greater : c->equal;
}

/* The state of a watch, which prints each value until the condition holds. */
struct watch_context {
	const struct counter_watch *config;
	int64_t value;
	uint64_t read_s; /* value lacks the changes that were overdue at this time */
	uint64_t end_ms; /* the end of config->wait_ms, unless that is 0 */
	bool has_printed, is_over;
};

/* Print the current value, and end the watch if that value satisfies the condition. */
static enum exit_code show(struct watch_context *w)
{
	w->config->print(w->config->arg, span_str(w->config->name), w->value);
	w->has_printed = true;
	w->is_over = condition_holds(&w->config->until, w->value);
	return out_flush(w->config->out) < 0 ? EXIT_IO : EXIT_YES;
}

/*
 * Update the sum by the difference between a key's new and previous values. A value counts as 0 if
 * the key does not exist, or if it is an expired (overdue) temporary change, which the initial read
 * has left out too. Return false for a malformed value or an overflow.
 */
static bool add_event(struct watch_context *w, const struct kv_event *event)
{
	int64_t now = 0, before = 0;

	if (!event->is_deletion && !counter_is_overdue(event->item.value, w->read_s) &&
	    !counter_value(event->item.value, &now))
		return false;
	if (event->has_prev && !counter_is_overdue(event->prev.value, w->read_s) &&
	    !counter_value(event->prev.value, &before))
		return false;
	return !ckd_sub(&w->value, w->value, before) && !ckd_add(&w->value, w->value, now);
}

/* Return whether the event only extends the window of a change that is part of the sum. */
static bool is_extension(const struct watch_context *w, const struct kv_event *event)
{
	return !event->is_deletion && event->has_prev && counter_is_temporary(event->prev.value) &&
	       !counter_is_overdue(event->prev.value, w->read_s);
}

/* Return whether a compaction has discarded a previous value that add_event needs. */
static bool lacks_previous_value(const struct store_events *events)
{
	for (size_t i = 0; i < events->count; i++) {
		const struct kv_event *event = &events->items[i];
		bool is_creation = !event->is_deletion &&
				   event->item.create_revision == event->item.mod_revision;

		if (!is_creation && !event->has_prev)
			return true;
	}
	return false;
}

static uint64_t time_left_ms(const struct watch_context *w)
{
	uint64_t now_ms = clock_now_ms();

	if (w->config->wait_ms == 0)
		return UINT64_MAX;
	return w->end_ms > now_ms ? w->end_ms - now_ms : 0;
}

/* Apply the events, and print the value after each complete revision, until the time is over. */
static enum exit_code show_events(struct watch_context *w, const struct store_events *events)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; code == EXIT_YES && i < events->count && !w->is_over; i++) {
		const struct kv_event *event = &events->items[i];

		if (time_left_ms(w) == 0)
			break; /* report_timeout reads the value again */
		if (is_extension(w, event))
			continue;
		/* A revision can change several keys, so print only after its last event. */
		if (!add_event(w, event))
			code = EXIT_MALFORMED;
		else if (i + 1 == events->count ||
			 event[1].item.mod_revision != event->item.mod_revision)
			code = show(w);
	}
	return code;
}

/* Read the value, print it if it is new, and start watching from the next revision. */
static enum exit_code start_watch(struct watch_context *w, struct store *s,
				  struct store_watch **out)
{
	struct buf ends = BUF_INIT(2 * LIMIT_KV_KEY_BYTES);
	struct store_watch_options wanted = { .keys = counter_keys(&ends, w->config->name),
					      .wants_prev = true };
	int64_t printed_value = w->value;
	enum exit_code code;
	struct err err;

	store_wake_on(s, -1); /* do not interrupt the requests below */
	w->read_s = counter_now_s(s);
	/* Revision 0 reads the current value, and yields the store's current revision. */
	code = counter_read(s, w->config->name, 0, w->read_s, &w->value, &wanted.from_revision);
	wanted.from_revision++;
	if (code == EXIT_YES && (!w->has_printed || w->value != printed_value))
		code = show(w);
	if (code == EXIT_YES && !w->is_over)
		code = store_report(store_watch_open(s, &wanted, out, &err), &err);
	/* Notice a closed output pipe even if the counter is idle. */
	store_wake_on(s, out_pipe(w->config->out));
	buf_release(&ends);
	return code;
}

/*
 * End a watch whose time is over, with EXIT_NO unless the condition holds after all. A watch
 * is silent during an outage or a stall, so only a read shows that the counter was idle.
 */
static enum exit_code report_timeout(struct watch_context *w, struct store *s)
{
	uint64_t revision;
	enum exit_code code = counter_read(s, w->config->name, 0, w->read_s, &w->value, &revision);

	if (code != EXIT_YES)
		return code;
	return condition_holds(&w->config->until, w->value) ? show(w) : EXIT_NO;
}

/* Return whether a read finds another value than the watch has reported. An outage is no error. */
static bool is_behind(const struct watch_context *w, struct store *s)
{
	struct buf ends = BUF_INIT(2 * LIMIT_KV_KEY_BYTES);
	struct kv_op op = { .type = KV_OP_RANGE,
			    .range.keys = counter_keys(&ends, w->config->name) };
	struct kv_reply reply;
	int64_t value = w->value;

	kv_reply_init(&reply);
	if (store_run_op(s, op, &reply, NULL) == STORE_DONE)
		(void)counter_sum(&reply, &reply.results[0], w->read_s,
				  &value); /* logs its error */
	kv_reply_release(&reply);
	buf_release(&ends);
	return value != w->value;
}

/*
 * Show the changes that a watch reports. Return EXIT_RETRY if the watch has fallen behind a
 * compaction, or has stalled. It has stalled if it stays idle after a read has found a change.
 */
static enum exit_code follow_watch(struct watch_context *w, struct store *s,
				   struct store_watch *watch)
{
	uint64_t check_ms = store_watch_can_stall(s) ? STORE_WATCH_CHECK_MS : UINT64_MAX;
	enum exit_code code = EXIT_YES;
	bool was_behind = false;

	while (code == EXIT_YES && !w->is_over) {
		uint64_t left_ms = time_left_ms(w);
		struct store_events events;
		struct err err;
		enum store_result result =
			store_watch_next(watch, num_min(left_ms, check_ms), &events, &err);

		if (result == STORE_REFUSED)
			return EXIT_RETRY; /* the watch's revision has been compacted */
		if (result != STORE_DONE)
			return store_report(result, &err);
		if (lacks_previous_value(&events))
			return EXIT_RETRY;
		if (events.count > 0 && left_ms > 0) {
			was_behind = false;
			code = show_events(w, &events);
			continue;
		}
		/* The output was closed, the time is over, or a check is due. */
		if (out_has_no_reader(w->config->out))
			return EXIT_IO;
		if (left_ms <= check_ms)
			return report_timeout(w, s);
		if (was_behind)
			return EXIT_RETRY; /* the change that the last check found has not come */
		was_behind = is_behind(w, s);
	}
	return code;
}

enum exit_code counter_watch_run(const struct counter_watch *watch, struct store *s)
{
	struct watch_context w = { .config = watch, .end_ms = clock_now_ms() + watch->wait_ms };
	enum exit_code code;

	store_set_wait(s, watch->wait_ms);
	/* EXIT_RETRY means that the watch has missed changes, and must start from a new read. */
	do {
		struct store_watch *changes = NULL;

		code = start_watch(&w, s, &changes);
		if (code != EXIT_YES)
			return code;
		code = follow_watch(&w, s, changes);
		store_watch_free(changes);
	} while (code == EXIT_RETRY);
	return code;
}
