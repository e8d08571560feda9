/*
 * Runs each sender's failure detector: feeds it messages and timeouts, and sends its pings.
 *
 * A ping's nonce is not stored. It is an HMAC of the sender's name, process (incarnation) and count
 * of state changes, so replies to old pings become invalid when the state changes. For the tracked
 * process, each accepted reply changes the nonce too. An attacker who replays datagrams can neither
 * exhaust memory nor invalidate a pending ping.
 *
 * A sender has two state variables. peer.state says whether it is alive, and apply_step acts on
 * each transition. `standing` says why the monitor believes that the sender's process exists, and
 * is changed only by set_standing:
 *
 *	NEW -> RESTORED    the sender was read from the journal at start-up
 *	any -> ADOPTED     another monitor has newer information about the sender
 *	any -> REVOKED     the sender's secret key is no longer accepted
 *	any -> CONFIRMED   the sender has answered a ping; only then do its heartbeats count
 *
 * check_invariants asserts the conditions that must hold after every transition.
 */
#include "bin/hbmon/heartbeat/monitor.h"

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/wire.h"
#include "collections/key_table.h"
#include "core/detect/excuse.h"
#include "net/socket.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/hbmon/heartbeat/blame.h"
#include "bin/hbmon/heartbeat/duplicates.h"
#include "bin/hbmon/heartbeat/port_probe.h"

#include "base/banned.h"

enum {
	ANSWER_US = 30000, /* time for a live process to reply, on top of the round trip */
	STALL_US_MIN = 50000,
	RECHECKS_PER_SILENCE = 12, /* divides a silence to give the delay of the next diagnosis */
	GIVE_UP_DETECTS = 3, /* see monitor_has_given_up */
	BEATS_PER_LINK_REMINDER = 32
};

struct monitor {
	struct monitor_config config;
	struct monitor_diagnosis diagnosis; /* all NULL until monitor_set_diagnosis */
	struct monitor_holds holds; /* all NULL until monitor_set_holds */
	struct peer_rules rules;
	struct keyring_key last_key; /* key of the frame that was read last */
	struct hmac *nonces;
	struct duplicates *duplicates;
	uint32_t first_changes; /* peer.changes of a new sender; above those of removed senders */
	struct key_table names; /* sender name -> index in senders */
	struct sender **senders;
	size_t cap;
	struct timer_heap timers;
	struct loop_timer *timer; /* fires at the earliest deadline in timers */
	uint64_t stall_ended_us; /* end of the last stall */
	struct excuse stalls;
	struct monitor_stats stats;
	enum monitor_rejection rejection; /* why monitor_read last returned NULL */
	bool is_full; /* reaching the sender limit has been logged */
};

/* --- States and invariants. */

static bool is_alive(const struct sender *s)
{
	return s->peer.state == PEER_UP || s->peer.state == PEER_SUSPECT;
}

static void set_standing(struct sender *s, enum sender_standing standing)
{
	assert(standing != SENDER_NEW);
	if (standing == SENDER_RESTORED)
		assert(s->standing == SENDER_NEW);
	if (standing != SENDER_CONFIRMED)
		assert(!sender_is_connected(s)); /* a connection must not outlive its proof */
	s->standing = standing & 7U;
}

static void check_invariants(const struct sender *s)
{
	if (s->peer.is_link_closed)
		assert(s->peer.state == PEER_SUSPECT);
	if (s->peer.is_postponed)
		assert(s->peer.is_link_closed);
	if (s->port_probe != NULL)
		assert(!s->monitor->config.has_observers);
	if (deadline_at(&s->due) == UINT64_MAX) /* no timeout goes unnoticed */
		assert(peer_due_us(&s->peer, &s->monitor->rules) == UINT64_MAX);
}

/* --- The TCP connection of a sender. */

void sender_disconnect(struct sender *s)
{
	fd_release(s->link.fd);
	heartbeat_stream_release(&s->link);
	s->link.fd = -1;
}

/*
 * Return whether the sender's host has acknowledged a ping since the last state change, whether or
 * not the process is alive. The acknowledgment can take 0.2 s.
 */
static bool link_is_ping_acked(const struct sender *s)
{
	return sender_is_connected(s) &&
	       (s->is_ping_acked || socket_unacked_bytes(s->link.fd) == 0);
}

/* Send a ping over the connection, if there is one. Unlike a datagram, it is retransmitted. */
static void link_send_ping(struct sender *s, struct span ping)
{
	if (!sender_is_connected(s))
		return;
	s->is_ping_acked = s->ping_generation == (uint8_t)s->peer.changes && link_is_ping_acked(s);
	s->ping_generation = (uint8_t)s->peer.changes;
	(void)heartbeat_stream_write(&s->link, ping); /* a full buffer already holds pings */
}

/* --- The heartbeat rate. */

/* Warn once if a new process sends too rarely for the configured detection time. */
static void check_interval(struct sender *s)
{
	uint64_t detect_us = s->monitor->rules.detect_us;
	uint64_t longer_us = peer_detect_us(&s->peer, &s->monitor->rules);
	char now[NUM_TEXT_BYTES], wanted[NUM_TEXT_BYTES], interval[NUM_TEXT_BYTES];

	if (s->is_reported || longer_us == detect_us)
		return;
	s->is_reported = true;
	log_warning_hint(
		LOG_TEXT("%s: heartbeats are too infrequent: detection takes %s instead of %s",
			 s->name, num_duration_text(longer_us / 1000, now),
			 num_duration_text(detect_us / 1000, wanted)),
		"use hbmon send --interval %s", num_duration_text(detect_us / 3000, interval));
}

