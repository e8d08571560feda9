/*
 * Asks the other monitors whether they still hear a suspect sender, and answers their questions, in
 * signed UDP datagrams.
 *
 * An answer repeats the number of its question, so stale answers can be ignored. Each question is
 * answered only once, and the answer is no longer than the question, so an attacker cannot amplify
 * traffic by replaying questions. Apart from periodic greetings, a monitor asks only about senders
 * that are suspect, or that only other monitors hear.
 *
 * The messages that replicate the shared state (cluster/shared_state.h) use the same sockets and
 * keys, but their protocol has its own protection against replays.
 */
#include "bin/hbmon/heartbeat/observers.h"

#include <errno.h>

#include "base/assert.h"
#include "base/mem.h"
#include "net/lookup.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/hbmon/heartbeat/duplicates.h"

#include "base/banned.h"

enum {
	GREET_MS = 30000, /* maximum time between greetings */
	GREET_DETECTS = 10, /* normal time between greetings, in detection times */
	ASKER_PAUSE_US = 2 * GREET_MS * 1000, /* an asker that is silent this long has stopped */
	RECENT_QUESTIONS = 256, /* number of recent questions whose answers are accepted */
	ASKERS_MAX = 4 * LOCATE_OBSERVERS_MAX
};

static_assert((int)LOCATE_OBSERVERS_MAX == (int)SHARED_LINKS_MAX, "each observer has a link");
static_assert((int)SHARED_MESSAGE_BYTES <= (int)HEARTBEAT_OUTPUT_BYTES, "a message fits a frame");

/* The other observers' views of a suspect sender. */
struct suspicion {
	struct {
		enum locate_view view;
		uint64_t at_us; /* time of the answer, or 0 */
	} views[LOCATE_OBSERVERS_MAX];
	bool is_outbound_path_open;
};

struct observer {
	struct observers *owner;
	struct span text; /* HOST:PORT */
	char name[HEARTBEAT_NAME_BYTES + 1]; /* its own name; empty until it has answered */
	uint64_t answered_us; /* when it last answered under that name */
	struct address address; /* size is 0 until resolved */
	int fd; /* -1 until the address is known */
	struct loop_poll *poll;
	bool is_reported; /* a failure to reach it has been logged */
	bool has_answered; /* since the last greeting */
	bool is_resolving;
	bool is_silent; /* it did not answer between the last two greetings; try its next address */
	bool has_responded; /* to anything, ever */
	uint64_t new_key_until_us; /* it is taken to have the current key until this time */
};

/* An observer that has sent questions, and its replay window. */
struct asker {
	char name[HEARTBEAT_NAME_BYTES + 1];
	uint64_t incarnation;
	uint64_t heard_us;
	struct heartbeat_window window;
};

struct observers {
	struct observers_config config;
	struct keyring_key key, old_key;
	bool has_old_key;
	struct { /* the origin of the shared state's message that is being processed */
		const struct address *address; /* NULL if there is nowhere to reply to */
		const struct keyring_key *key;
		int fd;
	} origin;
	struct observer all[LOCATE_OBSERVERS_MAX];
	uint32_t count;
	uint64_t incarnation, number; /* this process; its last question */
	uint64_t started_us;
	uint64_t asked_us[RECENT_QUESTIONS]; /* send times, indexed by number, as a ring */
	struct buf question;
	struct asker askers[ASKERS_MAX];
	size_t asker_count; /* total ever added; askers is a ring buffer */
	struct loop_timer *timer; /* runs greet */
	struct loop_timer *move_timer; /* runs follow_moves */
	bool is_stopped;
	struct udp_batch batch;
};

/* --- Frames. */

static void send_signed(struct observers *o, int fd, const struct address *to,
			const struct keyring_key *key, const struct heartbeat *h)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	size_t size = heartbeat_sign(h, keyring_use(o->config.keys, key), frame);

	(void)udp_send(fd, to, span_of(frame, size)); /* lost messages are repeated */
}

/*
 * Send a frame to an observer. During a key rotation, it may have only the old key. It is sent a
 * copy signed with that key, so that the monitors stay in contact however long the rotation takes.
 */
