/*
 * Input: datagrams for a monitor without a key, each behind its size in 16 bits, from its senders,
 * other monitors and strangers. Between them its timers fire. Whatever comes, it goes on.
 */
#include "monitor/receiver/monitor.h"

#include "fuzz/fuzz.h"

/* What the fuzzer links has the library alone. */
#include "monitor/receiver/monitor.c"

/* It comes first: it includes what these may not include any more. */
#include "monitor/keyring.c"
#include "monitor/receiver/observers.c"
#include "monitor/receiver/pace.c"
#include "monitor/receiver/inventory.c"
#include "monitor/receiver/port_probe.c"

#include "monitor/receiver/udp_listener.c"

/* There are no connections here. */
void link_drop(struct member *m)
{
	fuzz_require(!link_is_open(m));
}

void link_ask(struct member *m, struct span ping)
{
	fuzz_require(!link_is_open(m) && ping.len > 0);
}

bool link_is_taken(const struct member *m)
{
	return link_is_open(m);
}

static void count_change(void *arg, const struct member *m)
{
	fuzz_require(heartbeat_name_is_good(span_str(m->name)));
	(*(size_t *)arg)++;
}

static void fire(void *arg, const struct member *m)
{
	(void)arg;
	look_at((struct member *)(uintptr_t)m);
}

/* A pong with the number 0 answers the last ping: nobody would guess its nonce. */
static void know_nonce(struct monitor *monitor, uint8_t *frame, size_t size)
{
	struct wire_writer w = wire_writer(frame + 24, 8);
	struct heartbeat h;
	struct member *m;

	if (heartbeat_read(&h, span_of(frame, size)) < 0 || h.type != HEARTBEAT_PONG ||
	    h.number != 0)
		return;
	m = monitor_find(monitor, h.name);
	if (m != NULL)
		wire_put_u64(&w, nonce_of(m, h.incarnation, m->peer.changes));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wire in = wire_reader(span_of(data, size));
	struct loop *loop = loop_new();
	struct keyring keys;
	size_t changes = 0;
	struct monitor_config config = { .loop = loop,
					 .name = "mon1",
					 .detect_ms = 100,
					 .keys = &keys,
					 .on_change = count_change,
					 .arg = &changes };
	struct observers_config others = {
		.loop = loop, .keys = &keys, .name = "mon1", .detect_us = 100000
	};
	struct observers *observers;
	struct datagrams *d;
	struct address nowhere = { .size = 0 };

	keyring_init(&keys, NULL, NULL);
	fuzz_require(monitor_new(&others.monitor, &config, NULL) == 0);
	fuzz_require(observers_open(&observers, &others, "127.0.0.1:9", NULL) == 0);
	d = datagrams_new(loop, others.monitor, observers);
	d->endpoints[0] = (struct endpoint){ .owner = d, .fd = -1 };
	while (wire_done(&in) < 0 && wire_error(&in) == 0) {
		struct span datagram = wire_raw(&in, wire_u16(&in));
		uint8_t frame[UDP_BYTES];
		size_t length = datagram.len < sizeof(frame) ? datagram.len : sizeof(frame);

		if (length > 0)
			memcpy(frame, datagram.data, length);
		know_nonce(others.monitor, frame, length);
		receive_datagram(&d->endpoints[0], span_of(frame, length), &nowhere,
				 clock_now_us());
		monitor_each(others.monitor, fire, NULL);
	}
	monitor_lose(others.monitor);
	datagrams_free(d);
	observers_free(observers);
	monitor_free(others.monitor);
	keyring_release(&keys);
	loop_free(loop);
	return 0;
}
