/*
 * Maintains a heartbeat sender's TCP connection and UDP socket for one monitor, called a target.
 *
 * The monitor's host name is resolved periodically, and after every failed round of connection
 * attempts. If the name no longer resolves to the address in use, a new target takes over. The old
 * target keeps sending until its connection ends, so that a monitor that still runs at the old
 * address does not report a live sender as down.
 */
#include "bin/hbmon/sender/target.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "net/lookup.h"
#include "net/socket.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/hbmon/stream/heartbeat_stream.h"

#include "base/banned.h"

enum {
	RETRY_MS = 1000,
	CONNECT_MS = 3000, /* for one address, before the next one is tried */
	LOOKUP_BEATS = 20, /* heartbeat intervals between lookups, within the limits below */
	LOOKUP_MIN_MS = 1000,
	LOOKUP_MAX_MS = 30000,
	LINK_MS = 5000, /* time after which the monitor must know a new connection */
	LAST_COPIES = 3 /* datagrams per frame that is not a heartbeat, to survive loss */
};

struct target {
	struct local_sender *sender;
	struct span text;
	struct address_list list;
	uint32_t address_index; /* index in list of the address in use */
	struct loop_timer *lookup_timer; /* NULL if text is a numeric address */
	bool is_resolving; /* a lookup is in progress */
	bool is_retired; /* never reconnects */
	struct target *retired; /* the targets that this one replaced, newest first */
	struct address to; /* destination of datagrams; size is 0 until known */
	int udp; /* -1 if not open */
	struct loop_poll *udp_poll, *link_poll;
	struct heartbeat_stream link; /* fd is -1 while disconnected */
	struct loop_timer *timer; /* starts the next attempt to connect, or ends this one */
	bool is_connected;
	bool was_pinged; /* the monitor has pinged on this connection, so the keys match */
	uint64_t connected_ms; /* time at which the connection was established */
	bool is_known_to_monitor; /* a ping has been answered, so the monitor knows this sender */
	bool has_duplicate; /* according to the last ping */
	bool is_failure_logged; /* a failure to reach the monitor has been logged */
};

static void report_failure(struct target *t, const char *why)
{
	if (!t->is_failure_logged)
		log_warning("%.*s: %s; retrying every second", (int)t->text.len, t->text.data, why);
	t->is_failure_logged = true;
}

/* Sign a frame and send it as a datagram or over the connection. Return whether it was sent. */
static bool send_frame(struct target *t, const struct heartbeat *h, bool is_udp)
{
	uint8_t frame[HEARTBEAT_BYTES_MAX];
	struct span bytes = span_of(frame, heartbeat_sign(h, t->sender->hmac, frame));

	return is_udp ? udp_send(t->udp, &t->to, bytes) == 0
		      : heartbeat_stream_write(&t->link, bytes);
}

static struct heartbeat frame_of(const struct local_sender *s, enum heartbeat_type type,
				 uint64_t number)
{
	return (struct heartbeat){ .type = type,
				   .incarnation = s->incarnation,
				   .token = s->token,
				   .number = number,
				   .sent_us = clock_now_us(),
				   .interval_us = s->interval_us,
				   .name = s->name };
}

static void close_link(struct target *t)
{
	loop_poll_free(t->link_poll);
	t->link_poll = NULL;
	fd_release(t->link.fd);
	heartbeat_stream_release(&t->link);
	t->link = (struct heartbeat_stream){ .fd = -1 };
	t->is_connected = t->was_pinged = false;
}

static void close_udp(struct target *t)
{
	loop_poll_free(t->udp_poll);
	t->udp_poll = NULL;
	fd_release(t->udp);
	t->udp = -1;
}

static void schedule_retry(struct target *t, uint64_t after_ms)
{
	close_link(t);
	if (t->is_retired)
		close_udp(t);
	else
		loop_timer_set(t->timer, loop_now_ms(t->sender->loop) + after_ms);
}

static void resolve(void *arg);

static void warn_of_duplicate(struct target *t, bool has_duplicate)
{
	struct span name = t->sender->name;

	if (has_duplicate && !t->has_duplicate)
		log_warning_hint(LOG_TEXT("%.*s: another sender also uses the name %.*s",
					  (int)t->text.len, t->text.data, (int)name.len, name.data),
				 "give each sender its own --name");
	t->has_duplicate = has_duplicate;
}