static void send_to(const struct observer *to, const struct heartbeat *h)
{
	struct observers *o = to->owner;

	if (to->fd < 0)
		return;
	send_signed(o, to->fd, &to->address, &o->key, h);
	if (o->has_old_key && clock_now_us() >= to->new_key_until_us)
		send_signed(o, to->fd, &to->address, &o->old_key, h);
}

static bool is_signed_with_old_key(struct observers *o, const struct heartbeat *h)
{
	return o->has_old_key &&
	       keyring_newest(o->config.keys, KEYRING_OBSERVER, h->name).number != h->key_number;
}

/* Return the key for the response to a frame. Its signer may not have the other key. */
static const struct keyring_key *response_key(struct observers *o, const struct heartbeat *h)
{
	return is_signed_with_old_key(o, h) ? &o->old_key : &o->key;
}

/* --- Questions. */

static void broadcast(struct observers *o, struct heartbeat *h)
{
	h->incarnation = o->incarnation;
	h->name = span_str(o->config.name);
	for (uint32_t i = 0; i < o->count; i++)
		send_to(&o->all[i], h);
}

static void send_question(struct observers *o)
{
	struct heartbeat h = { .type = HEARTBEAT_QUESTION,
			       .number = ++o->number,
			       .views = buf_span(&o->question) };

	o->asked_us[h.number % RECENT_QUESTIONS] = clock_now_us();
	broadcast(o, &h);
	buf_reset(&o->question);
}

static void flush(void *arg)
{
	struct observers *o = arg;

	if (o->question.size > 0)
		send_question(o);
}

void observers_ask(struct observers *o, struct sender *s)
{
	struct heartbeat_view v = { .incarnation = s->incarnation, .name = span_str(s->name) };

	if (o == NULL)
		return;
	if (s->suspicion == NULL)
		s->suspicion = mem_zalloc(1, sizeof(*s->suspicion));
	if (heartbeat_view_add(&o->question, &v))
		return;
	flush(o);
	(void)heartbeat_view_add(&o->question, &v); /* the buffer is empty now */
}

/* --- The shared state. */

static void send_shared(void *arg, uint32_t link, struct span message)
{
	struct observers *o = arg;
	struct heartbeat h = { .type = HEARTBEAT_SHARED,
			       .incarnation = o->incarnation,
			       .name = span_str(o->config.name),
			       .output = message };

	if (link != SHARED_SYNC_REPLY)
		send_to(&o->all[link], &h);
	else if (o->origin.address != NULL)
		send_signed(o, o->origin.fd, o->origin.address, o->origin.key, &h);
}

static void read_shared(struct observers *o, const struct heartbeat *h, const struct address *from,
			int fd)
{
	if (o->config.shared == NULL)
		return;
	o->origin.address = from;
	o->origin.fd = fd;
	o->origin.key = response_key(o, h);
	shared_state_receive(o->config.shared, h->name, h->output);
	o->origin.address = NULL;
}

static void derive_keys(struct observers *o)
{
	struct span name = span_str(o->config.name);

	o->key = keyring_newest(o->config.keys, KEYRING_OBSERVER, name);
	o->has_old_key = keyring_previous(o->config.keys, KEYRING_OBSERVER, name, &o->old_key);
	for (uint32_t i = 0; i < o->count; i++)
		o->all[i].new_key_until_us = 0;
}

/* --- Answers. */

/*
 * Answer another monitor's question about the process v->incarnation of the sender v->name: fill in
 * what this monitor sees of that process, and for how long it has been silent. If this monitor
 * knows only an earlier process, it does not report how that one ended.
 */
