/*
 * An observation that a monitor makes about one sender. The state of the sender (core/detect/peer)
 * depends only on the sequence of these inputs.
 */
#ifndef CORE_DETECT_INPUT_H
#define CORE_DETECT_INPUT_H

#include "core/detect/locate.h"
#include "core/detect/peer.h"

enum input_kind { /* and what a, b and c are; 0 where nothing is said */
	INPUT_BEAT, /* number, sent_us, interval_us */
	INPUT_START, /* the interval_us of a new process, which has answered a ping */
	INPUT_ANSWER, /* of the process that was heard last */
	INPUT_LINK_END, /* in which time, in us, it answers if it lives */
	INPUT_REFUSED, /* its port is closed */
	INPUT_LEAVE, /* exit status: it was asked to end */
	INPUT_EXIT, /* exit status: its command has ended; 1 for peer_start_failed */
	INPUT_MISSED, /* it should be there, and has never been heard */
	INPUT_HUNG, /* 0: its command does not answer; 1 for peer_start_failed */
	INPUT_LOOK, /* the time has come */
	INPUT_STALL, /* for how long, in us, the monitor stood still */
	INPUT_VERDICT, /* peer_cause and until_us: see peer_judge; locate_blame */
	INPUT_KNOWN /* state and interval_us: from before a restart of the monitor */
};

struct input {
	enum input_kind kind;
	uint64_t at_us;
	uint64_t a, b, c;
};

enum peer_step input_apply(struct peer *p, const struct peer_rules *rules, const struct input *in);

/* What has failed, where the input has changed the sender. */
enum locate_blame input_blame(const struct input *in, const struct peer *p);

#endif
