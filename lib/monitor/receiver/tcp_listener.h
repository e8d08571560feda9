/*
 * Connections of senders. A sender says who it is and answers a ping; then both are silent, and the
 * end of the connection tells that its process has ended. Reports of jobs come this way too.
 */
#ifndef MONITOR_RECEIVER_TCP_LISTENER_H
#define MONITOR_RECEIVER_TCP_LISTENER_H

#include "monitor/event/job_tracker.h"
#include "monitor/receiver/monitor.h"

struct tcp_listener;

struct tcp_listener *tcp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct job_tracker *jobs);

/* Listens at *list; *bound_out has the addresses that this host has. 0 or a negative errno. */
int tcp_listener_listen(struct tcp_listener *l, const struct address_list *list,
			struct address_list *bound_out, struct err *err)
	__attribute__((warn_unused_result));

/* job_tracker_is_durable may have changed: reports are acknowledged then. */
void tcp_listener_acknowledge(struct tcp_listener *l);

/* Hears nothing more; monitor_free ends the connections of senders. NULL is fine. */
void tcp_listener_free(struct tcp_listener *l);

#endif
