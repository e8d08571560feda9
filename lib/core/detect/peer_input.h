/*
 * An observation that a monitor makes about one sender. The state of the sender (core/detect/peer)
 * depends only on the sequence of these inputs.
 */
#ifndef CORE_DETECT_PEER_INPUT_H
#define CORE_DETECT_PEER_INPUT_H

#include "core/detect/locate.h"
#include "core/detect/peer.h"

enum peer_input_kind { /* and what a, b and c are; 0 where nothing is said */
	PEER_INPUT_BEAT, /* number, sent_us, interval_us */
	PEER_INPUT_START, /* the interval_us of a new process, which has answered a ping */
	PEER_INPUT_ANSWER, /* of the process that was heard last */
	PEER_INPUT_LINK_END, /* in which time, in us, it answers if it lives */
	PEER_INPUT_REFUSED, /* its port is closed */
	PEER_INPUT_LEAVE, /* exit status: it was asked to end */
	PEER_INPUT_EXIT, /* exit status: its command has ended; 1 for peer_start_failed */
	PEER_INPUT_MISSED, /* it should be there, and has never been heard */
	PEER_INPUT_HUNG, /* 0: its command does not answer; 1 for peer_start_failed */
	PEER_INPUT_TICK, /* the time has come */
	PEER_INPUT_STALL, /* for how long, in us, the monitor stood still */
	PEER_INPUT_VERDICT, /* peer_cause and until_us: see peer_apply_verdict; locate_blame */
	PEER_INPUT_RESTORE /* state and interval_us: from before a restart of the monitor */
};

struct peer_input {
	enum peer_input_kind kind;
	uint64_t at_us;
	uint64_t a, b, c;
};

enum peer_step peer_input_apply(struct peer *p, const struct peer_rules *rules,
				const struct peer_input *in);

/* What has failed, where the input has changed the sender. */
enum locate_blame peer_input_blame(const struct peer_input *in, const struct peer *p);

#endif
