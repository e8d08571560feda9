/*
 * Fuzzes the handling of gossip messages. The first byte selects a known or an unknown sender, and
 * the rest is the message. Every message that the member sends afterwards must be well formed.
 */
#include "core/detect/swim.h"

#include "fuzz/fuzz.h"

static void check(void *arg, const struct gossip_address *to, struct span message)
{
	struct gossip_message m;
	struct gossip_update u;
	struct wire updates;

	(void)arg;
	fuzz_require(to->size > 0);
	fuzz_require(message.len <= GOSSIP_BYTES);
	fuzz_require(gossip_read(&m, &updates, message) == 0);
	while (gossip_next(&updates, &u))
		fuzz_require(u.name.len > 0);
	fuzz_require(wire_done(&updates) < 0); /* the loop ended by reading past the last update */
}

static void ignore(void *arg, const struct membership_entry *e)
{
	(void)arg;
	fuzz_require(e->name[0] != '\0');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct swim_config config = { .name = SPAN_LITERAL("a"),
				      .incarnation = 5,
				      .seed = 1,
				      .interval_us = 1000000,
				      .send = check,
				      .on_change = ignore };
	struct swim_sender from = {
		.name = SPAN_LITERAL("b"), .incarnation = 7, .number = 100, .address = { .size = 6 }
	};
	struct gossip_update known = { .incarnation = 7,
				       .address = from.address,
				       .name = from.name };
	struct swim *s;

	if (size == 0 || size > GOSSIP_BYTES)
		return 0;
	s = swim_new(&config);
	if (data[0] % 2 == 0) {
		struct membership *members = (struct membership *)(uintptr_t)swim_members(s);

		(void)membership_update(members, &known, false, 1);
		(void)heartbeat_window_add(&membership_find(members, from.name)->window, 1);
	}
	(void)swim_receive(s, &from, span_of(data + 1, size - 1), 2);
	for (uint64_t now_us = 3; now_us < 60000000; now_us = swim_due_us(s) + 1)
		swim_tick(s, now_us);
	swim_leave(s);
	swim_free(s);
	return 0;
}
