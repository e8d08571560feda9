/*
 * Opens, reads, writes and inspects non-blocking TCP sockets over IPv4 and IPv6.
 */
#include "net/socket.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "base/array.h"
#include "cli/trace.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	BACKLOG = 1024,
	KEEPALIVE_IDLE_S = 10, /* idle time before the first keepalive probe */
	KEEPALIVE_INTERVAL_S = 5,
	KEEPALIVE_PROBES = 3,
	UNANSWERED_MS = 30000 /* timeout for data in flight */
};

int socket_bind(int fd, const struct address *address)
{
	const int no = 0;

	if (address_sockaddr(address)->sa_family == AF_INET6 &&
	    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof(no)) < 0)
		return -errno;
	return bind(fd, address_sockaddr(address), address->size) < 0 ? -errno : 0;
}

/* Return a bound socket. With is_shared, other SO_REUSEPORT sockets may bind the same port. */
static int bind_to(const struct address *address, bool is_shared, struct address *bound_out)
{
	int fd = socket(address_sockaddr(address)->sa_family,
			SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	struct address bound = { .is_reserved = is_shared };
	socklen_t size = sizeof(bound.bytes);
	int reuse_option = is_shared ? SO_REUSEPORT : SO_REUSEADDR, yes = 1, r;

	if (fd < 0)
		return -errno;
	if (setsockopt(fd, SOL_SOCKET, reuse_option, &yes, sizeof(yes)) < 0)
		r = -errno;
	else
		r = socket_bind(fd, address);
	if (r == 0 && getsockname(fd, (struct sockaddr *)(void *)bound.bytes, &size) < 0)
		r = -errno;
	if (r < 0) {
		fd_release(fd);
		return r;
	}
	bound.size = (uint16_t)size;
	*bound_out = bound;
	return fd;
}

int socket_reserve(const struct address *address, struct address *bound_out)
{
	return bind_to(address, true, bound_out);
}

int socket_listen(const struct address *address, struct address *bound_out)
{
	int fd = bind_to(address, address->is_reserved, bound_out), r;

	if (fd < 0 || listen(fd, BACKLOG) == 0)
		return fd;
	r = -errno;
	fd_release(fd);
	return r;
}

/* Disable Nagle's algorithm, because messages are small and latency matters. */
static void set_no_delay(int fd)
{
	int yes = 1;

	(void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)); /* affects only speed */
}

int socket_accept(int listening, struct address *from_out)
{
	struct address from = { .size = 0 };
	socklen_t size;
	int fd;

	do {
		size = sizeof(from.bytes);
		fd = accept4(listening, (struct sockaddr *)(void *)from.bytes, &size,
			     SOCK_NONBLOCK | SOCK_CLOEXEC);
	} while (fd < 0 && (errno == EINTR || errno == ECONNABORTED));
	if (fd < 0)
		return -errno;
	/* An address that does not fit is not an IP address, and is reported as none (size 0). */
	from.size = size > sizeof(from.bytes) ? 0 : (uint16_t)size;
	*from_out = from;
	set_no_delay(fd);
	return fd;
}

/*
 * If nothing listens on a local port in the ephemeral range, the kernel may pick that port as the
 * source, and TCP then connects the socket to itself. Unlike getpeername, SO_PEERNAME also works
 * during the handshake.
 */
static bool is_own_peer(int fd)
{
	struct address own, peer;
	socklen_t size;

	if (!socket_own_address(fd, &own))
		return false;
	size = peer.size = own.size;
	return getsockopt(fd, SOL_SOCKET, SO_PEERNAME, peer.bytes, &size) == 0 &&
	       address_equal(&own, &peer);
}

int socket_connect(const struct address *address)
{
	int fd = socket(address_sockaddr(address)->sa_family,
			SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int r;

	if (fd < 0)
		return -errno;
	set_no_delay(fd);
	TRACE("connect address=%s", address_text(address, (char[ADDRESS_TEXT_BYTES]){ 0 }));
	if (connect(fd, address_sockaddr(address), address->size) < 0 && errno != EINPROGRESS) {
		r = -errno;
		fd_release(fd);
		return r;
	}
	if (is_own_peer(fd)) {
		/* TCP has connected the socket to itself. Reset it, or TIME_WAIT holds the port. */
		const struct linger reset = { .l_onoff = 1, .l_linger = 0 };

		(void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &reset, sizeof(reset));
		fd_release(fd);
		return -ECONNREFUSED;
	}
	return fd;
}

bool socket_is_connected(int fd)
{
	struct sockaddr_storage other;
	socklen_t size = sizeof(other);

	return getpeername(fd, (struct sockaddr *)&other, &size) == 0;
}

int socket_error(int fd)
{
	int error = 0;
	socklen_t size = sizeof(error);

	if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0)
		return -errno;
	return -error;
}