/* If frame is a valid ping for this process, answer it with a pong, and act on its flags. */
static void answer_ping(struct target *t, struct span frame, bool is_udp)
{
	const struct local_sender *sender = t->sender;
	uint16_t failure_flags = (sender->is_hung ? HEARTBEAT_IS_HUNG : 0) |
				 (sender->start_status != 0 ? HEARTBEAT_START_FAILED : 0);
	struct heartbeat ping, pong;

	/*
	 * If the command hangs or has failed to start, answer only the first ping on a TCP
	 * connection, so that a monitor that has not heard of the failure learns of it.
	 */
	if (failure_flags != 0 && (is_udp || t->was_pinged))
		return;
	if (heartbeat_read(&ping, frame) < 0 || ping.type != HEARTBEAT_PING)
		return;
	if (ping.incarnation != sender->incarnation || !span_equal(ping.name, sender->name))
		return; /* it is meant for another process */
	if (!heartbeat_verify(sender->hmac, frame))
		return;
	pong = frame_of(sender, HEARTBEAT_PONG, ping.number);
	pong.flags = failure_flags;
	pong.status = sender->start_status;
	/* If the pong cannot be sent, the monitor pings again. */
	t->is_known_to_monitor = send_frame(t, &pong, is_udp) || t->is_known_to_monitor;
	/* On request, send the pong to the other monitors too, which relay it to this one. */
	for (size_t i = 0; i < sender->target_count && (ping.flags & HEARTBEAT_TELL_ALL) != 0; i++)
		if (sender->targets[i] != t)
			(void)send_frame(sender->targets[i], &pong, /* is_udp */ true);
	warn_of_duplicate(t, (ping.flags & HEARTBEAT_DUPLICATE) != 0);
	/*
	 * The monitor says that it has no connection from this sender, although it has had the time
	 * to notice ours. So the connection is dead; reconnect at once.
	 */
	if ((ping.flags & HEARTBEAT_NO_LINK) != 0 && t->is_connected && is_udp &&
	    loop_now_ms(sender->loop) - t->connected_ms > LINK_MS)
		schedule_retry(t, 0);
}

static void on_datagrams(void *arg, unsigned events)
{
	struct target *t = arg;
	struct udp_batch *batch = &t->sender->batch;
	int count = udp_receive(t->udp, batch);

	(void)events;
	for (int i = 0; i < count; i++)
		answer_ping(t, batch->datagrams[i], true);
}

/* Handle a failed connection. Try the next address immediately, or pause after the last one. */
static void fail_connection(struct target *t, int error)
{
	char address[ADDRESS_TEXT_BYTES];
	struct err err;

	(void)address_text(&t->list.all[t->address_index], address);
	t->address_index = (t->address_index + 1) % t->list.count;
	if (t->address_index == 0) {
		/* All addresses have failed. Report the last, and look the name up again. */
		err_set_errno(&err, error);
		if (!span_equal(t->text, span_str(address)))
			err_wrap(&err, error, "%s", address);
		report_failure(t, err.text);
		resolve(t);
	}
	schedule_retry(t, t->address_index == 0 ? RETRY_MS : 0);
}

/*
 * Handle an event on the TCP connection: complete the connect and introduce this sender, and then
 * answer the monitor's pings. Retry if the connection fails or ends.
 */
static void on_link(void *arg, unsigned events)
{
	struct target *t = arg;
	struct heartbeat hello = frame_of(t->sender, HEARTBEAT_LINK, HEARTBEAT_OF_PROCESS);
	struct span frame;
	int r = t->is_connected ? 0 : socket_error(t->link.fd);

	(void)events;
	/* The first event ends the connect. If that has succeeded, introduce this sender. */
	if (r < 0 || (!t->is_connected && !send_frame(t, &hello, /* is_udp */ false))) {
		fail_connection(t, r < 0 ? r : -EPIPE);
		return;
	}
	if (!t->is_connected) {
		loop_poll_set(t->link_poll, LOOP_READABLE);
		loop_timer_set(t->timer, UINT64_MAX); /* cancel the connect timeout */
		/* Keepalives detect a vanished monitor, and keep the mapping of a NAT alive. */
		socket_watch_host(t->link.fd);
		t->connected_ms = loop_now_ms(t->sender->loop);
	}
	t->is_connected = true;
	while ((r = heartbeat_stream_read(&t->link, &frame)) == 1) {
		struct err why;

		if (heartbeat_check_version(frame, &why) < 0) {
			report_failure(t, why.text);
			break;
		}
		t->is_failure_logged = false;
		answer_ping(t, frame, /* is_udp */ false);
		t->was_pinged = true;
	}
	if (r == -EAGAIN)
		return; /* all frames have been read, and the connection is still open */
	if (!t->was_pinged)
		report_failure(t, "the monitor closed the connection, possibly because the keys "
				  "do not match");
	schedule_retry(t, RETRY_MS);
}

