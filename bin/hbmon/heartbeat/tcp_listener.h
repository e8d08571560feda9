/*
 * Accepts a monitor's TCP connections from heartbeat senders and from periodic jobs.
 *
 * A sender states its name, and authenticates by answering a ping. Its connection then stays idle,
 * and serves to detect a crash: a normal close (FIN) suggests that the process has died, whereas a
 * reset, which may come from a firewall, does not. A job uses its connection to report its start
 * and end, and keeps the connection open while it runs.
 */
#ifndef HBMON_HEARTBEAT_TCP_LISTENER_H
#define HBMON_HEARTBEAT_TCP_LISTENER_H

#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/job/job_tracker.h"

struct tcp_listener;

/* Create a listener. monitor and jobs must outlive it. */
struct tcp_listener *tcp_listener_new(struct loop *loop, struct monitor *monitor,
				      struct job_tracker *jobs);

/*
 * Listen at the addresses in list, and store those that were bound in *bound_out. Return 0 or a
 * negative errno.
 */
[[nodiscard]] int tcp_listener_listen(struct tcp_listener *l, const struct address_list *list,
				      struct address_list *bound_out, struct err *err);

/* Acknowledge the job reports that are now durable. See job_tracker_subscribe. */
void tcp_listener_acknowledge(struct tcp_listener *l);

/* Stop listening and free l, which may be NULL. monitor_free closes the senders' connections. */
void tcp_listener_free(struct tcp_listener *l);

/* Call monitor_pin for each sender that a job or an unauthenticated connection refers to. */
void tcp_listener_pin_senders(const struct tcp_listener *l);

#endif