/* Warn once if a sender answers over TCP while its UDP heartbeats do not arrive. */
static void check_udp_arrives(struct sender *s)
{
	uint64_t wait_us = peer_detect_us(&s->peer, &s->monitor->rules);

	if (s->is_reported || s->peer.state != PEER_UP ||
	    clock_now_us() - s->peer.detector.last_at_us < wait_us)
		return;
	s->is_reported = true;
	log_warning_hint(
		LOG_TEXT("%s: responds over TCP, but its heartbeats do not arrive", s->name),
		"check that the port is open for UDP");
}

/* --- Pings. */

static uint64_t nonce_of(struct sender *s, uint64_t incarnation, uint64_t context)
{
	uint8_t bytes[16], sum[HMAC_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct wire r = wire_reader(span_of(sum, sizeof(sum)));

	wire_put_u64(&w, incarnation);
	wire_put_u64(&w, context);
	hmac_add(s->monitor->nonces, span_of(bytes, w.used));
	hmac_add(s->monitor->nonces, span_str(s->name));
	hmac_end(s->monitor->nonces, sum);
	return wire_u64(&r);
}

/* The answers of the tracked process must not invalidate the pending pings of its duplicates. */
uint64_t monitor_ping_context(const struct sender *s, uint64_t incarnation)
{
	uint64_t answers = incarnation == s->incarnation ? s->answers : 0;

	return answers << 32 | s->peer.changes;
}

size_t monitor_sign(struct sender *s, const struct heartbeat *h,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	return heartbeat_sign(h, keyring_use(s->monitor->config.keys, &s->monitor->last_key),
			      frame);
}

size_t monitor_ping(struct sender *s, uint64_t incarnation, uint64_t context,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	struct monitor *mon = s->monitor;
	bool is_tracked = incarnation == s->incarnation, is_suspect = s->peer.state == PEER_SUSPECT;
	/* Another process is pinged in reply to its frame, so use the key of that frame. */
	const struct keyring_key *key = is_tracked ? &s->key : &mon->last_key;
	/*
	 * The flags ask a suspect sender to reply to all monitors, and tell the sender that it has
	 * no TCP connection to this monitor, or that several processes use its name.
	 */
	uint16_t flags = (is_suspect ? HEARTBEAT_TELL_ALL : 0) |
			 (is_tracked && !sender_is_connected(s) ? HEARTBEAT_NO_LINK : 0) |
			 (duplicates_exist(mon->duplicates, s) ? HEARTBEAT_DUPLICATE : 0);
	struct heartbeat ping = { .type = HEARTBEAT_PING,
				  .flags = flags,
				  .incarnation = incarnation,
				  .number = nonce_of(s, incarnation, context),
				  .name = span_str(s->name) };

	return heartbeat_sign(&ping, keyring_use(mon->config.keys, key), frame);
}

bool monitor_is_answer(struct sender *s, const struct heartbeat *pong, uint64_t context)
{
	return pong->number == nonce_of(s, pong->incarnation, context);
}

/*
 * Ping the process with this incarnation over UDP. If it is the process that s tracks, also use the
 * other paths to it, and ask the other monitors about it if necessary.
 */
static void send_ping(struct sender *s, uint64_t incarnation, const struct address *to)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = monitor_ping(s, incarnation, monitor_ping_context(s, incarnation), frame);
	bool is_heard_only_by_others;

	/* Only datagrams from the listening socket pass a NAT or a stateful firewall. */
	if (to->size > 0 && s->fd >= 0)
		(void)udp_send(s->fd, to, span_of(frame, size)); /* lost pings are repeated */
	if (incarnation != s->incarnation)
		return;
	if (s->port_probe != NULL)
		port_probe_send(s->port_probe, span_of(frame, size));
	link_send_ping(s, span_of(frame, size));
	is_heard_only_by_others = s->heard_us == 0;
	if (s->peer.state != PEER_SUSPECT && !is_heard_only_by_others)
		return;
	/*
	 * The sender is suspect, or this monitor has never heard it, so ask the other monitors.
	 * Skip that if there is a port probe (a test of the sender's UDP port), which is used only
	 * without other monitors.
	 */
	if (s->monitor->diagnosis.investigate != NULL && s->port_probe == NULL)
		s->monitor->diagnosis.investigate(s->monitor->diagnosis.arg, s);
}

/* --- State changes. */

/* Round a deadline up by at most 1% of the delay, so that many timers expire together. */
static uint64_t round_up(uint64_t at_ms, uint64_t now_ms)
{
	uint64_t step_ms = 1;

	while (at_ms > now_ms + 200 * step_ms)
		step_ms *= 2;
	return (at_ms + step_ms - 1) / step_ms * step_ms;
}

static void schedule(struct sender *s)
{
	struct monitor *mon = s->monitor;
	uint64_t now_ms = loop_now_ms(mon->config.loop);
	uint64_t due_us = peer_due_us(&s->peer, &mon->rules);
	uint64_t at_ms = due_us == UINT64_MAX ? UINT64_MAX : due_us / 1000 + 1;

	/* Leave an earlier deadline in place. That is cheaper than moving it on every heartbeat. */
	if (at_ms >= deadline_at(&s->due))
		return;
	at_ms = at_ms > now_ms ? round_up(at_ms, now_ms) : now_ms + 1;
	timer_heap_set(&mon->timers, &s->due, at_ms);
	loop_timer_set(mon->timer, timer_heap_first_at(&mon->timers));
}

