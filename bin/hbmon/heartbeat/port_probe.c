/*
 * Tests whether a remote UDP port is closed by sending a datagram to it.
 *
 * Only a connected UDP socket receives the ICMP error. For a local port, the error is pending as
 * soon as the send returns.
 */
#include "bin/hbmon/heartbeat/port_probe.h"

#include <errno.h>

#include "base/mem.h"
#include "net/socket.h"
#include "net/udp.h"
#include "os/fd.h"

#include "base/banned.h"

struct port_probe {
	struct address address;
	int fd; /* negative if the socket could not be created */
	struct loop_poll *poll;
	loop_fn *on_refused;
	void *arg;
};

static void on_ready(void *arg, unsigned events)
{
	struct port_probe *p = arg;

	(void)events;
	if (socket_error(p->fd) == -ECONNREFUSED)
		p->on_refused(p->arg);
}

struct port_probe *port_probe_new(struct loop *loop, const struct address *address,
				  loop_fn *on_refused, void *arg)
{
	struct port_probe *p = mem_zalloc(1, sizeof(*p));

	*p = (struct port_probe){ .address = *address,
				  .fd = udp_connect(address),
				  .on_refused = on_refused,
				  .arg = arg };
	if (p->fd >= 0)
		p->poll = loop_poll_new(loop, p->fd, on_ready, p);
	return p;
}

void port_probe_send(struct port_probe *p, struct span datagram)
{
	int r = p->poll == NULL ? -EBADF : udp_send(p->fd, &p->address, datagram);

	if (r == -ECONNREFUSED) {
		p->on_refused(p->arg); /* the previous datagram was refused */
	} else if (r == 0) {
		loop_poll_set(p->poll, LOOP_READABLE); /* an error disables polling */
		on_ready(p, 0);
	}
}

void port_probe_free(struct port_probe *p)
{
	if (p == NULL)
		return;
	loop_poll_free(p->poll);
	fd_release(p->fd);
	mem_free(p);
}
