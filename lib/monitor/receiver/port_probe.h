/*
 * Is a port of another host still open? Its kernel refuses datagrams to a closed one, and that
 * tells more surely than any silence that the process is gone.
 */
#ifndef MONITOR_RECEIVER_PORT_PROBE_H
#define MONITOR_RECEIVER_PORT_PROBE_H

#include "base/span.h"
#include "net/address.h"
#include "net/loop.h"

struct port_probe;

/* on_refused may be called in port_probe_send, or later; free the port there if you like. */
struct port_probe *port_probe_new(struct loop *loop, const struct address *address,
				  loop_fn *on_refused, void *arg);

/* Sends this datagram there. An answer may come, but not to this port object. */
void port_probe_send(struct port_probe *p, struct span datagram);

/* NULL is fine. */
void port_probe_free(struct port_probe *p);

#endif
