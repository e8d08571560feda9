/*
 * What a monitor does with the connection of one member; tcp_listener.c has what arrives by it.
 */
#include "monitor/receiver/link.h"

#include "net/socket.h"
#include "os/fd.h"

#include "base/banned.h"

void link_drop(struct sender *s)
{
	(void)fd_close(s->link.fd); /* it was silent */
	heartbeat_stream_release(&s->link);
	s->link.fd = -1;
}

void link_send_ping(struct sender *s, struct span ping)
{
	if (!link_is_open(s))
		return;
	s->is_ping_acked = s->ping_generation == (uint8_t)s->peer.changes && link_is_ping_acked(s);
	s->ping_generation = (uint8_t)s->peer.changes;
	(void)heartbeat_stream_write(&s->link, ping); /* a full buffer has enough of them */
}

bool link_is_ping_acked(const struct sender *s)
{
	return link_is_open(s) && (s->is_ping_acked || socket_unacked_bytes(s->link.fd) == 0);
}
