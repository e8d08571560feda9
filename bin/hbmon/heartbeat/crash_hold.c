/*
 * Stores the holds on senders whose duplicate has crashed, and makes a monitor obey them.
 *
 * A hold is an entry in the shared state under the topic SHARED_OPERATOR:
 *
 *	key	'd' and the sender's name
 *	value	u64 the newest incarnation at the crash, or 0 if the hold has ended;
 *		u64 the incarnation that has failed, u8 cause, u8 status, u32 its interval in us
 *
 * Among the entries of several monitors, the one that was written last counts. The invariant is
 * that a survivor, a process that ran at the time of the crash, never makes the sender up.
 */
#include "bin/hbmon/heartbeat/crash_hold.h"

#include <string.h>

#include "base/mem.h"
#include "codec/wire.h"
#include "os/clock.h"

#include "base/banned.h"

enum {
	KEY_BYTES = HEARTBEAT_NAME_BYTES + 1,
	VALUE_BYTES = 22
};

static const uint64_t lifetime_ms = (uint64_t)400 * 24 * 3600000;

struct hold {
	uint64_t newest; /* 0 if there is no hold */
	struct sender_evidence crash;
	bool is_recorded; /* there is an entry, even if only of a hold that has ended */
};

struct crash_holds {
	struct crash_holds_config config; /* monitor is NULL after crash_holds_stop */
	struct loop_timer *timer; /* runs review */
};

/* --- Entries. */

static struct span key_of(struct span name, char room[static KEY_BYTES])
{
	room[0] = 'd';
	memcpy(room + 1, name.data, name.len);
	return span_of(room, name.len + 1);
}

static struct hold read_hold(const struct crash_holds *h, struct span name)
{
	struct shared_entry entries[SHARED_MONITORS_MAX];
	char room[KEY_BYTES];
	size_t count =
		shared_state_get(h->config.shared, SHARED_OPERATOR, key_of(name, room), entries);
	struct hold latest = { .newest = 0 };
	uint64_t stamp = 0;

	for (size_t i = 0; i < count; i++) {
		struct wire w = wire_reader(entries[i].value);
		struct hold hold = { .newest = wire_u64(&w), .is_recorded = true };
		uint8_t cause;

		hold.crash.incarnation = wire_u64(&w);
		cause = wire_u8(&w);
		hold.crash.cause = (enum peer_cause)cause;
		hold.crash.status = wire_u8(&w);
		hold.crash.interval_us = wire_u32(&w);
		if (wire_done(&w) < 0 || cause > PEER_ISOLATED || entries[i].stamp < stamp)
			continue;
		if (entries[i].stamp > stamp ||
		    hold.newest > latest.newest) /* in a tie, it holds */
			latest = hold;
		stamp = entries[i].stamp;
	}
	return latest;
}

static void write_hold(const struct crash_holds *h, struct span name, const struct hold *hold)
{
	char room[KEY_BYTES], value[VALUE_BYTES];
	struct wire_writer w = wire_writer(value, sizeof(value));

	wire_put_u64(&w, hold->newest);
	wire_put_u64(&w, hold->crash.incarnation);
	wire_put_u8(&w, (uint8_t)hold->crash.cause);
	wire_put_u8(&w, hold->crash.status);
	wire_put_u32(&w, hold->crash.interval_us);
	(void)shared_state_put(h->config.shared, SHARED_OPERATOR, key_of(name, room),
			       span_of(value, w.used),
			       clock_wall_ms() + lifetime_ms); /* nothing waits */
}

static void end_hold(const struct crash_holds *h, struct span name)
{
	if (read_hold(h, name).newest != 0)
		write_hold(h, name, &(struct hold){ .newest = 0 });
}

static bool has_survived(const struct hold *hold, uint64_t incarnation)
{
	return hold->newest != 0 && incarnation <= hold->newest &&
	       incarnation != hold->crash.incarnation;
}

/* --- What this monitor observes. */

