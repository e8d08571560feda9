/*
 * The connection of a member. If it has none, these do nothing.
 */
#ifndef MONITOR_RECEIVER_LINK_H
#define MONITOR_RECEIVER_LINK_H

#include "monitor/receiver/monitor.h"

static inline bool link_is_open(const struct sender *s)
{
	return s->link.fd >= 0;
}

/* Ends it, which means nothing. */
void link_drop(struct sender *s);

/* Sends a ping this way too: a kernel sends again what was lost. */
void link_send_ping(struct sender *s, struct span ping);

/*
 * Whether the other host has acknowledged a ping since the member last changed, be the process
 * alive or not. It may take 0.2 s for that.
 */
bool link_is_ping_acked(const struct sender *s);

#endif
