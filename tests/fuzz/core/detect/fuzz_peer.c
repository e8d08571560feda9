/*
 * Applies a sequence of inputs to the state machine of one sender, which must accept any order.
 * Each input is a kind (1 byte), the time since the previous input in microseconds (4 bytes), and
 * three arguments (8 bytes each) that are reduced to the range that the kind allows.
 */
#include "codec/wire.h"
#include "core/detect/peer.h"

#include "fuzz/fuzz.h"

enum input_kind {
	INPUT_BEAT,
	INPUT_START,
	INPUT_ANSWER,
	INPUT_LINK_END,
	INPUT_REFUSED,
	INPUT_LEAVE,
	INPUT_EXIT,
	INPUT_MISSED,
	INPUT_HUNG,
	INPUT_TICK,
	INPUT_STALL,
	INPUT_VERDICT,
	INPUT_RESTORE
};

#define TIME_MAX_US ((uint64_t)1 << 60)

static const struct peer_rules rules = { .detect_us = 3000000 };

static enum peer_step apply(struct peer *p, enum input_kind kind, uint64_t at_us,
			    struct wire *bytes)
{
	uint64_t a = wire_u64(bytes), b = wire_u64(bytes), c = wire_u64(bytes);
	struct detector_beat beat = { .number = a, .sent_us = b, .interval_us = (uint32_t)c };
	enum peer_cause failure = kind == INPUT_EXIT ? PEER_EXIT : PEER_HUNG;

	switch (kind) {
	case INPUT_BEAT: /* sequence numbers start at 1 */
		return a == 0 ? PEER_QUIET : peer_beat(p, &beat, at_us);
	case INPUT_START:
		return peer_start(p, (uint32_t)a, at_us);
	case INPUT_ANSWER:
		return peer_answer(p, at_us);
	case INPUT_LINK_END:
		return peer_link_end(p, at_us, (uint32_t)a);
	case INPUT_REFUSED:
		return peer_refused(p);
	case INPUT_LEAVE:
		return peer_end(p, PEER_LEAVE, (uint8_t)a);
	case INPUT_EXIT:
	case INPUT_HUNG:
		return b % 2 == 1 ? peer_start_failed(p, failure)
				  : peer_end(p, failure, (uint8_t)a);
	case INPUT_MISSED:
		return peer_miss(p);
	case INPUT_TICK:
		return peer_tick(p, &rules, at_us);
	case INPUT_STALL:
		peer_discount_stall(p, at_us, a % TIME_MAX_US);
		break;
	case INPUT_VERDICT:
		return peer_apply_verdict(p, (enum peer_cause)(a % (PEER_ISOLATED + 1)),
					  b % TIME_MAX_US);
	case INPUT_RESTORE:
		if (p->state == PEER_UNKNOWN)
			peer_restore(p, (enum peer_state)(a % (PEER_LEFT + 1)), (uint32_t)b, at_us);
		break;
	}
	return PEER_QUIET;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct peer peer = { .state = PEER_UNKNOWN };
	struct wire bytes = wire_reader(span_of(data, size));
	uint64_t at_us = 0;

	while (wire_done(&bytes) < 0 && wire_error(&bytes) == 0) {
		enum input_kind kind = (enum input_kind)(wire_u8(&bytes) % (INPUT_RESTORE + 1));

		at_us += wire_u32(&bytes);
		(void)apply(&peer, kind, at_us, &bytes);
		(void)peer_due_us(&peer, &rules);
		fuzz_require(peer.state <= PEER_LEFT && peer.cause <= PEER_ISOLATED);
	}
	return 0;
}