static bool is_survivor(const struct monitor *m, struct span name, uint64_t incarnation)
{
	return m->holds.is_survivor != NULL &&
	       m->holds.is_survivor(m->holds.arg, name, incarnation);
}

/* If the sender has just failed while it has a duplicate, keep it down, and return the reason. */
static struct span hold_if_duplicate(const struct sender *s)
{
	const struct monitor *m = s->monitor;
	bool was_alive = s->peer.previous == PEER_UP || s->peer.previous == PEER_SUSPECT;
	uint64_t newest;

	if (m->holds.on_crash == NULL || s->peer.state != PEER_DOWN || !was_alive)
		return span_of(NULL, 0);
	newest = duplicates_newest_survivor(m->duplicates, s);
	if (newest == 0 || !m->holds.on_crash(m->holds.arg, s, newest))
		return span_of(NULL, 0);
	return SPAN_LITERAL("one of several senders with this name has failed; restart it, or use "
			    "hbmon forget");
}

/* Pass the sender's latest state change to the subject table, which posts it as an event. */
static void post_change(const struct sender *s, struct span output)
{
	char address[ADDRESS_TEXT_BYTES], blame[BLAME_TEXT_BYTES];
	struct event change = {
		.name = s->name,
		.state = s->peer.state,
		.previous = s->peer.previous,
		.cause = event_cause_from_peer(s->peer.cause, s->status),
		/* The time from its last message until the change; 0 if it was never heard here. */
		.silent_ms = s->heard_us == 0 ? 0 : (s->learned_us - s->heard_us) / 1000,
		.blame = blame_text(s->blame, s->name, monitor_name(s->monitor), blame),
		.address = s->address.size == 0 ? "-" : address_text(&s->address, address),
		.output = output,
		.incarnation = s->incarnation,
		.token = s->token,
		.interval_us = s->peer.detector.interval_us,
		/* Set only for a sender that has left, and is expected to return. */
		.is_declared =
			s->peer.state == PEER_LEFT &&
			inventory_expects_back(subject_table_sections(s->monitor->config.subjects),
					       span_str(s->name)),
	};

	subject_table_update(s->monitor->config.subjects, &change);
}

/* Free what belonged to the state before the last change. */
static void leave_previous_state(struct sender *s)
{
	port_probe_free(s->port_probe);
	s->port_probe = NULL;
	if (s->peer.state == PEER_SUSPECT)
		return;
	mem_free(s->suspicion);
	s->suspicion = NULL;
}

/*
 * Act on a step of the sender's failure detector: post a state change, send a ping if one is
 * needed, and set the timer for the next timeout.
 */
static void apply_step(struct sender *s, enum peer_step step)
{
	if (step == PEER_CHANGED) {
		leave_previous_state(s);
		if (s->peer.state == PEER_DOWN && s->peer.cause == PEER_SILENT)
			sender_disconnect(s); /* a live process will reconnect */
		post_change(s, hold_if_duplicate(s));
		duplicates_report(s->monitor->duplicates, s);
	}
	if (step == PEER_PING || (step == PEER_CHANGED && s->peer.state == PEER_SUSPECT))
		send_ping(s, s->incarnation, &s->address);
	schedule(s);
	check_invariants(s);
}

/* Act on the step that the state machine took for this monitor's own observation at at_us. */
static void observe(struct sender *s, enum peer_step step, uint64_t at_us)
{
	if (step == PEER_CHANGED)
		s->blame = locate_by_cause(s->peer.state, s->peer.cause);
	s->learned_us = at_us;
	apply_step(s, step);
}

/* Return PEER_EXIT if the process failed to start, PEER_HUNG if it is hung, or PEER_HEARD. */
static enum peer_cause cause_of_pong(const struct heartbeat *pong)
{
	if ((pong->flags & HEARTBEAT_START_FAILED) != 0)
		return PEER_EXIT;
	return (pong->flags & HEARTBEAT_IS_HUNG) != 0 ? PEER_HUNG : PEER_HEARD;
}

bool monitor_has_given_up(const struct sender *s)
{
	return s->peer.state == PEER_SUSPECT &&
	       clock_now_us() - s->heard_us >
		       GIVE_UP_DETECTS * peer_detect_us(&s->peer, &s->monitor->rules);
}

const struct duplicate *monitor_find_duplicate(const struct sender *s, uint64_t incarnation)
{
	const struct duplicate *duplicate = duplicates_find(s->monitor->duplicates, s, incarnation);

	return duplicate != NULL && duplicate->is_confirmed ? duplicate : NULL;
}

static struct subject *subject_of(const struct sender *s)
{
	return subject_table_find(s->monitor->config.subjects, span_str(s->name), SUBJECT_SENDER);
}

static bool has_subject(const struct sender *s)
{
	const struct subject *subject = subject_of(s);

	return subject != NULL && subject->state != PEER_UNKNOWN;
}

/* A forgotten sender may not have been freed yet. Its next event must be that of a new sender. */
static void reset_if_forgotten(struct sender *s)
{
	if (!has_subject(s))
		s->peer.state = PEER_UNKNOWN;
}

/* Make s track another process. The caller starts its state machine. */
static void track(struct sender *s, const struct duplicate *process)
{
	const struct duplicate *known = monitor_find_duplicate(s, process->incarnation);
	struct address address = process->address;

	/* A pong that arrived over TCP has no UDP address, so use the last known one. */
	if (address.size == 0)
		address = known != NULL ? known->address : s->address;
	duplicates_exchange(s->monitor->duplicates, s, process->incarnation);
	s->incarnation = process->incarnation;
	s->token = process->token;
	s->key = process->key;
	s->address = address;
	s->heard_us = process->heard_us;
	s->window = (struct heartbeat_window){ .highest = 0 }; /* its sequence numbers are new */
	sender_disconnect(s); /* the connection belongs to the previous process */
}

