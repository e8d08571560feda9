/*
 * Tests whether a remote UDP port is closed. The remote kernel rejects datagrams to a closed port
 * with an ICMP error, which is stronger evidence than silence that the process has died.
 */
#ifndef HBMON_HEARTBEAT_PORT_PROBE_H
#define HBMON_HEARTBEAT_PORT_PROBE_H

#include "base/span.h"
#include "net/address.h"
#include "net/loop.h"

struct port_probe;

/*
 * Create a probe. on_refused is called from port_probe_send or from the loop, and may free the
 * probe. If no socket can be created, the probe never reports anything.
 */
struct port_probe *port_probe_new(struct loop *loop, const struct address *address,
				  loop_fn *on_refused, void *arg);

/* Send a datagram to the port. Replies are not delivered to the caller. */
void port_probe_send(struct port_probe *p, struct span datagram);

/* Free the probe, which may be NULL. */
void port_probe_free(struct port_probe *p);

#endif
