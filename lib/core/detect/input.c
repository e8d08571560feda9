/*
 * Maps each kind of input to a transition of core/detect/peer.
 */
#include "core/detect/input.h"

#include "base/banned.h"

enum peer_step input_apply(struct peer *p, const struct peer_rules *rules, const struct input *in)
{
	struct detector_beat beat = { .number = in->a,
				      .sent_us = in->b,
				      .interval_us = (uint32_t)in->c };

	switch (in->kind) {
	case INPUT_BEAT:
		return peer_beat(p, &beat, in->at_us);
	case INPUT_START:
		return peer_start(p, (uint32_t)in->a, in->at_us);
	case INPUT_ANSWER:
		return peer_answer(p, in->at_us);
	case INPUT_LINK_END:
		return peer_link_end(p, in->at_us, in->a);
	case INPUT_REFUSED:
		return peer_refused(p);
	case INPUT_LEAVE:
		return peer_end(p, PEER_LEAVE, (uint8_t)in->a);
	case INPUT_EXIT:
		return in->b != 0 ? peer_start_failed(p, PEER_EXIT)
				  : peer_end(p, PEER_EXIT, (uint8_t)in->a);
	case INPUT_MISSED:
		return peer_miss(p);
	case INPUT_HUNG:
		return in->b != 0 ? peer_start_failed(p, PEER_HUNG) : peer_end(p, PEER_HUNG, 0);
	case INPUT_LOOK:
		return peer_look(p, rules, in->at_us);
	case INPUT_VERDICT:
		return peer_judge(p, (enum peer_cause)in->a, in->b);
	case INPUT_STALL:
		peer_forgive(p, in->at_us, in->a);
		return PEER_QUIET;
	case INPUT_KNOWN:
		break;
	}
	if (p->state == PEER_UNKNOWN) /* a file may say anything */
		peer_restore(p, (enum peer_state)in->a, (uint32_t)in->b, in->at_us);
	return PEER_QUIET;
}

enum locate_blame input_blame(const struct input *in, const struct peer *p)
{
	return in->kind == INPUT_VERDICT ? (enum locate_blame)in->c
					 : locate_by_cause(p->state, p->cause);
}