static void check_key(struct sender *s);

/* Track a duplicate as if it had been heard at at_us, without an event. */
static void track_duplicate(struct sender *s, const struct duplicate *process, uint64_t at_us)
{
	track(s, process);
	check_key(s);
	s->was_reset = true; /* without its connection, silence does not incriminate its host */
	(void)peer_start(&s->peer, process->interval_us, at_us); /* the caller posts the change */
}

/* Make a silent duplicate suspect. It gets the usual time to answer pings. */
static void examine_duplicate(struct sender *s, const struct duplicate *process)
{
	const struct peer other = { .detector.interval_us = process->interval_us };
	uint64_t now_us = clock_now_us();

	track_duplicate(s, process, now_us - peer_suspect_us(&other, &s->monitor->rules));
	observe(s, peer_tick(&s->peer, &s->monitor->rules, now_us), now_us);
}

static void notify_of_duplicate(struct sender *s)
{
	send_ping(s, s->incarnation, &s->address);
}

/*
 * Handle the pong of a process that s does not track. That process either replaces the tracked one,
 * or is recorded as running alongside it. Return whether s now tracks that process.
 */
static bool confirm_other(struct sender *s, const struct heartbeat *pong,
			  const struct address *from, uint64_t now_us)
{
	enum peer_cause cause = cause_of_pong(pong); /* PEER_HEARD unless it reports a failure */
	const struct duplicate *duplicate = monitor_find_duplicate(s, pong->incarnation);
	bool has_survived = is_survivor(s->monitor, span_str(s->name), pong->incarnation);
	bool is_beside = duplicate != NULL || pong->incarnation < s->incarnation;
	struct duplicate process = { .incarnation = pong->incarnation,
				     .token = pong->token,
				     .heard_us = now_us,
				     .last_sent_us = pong->sent_us,
				     .interval_us = pong->interval_us,
				     .key = s->monitor->last_key };

	assert(pong->incarnation != s->incarnation);
	if (from != NULL)
		process.address = *from;
	/* A process that has failed does not displace one that may be running. */
	if ((is_alive(s) || has_survived) && cause != PEER_HEARD)
		return false;
	/*
	 * A known duplicate or an older process is only recorded as running alongside the tracked
	 * one. It takes over if that one has been suspect for too long (given up), unless it has
	 * survived the crash of a duplicate.
	 */
	if (has_survived || (is_beside && is_alive(s) && !monitor_has_given_up(s))) {
		duplicates_add_answer(s->monitor->duplicates, s, &process);
		return false;
	}
	track(s, &process);
	reset_if_forgotten(s);
	/* A sender that is down already keeps the exit status of its first failure. */
	if (cause == PEER_EXIT && s->peer.state != PEER_DOWN)
		s->status = pong->status;
	set_standing(s, SENDER_CONFIRMED);
	if (cause == PEER_HEARD)
		observe(s, peer_start(&s->peer, pong->interval_us, now_us), now_us);
	else
		observe(s, peer_start_failed(&s->peer, cause), now_us);
	check_interval(s);
	return true;
}

bool monitor_confirm(struct sender *s, const struct heartbeat *pong, const struct address *from)
{
	enum peer_cause cause = cause_of_pong(pong); /* PEER_HEARD unless it reports a failure */
	uint64_t now_us = clock_now_us();

	if (pong->incarnation != s->incarnation)
		return confirm_other(s, pong, from, now_us);
	if (from != NULL)
		s->address = *from;
	if (!is_alive(s) && is_survivor(s->monitor, span_str(s->name), s->incarnation))
		return false;
	/* An exit is final. Its datagram can overtake a pong that was sent over the connection. */
	if (cause == PEER_HEARD && s->peer.state == PEER_DOWN && s->peer.cause == PEER_EXIT)
		return false;
	/* A sender that is down already keeps the exit status of its first failure. */
	if (cause == PEER_EXIT && s->peer.state != PEER_DOWN)
		s->status = pong->status;
	s->heard_us = now_us;
	s->token = pong->token; /* an adopted process has none yet */
	set_standing(s, SENDER_CONFIRMED);
	if (cause == PEER_HEARD)
		observe(s, peer_answer(&s->peer, now_us), now_us);
	else
		observe(s, peer_end(&s->peer, cause, pong->status), now_us);
	return true;
}

static void on_port_closed(void *arg)
{
	struct sender *s = arg;

	observe(s, peer_refused(&s->peer), clock_now_us());
}

void monitor_link_end(struct sender *s)
{
	uint64_t now_us = clock_now_us(), wait_us = ANSWER_US + 2 * (uint64_t)s->round_trip_us;

	observe(s, peer_link_end(&s->peer, now_us, wait_us), now_us);
	if (s->peer.state != PEER_SUSPECT || s->address.size == 0 ||
	    s->monitor->config.has_observers)
		return;
	/*
	 * There are no other monitors to ask, so test the suspect sender's UDP port. A closed port
	 * confirms the crash sooner than a timeout does.
	 */
	assert(s->port_probe == NULL);
	s->port_probe = port_probe_new(s->monitor->config.loop, &s->address, on_port_closed, s);
	send_ping(s, s->incarnation, &s->address);
}

/*
 * Handle the final frame (LEAVE, EXIT or HUNG) of a process that s does not track. If a confirmed
 * duplicate has failed, s starts to track it, so that the caller reports the failure.
 */
