/*
 * Receives a monitor's UDP datagrams: the heartbeats and other messages of senders, and the
 * messages of other monitors (observers).
 */
#ifndef HBMON_HEARTBEAT_UDP_LISTENER_H
#define HBMON_HEARTBEAT_UDP_LISTENER_H

#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/heartbeat/observers.h"

struct udp_listener;

/* Create a listener. monitor and observers must outlive it. Only observers may be NULL. */
struct udp_listener *udp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct observers *observers);

/* Free the listener, which may be NULL. Call this before freeing its monitor. */
void udp_listener_free(struct udp_listener *listener);

/* Start receiving at each address in list. Return 0 or a negative errno. */
[[nodiscard]] int udp_listener_listen(struct udp_listener *listener,
				      const struct address_list *list, struct err *err);

/*
 * Pass one datagram, which arrived on socket fd at at_us (clock_now_us), to the monitor or to the
 * observers. observers may be NULL. Replies are sent from fd. A malformed or unauthenticated
 * datagram is only counted and logged.
 */
void udp_listener_dispatch(struct monitor *monitor, struct observers *observers, int fd,
			   struct span datagram, const struct address *from, uint64_t at_us);

#endif
