/*
 * What a monitor does with the connection of one member; links.c has what arrives by it.
 */
#include "monitor/receiver/link.h"

#include "net/socket.h"
#include "os/fd.h"

#include "base/banned.h"

void link_drop(struct member *m)
{
	(void)fd_close(m->link.fd); /* it was silent */
	stream_release(&m->link);
	m->link.fd = -1;
}

void link_ask(struct member *m, struct span ping)
{
	if (!link_is_open(m))
		return;
	m->is_taken = m->asked == (uint8_t)m->peer.changes && link_is_taken(m);
	m->asked = (uint8_t)m->peer.changes;
	(void)stream_write(&m->link, ping); /* a full buffer has enough of them */
}

bool link_is_taken(const struct member *m)
{
	return link_is_open(m) && (m->is_taken || socket_unacked_bytes(m->link.fd) == 0);
}