static void end_other(struct sender *s, const struct heartbeat *h)
{
	const struct duplicate *known = duplicates_find(s->monitor->duplicates, s, h->incarnation);
	bool has_failed =
		h->type == HEARTBEAT_HUNG || (h->type == HEARTBEAT_EXIT && h->status != 0);
	struct duplicate process;

	if (known == NULL || known->has_ended)
		return;
	if (h->sent_us < known->last_sent_us)
		return; /* a later message has overtaken this frame */
	process = *known;
	if (has_failed && process.is_confirmed)
		track_duplicate(s, &process, clock_now_us());
	else if (h->type != HEARTBEAT_HUNG)
		duplicates_add_leave(s->monitor->duplicates, s, h->incarnation);
}

static enum peer_cause cause_of_last_frame(const struct heartbeat *h)
{
	if (h->type == HEARTBEAT_EXIT)
		return PEER_EXIT;
	return h->type == HEARTBEAT_HUNG ? PEER_HUNG : PEER_LEAVE;
}

void monitor_sender_exit(struct sender *s, const struct heartbeat *h)
{
	enum peer_cause cause = cause_of_last_frame(h);

	if (h->incarnation != s->incarnation)
		end_other(s, h); /* may make s track that process */
	if (h->incarnation != s->incarnation)
		return;
	if (!heartbeat_window_add(&s->window, h->number))
		return; /* a repeated frame */
	s->status = h->status;
	observe(s, peer_end(&s->peer, cause, h->status), clock_now_us());
}

void monitor_forget(struct sender *s)
{
	if (has_subject(s))
		subject_retire(subject_of(s));
	if (s->peer.state == PEER_LEFT)
		return;
	(void)peer_declare_down(&s->peer, PEER_SILENT); /* the change is not posted */
	s->blame = LOCATE_UNKNOWN;
	leave_previous_state(s);
	sender_disconnect(s); /* a live process will reconnect */
}

/* --- Time. */

uint64_t monitor_detect_ms(const struct monitor *m)
{
	return m->rules.detect_us / 1000;
}

/* Return whether the sender had been silent for longer than any excuse lasts, as of at_us. */
static bool was_long_silent(const struct sender *s, uint64_t at_us)
{
	uint64_t limit_us = EXCUSE_DETECTS * peer_detect_us(&s->peer, &s->monitor->rules);

	if (s->heard_us == 0)
		return false; /* only other monitors hear it */
	return at_us > s->heard_us + limit_us;
}

/*
 * Detect a stall of the monitor, as after this process or its host was suspended, from a timer that
 * was due at due_us and is very late. The stall does not count as silence of the senders.
 *
 * A flood can make every timer late. Once stalls have recurred for too long, they therefore no
 * longer excuse a sender that had long been silent before the stall began.
 */
static void detect_stall(struct monitor *mon, uint64_t due_us, uint64_t now_us)
{
	/* All timers are late after a stall, but the stall must be counted only once. */
	uint64_t stall_began_us = due_us > mon->stall_ended_us ? due_us : mon->stall_ended_us;
	uint64_t shortest_stall_us = num_max(mon->rules.detect_us / 20, STALL_US_MIN);
	bool is_excused;

	if (now_us < stall_began_us + shortest_stall_us)
		return;
	mon->stall_ended_us = now_us;
	/* This is false once stalls have recurred for too long. */
	is_excused = excuse_add(&mon->stalls, stall_began_us / 1000, now_us / 1000,
				monitor_detect_ms(mon));
	for (size_t i = 0; i < mon->names.count; i++) {
		struct sender *s = mon->senders[i];

		if (is_excused || !was_long_silent(s, stall_began_us))
			peer_discount_stall(&s->peer, now_us, now_us - stall_began_us);
		peer_postpone_recheck(&s->peer, now_us - stall_began_us);
		observe(s, PEER_QUIET, now_us); /* only updates its timer */
	}
}

/*
 * Apply the diagnosis's verdict. If the sender stays suspect, recheck it at growing intervals, but
 * at least once per detection time: the sender may die while a link to it is broken.
 */
static void diagnose(struct sender *s, uint64_t now_us)
{
	const struct monitor *mon = s->monitor;
	struct locate_verdict verdict = mon->diagnosis.decide(mon->diagnosis.arg, s, now_us);
	uint64_t recheck_us =
		num_min((now_us - s->heard_us) / RECHECKS_PER_SILENCE + 1, mon->rules.detect_us);

	assert(s->peer.state == PEER_SUSPECT);
	if (now_us < s->excused_until_us)
		recheck_us = num_min(recheck_us, s->excused_until_us - now_us);
	s->blame = verdict.blame; /* even if the state does not change */
	s->learned_us = now_us;
	/* The last argument is the time of the next diagnosis, or 0 to make the verdict final. */
	apply_step(s, peer_apply_verdict(&s->peer, verdict.cause,
					 verdict.is_down ? 0 : now_us + recheck_us));
}

/* Anyone can cause drops, even with one bad checksum, so they excuse only a limited silence. */
void monitor_report_drops(struct monitor *m)
{
	uint64_t now_us = clock_now_us();

	for (size_t i = 0; i < m->names.count; i++) {
		struct sender *s = m->senders[i];

		if (s->standing == SENDER_RESTORED)
			continue; /* it has not answered since this monitor started */
		if (now_us - s->heard_us > EXCUSE_DETECTS * peer_detect_us(&s->peer, &m->rules))
			continue; /* it has been silent for longer than drops can excuse */
		peer_discount_stall(&s->peer, now_us, m->rules.detect_us / 2);
		observe(s, PEER_QUIET, now_us);
	}
}

