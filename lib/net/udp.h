/*
 * Non-blocking UDP sockets that receive a batch of datagrams per system call.
 *
 *	while ((count = udp_receive(fd, batch)) > 0)
 *		for (int i = 0; i < count; i++)
 *			...batch->datagrams[i], batch->from[i]...
 */
#ifndef NET_UDP_H
#define NET_UDP_H

#include <stddef.h>

#include "base/span.h"
#include "net/address.h"

enum {
	UDP_BATCH = 64,
	UDP_BYTES = 1152 /* maximum datagram size; longer ones are reported as empty */
};

struct udp_batch {
	struct span datagrams[UDP_BATCH]; /* valid until the next udp_receive */
	struct address from[UDP_BATCH];
	/* Arrival time since the Unix epoch; 0 unless from udp_listen. */
	uint64_t wall_us[UDP_BATCH];
	uint32_t lost; /* total datagrams dropped by a full receive buffer; only with udp_listen */
	char bytes[UDP_BATCH][UDP_BYTES]; /* private */
};

/*
 * Bind a socket to the address, with a receive buffer of buffer_bytes, or less if the system limits
 * it. Return the descriptor or a negative errno.
 */
int udp_listen(const struct address *address, int buffer_bytes);

/* Resize the receive buffer. Return the size that the kernel reports afterwards. */
int udp_set_buffer(int fd, int buffer_bytes);

/*
 * Open an unconnected socket of the same family as `like`. It accepts replies from any address,
 * since a multihomed host may reply from another one. Return the descriptor or a negative errno.
 */
int udp_open(const struct address *like);

/* Like udp_open, but connected. socket_error returns -ECONNREFUSED if the port is unreachable. */
int udp_connect(const struct address *address);

/*
 * Receive up to UDP_BATCH datagrams. Return their count, 0 if none is waiting, or a negative errno.
 * Zero *out before its first use, because `lost` is written only once a datagram has been dropped.
 */
int udp_receive(int fd, struct udp_batch *out);

/* Send a datagram. Return 0 or a negative errno. Success does not imply delivery. */
int udp_send(int fd, const struct address *to, struct span datagram);

#endif
