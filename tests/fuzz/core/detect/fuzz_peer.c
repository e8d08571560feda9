/*
 * Applies a sequence of inputs to the state machine of one sender, which must accept any order.
 * Each input is a kind (1 byte), the time since the previous input in microseconds (4 bytes), and
 * three arguments (8 bytes each) that are reduced to the range that the kind allows.
 */
#include "codec/wire.h"
#include "core/detect/peer_input.h"

#include "fuzz/fuzz.h"

enum {
	KINDS = PEER_INPUT_RESTORE + 1
};

#define TIME_MAX_US ((uint64_t)1 << 60)

static const uint64_t argument_max[KINDS][3] = {
	[PEER_INPUT_BEAT] = { UINT64_MAX, UINT64_MAX, UINT32_MAX },
	[PEER_INPUT_START] = { UINT32_MAX },
	[PEER_INPUT_LINK_END] = { UINT32_MAX },
	[PEER_INPUT_LEAVE] = { UINT8_MAX },
	[PEER_INPUT_EXIT] = { UINT8_MAX, 1 },
	[PEER_INPUT_HUNG] = { 0, 1 },
	[PEER_INPUT_STALL] = { TIME_MAX_US },
	[PEER_INPUT_VERDICT] = { PEER_ISOLATED, TIME_MAX_US, LOCATE_OBSERVER },
	[PEER_INPUT_RESTORE] = { PEER_LEFT, UINT32_MAX },
};

static uint64_t read_argument(struct wire *bytes, uint64_t max)
{
	uint64_t value = wire_u64(bytes);

	return value <= max ? value : value % (max + 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct peer_rules rules = { .detect_us = 3000000 };
	struct peer peer = { .state = PEER_UNKNOWN };
	struct wire bytes = wire_reader(span_of(data, size));
	struct peer_input in = { .at_us = 0 };

	while (wire_done(&bytes) < 0 && wire_error(&bytes) == 0) {
		in.kind = (enum peer_input_kind)(wire_u8(&bytes) % KINDS);
		in.at_us += wire_u32(&bytes);
		in.a = read_argument(&bytes, argument_max[in.kind][0]);
		in.b = read_argument(&bytes, argument_max[in.kind][1]);
		in.c = read_argument(&bytes, argument_max[in.kind][2]);
		if (in.kind == PEER_INPUT_BEAT && in.a == 0)
			continue; /* sequence numbers start at 1 */
		(void)peer_input_apply(&peer, &rules, &in);
		(void)peer_due_us(&peer, &rules);
		fuzz_require(peer.state <= PEER_LEFT && peer.cause <= PEER_ISOLATED);
	}
	return 0;
}