void monitor_tick(struct sender *s)
{
	struct monitor *mon = s->monitor;
	uint64_t now_us = clock_now_us(), due_us = deadline_at(&s->due) * 1000;

	timer_heap_set(&mon->timers, &s->due, UINT64_MAX);
	detect_stall(mon, due_us, now_us);
	if (mon->diagnosis.decide != NULL && peer_has_timed_out(&s->peer, &mon->rules, now_us))
		diagnose(s, now_us);
	observe(s, peer_tick(&s->peer, &mon->rules, now_us), now_us);
}

static void on_timer(void *arg)
{
	struct monitor *mon = arg;

	while (timer_heap_first_at(&mon->timers) <= loop_now_ms(mon->config.loop))
		monitor_tick((struct sender *)(void *)timer_heap_first(&mon->timers));
	loop_timer_set(mon->timer, timer_heap_first_at(&mon->timers));
}

/* --- Frames. */

static struct span name_of(const void *senders, size_t index)
{
	return span_str(((struct sender *const *)senders)[index]->name);
}

/* Add a sender with a new name to the table. Return NULL if the table is full. */
static struct sender *add_sender(struct monitor *mon, struct span name)
{
	size_t count = mon->names.count;
	struct sender *s;

	assert(count <= LIMIT_HEARTBEAT_SENDERS);
	assert(monitor_find(mon, name) == NULL);
	if (count == LIMIT_HEARTBEAT_SENDERS) {
		if (!mon->is_full) /* log this only once */
			log_error("cannot track another sender: the limit is %d", (int)count);
		mon->is_full = true;
		return NULL;
	}
	(void)key_table_add(&mon->names, name_of, mon->senders, name); /* the name is new */
	s = mem_zalloc(1, offsetof(struct sender, name) + name.len + 1);
	mon->senders = mem_room(mon->senders, count, &mon->cap, sizeof(mon->senders[0]));
	memcpy(s->name, name.data, name.len);
	s->monitor = mon;
	s->peer.changes = mon->first_changes; /* old pongs of this name stay invalid */
	s->fd = s->link.fd = -1;
	mon->senders[count] = s;
	return s;
}

static void free_sender(struct sender *s)
{
	timer_heap_set(&s->monitor->timers, &s->due, UINT64_MAX);
	sender_disconnect(s);
	port_probe_free(s->port_probe);
	mem_free(s->suspicion);
	mem_free(s);
}

void monitor_pin(struct sender *s)
{
	s->is_pinned = true;
}

static bool is_forgotten(const struct sender *s)
{
	if (is_alive(s) || s->is_pinned || sender_is_connected(s) ||
	    duplicates_refer_to(s->monitor->duplicates, s))
		return false;
	return !has_subject(s);
}

void monitor_remove_forgotten(struct monitor *m)
{
	size_t kept = 0;

	for (size_t i = 0; i < m->names.count; i++) {
		struct sender *s = m->senders[i];

		if (!is_forgotten(s)) {
			s->is_pinned = false; /* a pin lasts for one call */
			m->senders[kept++] = s;
			continue;
		}
		/*
		 * Nonces are derived from the count of changes. A new sender of this name must
		 * start with a higher count, so that old pongs cannot be replayed.
		 */
		if (s->peer.state != PEER_UNKNOWN && s->peer.changes >= m->first_changes)
			m->first_changes = s->peer.changes + 1;
		free_sender(s);
	}
	if (kept == m->names.count)
		return;
	key_table_rebuild(&m->names, name_of, m->senders, kept);
	m->is_full = false;
}

struct sender *monitor_find(const struct monitor *m, struct span name)
{
	size_t index = key_table_find(&m->names, name_of, m->senders, name);

	return index == KEY_TABLE_NONE ? NULL : m->senders[index];
}

/* Resume watching a sender that was read from the journal, in the state of its last event. */
static void restore_sender(void *arg, struct subject *subject)
{
	struct monitor *mon = arg;
	struct event last = subject_last_event(subject);
	struct span name = span_str(last.name);
	struct sender *s;

	if (last.type != SUBJECT_SENDER || monitor_find(mon, name) != NULL)
		return;
	s = add_sender(mon, name);
	if (s == NULL)
		return;
	s->key = keyring_newest(mon->config.keys, KEYRING_SENDER, name);
	s->incarnation = last.incarnation;
	s->token = last.token;
	if (last.address != NULL)
		(void)address_parse(span_str(last.address), &s->address); /* or it stays unknown */
	set_standing(s, SENDER_RESTORED);
	s->heard_us = clock_now_us();
	/*
	 * A suspect sender may have had its extra time after a network outage already. Record that
	 * time as granted, so that the diagnosis does not grant it again until the sender is heard.
	 */
	if (last.state == PEER_SUSPECT)
		s->excused_until_us = s->heard_us + mon->rules.detect_us + 1;
	peer_restore(&s->peer, last.state, (uint32_t)last.interval_us, s->heard_us);
	observe(s, PEER_QUIET, s->heard_us); /* sets its timer, without an event */
	if (last.cause.kind == CAUSE_DUPLICATE || last.warnings == DUPLICATES_WARNING)
		duplicates_restore(mon->duplicates, s);
}

void monitor_restore(struct monitor *mon)
{
	subject_table_each(mon->config.subjects, restore_sender, mon);
}

bool monitor_is_stale(const struct sender *s)
{
	return s->standing == SENDER_RESTORED &&
	       (is_alive(s) ||
		clock_now_us() - s->heard_us < peer_detect_us(&s->peer, &s->monitor->rules));
}

