/*
 * A monitor, as its sender sees it: datagrams go there whether it listens or not, and a connection
 * is made again and again.
 */
#ifndef MONITOR_SENDER_TARGET_H
#define MONITOR_SENDER_TARGET_H

#include "codec/protocol/heartbeat.h"
#include "net/loop.h"
#include "net/udp.h"

enum {
	TARGETS_MAX = 16
};

/* What all targets of a process have in common. */
struct target;
struct local_sender {
	struct loop *loop;
	struct span name;
	struct hmac *hmac; /* with the sender's key; NULL: none */
	bool is_insecure; /* other hosts need no key */
	uint64_t incarnation;
	uint64_t token; /* fencing token of the lock that the sender runs under, or 0 */
	uint64_t number; /* of the last beat */
	uint32_t interval_us;
	loop_fn *on_interval_request; /* see target_requested_interval_us */
	void *arg;
	bool is_hung; /* the command is hung */
	uint8_t start_status; /* exit status of a command that failed before it was ready, or 0 */
	struct udp_batch batch; /* for all of them */
	struct target *targets[TARGETS_MAX];
	size_t target_count;
};

/* Whether this sender may send there: other hosts need a key. */
bool target_is_allowed(const struct local_sender *s, const struct address *to);

/*
 * Create a target for text, which is HOST:PORT and must outlive it. The caller stores the result in
 * sender->targets and keeps no other pointer: the entry is replaced when the address changes.
 */
struct target *target_new(struct local_sender *sender, struct span text);

/* After the loop. The connection ends in order: what was sent arrives. */
void target_free(struct target *t);

/* False as long as it connects: the monitor does not know yet whose last word would come. */
bool target_is_settled(const struct target *t);

/* It is not waited for any longer: says so where it is not settled. */
void target_warn_unsettled(const struct target *t);

/* The longest interval that will do for this monitor; 0: it has not said. */
uint32_t target_requested_interval_us(const struct target *t);

/* A beat, or the last word, which goes by all ways there are. */
void target_send(struct target *t, const struct heartbeat *h);

#endif
