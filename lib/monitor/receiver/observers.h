/*
 * Other monitors of the same senders. Each asks the others what they hear of a sender that has
 * become silent, and answers their questions. Like senders they have a key each.
 *
 *	r = observers_open(&o, &config, "mon2:7788,mon3:7788", &err);
 *	observers_ask(o, m);                      // again and again as long as m is suspect
 *	observers_facts(o, m, now_us, &facts);     // what they have answered
 */
#ifndef MONITOR_RECEIVER_OBSERVERS_H
#define MONITOR_RECEIVER_OBSERVERS_H

#include "monitor/keyring.h"
#include "monitor/receiver/monitor.h"

struct observers;

struct observers_config {
	struct loop *loop;
	struct monitor *monitor;
	struct keyring *keys;
	const char *name; /* of this monitor */
	uint64_t detect_us; /* answers count for half of this time */
};

/* The texts stay the caller's. -EINVAL for a list that is none, or too long. */
int observers_open(struct observers **out, const struct observers_config *config, const char *list,
		   struct err *err) __attribute__((warn_unused_result));

/* Asks and answers nobody any more. Before the monitor is freed. NULL is fine, here and below. */
void observers_stop(struct observers *o);

/* After the loop, since a name may still be looked up. */
void observers_free(struct observers *o);

/* Those in the list, with this monitor where it is there. */
uint32_t observers_count(const struct observers *o);

/* Whether another monitor calls itself so, as far as it has answered. */
bool observers_contains(const struct observers *o, struct span name);

/* Questions about many senders leave together, at the end of the turn. */
void observers_ask(struct observers *o, struct sender *s);

/* What the others know: others, other_count and is_outbound_path_open of the facts. */
void observers_facts(const struct observers *o, const struct sender *s, uint64_t now_us,
		     struct locate_facts *facts);

/* Takes a datagram that came to this monitor from another one; false: it is from somebody else. */
bool observers_receive(struct observers *o, struct span datagram, const struct address *from,
		       int fd);

/* Hands on a pong that came here, but answers the question of another monitor. */
void observers_relay(struct observers *o, struct span pong);

#endif