void monitor_set_diagnosis(struct monitor *mon, const struct monitor_diagnosis *diagnosis)
{
	mon->diagnosis = *diagnosis;
}

void monitor_set_holds(struct monitor *m, const struct monitor_holds *holds)
{
	m->holds = *holds;
}

void monitor_mark_missing(struct monitor *mon, struct span name)
{
	struct sender *s = monitor_find(mon, name);

	if (s == NULL)
		s = add_sender(mon, name);
	if (s != NULL && s->peer.state == PEER_UNKNOWN)
		observe(s, peer_miss(&s->peer), clock_now_us());
}

void monitor_mark_absent(struct monitor *mon, struct span name)
{
	struct sender *s = monitor_find(mon, name);

	if (s != NULL && s->peer.state == PEER_LEFT)
		observe(s, peer_declare_down(&s->peer, PEER_LEAVE), clock_now_us());
}

void monitor_adopt(struct monitor *mon, struct span name, enum peer_state state,
		   const struct sender_evidence *evidence)
{
	enum peer_cause cause = state == PEER_SUSPECT ? PEER_SILENT : evidence->cause;
	struct sender *s = monitor_find(mon, name);

	if (state != PEER_DOWN && is_survivor(mon, name, evidence->incarnation))
		return;
	if (s == NULL)
		s = add_sender(mon, name);
	if (s == NULL)
		return;
	sender_disconnect(s);
	s->key = keyring_newest(mon->config.keys, KEYRING_SENDER, name);
	s->incarnation = evidence->incarnation;
	s->token = s->heard_us = 0; /* this monitor has not heard the process itself */
	s->address.size = 0;
	/* Treat every heartbeat up to the reported one as already seen. */
	s->window = (struct heartbeat_window){ .highest = evidence->sequence, .seen = UINT64_MAX };
	set_standing(s, SENDER_ADOPTED);
	s->status = evidence->status;
	reset_if_forgotten(s);
	observe(s, peer_adopt(&s->peer, state, cause, evidence->interval_us, clock_now_us()),
		clock_now_us());
}

void monitor_adopt_crash(struct monitor *m, struct span name, const struct sender_evidence *crash)
{
	struct sender *s = monitor_find(m, name);

	if (s != NULL) /* or its record would make the same crash count again */
		duplicates_exchange(m->duplicates, s, crash->incarnation);
	monitor_adopt(m, name, PEER_DOWN, crash);
}

void monitor_vouch(struct sender *s)
{
	if (s->heard_us == 0 && is_alive(s))
		observe(s, peer_answer(&s->peer, clock_now_us()), clock_now_us());
}

bool monitor_host_answers(const struct sender *s)
{
	return s->peer.state == PEER_SUSPECT && link_is_ping_acked(s);
}

enum locate_view monitor_view(const struct sender *s)
{
	if (s->peer.state == PEER_LEFT)
		return LOCATE_LEFT;
	if (s->peer.state == PEER_DOWN && s->blame == LOCATE_PROCESS && s->peer.cause != PEER_HUNG)
		return LOCATE_GONE;
	if (s->peer.is_link_closed)
		return LOCATE_CLOSED;
	return s->peer.cause == PEER_HUNG || monitor_host_answers(s) ? LOCATE_HUNG : LOCATE_SILENT;
}

struct sender *monitor_read(struct monitor *mon, struct span frame, struct heartbeat *out)
{
	struct keyring *keys = mon->config.keys;
	struct keyring_key key;
	struct sender *s;
	bool is_confirmed;

	/* Before each group of checks, store the reason that monitor_reject would report. */
	mon->rejection = MONITOR_MALFORMED;
	if (heartbeat_read(out, frame) < 0 || out->incarnation == 0)
		return NULL;
	mon->rejection = MONITOR_UNAUTHENTICATED;
	if (out->type >= HEARTBEAT_QUESTION)
		return NULL; /* these types are messages between monitors */
	s = monitor_find(mon, out->name);
	/* A process that has answered a ping must keep its key. Others may use any valid key. */
	is_confirmed = s != NULL && sender_is_confirmed(s) && out->incarnation == s->incarnation;
	if (is_confirmed && out->key_number != s->key.number)
		return NULL;
	if (is_confirmed)
		key = s->key;
	else if (!keyring_find(keys, KEYRING_SENDER, out->name, out->key_number, &key))
		return NULL;
	if (!heartbeat_verify(keyring_use(keys, &key), frame))
		return NULL;
	mon->last_key = key;
	if (s == NULL)
		s = add_sender(mon, out->name);
	if (s == NULL) {
		mon->rejection = MONITOR_FULL;
		return NULL;
	}
	if (!sender_is_confirmed(s))
		s->key = key;
	mon->stats.accepted++;
	return s;
}

static const char *rejection_text(const struct monitor *mon, const struct heartbeat *h)
{
	if (mon->rejection == MONITOR_MALFORMED)
		return "malformed heartbeat";
	if (mon->rejection == MONITOR_FULL)
		return "too many senders";
	if (h->type >= HEARTBEAT_QUESTION && !mon->config.has_observers)
		return "message from a monitor, but --observers is not set";
	return "heartbeat key is not derived from this monitor's key";
}

