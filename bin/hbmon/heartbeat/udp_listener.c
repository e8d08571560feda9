/*
 * Receives the UDP datagrams of senders and of other monitors, and passes each datagram to its
 * handler together with its arrival time.
 *
 * Each listening address has a socket with a large receive buffer, so that no heartbeats are lost
 * while the monitor is stalled. Arrival times come from the kernel, so a heartbeat that has waited
 * in the buffer does not appear to be late.
 *
 * Every datagram that is waiting when a loop iteration begins is read before the timers run,
 * however long that takes, because a timer could otherwise declare a live sender down. Datagrams
 * that arrive during the reading can wait for the next iteration, so a flood cannot prolong it.
 */
#include "bin/hbmon/heartbeat/udp_listener.h"

#include <errno.h>
#include <inttypes.h>

#include "base/mem.h"
#include "net/udp.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	BUFFER_BYTES = 64 << 20, /* one minute of heartbeats from SENDERS senders */
	BUFFER_BYTES_MAX = 1 << 30,
	SENDERS = 1000,
	BATCHES_MAX = 4096, /* per loop iteration; more than the buffer holds */
	CLOCK_SET_US = 50000
};

struct endpoint {
	struct udp_listener *owner;
	int fd;
	struct loop_poll *poll;
	uint32_t lost; /* see udp_batch */
	int buffer_bytes;
};

struct udp_listener {
	struct loop *loop;
	struct monitor *monitor;
	struct observers *observers; /* may be NULL */
	struct endpoint endpoints[ADDRESS_LIST_MAX];
	size_t count;
	struct udp_batch batch;
	uint64_t now_us, wall_us; /* both clocks at the time the batch was read */
	bool is_reported; /* dropped datagrams have been logged */
};

/* Read both clocks. Return false if the wall clock was stepped, which invalidates timestamps. */
static bool read_clocks(struct udp_listener *listener)
{
	uint64_t now_us = clock_now_us(), wall_us = clock_wall_us();
	uint64_t expected_us = listener->wall_us + (now_us - listener->now_us);
	uint64_t error_us = wall_us > expected_us ? wall_us - expected_us : expected_us - wall_us;

	listener->now_us = now_us;
	listener->wall_us = wall_us;
	return error_us < CLOCK_SET_US;
}

static uint64_t arrival_us(const struct udp_listener *listener, uint64_t wall_us)
{
	if (wall_us == 0 || wall_us > listener->wall_us)
		return listener->now_us;
	/* A timestamp from before a forward step can even precede the start of this host. */
	if (listener->wall_us - wall_us > listener->now_us)
		return listener->now_us;
	return listener->now_us - (listener->wall_us - wall_us);
}

void udp_listener_dispatch(struct monitor *monitor, struct observers *observers, int fd,
			   struct span datagram, const struct address *from, uint64_t at_us)
{
	struct heartbeat h;
	struct sender *s = monitor_read(monitor, datagram, &h);

	if (s == NULL) {
		if (!observers_receive(observers, datagram, from, fd))
			monitor_reject(monitor, datagram, from);
		return;
	}
	s->fd = fd;
	switch (h.type) {
	case HEARTBEAT_BEAT:
		monitor_beat(s, &h, from, at_us);
		break;
	case HEARTBEAT_PONG:
		/* A pong that answers no ping of this monitor may be meant for another one. */
		if (!monitor_answer(s, &h, from))
			observers_relay(observers, datagram);
		break;
	case HEARTBEAT_LEAVE:
	case HEARTBEAT_EXIT:
	case HEARTBEAT_HUNG:
		monitor_sender_exit(s, &h);
		break;
	case HEARTBEAT_PING: /* sent only by monitors */
	case HEARTBEAT_LINK: /* this and the job frames are valid only over TCP */
	case HEARTBEAT_JOB_BEGIN:
	case HEARTBEAT_JOB_END:
	case HEARTBEAT_JOB_TAKEN:
	case HEARTBEAT_QUESTION: /* this and the next three are sent only by observers */
	case HEARTBEAT_VIEWS:
	case HEARTBEAT_RELAY:
	case HEARTBEAT_SHARED:
		break;
	}
}

