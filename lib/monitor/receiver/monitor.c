/*
 * The nonce of a ping is computed, not kept: an HMAC over who is asked and the state he is in. So
 * an old answer is worth nothing once the state has changed, and whoever repeats old datagrams can
 * neither use up memory nor spoil the question to somebody else.
 */
#include "monitor/receiver/monitor.h"

#include <errno.h>
#include <sys/random.h>

#include "base/arena.h"
#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "codec/wire.h"
#include "collections/key_table.h"
#include "monitor/receiver/link.h"
#include "monitor/receiver/pace.h"
#include "monitor/receiver/port_probe.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	ANSWER_US = 30000, /* for a process that lives, beyond the way there and back */
	STALL_US_MIN = 50000,
	WAITS = 12,
	LINK_BEATS = 32
};

struct monitor {
	struct monitor_config config;
	struct peer_rules rules;
	struct rate_goal rate_goal;
	struct keyring_key last_key; /* of the frame that was read last */
	struct hmac *nonces;
	struct arena memory; /* of members, who stay as long as this */
	struct key_table names; /* of members */
	struct member **members;
	size_t cap;
	struct timer_heap dues;
	struct loop_timer *timer; /* for the first of them */
	uint64_t awake_us; /* when the last stall was over */
	bool is_full; /* as was told */
};

/* In front of the member; NULL: it sends as often as it likes. */
static struct rate *rate_of(struct member *m)
{
	return m->monitor->config.mistake_every_ms == 0 ? NULL : (struct rate *)(void *)m - 1;
}

/* --- Questions. */

static uint64_t nonce_of(struct member *m, uint64_t incarnation, uint64_t context)
{
	uint8_t bytes[16], sum[HMAC_BYTES];
	struct wire_writer w = wire_writer(bytes, sizeof(bytes));
	struct wire r = wire_reader(span_of(sum, sizeof(sum)));

	wire_put_u64(&w, incarnation);
	wire_put_u64(&w, context);
	hmac_add(m->monitor->nonces, span_of(bytes, w.used));
	hmac_add(m->monitor->nonces, span_str(m->name));
	hmac_end(m->monitor->nonces, sum);
	return wire_u64(&r);
}

size_t monitor_seal(struct member *m, const struct heartbeat *h,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	return heartbeat_seal(h, keyring_use(m->monitor->config.keys, &m->monitor->last_key),
			      frame);
}

size_t monitor_ping(struct member *m, uint64_t incarnation, uint64_t context,
		    uint8_t frame[static HEARTBEAT_BYTES_MAX])
{
	struct monitor *mon = m->monitor;
	bool is_known = incarnation == m->incarnation, is_suspect = m->peer.state == PEER_SUSPECT;
	const struct keyring_key *key = is_known ? &m->key : &mon->last_key;
	const struct rate *rate = rate_of(m);
	struct heartbeat ping = { .type = HEARTBEAT_PING,
				  .flags = (is_suspect ? HEARTBEAT_TELL_ALL : 0) |
					   (is_known && !link_is_open(m) ? HEARTBEAT_NO_LINK : 0),
				  .incarnation = incarnation,
				  .number = nonce_of(m, incarnation, context),
				  .interval_us = rate == NULL ? 0 : rate->wanted_us,
				  .name = span_str(m->name) };

	return heartbeat_seal(&ping, keyring_use(mon->config.keys, key), frame);
}

bool monitor_is_answer(struct member *m, const struct heartbeat *pong, uint64_t context)
{
	return pong->number == nonce_of(m, pong->incarnation, context);
}

