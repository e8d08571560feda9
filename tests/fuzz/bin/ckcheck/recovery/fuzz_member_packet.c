/*
 * Fuzzes the member packet of a recovery set, bypassing its checksum. Accepted names must be safe
 * and distinct, and must be read back after they have been encoded again.
 */
#include "base/arena.h"
#include "base/path.h"
#include "codec/manifest/par2.h"
#include "bin/ckcheck/recovery/member_packet.h"

#include "fuzz/fuzz.h"

static struct member_packet_entry entries[LIMIT_SET_MEMBERS];

static void check_round_trip(const struct member_packet_head *head)
{
	struct buf body = BUF_INIT(LIMIT_MEMBER_PACKET_BYTES);
	struct member_packet_reader reader;
	struct member_packet_entry e;

	fuzz_require(member_packet_write(head, entries, &body) == 0);
	fuzz_require(member_packet_open(&reader, buf_span(&body)));
	fuzz_require(span_equal(reader.head.base, head->base));
	for (size_t i = 0; i < head->member_count; i++) {
		fuzz_require(member_packet_next(&reader, &e));
		fuzz_require(span_equal(e.name, entries[i].name));
		fuzz_require(span_equal(e.digest, entries[i].digest));
		fuzz_require(e.size == entries[i].size);
	}
	buf_release(&body);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct member_packet_reader reader;
	struct arena arena = ARENA_INIT;
	struct member_packet_entry e;
	size_t count = 0;

	if (!member_packet_open(&reader, span_of(data, size)))
		return 0;
	while (member_packet_next(&reader, &e)) {
		fuzz_require(count < LIMIT_SET_MEMBERS);
		fuzz_require(path_is_inside(e.name));
		fuzz_require(count == 0 || span_compare(entries[count - 1].name, e.name) < 0);
		fuzz_require(e.size > 0 && reader.block_count <= PAR2_SLICES_MAX);
		e.name.data = arena_copy(&arena, e.name);
		entries[count++] = e;
	}
	if (count == reader.head.member_count)
		check_round_trip(&reader.head);
	arena_release(&arena);
	return 0;
}
