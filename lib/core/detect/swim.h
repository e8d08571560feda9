/*
 * A group in which every member learns who is there and who fails, without a server: SWIM (Das,
 * Gupta and Motivala, DSN 2002) with the additions of Lifeguard (Dadgar, Phillips and Currey, DSN
 * 2018). Each member probes one other member an interval, itself and through three others. News
 * travels with these messages. A member that misses answers doubts itself first: it probes more
 * slowly, and waits longer, the more it misses.
 *
 *	struct swim *s = swim_new(&config);
 *	swim_join(s, &address);                       // somebody of the group
 *	swim_receive(s, &from, message, now_us);      // for each message
 *	swim_tick(s, now_us);                         // at swim_due_us
 *
 * Pure: times are the caller's, in microseconds, and never go back; messages leave by a callback,
 * and may get lost. The caller makes sure that their sender is who it says, and gives each message
 * that it sends a higher number than the last one, also after a restart.
 */
#ifndef CORE_DETECT_SWIM_H
#define CORE_DETECT_SWIM_H

#include "core/detect/membership.h"

struct swim;

typedef void swim_send_fn(void *arg, const struct gossip_address *to, struct span message);

struct swim_config {
	struct span name; /* copied */
	uint64_t incarnation; /* higher after each restart, such as the time */
	uint64_t seed; /* not to be guessed */
	uint64_t interval_us;
	swim_send_fn *send;
	membership_fn *on_change; /* of another member */
	void *arg;
};

/* Who has sent a message, as its frame says. */
struct swim_sender {
	struct span name;
	uint64_t incarnation, number;
	struct gossip_address address;
};

struct swim *swim_new(const struct swim_config *config);

/* NULL is fine. */
void swim_free(struct swim *s);

/* Asks the member at this address for all others. */
void swim_join(struct swim *s, const struct gossip_address *address);

/* False where the sender is another one with the name of this member: nothing is done. */
bool swim_receive(struct swim *s, const struct swim_sender *from, struct span message,
		  uint64_t now_us);

void swim_tick(struct swim *s, uint64_t now_us);
uint64_t swim_due_us(const struct swim *s);

/* Tells some members that it leaves. Nothing is to be called afterwards but swim_free. */
void swim_leave(struct swim *s);

/* For output; the first one is this member. */
const struct membership *swim_members(const struct swim *s);

/* The local health of Lifeguard: 0 is good, 8 is that of a member that hears nobody. */
uint32_t swim_local_health(const struct swim *s);

#endif