void monitor_reject(struct monitor *mon, struct span frame, const struct address *from)
{
	struct audit_event refusal = { .address = from };
	struct heartbeat h = { .type = HEARTBEAT_BEAT };
	struct err version_error;

	mon->stats.rejected[mon->rejection]++;
	if (mon->config.audit == NULL)
		return;
	/* The logged name is not authenticated, but helps to diagnose a missing sender. */
	if (heartbeat_read(&h, frame) == 0)
		refusal.identity = h.name;
	/* A protocol version that does not match takes precedence over the other reasons. */
	refusal.detail =
		heartbeat_check_version(frame, &version_error) < 0 ? version_error.text : NULL;
	refusal.what =
		refusal.detail != NULL ? "incompatible sender or monitor" : rejection_text(mon, &h);
	if (mon->rejection == MONITOR_UNAUTHENTICATED)
		audit_auth_failure(mon->config.audit, &refusal);
	else
		audit_refusal(mon->config.audit, &refusal);
}

void monitor_beat(struct sender *s, const struct heartbeat *h, const struct address *from,
		  uint64_t at_us)
{
	struct detector_beat beat = { .number = h->number,
				      .sent_us = h->sent_us,
				      .interval_us = h->interval_us };

	/* A process must answer a ping before its heartbeats count, as they could be replays. */
	if (h->incarnation != s->incarnation || s->peer.state == PEER_UNKNOWN ||
	    !sender_is_confirmed(s)) {
		send_ping(s, h->incarnation, from);
		return;
	}
	if (h->number == 0 || !heartbeat_window_add(&s->window, h->number))
		return; /* its sequence number is invalid, repeated or too old */
	s->address = *from;
	/* The datagram may predate the detector's last input, but time must not go backwards. */
	s->heard_us = at_us > s->learned_us ? at_us : s->learned_us;
	observe(s, peer_beat(&s->peer, &beat, s->heard_us), s->heard_us);
	/* After a partition, a sender may not know that its connection is gone. A ping tells it. */
	if (!sender_is_connected(s) && h->number % BEATS_PER_LINK_REMINDER == 0)
		send_ping(s, s->incarnation, &s->address);
}

bool monitor_answer(struct sender *s, const struct heartbeat *pong, const struct address *from)
{
	if (!monitor_is_answer(s, pong, monitor_ping_context(s, pong->incarnation))) {
		/*
		 * A paused process has resumed, and answers its old pings. Ask it again, because no
		 * heartbeat would trigger a ping if a firewall blocks UDP.
		 */
		if (from == NULL && s->peer.state == PEER_DOWN && s->peer.cause == PEER_HUNG)
			send_ping(s, s->incarnation, &s->address);
		return false;
	}
	if (pong->incarnation == s->incarnation)
		s->answers++; /* or replays of this pong would keep a dead sender up */
	if (from == NULL)
		check_udp_arrives(s);
	(void)monitor_confirm(s, pong, from); /* a rejected pong needs no action */
	return true;
}

const char *monitor_name(const struct monitor *m)
{
	return m->config.name;
}

size_t monitor_count(const struct monitor *m)
{
	return m->names.count;
}

void monitor_each(const struct monitor *m, monitor_fn *each, void *arg)
{
	for (size_t i = 0; i < m->names.count; i++)
		each(arg, m->senders[i]);
}

/* --- Lifecycle. */

struct monitor *monitor_new(const struct monitor_config *config)
{
	struct monitor *m = mem_zalloc(1, sizeof(*m));
	uint8_t secret[HMAC_BYTES];

	random_fill(secret, sizeof(secret));
	memcpy(&m->names.seed, secret, sizeof(m->names.seed));
	m->config = *config;
	m->rules = (struct peer_rules){ .detect_us = config->detect_ms * 1000 };
	m->timer = loop_timer_new(config->loop, on_timer, m);
	m->duplicates =
		duplicates_new(&(struct duplicates_config){ .loop = config->loop,
							    .subjects = config->subjects,
							    .rules = &m->rules,
							    .examine = examine_duplicate,
							    .notify = notify_of_duplicate });
	m->nonces = hmac_new(span_of(secret, sizeof(secret)));
	return m;
}

static void check_key(struct sender *s)
{
	struct keyring *keys = s->monitor->config.keys;

	if (keyring_has(keys, KEYRING_SENDER, span_str(s->name), &s->key))
		return;
	s->key = keyring_newest(keys, KEYRING_SENDER, span_str(s->name));
	sender_disconnect(s);
	set_standing(s, SENDER_REVOKED);
}

/* Silence that was acceptable until now must not make a sender down without a ping. */
static void shorten_detection(struct sender *s, uint64_t by_us)
{
	uint64_t now_us = clock_now_us();

	if (s->peer.is_link_closed) /* that wait does not depend on the detection time */
		return;
	peer_discount_stall(&s->peer, now_us, by_us);
	observe(s, PEER_QUIET, now_us);
}

void monitor_reload(struct monitor *m, uint64_t detect_ms)
{
	uint64_t old_detect_us = m->rules.detect_us;

	m->config.detect_ms = detect_ms;
	m->rules.detect_us = detect_ms * 1000;
	for (size_t i = 0; i < m->names.count; i++) {
		struct sender *s = m->senders[i];

		check_key(s);
		if (m->rules.detect_us < old_detect_us)
			shorten_detection(s, old_detect_us - m->rules.detect_us);
	}
}

const struct monitor_stats *monitor_stats(const struct monitor *m)
{
	return &m->stats;
}

void monitor_free(struct monitor *m)
{
	if (m == NULL)
		return;
	duplicates_free(m->duplicates);
	for (size_t i = 0; i < m->names.count; i++)
		free_sender(m->senders[i]);
	mem_free(m->senders);
	key_table_release(&m->names);
	loop_timer_free(m->timer);
	timer_heap_release(&m->timers);
	hmac_free(m->nonces);
	mem_free(m);
}
