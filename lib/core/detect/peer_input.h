/*
 * An observation that a monitor makes about one sender. The state of the sender (core/detect/peer)
 * depends only on the sequence of these inputs.
 */
#ifndef CORE_DETECT_PEER_INPUT_H
#define CORE_DETECT_PEER_INPUT_H

#include "core/detect/locate.h"
#include "core/detect/peer.h"

enum peer_input_kind { /* each comment gives a, b and c; unused ones are 0 */
	PEER_INPUT_BEAT, /* number, sent_us, interval_us */
	PEER_INPUT_START, /* interval_us of a new process that has answered a ping */
	PEER_INPUT_ANSWER, /* none: the current process has answered a ping */
	PEER_INPUT_LINK_END, /* microseconds within which a live process replies */
	PEER_INPUT_REFUSED, /* none: its UDP port is closed */
	PEER_INPUT_LEAVE, /* exit status: it was asked to stop */
	PEER_INPUT_EXIT, /* exit status, and b as for PEER_INPUT_HUNG */
	PEER_INPUT_MISSED, /* none: an expected sender never appeared */
	PEER_INPUT_HUNG, /* a is 0; b is 1 if the process had already failed at first contact */
	PEER_INPUT_TICK, /* none: a deadline has passed */
	PEER_INPUT_STALL, /* microseconds for which the monitor was stalled */
	PEER_INPUT_VERDICT, /* peer_cause, until_us (see peer_apply_verdict), locate_blame */
	PEER_INPUT_RESTORE /* state, interval_us: as before a restart of the monitor */
};

struct peer_input {
	enum peer_input_kind kind;
	uint64_t at_us; /* monotonic time of the observation */
	uint64_t a, b, c; /* arguments; see enum peer_input_kind */
};

/*
 * Apply an input to the state machine, and return what the caller must do. PEER_INPUT_RESTORE is
 * ignored unless the state is PEER_UNKNOWN.
 */
enum peer_step peer_input_apply(struct peer *p, const struct peer_rules *rules,
				const struct peer_input *in);

/* Return the blame for the state change that this input has just caused. */
enum locate_blame peer_input_blame(const struct peer_input *in, const struct peer *p);

#endif