/* Open the datagram socket for this address. It stays open while the connection is down. */
static int open_udp(struct target *t, const struct address *to)
{
	close_udp(t);
	t->to = *to;
	t->udp = udp_open(to);
	if (t->udp < 0)
		return t->udp;
	t->udp_poll = loop_poll_new(t->sender->loop, t->udp, on_datagrams, t);
	if (t->udp_poll == NULL)
		return -ENOSPC;
	loop_poll_set(t->udp_poll, LOOP_READABLE);
	return 0;
}

/* Start to connect to the current address, and open a UDP socket for it unless one is open. */
static void open_sockets(struct target *t)
{
	const struct address *to = &t->list.all[t->address_index];
	int r = 0;

	if (!target_is_allowed(t->sender, to)) {
		report_failure(t, "a non-loopback monitor requires --key-file or --insecure");
		schedule_retry(t, RETRY_MS);
		return;
	}
	/*
	 * The kernel closes a dead process's highest descriptor first. Opening the UDP socket
	 * second ensures that its port is closed by the time the monitor sees the connection end.
	 */
	r = t->link.fd = socket_connect(to);
	if (r >= 0 && (t->udp < 0 || !address_equal(to, &t->to)))
		r = open_udp(t, to);
	if (r >= 0)
		t->link_poll = loop_poll_new(t->sender->loop, t->link.fd, on_link, t);
	/* Either a socket could not be opened, or the loop cannot watch it (ENOSPC). */
	if (t->link_poll == NULL) {
		fail_connection(t, r < 0 ? r : -ENOSPC);
		return;
	}
	loop_poll_set(t->link_poll, LOOP_WRITABLE);
	loop_timer_set(t->timer, loop_now_ms(t->sender->loop) + CONNECT_MS);
}

static void on_timer(void *arg)
{
	struct target *t = arg;

	if (t->link.fd < 0)
		open_sockets(t);
	else if (socket_is_connected(t->link.fd))
		on_link(t, LOOP_WRITABLE); /* this process was paused while it connected */
	else
		fail_connection(t, -ETIMEDOUT);
}

static struct target *allocate(struct local_sender *sender, struct span text, bool is_name)
{
	struct target *t = mem_zalloc(1, sizeof(*t));

	*t = (struct target){ .sender = sender, .text = text, .udp = -1, .link = { .fd = -1 } };
	t->timer = loop_timer_new(sender->loop, on_timer, t);
	if (is_name)
		t->lookup_timer = loop_timer_new(sender->loop, resolve, t);
	return t;
}

/* Free the disconnected targets in the list of retired targets that follows last_kept. */
static void prune_retired(struct target *last_kept)
{
	while (last_kept->retired != NULL) {
		struct target *old = last_kept->retired;

		if (old->is_connected) {
			last_kept = old;
			continue;
		}
		last_kept->retired = old->retired;
		old->retired = NULL;
		target_free(old);
	}
}

/* Retire a connected target, and return the unconnected target that replaces it. */
static struct target *retire(struct target *old)
{
	struct local_sender *s = old->sender;
	struct target *t = allocate(s, old->text, true);

	old->is_retired = true;
	loop_timer_set(old->lookup_timer, UINT64_MAX);
	t->retired = old;
	prune_retired(t);
	for (size_t i = 0; i < s->target_count; i++)
		if (s->targets[i] == old)
			s->targets[i] = t;
	return t;
}

/* Switch to a new, non-empty list of addresses. Return the target that is current afterwards. */
static struct target *use_addresses(struct target *t, const struct address_list *list)
{
	/* If the address in use is in the new list, go on using it. */
	for (uint32_t i = 0; t->list.count > 0 && i < list->count; i++)
		if (address_equal(&list->all[i], &t->list.all[t->address_index])) {
			/*
			 * The order of a DNS answer varies. Swap the address to the index that it
			 * had, so that the current round of attempts keeps its position.
			 */
			struct address current = list->all[i];

			t->address_index =
				t->address_index < list->count ? t->address_index : list->count - 1;
			t->list = *list;
			t->list.all[i] = t->list.all[t->address_index];
			t->list.all[t->address_index] = current;
			return t;
		}
	/* The address is no longer listed. A connected target stays until its connection ends. */
	if (t->is_connected)
		t = retire(t);
	close_link(t);
	t->list = *list;
	t->address_index = 0;
	open_sockets(t);
	return t;
}

/*
 * Use the result of a lookup, and schedule the next. After a failure, the last known addresses stay
 * in use.
 */
static void on_resolved(void *arg, const struct lookup *found)
{
	struct target *requester = arg;
	struct target *t = requester; /* use_addresses may replace it */
	uint64_t wait_ms = (uint64_t)t->sender->interval_us / 1000 * LOOKUP_BEATS;

	if (found->result == 0)
		t = use_addresses(t, &found->list);
	else if (t->list.count == 0)
		report_failure(t, found->err.text);
	/* Cleared last, so that an immediate connection failure cannot start a loop of lookups. */
	requester->is_resolving = false;
	if (t->list.count == 0 || wait_ms < LOOKUP_MIN_MS)
		wait_ms = LOOKUP_MIN_MS;
	if (wait_ms > LOOKUP_MAX_MS)
		wait_ms = LOOKUP_MAX_MS;
	loop_timer_set(t->lookup_timer, loop_now_ms(t->sender->loop) + wait_ms);
}