/* Return the host part as an IPv6 address, mapping IPv4 if necessary. */
static struct in6_addr host_of(const struct sockaddr_storage *address)
{
	const struct sockaddr_in *v4 = (const void *)address;
	struct in6_addr host = { .s6_addr = { [10] = 0xff, [11] = 0xff } };

	if (address->ss_family == AF_INET6)
		return ((const struct sockaddr_in6 *)(const void *)address)->sin6_addr;
	memcpy(host.s6_addr + 12, &v4->sin_addr, sizeof(v4->sin_addr));
	return host;
}

bool socket_is_local_peer(int fd)
{
	struct sockaddr_storage own, other;
	socklen_t own_size = sizeof(own), other_size = sizeof(other);
	struct in6_addr here, there;

	if (getsockname(fd, (struct sockaddr *)&own, &own_size) < 0 ||
	    getpeername(fd, (struct sockaddr *)&other, &other_size) < 0)
		return false; /* already disconnected */
	here = host_of(&own);
	there = host_of(&other);
	return IN6_ARE_ADDR_EQUAL(&here, &there) || IN6_IS_ADDR_LOOPBACK(&there) ||
	       (IN6_IS_ADDR_V4MAPPED(&there) && there.s6_addr[12] == 127);
}

bool socket_own_address(int fd, struct address *out)
{
	socklen_t size = sizeof(out->bytes);

	*out = (struct address){ .size = 0 };
	if (getsockname(fd, (struct sockaddr *)(void *)out->bytes, &size) < 0)
		return false;
	out->size = (uint16_t)size;
	return true;
}

int64_t socket_read(int fd, void *bytes, size_t size)
{
	ssize_t n;

	do {
		n = recv(fd, bytes, size, 0);
	} while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : (int64_t)n;
}

int64_t socket_write(int fd, const struct iovec *parts, size_t count)
{
	struct msghdr message = { .msg_iov = (struct iovec *)(uintptr_t)parts,
				  .msg_iovlen = count };
	ssize_t n;

	do {
		n = sendmsg(fd, &message, MSG_NOSIGNAL);
	} while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : (int64_t)n;
}

size_t socket_unsent_bytes(int fd)
{
	int bytes = 0;

	return ioctl(fd, SIOCOUTQNSD, &bytes) < 0 || bytes < 0 ? 0 : (size_t)bytes;
}

uint64_t socket_unacked_bytes(int fd)
{
	int bytes = 0;

	return ioctl(fd, SIOCOUTQ, &bytes) < 0 || bytes < 0 ? 0 : (uint64_t)bytes;
}

void socket_watch_host(int fd)
{
	const struct {
		int level, name, value;
	} all[] = {
		{ SOL_SOCKET, SO_KEEPALIVE, 1 },
		{ IPPROTO_TCP, TCP_KEEPIDLE, KEEPALIVE_IDLE_S },
		{ IPPROTO_TCP, TCP_KEEPINTVL, KEEPALIVE_INTERVAL_S },
		{ IPPROTO_TCP, TCP_KEEPCNT, KEEPALIVE_PROBES },
	};

	for (size_t i = 0; i < ARRAY_COUNT(all); i++)
		(void)setsockopt(fd, all[i].level, all[i].name, &all[i].value,
				 sizeof(all[i].value));
}

/* TCP_USER_TIMEOUT is unsuitable: it also closes a connection whose reader is merely paused. */
bool socket_is_unanswered(int fd)
{
	struct tcp_info info;
	socklen_t size = sizeof(info);

	return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 && info.tcpi_unacked > 0 &&
	       info.tcpi_last_ack_recv > UNANSWERED_MS;
}

bool socket_has_error(int fd)
{
	struct pollfd state = { .fd = fd };

	return poll(&state, 1, 0) > 0 && (state.revents & POLLERR) != 0;
}

void socket_end(int fd)
{
	(void)shutdown(fd, SHUT_WR); /* fails only if the connection is already broken */
}