static void fill_view(const struct observers *o, struct heartbeat_view *v)
{
	const struct sender *s = monitor_find(o->config.monitor, v->name);
	/* The question may be about an additional process that uses the sender's name. */
	const struct duplicate *duplicate =
		s == NULL ? NULL : monitor_find_duplicate(s, v->incarnation);
	bool is_about_sender = s != NULL && duplicate == NULL;
	uint64_t now_us = clock_now_us(), heard_us = s == NULL ? 0 : s->heard_us, silent_ms;

	if (duplicate != NULL)
		heard_us = duplicate->heard_us;
	silent_ms = (now_us - heard_us) / 1000;
	/* A sender with a long interval is still heard while its next heartbeat is not overdue. */
	if (is_about_sender && s->peer.state == PEER_UP && sender_is_confirmed(s) &&
	    silent_ms < s->peer.detector.interval_us / 1000)
		silent_ms = 0;
	v->silent_ms = silent_ms > UINT32_MAX ? UINT32_MAX : (uint32_t)silent_ms;

	if (duplicate != NULL)
		v->view = (uint8_t)duplicate->view;
	else if (s != NULL && s->peer.state != PEER_UNKNOWN && s->incarnation >= v->incarnation)
		v->view = (uint8_t)monitor_view(s); /* it tracks that process, or a later one */
	else if (now_us - o->started_us < o->config.detect_us)
		v->view = LOCATE_NEVER_SEEN; /* this monitor has only just started */
	else
		v->view = LOCATE_SILENT; /* it has had the time to hear that process */

	/*
	 * This monitor knows the sender only from its journal, so silent_ms counts from its own
	 * start. The asker takes a silence of less than half the detection time to mean that the
	 * sender is heard, so report no such time.
	 */
	if (is_about_sender && s->standing == SENDER_RESTORED && v->view == LOCATE_SILENT) {
		uint64_t half_detect_ms = o->config.detect_us / 2000;

		if (silent_ms < half_detect_ms)
			v->view = LOCATE_NEVER_SEEN;
		v->silent_ms = UINT32_MAX;
	}
}

/* Reply to a question with this monitor's view of each sender that the question lists. */
static void answer(struct observers *o, const struct heartbeat *question,
		   const struct address *from, int fd)
{
	struct buf views = BUF_INIT(HEARTBEAT_VIEWS_BYTES);
	struct heartbeat h = { .type = HEARTBEAT_VIEWS,
			       .incarnation = question->incarnation,
			       .number = question->number,
			       .name = span_str(o->config.name) };
	struct span rest = question->views;
	struct heartbeat_view v;

	while (heartbeat_view_next(&rest, &v)) {
		fill_view(o, &v);
		(void)heartbeat_view_add(&views, &v); /* fits, like the question */
	}
	h.views = buf_span(&views);
	send_signed(o, fd, from, response_key(o, question), &h);
	buf_release(&views);
}

/* Return whether this question is not a replay, and record it. */
static bool is_new_question(struct observers *o, const struct heartbeat *question)
{
	size_t count = o->asker_count < ASKERS_MAX ? o->asker_count : ASKERS_MAX;
	uint64_t now_us = clock_now_us();
	struct asker *asker = NULL;

	for (size_t i = 0; i < count && asker == NULL; i++)
		if (span_equal(span_str(o->askers[i].name), question->name))
			asker = &o->askers[i];
	/* Add a new asker. If the table is full, it replaces the oldest entry. */
	if (asker == NULL) {
		asker = &o->askers[o->asker_count++ % ASKERS_MAX];
		*asker = (struct asker){ .incarnation = 0 };
		memcpy(asker->name, question->name.data, question->name.len);
	}
	/*
	 * Reject a question from an earlier process of the asker. Accept it after a pause, though,
	 * because the asker may have restarted with its clock set back.
	 */
	if (question->incarnation < asker->incarnation && now_us - asker->heard_us < ASKER_PAUSE_US)
		return false;
	if (question->incarnation != asker->incarnation)
		asker->window = (struct heartbeat_window){ .highest = 0 };
	asker->incarnation = question->incarnation;
	asker->heard_us = now_us;
	return heartbeat_window_add(&asker->window, question->number);
}

/* Process a pong that another observer relayed. It proves that our pings reach the sender. */
static void read_relayed(struct observers *o, struct span pong)
{
	struct heartbeat h;
	struct sender *s = monitor_read(o->config.monitor, pong, &h);

	if (s != NULL && s->suspicion != NULL && h.type == HEARTBEAT_PONG &&
	    monitor_is_answer(s, &h, monitor_ping_context(s, h.incarnation)))
		s->suspicion->is_outbound_path_open = true;
}

