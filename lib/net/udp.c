/*
 * Opens UDP sockets over IPv4 and IPv6, sends datagrams, and receives them in batches.
 */
#include "net/udp.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>

#include "cli/trace.h"
#include "net/socket.h"
#include "os/fd.h"

#include "base/banned.h"

int udp_open(const struct address *like)
{
	int fd = socket(address_sockaddr(like)->sa_family,
			SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	return fd < 0 ? -errno : fd;
}

int udp_listen(const struct address *address, int buffer_bytes)
{
	int fd = udp_open(address), r, yes = 1;

	if (fd < 0)
		return fd;
	r = socket_bind(fd, address);
	if (r < 0) {
		fd_release(fd);
		return r;
	}
	(void)udp_set_buffer(fd, buffer_bytes);
	/* Ask for arrival times and the count of dropped datagrams. Both are optional. */
	(void)setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &yes, sizeof(yes));
	(void)setsockopt(fd, SOL_SOCKET, SO_RXQ_OVFL, &yes, sizeof(yes));
	return fd;
}

int udp_set_buffer(int fd, int buffer_bytes)
{
	int size = 0;
	socklen_t length = sizeof(size);

	/* Root may exceed the system limit. If both calls fail, the default size remains. */
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer_bytes, sizeof(buffer_bytes)) < 0)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer_bytes, sizeof(buffer_bytes));
	(void)getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, &length); /* size stays 0 on failure */
	return size;
}

int udp_connect(const struct address *address)
{
	int fd = udp_open(address), r;

	TRACE("connect udp=%s", address_text(address, (char[ADDRESS_TEXT_BYTES]){ 0 }));
	if (fd < 0 || connect(fd, address_sockaddr(address), address->size) == 0)
		return fd;
	r = -errno;
	fd_release(fd);
	return r;
}

enum {
	CONTROL_BYTES = CMSG_SPACE(sizeof(struct timespec)) + CMSG_SPACE(sizeof(uint32_t))
};

/* Extract the arrival time and the drop counter from a datagram's ancillary data. */
static void read_control_messages(struct msghdr *message, int index, struct udp_batch *out)
{
	struct timespec at;

	out->wall_us[index] = 0;
	for (struct cmsghdr *note = CMSG_FIRSTHDR(message); note != NULL;
	     note = CMSG_NXTHDR(message, note))
		if (note->cmsg_type == SO_RXQ_OVFL) {
			memcpy(&out->lost, CMSG_DATA(note), sizeof(out->lost));
		} else if (note->cmsg_type == SO_TIMESTAMPNS) {
			memcpy(&at, CMSG_DATA(note), sizeof(at));
			out->wall_us[index] =
				(uint64_t)at.tv_sec * 1000000 + (uint64_t)at.tv_nsec / 1000;
		}
}

int udp_receive(int fd, struct udp_batch *out)
{
	struct mmsghdr messages[UDP_BATCH];
	struct iovec parts[UDP_BATCH];
	alignas(struct cmsghdr) char control[UDP_BATCH][CONTROL_BYTES];
	int count;

	for (int i = 0; i < UDP_BATCH; i++) {
		parts[i] = (struct iovec){ .iov_base = out->bytes[i], .iov_len = UDP_BYTES };
		messages[i] = (struct mmsghdr){
			.msg_hdr = { .msg_name = out->from[i].bytes,
				     .msg_namelen = sizeof(out->from[i].bytes),
				     .msg_iov = &parts[i],
				     .msg_iovlen = 1,
				     .msg_control = control[i],
				     .msg_controllen = CONTROL_BYTES },
		};
	}
	do
		count = recvmmsg(fd, messages, UDP_BATCH, 0, NULL);
	while (count < 0 && errno == EINTR);
	if (count < 0)
		return errno == EAGAIN ? 0 : -errno;
	for (int i = 0; i < count; i++) {
		bool is_cut = (messages[i].msg_hdr.msg_flags & MSG_TRUNC) != 0;

		out->from[i].size = (uint16_t)messages[i].msg_hdr.msg_namelen;
		out->from[i].is_reserved = false;
		read_control_messages(&messages[i].msg_hdr, i, out);
		/* Report an oversized datagram as empty, so that a count of 0 always means none. */
		out->datagrams[i] = span_of(out->bytes[i], is_cut ? 0 : messages[i].msg_len);
	}
	return count;
}

int udp_send(int fd, const struct address *to, struct span datagram)
{
	ssize_t n = sendto(fd, datagram.data, datagram.len, MSG_NOSIGNAL, address_sockaddr(to),
			   to->size);

	return n < 0 ? -errno : 0;
}
