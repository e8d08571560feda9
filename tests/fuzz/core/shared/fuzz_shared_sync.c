/*
 * Fuzzes the replication protocol of the monitors. The input is a sequence of steps: a byte that
 * selects the sender and the passing time, a 2-byte size, and a message. The monitor must send only
 * valid messages, keep its table within the limit, and count consistently.
 */
#include "core/shared/shared_sync.h"

#include <string.h>

#include "base/mem.h"
#include "fuzz/fuzz.h"

enum {
	TABLE_BYTES = 20000,
	SESSION_AT = 2
};

static void check_message(void *arg, uint32_t link, struct span message)
{
	struct shared_message m;

	(void)arg;
	fuzz_require(link < 3 || link == SHARED_SYNC_REPLY);
	fuzz_require(shared_message_read(message, &m));
}

static void check_merge(void *arg, const struct shared_record *r, enum shared_merge result)
{
	const struct shared_sync *s = arg;
	const struct shared_item *item = shared_table_after(&s->table, s->table.last_number - 1);

	fuzz_require(item != NULL && span_equal(item->record.key, r->key));
	fuzz_require(result != SHARED_MERGE_ADOPTED || span_equal(item->record.value, r->value));
}

/* Deliver a message. Session 0 stands for the monitor's own, which the fuzzer could not guess. */
static void deliver(struct shared_sync *s, const char *name, struct span message,
		    struct shared_time now)
{
	uint8_t bytes[SHARED_MESSAGE_BYTES] = { 0 };
	struct wire session = wire_reader(span_of(bytes + SESSION_AT, 8));
	struct wire_writer w = wire_writer(bytes + SESSION_AT, 8);

	if (message.len == 0 || message.len > sizeof(bytes))
		return;
	memcpy(bytes, message.data, message.len);
	if (wire_u64(&session) == 0)
		wire_put_u64(&w, s->session);
	(void)shared_sync_receive(s, span_str(name), span_of(bytes, message.len), now);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const names[] = { "mon1", "mon2", "mon3", "mon4" };
	struct wire in = wire_reader(span_of(data, size));
	struct shared_sync *s = mem_zalloc(1, sizeof(*s));
	struct shared_time now = { .ms = 1, .wall_ms = 1 };
	struct shared_record own = { .key = SPAN_LITERAL("k"), .expires_ms = 5000 };

	shared_sync_init(s, &(struct shared_sync_config){ .name = names[0],
							  .bytes_max = TABLE_BYTES,
							  .send = check_message,
							  .on_merge = check_merge,
							  .arg = s });
	for (size_t i = 0; i < 3; i++)
		shared_sync_add_link(s, span_str(names[i]));
	shared_sync_configure(s, 1000, 0);
	(void)shared_sync_put(s, &own, now);
	while (wire_done(&in) < 0 && wire_error(&in) == 0) {
		uint8_t step = wire_u8(&in);
		struct shared_view v;

		now.wall_ms = now.ms += (uint64_t)(step / 4) * 10;
		deliver(s, names[step % 4], wire_raw(&in, wire_u16(&in)), now);
		fuzz_require(shared_sync_tick(s, now) > now.ms);
		v = shared_sync_view(s, now.ms);
		fuzz_require(v.rank < v.live && v.live <= v.count && v.count >= 3);
		for (size_t i = 0; i < SHARED_TOPICS_MAX; i++)
			fuzz_require(s->table.topics[i].bytes <= TABLE_BYTES);
	}
	shared_sync_release(s);
	mem_free(s);
	return 0;
}