/* Parse a frame into *h, and return whether an observer has signed it. */
static bool read_frame(struct observers *o, struct span frame, struct heartbeat *h)
{
	struct keyring_key key;

	return heartbeat_read(h, frame) == 0 && h->type >= HEARTBEAT_QUESTION &&
	       keyring_find(o->config.keys, KEYRING_OBSERVER, h->name, h->key_number, &key) &&
	       heartbeat_verify(keyring_use(o->config.keys, &key), frame);
}

bool observers_receive(struct observers *o, struct span datagram, const struct address *from,
		       int fd)
{
	struct heartbeat h;

	if (o == NULL || !read_frame(o, datagram, &h))
		return false;
	if (h.type == HEARTBEAT_QUESTION && is_new_question(o, &h))
		answer(o, &h, from, fd);
	else if (h.type == HEARTBEAT_RELAY)
		read_relayed(o, h.output);
	else if (h.type == HEARTBEAT_SHARED)
		read_shared(o, &h, from, fd);
	return true;
}

void observers_relay(struct observers *o, struct span pong)
{
	struct heartbeat h = { .type = HEARTBEAT_RELAY, .output = pong };

	/* Unknown fields can make a pong too long to fit into another frame. */
	if (o != NULL && pong.len <= HEARTBEAT_OUTPUT_BYTES)
		broadcast(o, &h);
}

/*
 * Record an observer's name, or return false if another entry has valid answers under that name.
 * This gives each observer one vote, even if it is listed twice or its answer is replayed. An entry
 * whose answers have expired loses the name, because the observer may have moved.
 */
static bool claim_name(struct observer *from, struct span name, uint64_t now_us)
{
	struct observers *o = from->owner;

	for (uint32_t i = 0; i < o->count; i++) {
		struct observer *other = &o->all[i];

		if (other == from || !span_equal(span_str(other->name), name))
			continue;
		if (now_us - other->answered_us <= o->config.detect_us / 2)
			return false;
		other->name[0] = '\0';
	}
	from->answered_us = now_us;
	memcpy(from->name, name.data, name.len);
	from->name[name.len] = '\0';
	return true;
}

/* Process another observer's answer: record its view of each sender that is still in question. */
static void read_views(struct observer *from, const struct heartbeat *reply)
{
	struct observers *o = from->owner;
	uint64_t now_us = clock_now_us();
	struct span rest = reply->views;
	struct heartbeat_view reported;

	if (reply->incarnation != o->incarnation || reply->number > o->number)
		return; /* this process has not asked that question */
	if (o->number - reply->number >= RECENT_QUESTIONS)
		return; /* the time of the question is no longer known */
	if (now_us - o->asked_us[reply->number % RECENT_QUESTIONS] > o->config.detect_us / 2)
		return; /* the answer is stale */
	if (!claim_name(from, reply->name, now_us))
		return; /* this observer already has a vote under another address */
	from->has_answered = true;
	while (heartbeat_view_next(&rest, &reported)) {
		struct sender *sender = monitor_find(o->config.monitor, reported.name);
		bool is_brief_silence =
			reported.silent_ms * (uint64_t)1000 < o->config.detect_us / 2;
		enum locate_view view;

		if (sender == NULL || sender->suspicion == NULL ||
		    sender->incarnation != reported.incarnation)
			continue; /* that process is no longer in question */
		if (reported.view > LOCATE_LEFT)
			continue; /* not a valid view */
		sender->suspicion->views[from - o->all].at_us = now_us;
		/* An observer that hears the sender reports it as silent for a brief time. */
		view = reported.view == LOCATE_SILENT && is_brief_silence
			       ? LOCATE_HEARS
			       : (enum locate_view)reported.view;
		sender->suspicion->views[from - o->all].view = view;
		if (reported.view == LOCATE_SILENT && is_brief_silence)
			monitor_vouch(sender);
	}
}

