/*
 * Decentralized group membership and failure detection: SWIM (Das, Gupta and Motivala, DSN 2002)
 * with the Lifeguard extensions (Dadgar, Phillips and Currey, DSN 2018).
 *
 * In each interval a member probes one other member, first directly and then through three helpers.
 * Membership updates are piggybacked on these messages. A member that misses replies assumes that
 * it may be slow itself, and lengthens its probe interval and timeout.
 *
 *	struct swim *s = swim_new(&config);
 *	swim_join(s, &address);                       // any member of the group
 *	swim_receive(s, &from, message, now_us);      // for each message
 *	swim_tick(s, now_us);                         // at swim_due_us
 *
 * This module does no I/O. Messages are sent through a callback, and may be lost. The caller
 * supplies monotonic times in microseconds, authenticates incoming messages, and gives outgoing
 * messages sequence numbers that keep increasing across restarts.
 */
#ifndef CORE_DETECT_SWIM_H
#define CORE_DETECT_SWIM_H

#include "core/detect/membership.h"

struct swim;

/* Send a message, which is valid only during the call. */
typedef void swim_send_fn(void *arg, const struct gossip_address *to, struct span message);

struct swim_config {
	struct span name; /* copied */
	uint64_t incarnation; /* must increase with each restart; the time is suitable */
	uint64_t seed; /* must be unpredictable */
	uint64_t interval_us; /* time between probes; must be positive */
	swim_send_fn *send;
	membership_fn *on_change; /* called when another member changes state; not NULL */
	void *arg;
};

/* The authenticated origin of a message, taken from its frame. */
struct swim_sender {
	struct span name;
	uint64_t incarnation, number; /* number is the message's sequence number */
	struct gossip_address address;
};

/* Create a group that contains only the local member. config is copied. */
struct swim *swim_new(const struct swim_config *config);

/* Free s, which may be NULL. */
void swim_free(struct swim *s);

/* Request the member list from the member at this address. */
void swim_join(struct swim *s, const struct gossip_address *address);

/*
 * Process a message. Return false, and ignore it, if it carries this member's name with a different
 * incarnation, which suggests that another process is using the name. Return true otherwise, even
 * if the message is dropped as malformed or replayed.
 */
bool swim_receive(struct swim *s, const struct swim_sender *from, struct span message,
		  uint64_t now_us);

/* Run the probes, timeouts and gossip that are due. */
void swim_tick(struct swim *s, uint64_t now_us);

/* Return when swim_tick must next be called. */
uint64_t swim_due_us(const struct swim *s);

/* Notify up to eight members that this one is leaving. Only swim_free may be called afterwards. */
void swim_leave(struct swim *s);

/* Return the membership table. Its first entry is the local member. */
const struct membership *swim_members(const struct swim *s);

/* Return Lifeguard's local health multiplier, from 0 (healthy) to 8 (receiving no replies). */
uint32_t swim_local_health(const struct swim *s);

#endif