static void ask(struct member *m, uint64_t incarnation, const struct address *to)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = monitor_ping(m, incarnation, m->peer.changes, frame);

	/* Only datagrams from the listening socket pass a NAT or a stateful firewall. */
	if (to->size > 0)
		(void)udp_send(m->fd, to, span_of(frame, size)); /* or the next one */
	if (m->port != NULL)
		port_ask(m->port, span_of(frame, size));
	link_ask(m, span_of(frame, size));
	if (m->peer.state == PEER_SUSPECT && m->monitor->config.on_doubt != NULL && m->port == NULL)
		m->monitor->config.on_doubt(m->monitor->config.arg, m);
}

/* --- Changes of state. */

/* Later by a hundredth at most: so many timers, which mostly find nothing to do, fire at once. */
static uint64_t round_up(uint64_t at_ms, uint64_t now_ms)
{
	uint64_t step_ms = 1;

	while (at_ms > now_ms + 200 * step_ms)
		step_ms *= 2;
	return (at_ms + step_ms - 1) / step_ms * step_ms;
}

static void arm(struct member *m)
{
	struct monitor *mon = m->monitor;
	uint64_t now_ms = loop_now_ms(mon->config.loop);
	uint64_t due_us = peer_due_us(&m->peer, &mon->rules);
	uint64_t at_ms = due_us == UINT64_MAX ? UINT64_MAX : due_us / 1000 + 1;

	/* One that is set too early finds nothing and is set again: cheaper than at each beat. */
	if (at_ms >= deadline_at(&m->due))
		return;
	at_ms = at_ms > now_ms ? round_up(at_ms, now_ms) : now_ms + 1;
	timer_heap_set(&mon->dues, &m->due, at_ms);
	loop_timer_set(mon->timer, timer_heap_first_at(&mon->dues));
}

static void apply_step(struct member *m, enum peer_step step)
{
	if (step == PEER_CHANGED) {
		port_free(m->port); /* it was for the state before */
		m->port = NULL;
		if (m->peer.state != PEER_SUSPECT) {
			mem_free(m->doubt);
			m->doubt = NULL;
		}
		if (m->peer.state == PEER_DOWN && m->peer.cause == PEER_SILENT)
			link_drop(m); /* where the process lives it comes again */
		m->monitor->config.on_change(m->monitor->config.arg, m);
	}
	if (step == PEER_PING || (step == PEER_CHANGED && m->peer.state == PEER_SUSPECT))
		ask(m, m->incarnation, &m->address);
	arm(m);
}

/* Apply one input to the state machine of a sender, and act on the result. */
static void learn(struct member *m, const struct input *in)
{
	const struct monitor *mon = m->monitor;
	enum peer_step step = input_apply(&m->peer, &mon->rules, in);

	if (step == PEER_CHANGED)
		m->blame = input_blame(in, &m->peer);
	m->learned_us = in->at_us;
	apply_step(m, step);
}

/* Return what a pong says about the process: that it is alive, is hung, or failed to start. */
static struct input input_of_pong(const struct heartbeat *pong, bool is_new, uint64_t now_us)
{
	struct input in = { .kind = INPUT_ANSWER, .at_us = now_us };

	if ((pong->flags & HEARTBEAT_START_FAILED) != 0) {
		in.kind = INPUT_EXIT;
		in.a = pong->status;
		in.b = is_new;
	} else if ((pong->flags & HEARTBEAT_IS_HUNG) != 0) {
		in.kind = INPUT_HUNG;
		in.b = is_new;
	} else if (is_new) {
		in.kind = INPUT_START;
		in.a = pong->interval_us;
	}
	return in;
}

