/*
 * Fuzzes a monitor that has no key. The input is a sequence of datagrams, each preceded by a 2-byte
 * size. The monitor's timers fire after each. It must not crash or report an invalid sender name.
 */
#include "bin/hbmon/heartbeat/udp_listener.h"

#include <string.h>

#include "codec/wire.h"
#include "fuzz/fuzz.h"
#include "net/udp.h"
#include "os/clock.h"

static void check_change(void *arg, struct event *e)
{
	(void)arg;
	fuzz_require(heartbeat_name_is_valid(span_str(e->name)));
}

static void fire(void *arg, const struct sender *s)
{
	(void)arg;
	monitor_tick((struct sender *)(uintptr_t)s);
}

/* Give a pong with number 0 the nonce of the last ping, which the fuzzer could not guess. */
static void know_nonce(struct monitor *monitor, uint8_t *frame, size_t size)
{
	struct wire_writer w = wire_writer(frame + 24, 8);
	uint8_t ping[HEARTBEAT_BYTES_MAX];
	struct heartbeat h;
	struct sender *s;

	if (heartbeat_read(&h, span_of(frame, size)) < 0 || h.type != HEARTBEAT_PONG ||
	    h.number != 0)
		return;
	s = monitor_find(monitor, h.name);
	if (s == NULL)
		return;
	size = monitor_ping(s, h.incarnation, monitor_ping_context(s, h.incarnation), ping);
	fuzz_require(heartbeat_read(&h, span_of(ping, size)) == 0);
	wire_put_u64(&w, h.number);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wire in = wire_reader(span_of(data, size));
	struct loop *loop = loop_new();
	struct keyring keys;
	struct event_queue *events = event_queue_new(loop);
	struct subject_table *subjects =
		subject_table_new(&(struct subject_table_config){ .loop = loop, .events = events });
	struct monitor_config config = {
		.loop = loop, .name = "mon1", .detect_ms = 100, .keys = &keys, .subjects = subjects
	};
	struct observers_config others = {
		.loop = loop, .keys = &keys, .name = "mon1", .detect_us = 100000
	};
	struct observers *observers;
	struct address nowhere = { .size = 0 };

	event_queue_subscribe(events, check_change, NULL);
	keyring_init(&keys, NULL, NULL);
	others.monitor = monitor_new(&config);
	observers = observers_new(&others, "127.0.0.1:9");
	while (wire_done(&in) < 0 && wire_error(&in) == 0) {
		struct span datagram = wire_raw(&in, wire_u16(&in));
		uint8_t frame[UDP_BYTES];
		size_t length = datagram.len < sizeof(frame) ? datagram.len : sizeof(frame);

		if (length > 0)
			memcpy(frame, datagram.data, length);
		know_nonce(others.monitor, frame, length);
		udp_listener_dispatch(others.monitor, observers, -1, span_of(frame, length),
				      &nowhere, clock_now_us());
		monitor_each(others.monitor, fire, NULL);
	}
	monitor_report_drops(others.monitor);
	observers_free(observers);
	monitor_free(others.monitor);
	keyring_release(&keys);
	event_queue_free(events);
	subject_table_free(subjects);
	loop_free(loop);
	return 0;
}