/* Read the responses that have arrived on the socket through which one observer is asked. */
static void on_datagrams(void *arg, unsigned events)
{
	struct observer *from = arg;
	struct observers *o = from->owner;
	int count = udp_receive(from->fd, &o->batch);
	struct heartbeat h;

	(void)events;
	for (int i = 0; i < count; i++) {
		if (!read_frame(o, o->batch.datagrams[i], &h))
			continue;
		from->has_responded = true;
		/*
		 * During a key rotation, stop sending copies with the old key to an observer that
		 * uses the new one. This lasts only briefly, because it may be rolled back.
		 */
		if (!is_signed_with_old_key(o, &h))
			from->new_key_until_us = clock_now_us() + o->config.detect_us / 2;
		if (h.type == HEARTBEAT_VIEWS)
			read_views(from, &h);
		else if (h.type == HEARTBEAT_SHARED)
			read_shared(o, &h, NULL, -1); /* no address or socket to reply to */
	}
}

void observers_facts(const struct observers *o, const struct sender *s, uint64_t now_us,
		     struct locate_facts *facts)
{
	if (o == NULL)
		return;
	for (uint32_t i = 0; i < o->count; i++) {
		uint64_t at_us = s->suspicion == NULL ? 0 : s->suspicion->views[i].at_us;
		bool is_fresh = at_us != 0 && now_us - at_us <= o->config.detect_us / 2;

		/* Skip this monitor, which may be in its own list. */
		if (strcmp(o->all[i].name, o->config.name) != 0)
			facts->others[facts->other_count++] =
				is_fresh ? s->suspicion->views[i].view : LOCATE_NO_ANSWER;
	}
	facts->is_outbound_path_open = s->suspicion != NULL && s->suspicion->is_outbound_path_open;
}

/* --- Addresses. */

static void set_address(struct observer *to, const struct address *address)
{
	if (address_equal(&to->address, address))
		return;
	loop_poll_free(to->poll);
	to->poll = NULL;
	fd_release(to->fd);
	to->address = *address;
	to->fd = udp_open(address);
	if (to->fd >= 0)
		to->poll = loop_poll_new(to->owner->config.loop, to->fd, on_datagrams, to);
	if (to->poll != NULL)
		loop_poll_set(to->poll, LOOP_READABLE);
}

/*
 * Choose which of the resolved addresses to use for an observer. Keep the current address while it
 * is listed and answers; otherwise try the next one.
 */
static void choose_address(struct observer *observer, const struct address_list *list)
{
	uint32_t chosen = 0;

	/*
	 * If the current address is no longer listed, take the first one of its family, which has
	 * the same size. The observer may listen on only IPv4 or only IPv6.
	 */
	for (uint32_t i = list->count; i-- > 0;)
		if (list->all[i].size == observer->address.size)
			chosen = i;
	for (uint32_t i = 0; i < list->count; i++)
		if (address_equal(&list->all[i], &observer->address))
			chosen = observer->is_silent ? (i + 1) % list->count : i;
	observer->is_silent = false; /* each address gets the time until the next greeting */
	if (address_equal(&list->all[chosen], &observer->address))
		return;
	set_address(observer, &list->all[chosen]);
	send_question(observer->owner); /* the greeting went to the previous address */
}

static void on_resolved(void *arg, const struct lookup *found)
{
	struct observer *to = arg;

	to->is_resolving = false;
	if (to->owner->is_stopped)
		return;
	if (found->result == 0)
		choose_address(to, &found->list);
	else if (!to->is_reported)
		log_warning("--observers: %.*s: %s; retrying", (int)to->text.len, to->text.data,
			    found->err.text);
	to->is_reported = found->result < 0;
}

/* Update the observer's address: at once if it is numeric, and otherwise after a lookup. */
static void resolve(struct observer *to)
{
	struct address address;

	if (address_parse(to->text, &address)) {
		set_address(to, &address);
	} else if (!to->is_resolving) {
		to->is_resolving = true;
		lookup_begin(to->owner->config.loop, to->text, 0, on_resolved, to);
	}
}

/* Return whether the link leads to this monitor, or to another that responds under its own name. */
static bool is_link_healthy(const struct shared_sync *sync, const struct shared_link *link)
{
	return link->role == SHARED_LINK_SELF || (link->role == SHARED_LINK_OTHER &&
						  shared_sync_is_heard(sync, link, clock_now_ms()));
}