bool monitor_prove(struct member *m, const struct heartbeat *pong)
{
	bool is_alive = m->peer.state == PEER_UP || m->peer.state == PEER_SUSPECT;
	struct rate *rate = rate_of(m);
	bool is_new = pong->incarnation != m->incarnation;
	struct input in = input_of_pong(pong, is_new, clock_now_us());

	/* A process that failed to start does not displace one that may be running. */
	if (is_new && is_alive && in.kind == INPUT_EXIT)
		return false;
	if (in.kind == INPUT_EXIT && m->peer.state != PEER_DOWN)
		m->status = pong->status;
	m->heard_us = in.at_us;
	m->is_unproven = false;
	if (!is_new) {
		learn(m, &in);
		return true;
	}
	if (is_alive && pong->incarnation < m->incarnation) {
		if (!m->is_reported)
			log_warning("%s: two senders have this name; the younger one counts",
				    m->name);
		m->is_reported = true;
		return false;
	}
	m->incarnation = pong->incarnation;
	m->token = pong->token;
	m->key = m->monitor->last_key;
	m->window = (struct heartbeat_window){ .highest = 0 };
	if (rate != NULL)
		*rate = (struct rate){ .wanted_us = 0 };
	link_drop(m); /* of the process before */
	learn(m, &in);
	if (rate == NULL)
		pace_check_interval(m, m->monitor->rules.detect_us);
	return true;
}

static void on_port_closed(void *arg)
{
	learn(arg, &(struct input){ .kind = INPUT_REFUSED, .at_us = clock_now_us() });
}

/* A monitor without observers takes a closed UDP port as confirmation, which is faster. */
void monitor_link_end(struct member *m)
{
	learn(m, &(struct input){ .kind = INPUT_LINK_END,
				  .at_us = clock_now_us(),
				  .a = ANSWER_US + 2 * (uint64_t)m->round_trip_us });
	if (m->peer.state != PEER_SUSPECT || m->address.size == 0 ||
	    m->monitor->config.has_observers)
		return;
	m->port = port_new(m->monitor->config.loop, &m->address, on_port_closed, m);
	ask(m, m->incarnation, &m->address);
}

void monitor_end(struct member *m, const struct heartbeat *h)
{
	if (h->incarnation != m->incarnation || !heartbeat_window_add(&m->window, h->number))
		return;
	m->status = h->status;
	learn(m, &(struct input){ .kind = h->type == HEARTBEAT_EXIT   ? INPUT_EXIT
					  : h->type == HEARTBEAT_HUNG ? INPUT_HUNG
								      : INPUT_LEAVE,
				  .at_us = clock_now_us(),
				  .a = h->status });
}

/* --- Time. */

/* A silence in this time says nothing of anybody. */
static void forgive(struct monitor *mon, uint64_t now_us, uint64_t stall_us)
{
	struct input stall = { .kind = INPUT_STALL, .at_us = now_us, .a = stall_us };

	for (size_t i = 0; i < mon->names.count; i++)
		learn(mon->members[i], &stall);
}

/* This process stood still, or its host slept. */
static void look_for_stall(struct monitor *mon, uint64_t due_us, uint64_t now_us)
{
	uint64_t since_us = due_us > mon->awake_us ? due_us : mon->awake_us;
	uint64_t least_us = mon->rules.detect_us / 20;

	least_us = least_us > STALL_US_MIN ? least_us : STALL_US_MIN;
	if (now_us < since_us + least_us)
		return;
	mon->awake_us = now_us;
	forgive(mon, now_us, now_us - since_us);
}

/* Where it is not down yet it is looked at again, ever more rarely. */
static void judge(struct member *m, uint64_t now_us)
{
	const struct monitor *mon = m->monitor;
	struct locate_verdict v = mon->config.judge(mon->config.arg, m, now_us);
	uint64_t wait_us = (now_us - m->heard_us) / WAITS + 1;

	m->blame = v.blame; /* also where the state stays as it is */
	learn(m, &(struct input){ .kind = INPUT_VERDICT,
				  .at_us = now_us,
				  .a = v.cause,
				  .b = v.is_down ? 0 : now_us + wait_us,
				  .c = v.blame });
}

void monitor_lose(struct monitor *m)
{
	forgive(m, clock_now_us(), m->rules.detect_us / 2);
}

