/*
 * Heartbeats and answers of senders, which come as datagrams.
 */
#ifndef MONITOR_RECEIVER_UDP_LISTENER_H
#define MONITOR_RECEIVER_UDP_LISTENER_H

#include "monitor/receiver/monitor.h"
#include "monitor/receiver/observers.h"

struct udp_listener;

/* observers may be NULL. */
struct udp_listener *udp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct observers *observers);

/* Before its monitor. NULL is fine. */
void udp_listener_free(struct udp_listener *d);

/* Takes them at these addresses. 0 or a negative errno. */
int udp_listener_listen(struct udp_listener *d, const struct address_list *list, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Pass one datagram, which arrived on socket fd at at_us, to the monitor or to the observers (which
 * may be NULL). Replies are sent from fd. A malformed or unauthenticated datagram is ignored.
 */
void udp_listener_dispatch(struct monitor *monitor, struct observers *observers, int fd,
			   struct span datagram, const struct address *from, uint64_t at_us);

#endif
