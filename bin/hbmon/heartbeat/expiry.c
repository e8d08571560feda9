/*
 * Declares a sender down if it has stopped in an orderly way and has not returned in time. Also
 * forgets the undeclared senders that stopped or failed long ago.
 *
 * All senders are scanned periodically. This needs no timer per sender, and lets each table be
 * compacted once for all removed senders. The time that a sender has spent in its state comes from
 * its last event, so it includes the time before a restart of the monitor.
 */
#include "bin/hbmon/heartbeat/expiry.h"

#include "base/num.h"

#include "base/banned.h"

enum {
	INTERVAL_MIN_MS = 1000,
	INTERVAL_MAX_MS = 60000,
	PASSES_PER_EXPIRY = 10,
	RETURNS_PER_ABSENCE = 10,
	RETURN_MAX_MS = 60000
};

struct comparison {
	const struct config_sections *old, *current;
};

/* Forget an undeclared sender that has been down or left for longer than its `expire` setting. */
static void forget_if_expired(void *arg, struct subject *subject)
{
	const struct expiry_pass *pass = arg;
	struct span name = span_str(subject_name(subject));
	const struct sender *s;
	struct event last;
	bool is_hung;

	if (subject_type(subject) != SUBJECT_SENDER)
		return;
	if (subject->state != PEER_DOWN && subject->state != PEER_LEFT)
		return;
	if (inventory_declares(pass->sections, name))
		return;
	last = subject_last_event(subject);
	s = monitor_find(pass->monitor, name);
	/* The sender never appeared, and only the configuration before a restart declared it. */
	if (last.reason.kind == CAUSE_MISSED) {
		subject_retire(subject);
		return;
	}
	/* A connected sender that is down is hung, so its process still exists. */
	is_hung = s != NULL && sender_is_connected(s);
	if (subject->suppression.maintenance_until_ms != 0 || is_hung)
		return;
	if (pass->now_ms < last.since_ms)
		return; /* the clock has been set back */
	if (pass->now_ms - last.since_ms >= inventory_expiry_ms(pass->sections, name, last.state))
		subject_retire(subject);
}

/*
 * Declare a sender down if it has left, and has stayed away for longer than its `absence` setting.
 *
 * An absence ends only when the sender has stayed up for a part of the allowed time. Otherwise, a
 * service that keeps exiting with status 0 would postpone its failure with every start.
 *
 * s->absent_since_ms is the start of the current absence, or 0. since_ms is the start of the
 * sender's current state.
 */
static void fail_if_absent(void *arg, struct subject *subject)
{
	const struct expiry_pass *pass = arg;
	struct span name = span_str(subject_name(subject));
	struct sender *s = monitor_find(pass->monitor, name);
	uint64_t absence_ms, since_ms;

	if (subject_type(subject) != SUBJECT_SENDER || s == NULL)
		return;
	if (subject->state != PEER_LEFT && s->absent_since_ms == 0)
		return; /* no absence is beginning or in progress */
	absence_ms = inventory_absence_ms(pass->sections, name);
	since_ms = subject_last_event(subject).since_ms;
	if (!pass->is_informed || absence_ms == 0) {
		/* This monitor could have missed a return, or the sender is not expected back. */
		s->absent_since_ms = 0;
	} else if (subject->state == PEER_UP) {
		uint64_t min_up_ms = num_min(absence_ms / RETURNS_PER_ABSENCE, RETURN_MAX_MS);

		if (pass->now_ms >= since_ms + min_up_ms)
			s->absent_since_ms = 0;
	} else if (subject->state == PEER_LEFT) {
		uint64_t judged_at_ms;

		if (s->absent_since_ms == 0)
			s->absent_since_ms = since_ms;
		/*
		 * A sender that is known only from the journal is judged by restored_now_ms. Just
		 * after a start, that is the time at which this monitor last ran.
		 */
		judged_at_ms =
			s->standing == SENDER_RESTORED ? pass->restored_now_ms : pass->now_ms;
		if (judged_at_ms >= s->absent_since_ms + absence_ms)
			monitor_mark_absent(pass->monitor, name);
	}
}

void expiry_run(const struct expiry_pass *pass)
{
	struct expiry_pass copy = *pass;

	subject_table_remove_forgotten(pass->subjects, SUBJECT_SENDER);
	subject_table_each(pass->subjects, forget_if_expired, &copy);
	subject_table_each(pass->subjects, fail_if_absent, &copy);
	monitor_remove_forgotten(pass->monitor);
}

uint64_t expiry_interval_ms(const struct config_sections *sections)
{
	uint64_t interval_ms = inventory_shortest_expiry_ms(sections) / PASSES_PER_EXPIRY;

	if (interval_ms < INTERVAL_MIN_MS)
		return INTERVAL_MIN_MS;
	return interval_ms < INTERVAL_MAX_MS ? interval_ms : INTERVAL_MAX_MS;
}

static void forget_if_removed(void *arg, struct subject *subject)
{
	const struct comparison *c = arg;
	struct span name = span_str(subject_name(subject));

	if (subject_type(subject) == SUBJECT_SENDER && inventory_declares(c->old, name) &&
	    !inventory_declares(c->current, name))
		(void)subject_forget(subject); /* a running sender stays, as an undeclared one */
}

void expiry_forget_removed(const struct expiry_pass *pass, const struct config_sections *old)
{
	subject_table_each(pass->subjects, forget_if_removed,
			   &(struct comparison){ .old = old, .current = pass->sections });
}