static void look_at(struct member *m)
{
	struct monitor *mon = m->monitor;
	uint64_t now_us = clock_now_us(), due_us = deadline_at(&m->due) * 1000;

	timer_heap_set(&mon->dues, &m->due, UINT64_MAX);
	look_for_stall(mon, due_us, now_us);
	if (mon->config.judge != NULL && peer_is_over(&m->peer, &mon->rules, now_us))
		judge(m, now_us);
	learn(m, &(struct input){ .kind = INPUT_LOOK, .at_us = now_us });
}

static void on_time(void *arg)
{
	struct monitor *mon = arg;

	while (timer_heap_first_at(&mon->dues) <= loop_now_ms(mon->config.loop))
		look_at((struct member *)(void *)timer_heap_first(&mon->dues));
	loop_timer_set(mon->timer, timer_heap_first_at(&mon->dues));
}

/* --- Frames. */

static struct span name_of(const void *members, size_t place)
{
	return span_str(((struct member *const *)members)[place]->name);
}

static struct member *add_member(struct monitor *mon, struct span name)
{
	size_t rate_size = mon->config.mistake_every_ms == 0 ? 0 : sizeof(struct rate);
	size_t count = mon->names.count;
	struct member *m;
	char *bytes;

	if (count == LIMIT_HEARTBEAT_SENDERS) {
		if (!mon->is_full)
			log_error("%d senders are watched, and no more", (int)count);
		mon->is_full = true;
		return NULL;
	}
	(void)key_table_add(&mon->names, name_of, mon->members, name); /* it was not there */
	bytes = arena_zalloc(&mon->memory, 1,
			     rate_size + offsetof(struct member, name) + name.len + 1);
	mon->members = mem_room(mon->members, count, &mon->cap, sizeof(mon->members[0]));
	m = (void *)(bytes + rate_size);
	memcpy(m->name, name.data, name.len);
	m->monitor = mon;
	m->is_unproven = true;
	m->fd = m->link.fd = -1;
	mon->members[count] = m;
	return m;
}

struct member *monitor_find(const struct monitor *m, struct span name)
{
	size_t place = key_table_find(&m->names, name_of, m->members, name);

	return place == KEY_TABLE_NONE ? NULL : m->members[place];
}

void monitor_restore(struct monitor *mon, const struct monitor_past *past)
{
	struct member *m =
		monitor_find(mon, past->name) == NULL ? add_member(mon, past->name) : NULL;

	if (m == NULL)
		return;
	m->key = keyring_newest(mon->config.keys, KEYRING_SENDER, past->name);
	m->incarnation = past->incarnation;
	m->token = past->token;
	m->is_unproven = true;
	m->heard_us = clock_now_us();
	learn(m, &(struct input){ .kind = INPUT_KNOWN,
				  .at_us = clock_now_us(),
				  .a = past->state,
				  .b = past->interval_us });
}

void monitor_miss(struct monitor *mon, struct span name)
{
	struct member *m = monitor_find(mon, name);

	if (m == NULL)
		m = add_member(mon, name);
	if (m != NULL && m->peer.state == PEER_UNKNOWN)
		learn(m, &(struct input){ .kind = INPUT_MISSED, .at_us = clock_now_us() });
}

bool monitor_host_answers(const struct member *m)
{
	return m->peer.state == PEER_SUSPECT && link_is_taken(m);
}

/* A process keeps its key. Until one has proven itself the last key counts. */
struct member *monitor_read(struct monitor *mon, struct span frame, struct heartbeat *out)
{
	struct keyring *keys = mon->config.keys;
	struct keyring_key key;
	struct member *m;
	bool is_proven;