/*
 * While an observer is missing, resolve the names twice per detection time, so that it is found at
 * a new address before it is reported as down. All names are resolved, because another monitor may
 * have taken over the old address, and then responds on the wrong link.
 */
static void follow_moves(void *arg)
{
	struct observers *o = arg;
	const struct shared_sync *sync = shared_state_sync(o->config.shared);
	bool is_any_missing = false;

	for (uint32_t i = 0; i < o->count; i++)
		if (!is_link_healthy(sync, &sync->links[i]))
			is_any_missing = true;
	for (uint32_t i = 0; is_any_missing && i < o->count; i++)
		resolve(&o->all[i]);
	loop_timer_set(o->move_timer, loop_now_ms(o->config.loop) + sync->detect_ms / 2);
}

/* Resolve the names again, and send an empty question to discover which observers respond. */
static void greet(void *arg)
{
	struct observers *o = arg;
	uint64_t wait_ms = GREET_DETECTS * o->config.detect_us / 1000;

	for (uint32_t i = 0; i < o->count; i++) {
		struct observer *to = &o->all[i];
		bool was_asked = o->number > 0 && to->fd >= 0;

		/* Warn once about an observer that has never responded. */
		if (was_asked && !to->has_responded && !to->is_reported) {
			to->is_reported = true;
			log_warning_hint(LOG_TEXT("--observers: %.*s does not respond",
						  (int)to->text.len, to->text.data),
					 "check that it is a monitor with the same --key-file and "
					 "--observers");
		}
		/* If it has not answered since the last greeting, its next address is tried. */
		to->is_silent = !to->has_answered;
		to->has_answered = false;
		resolve(to);
	}
	send_question(o);
	loop_timer_set(o->timer,
		       loop_now_ms(o->config.loop) + (wait_ms < GREET_MS ? wait_ms : GREET_MS));
}

int observers_check_list(const char *list, struct err *err)
{
	struct span rest = span_str(list), text;
	int count = 0;

	while (span_cut(&rest, ',', &text)) {
		if (!address_is_valid(text))
			return err_set(err, -EINVAL, "--observers: expected HOST:PORT: %.*s",
				       (int)text.len, text.data);
		if (count++ == LOCATE_OBSERVERS_MAX)
			return err_set(err, -EINVAL, "--observers: more than %d addresses",
				       LOCATE_OBSERVERS_MAX);
	}
	return count;
}

struct observers *observers_new(const struct observers_config *config, const char *list)
{
	struct observers *o = mem_zalloc(1, sizeof(*o));
	struct span rest = span_str(list), text;

	o->config = *config;
	derive_keys(o);
	o->incarnation = clock_wall_ms();
	o->started_us = clock_now_us();
	buf_init(&o->question, HEARTBEAT_VIEWS_BYTES);
	o->timer = loop_timer_new(config->loop, greet, o);
	o->move_timer = loop_timer_new(config->loop, follow_moves, o);
	loop_before_sleep(config->loop, flush, o);
	while (span_cut(&rest, ',', &text))
		o->all[o->count++] = (struct observer){ .owner = o, .text = text, .fd = -1 };
	greet(o);
	if (config->shared != NULL) {
		shared_state_connect(config->shared, send_shared, o);
		follow_moves(o);
	}
	return o;
}

void observers_reload(struct observers *o, uint64_t detect_us)
{
	if (o == NULL)
		return;
	o->config.detect_us = detect_us;
	derive_keys(o);
	if (o->config.shared != NULL && !o->is_stopped) /* its period may have become shorter */
		loop_timer_set(o->move_timer, loop_now_ms(o->config.loop));
}

void observers_stop(struct observers *o)
{
	if (o == NULL || o->is_stopped)
		return;
	o->is_stopped = true;
	if (o->config.shared != NULL)
		shared_state_disconnect(o->config.shared);
	for (uint32_t i = 0; i < o->count; i++) {
		loop_poll_free(o->all[i].poll);
		fd_release(o->all[i].fd);
	}
	loop_remove_hook(o->config.loop, flush, o);
	loop_timer_free(o->timer);
	loop_timer_free(o->move_timer);
	buf_release(&o->question);
}

void observers_free(struct observers *o)
{
	observers_stop(o);
	mem_free(o);
}
