/*
 * Heartbeats and answers of senders, which come as datagrams.
 */
#ifndef MONITOR_RECEIVER_UDP_LISTENER_H
#define MONITOR_RECEIVER_UDP_LISTENER_H

#include "monitor/receiver/monitor.h"
#include "monitor/receiver/observers.h"

struct datagrams;

/* observers may be NULL. */
struct datagrams *datagrams_new(struct loop *loop, struct monitor *monitor,
				struct observers *observers);

/* Before its monitor. NULL is fine. */
void datagrams_free(struct datagrams *d);

/* Takes them at these addresses. 0 or a negative errno. */
int datagrams_listen(struct datagrams *d, const struct address_list *list, struct err *err)
	__attribute__((warn_unused_result));

#endif