/* Tell the monitor if the kernel's count of dropped datagrams has grown. Warn the first time. */
static void check_drops(struct endpoint *endpoint)
{
	struct udp_listener *listener = endpoint->owner;

	if (listener->batch.lost == endpoint->lost)
		return;
	if (!listener->is_reported)
		log_warning_hint(LOG_TEXT("datagrams were dropped (%" PRIu32
					  "), which slows failure detection",
					  listener->batch.lost - endpoint->lost),
				 "look for a host that sends wrong UDP checksums; if the monitor "
				 "is just busy, increase net.core.rmem_max, which lets every "
				 "socket on this host use more memory");
	listener->is_reported = true;
	endpoint->lost = listener->batch.lost;
	monitor_report_drops(listener->monitor);
}

static void grow_buffer(struct endpoint *endpoint)
{
	size_t count = monitor_count(endpoint->owner->monitor);

	if (endpoint->buffer_bytes == BUFFER_BYTES_MAX ||
	    count <= (size_t)(endpoint->buffer_bytes / BUFFER_BYTES * SENDERS))
		return;
	endpoint->buffer_bytes *= 2;
	(void)udp_set_buffer(endpoint->fd,
			     endpoint->buffer_bytes); /* best effort, up to the system limit */
}

/*
 * Read and dispatch, in batches, the datagrams that were waiting on a socket when this call began.
 */
static void on_readable(void *arg, unsigned events)
{
	struct endpoint *endpoint = arg;
	struct udp_listener *listener = endpoint->owner;
	struct udp_batch *batch = &listener->batch;
	uint64_t began_wall_us = clock_wall_us();
	bool was_clock_always_steady = true;

	(void)events;
	batch->lost = endpoint->lost; /* the socket's count of dropped datagrams so far */
	for (int i = 0; i < BATCHES_MAX; i++) {
		int count = udp_receive(endpoint->fd, batch);
		/* A step of the wall clock invalidates the kernel's timestamps. */
		bool is_clock_steady = read_clocks(listener);

		for (int j = 0; j < count; j++)
			udp_listener_dispatch(listener->monitor, listener->observers, endpoint->fd,
					      batch->datagrams[j], &batch->from[j],
					      is_clock_steady
						      ? arrival_us(listener, batch->wall_us[j])
						      : listener->now_us);
		if (count < UDP_BATCH)
			break; /* the socket is empty */
		was_clock_always_steady = was_clock_always_steady && is_clock_steady;
		if (was_clock_always_steady && batch->wall_us[count - 1] > began_wall_us)
			break; /* the rest arrived during this call */
	}
	check_drops(endpoint);
	grow_buffer(endpoint);
}

int udp_listener_listen(struct udp_listener *listener, const struct address_list *list,
			struct err *err)
{
	for (uint32_t i = 0; i < list->count; i++) {
		struct endpoint *endpoint = &listener->endpoints[listener->count];
		char text[ADDRESS_TEXT_BYTES];

		*endpoint = (struct endpoint){ .owner = listener,
					       .buffer_bytes = BUFFER_BYTES,
					       .fd = udp_listen(&list->all[i], BUFFER_BYTES) };
		if (endpoint->fd < 0)
			return err_wrap(err, err_set_errno(err, endpoint->fd), "%s (UDP)",
					address_text(&list->all[i], text));
		listener->count++;
		endpoint->poll = loop_poll_new(listener->loop, endpoint->fd, on_readable, endpoint);
		if (endpoint->poll == NULL)
			return err_set_errno(err, -ENOSPC); /* the loop cannot watch more sockets */
		loop_poll_set(endpoint->poll, LOOP_READABLE);
	}
	return 0;
}

struct udp_listener *udp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct observers *observers)
{
	struct udp_listener *listener = mem_zalloc(1, sizeof(*listener));

	listener->loop = loop;
	listener->monitor = monitor;
	listener->observers = observers;
	(void)read_clocks(listener); /* there is no earlier reading to compare with */
	return listener;
}

void udp_listener_free(struct udp_listener *listener)
{
	if (listener == NULL)
		return;
	for (size_t i = 0; i < listener->count; i++) {
		loop_poll_free(listener->endpoints[i].poll);
		fd_release(listener->endpoints[i].fd);
	}
	mem_free(listener);
}
