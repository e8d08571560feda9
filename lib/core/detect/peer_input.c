/*
 * Maps each kind of input to a transition of core/detect/peer.
 */
#include "core/detect/peer_input.h"

#include "base/banned.h"

enum peer_step peer_input_apply(struct peer *p, const struct peer_rules *rules,
				const struct peer_input *in)
{
	struct detector_beat beat = { .number = in->a,
				      .sent_us = in->b,
				      .interval_us = (uint32_t)in->c };

	switch (in->kind) {
	case PEER_INPUT_BEAT:
		return peer_beat(p, &beat, in->at_us);
	case PEER_INPUT_START:
		return peer_start(p, (uint32_t)in->a, in->at_us);
	case PEER_INPUT_ANSWER:
		return peer_answer(p, in->at_us);
	case PEER_INPUT_LINK_END:
		return peer_link_end(p, in->at_us, in->a);
	case PEER_INPUT_REFUSED:
		return peer_refused(p);
	case PEER_INPUT_LEAVE:
		return peer_end(p, PEER_LEAVE, (uint8_t)in->a);
	case PEER_INPUT_EXIT:
		return in->b != 0 ? peer_start_failed(p, PEER_EXIT)
				  : peer_end(p, PEER_EXIT, (uint8_t)in->a);
	case PEER_INPUT_MISSED:
		return peer_miss(p);
	case PEER_INPUT_HUNG:
		return in->b != 0 ? peer_start_failed(p, PEER_HUNG) : peer_end(p, PEER_HUNG, 0);
	case PEER_INPUT_TICK:
		return peer_tick(p, rules, in->at_us);
	case PEER_INPUT_VERDICT:
		return peer_apply_verdict(p, (enum peer_cause)in->a, in->b);
	case PEER_INPUT_STALL:
		peer_discount_stall(p, in->at_us, in->a);
		return PEER_QUIET;
	case PEER_INPUT_RESTORE:
		break;
	}
	if (p->state == PEER_UNKNOWN) /* never overwrite a known state with a stored one */
		peer_restore(p, (enum peer_state)in->a, (uint32_t)in->b, in->at_us);
	return PEER_QUIET;
}

enum locate_blame peer_input_blame(const struct peer_input *in, const struct peer *p)
{
	return in->kind == PEER_INPUT_VERDICT ? (enum locate_blame)in->c
					      : locate_by_cause(p->state, p->cause);
}