static void resolve(void *arg)
{
	struct target *t = arg;

	if (t->lookup_timer == NULL || t->is_resolving)
		return;
	t->is_resolving = true;
	lookup_begin(t->sender->loop, t->text, 0, on_resolved, t);
}

bool target_is_allowed(const struct local_sender *s, const struct address *to)
{
	return s->hmac != NULL || s->is_insecure || address_is_loopback(to);
}

/* Copy an address to text, with the default port if it has none. Return whether it is valid. */
static bool complete_address(struct span entry, char text[static TARGET_TEXT_BYTES])
{
	bool has_port = span_find(entry, ':') < entry.len && !span_ends(entry, SPAN_LITERAL("]"));
	int size = snprintf(text, TARGET_TEXT_BYTES, "%.*s%s", (int)entry.len, entry.data,
			    has_port ? "" : ":7788");

	/* A port without a host would be taken for a numeric address. */
	if (!has_port && strspn(text, "0123456789") == entry.len)
		return false;
	return size < TARGET_TEXT_BYTES && address_is_valid(span_str(text));
}

int target_parse_monitors(struct local_sender *s, const char *list, struct err *err)
{
	struct span rest = span_str(list), entry;
	char text[TARGET_TEXT_BYTES];
	struct address to;
	int r = 0;

	while (span_cut(&rest, ',', &entry)) {
		entry = span_trim(entry);
		if (span_find(entry, '/') < entry.len) { /* a ping URL is a secret */
			r = err_set_hinted(err, -EINVAL, "expected HOST or HOST:PORT, not a URL",
					   "to report a job to a ping URL, use hbmon run --to URL");
			continue;
		}
		if (!complete_address(entry, text)) {
			(void)err_set(err, 0, "invalid address; expected HOST or HOST:PORT");
		} else if (address_parse(span_str(text), &to) && !target_is_allowed(s, &to)) {
			/*
			 * Only a numeric address is checked here. A name is checked once it is
			 * resolved.
			 */
			(void)err_set_hinted(
				err, 0, "a non-loopback monitor requires --key-file or --insecure",
				"derive a key with: hbmon key -k MONITOR-KEY NAME");
		} else if (s->monitor_count == TARGETS_MAX) {
			(void)err_set(err, 0, "more than 16 monitors");
		} else {
			memcpy(s->monitor_texts[s->monitor_count], text, strlen(text) + 1);
			s->monitors[s->monitor_count] =
				span_str(s->monitor_texts[s->monitor_count]);
			s->monitor_count++;
			continue;
		}
		/* Leave this entry out, but go on with the others. The last error is reported. */
		r = err_wrap(err, -EINVAL, "%.*s", (int)entry.len, entry.data);
	}
	return r;
}

struct target *target_new(struct local_sender *sender, struct span text)
{
	struct address address;
	bool is_name = !address_parse(text, &address);
	struct target *t = allocate(sender, text, is_name);

	if (is_name) {
		resolve(t);
	} else {
		address_list_add(&t->list, &address);
		open_sockets(t);
	}
	return t;
}

bool target_is_settled(const struct target *t)
{
	return t->is_known_to_monitor ||
	       (t->link.fd < 0 && !(t->is_resolving && t->list.count == 0));
}

void target_warn_unsettled(const struct target *t)
{
	if (!target_is_settled(t))
		log_warning("%.*s: cannot report the command's exit: the monitor did not "
			    "respond in time",
			    (int)t->text.len, t->text.data);
}

void target_free(struct target *t)
{
	for (struct target *next; t != NULL; t = next) {
		next = t->retired;
		if (t->is_connected)
			socket_end(t->link.fd);
		close_link(t);
		close_udp(t);
		loop_timer_free(t->timer);
		loop_timer_free(t->lookup_timer);
		mem_free(t);
	}
}

void target_send(struct target *t, const struct heartbeat *h)
{
	int copies = h->type == HEARTBEAT_BEAT ? 1 : LAST_COPIES;

	for (; t != NULL; t = t->retired) {
		if (t->is_connected && h->type != HEARTBEAT_BEAT)
			(void)send_frame(t, h, false); /* the datagrams are the fallback */
		for (int i = 0; i < copies && t->udp >= 0; i++)
			(void)send_frame(t, h, true); /* loss is tolerated */
	}
}