	if (heartbeat_read(out, frame) < 0 || out->type >= HEARTBEAT_QUESTION ||
	    out->incarnation == 0)
		return NULL;
	m = monitor_find(mon, out->name);
	is_proven = m != NULL && !m->is_unproven && out->incarnation == m->incarnation;
	if (is_proven && out->key_number != m->key.number)
		return NULL;
	if (is_proven)
		key = m->key;
	else if (!keyring_find(keys, KEYRING_SENDER, out->name, out->key_number, &key))
		return NULL;
	if (!heartbeat_is_sealed(keyring_use(keys, &key), frame))
		return NULL;
	mon->last_key = key;
	if (m == NULL)
		m = add_member(mon, out->name);
	if (m != NULL && m->is_unproven)
		m->key = key;
	return m;
}

void monitor_beat(struct member *m, const struct heartbeat *h, const struct address *from,
		  uint64_t at_us)
{
	struct input beat = { .kind = INPUT_BEAT,
			      .at_us = at_us > m->learned_us ? at_us : m->learned_us,
			      .a = h->number,
			      .b = h->sent_us,
			      .c = h->interval_us };
	struct rate *rate = rate_of(m);

	if (h->incarnation != m->incarnation || m->peer.state == PEER_UNKNOWN || m->is_unproven) {
		ask(m, h->incarnation, from);
		return;
	}
	if (h->number == 0 || !heartbeat_window_add(&m->window, h->number))
		return;
	m->address = *from;
	m->heard_us = beat.at_us;
	learn(m, &beat);
	/* After a long cut a sender may not know that its connection is gone: the ping says so. */
	if ((rate != NULL && pace_check_beat(m, rate, &m->monitor->rate_goal, &beat)) ||
	    (!link_is_open(m) && h->number % LINK_BEATS == 0))
		ask(m, m->incarnation, &m->address);
}

bool monitor_answer(struct member *m, const struct heartbeat *pong, const struct address *from)
{
	if (!monitor_is_answer(m, pong, m->peer.changes))
		return false;
	if (from != NULL)
		m->address = *from;
	else
		pace_check_datagrams(m, m->monitor->rules.detect_us);
	(void)monitor_prove(m, pong); /* false changes nothing */
	return true;
}

const char *monitor_name(const struct monitor *m)
{
	return m->config.name;
}

const struct place *monitor_place(const struct monitor *m, const char *name)
{
	return m == NULL ? NULL : places_find(m->config.places, span_str(name));
}

size_t monitor_count(const struct monitor *m)
{
	return m->names.count;
}

void monitor_each(const struct monitor *m, monitor_fn *each, void *arg)
{
	for (size_t i = 0; i < m->names.count; i++)
		each(arg, m->members[i]);
}

/* --- Its life. */

int monitor_new(struct monitor **out, const struct monitor_config *config, struct err *err)
{
	struct monitor *m = mem_zalloc(1, sizeof(*m));
	uint8_t secret[HMAC_BYTES] = { 0 };
	int r = getrandom(secret, sizeof(secret), 0) == sizeof(secret) ? 0 : -EIO;

	memcpy(&m->names.seed, secret, sizeof(m->names.seed));
	m->config = *config;
	m->rules = (struct peer_rules){ .detect_us = config->detect_ms * 1000 };
	m->rate_goal = (struct rate_goal){ .detect_us = m->rules.detect_us,
					   .mistake_every_us = config->mistake_every_ms * 1000 };
	m->timer = loop_timer_new(config->loop, on_time, m);
	if (r < 0) {
		monitor_free(m);
		return err_set(err, r, "no random numbers");
	}
	m->nonces = hmac_new(span_of(secret, sizeof(secret)));
	*out = m;
	return 0;
}

void monitor_free(struct monitor *m)
{
	if (m == NULL)
		return;
	for (size_t i = 0; i < m->names.count; i++) {
		link_drop(m->members[i]);
		port_free(m->members[i]->port);
		mem_free(m->members[i]->doubt);
	}
	mem_free(m->members);
	arena_release(&m->memory);
	key_table_release(&m->names);
	loop_timer_free(m->timer);
	timer_heap_release(&m->dues);
	hmac_free(m->nonces);
	mem_free(m);
}