static bool on_crash(void *arg, const struct sender *s, uint64_t newest)
{
	const struct crash_holds *h = arg;
	const struct hold known = read_hold(h, span_str(s->name));
	const struct hold hold = { .newest = newest,
				   .crash = { .incarnation = s->incarnation,
					      .interval_us = s->peer.detector.interval_us,
					      .cause = s->peer.cause,
					      .status = s->status } };

	/* The others have dealt with a crash that happened while this monitor was off. */
	if (s->standing == SENDER_RESTORED && known.is_recorded &&
	    shared_state_view(h->config.shared).live > 1)
		return known.newest != 0;
	if (known.newest < newest)
		write_hold(h, span_str(s->name), &hold);
	return true;
}

static bool is_survivor(void *arg, struct span name, uint64_t incarnation)
{
	const struct hold hold = read_hold(arg, name);

	return has_survived(&hold, incarnation);
}

static void on_event(void *arg, struct event *e)
{
	const struct crash_holds *h = arg;
	struct hold hold;
	bool is_back;

	if (e->kind != EVENT_STATE_CHANGE || e->type != SUBJECT_SENDER)
		return;
	if (e->state == PEER_UNKNOWN) {
		end_hold(arg, span_str(e->name));
		return;
	}
	/* Until the view has settled, ending an old hold could also end a newer one. */
	if (e->state != PEER_UP || !shared_state_view(h->config.shared).is_settled)
		return;
	hold = read_hold(arg, span_str(e->name));
	is_back = e->previous == PEER_DOWN && e->incarnation == hold.crash.incarnation;
	if (is_back || e->incarnation > hold.newest)
		end_hold(arg, span_str(e->name));
}

/* --- What other monitors, or earlier processes, have observed. */

static void enforce(void *arg, const struct shared_entry *entry)
{
	const struct crash_holds *h = arg;
	const struct sender *s;
	char text[HEARTBEAT_NAME_BYTES];
	const struct span name = span_of(text, entry->key.len - 1);
	struct hold hold;

	if (!heartbeat_name_is_valid(span_from(entry->key, 1)))
		return;
	memcpy(text, entry->key.data + 1, name.len); /* a write would invalidate the entry */
	hold = read_hold(h, name);
	s = monitor_find(h->config.monitor, name);
	if (hold.newest == 0)
		return;
	if (s == NULL || s->peer.state == PEER_UNKNOWN ||
	    (s->peer.state != PEER_DOWN && has_survived(&hold, s->incarnation)))
		monitor_adopt_crash(h->config.monitor, name, &hold.crash);
	else if (s->peer.state == PEER_UP && s->incarnation > hold.newest)
		end_hold(h, name); /* its writer has not heard the new process yet */
}

static void review(void *arg)
{
	struct crash_holds *h = arg;

	/* Until the view has settled, the end of a hold may still be on its way. */
	if (h->config.monitor != NULL && shared_state_view(h->config.shared).is_settled)
		shared_state_each_prefix(h->config.shared, SHARED_OPERATOR, SPAN_LITERAL("d"),
					 enforce, h);
}

static void schedule_review(void *arg)
{
	const struct crash_holds *h = arg;

	loop_timer_set(h->timer, loop_now_ms(h->config.loop) + 1);
}

static void on_entry(void *arg, const struct shared_entry *entry)
{
	if (span_starts(entry->key, SPAN_LITERAL("d")))
		schedule_review(arg);
}

/* --- Lifecycle. */

struct crash_holds *crash_holds_new(const struct crash_holds_config *config)
{
	struct crash_holds *h = mem_zalloc(1, sizeof(*h));

	h->config = *config;
	h->timer = loop_timer_new(config->loop, review, h);
	monitor_set_holds(config->monitor, &(struct monitor_holds){ .on_crash = on_crash,
								    .is_survivor = is_survivor,
								    .arg = h });
	shared_state_subscribe(config->shared, SHARED_OPERATOR,
			       &(struct shared_subscriber){ .on_entry = on_entry,
							    .on_view = schedule_review,
							    .arg = h });
	event_queue_subscribe(config->events, on_event, h);
	schedule_review(h);
	return h;
}

void crash_holds_stop(struct crash_holds *h)
{
	if (h != NULL)
		h->config.monitor = NULL;
}

void crash_holds_free(struct crash_holds *h)
{
	if (h == NULL)
		return;
	loop_timer_free(h->timer);
	mem_free(h);
}
