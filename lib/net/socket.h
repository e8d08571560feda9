/*
 * Stream sockets. What is read and written here never blocks and never raises SIGPIPE.
 */
#ifndef NET_SOCKET_H
#define NET_SOCKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

#include "net/address.h"

/* A listening descriptor, or a negative errno. Port 0 takes a free one: *bound_out has it. */
int socket_listen(const struct address *address, struct address *bound_out);

/*
 * Takes a free port of the address, for a process that is still to come: it may listen at
 * *bound_out as long as the returned descriptor is open. Nobody can connect before. Or a negative
 * errno.
 */
int socket_reserve(const struct address *address, struct address *bound_out);

/* The next connection that waits and who it is from; or a negative errno: -EAGAIN for none. */
int socket_accept(int listening, struct address *from_out);

/*
 * A descriptor that is connecting: it becomes writable when socket_error can tell how it went.
 * Closed by the caller. Or a negative errno.
 */
int socket_connect(const struct address *address);

/* Whether it is connected already, as to a server on the same host. */
bool socket_is_connected(int fd);

/* 0, or the negative errno that the connection has met. */
int socket_error(int fd);

/* Whether the other end is on this host: it has a loopback address, or the same as this one. */
bool socket_is_local_peer(int fd);

/* Where the other end has found this host; false if it is gone. */
bool socket_own_address(int fd, struct address *out);

/* How much went or came: 0 from a read is the end, -EAGAIN that it would block. */
int64_t socket_read(int fd, void *bytes, size_t size) __attribute__((warn_unused_result));
int64_t socket_write(int fd, const struct iovec *parts, size_t count);

/* Bytes that were written and have not left this host yet. */
size_t socket_unsent_bytes(int fd);

/* Bytes that were written and that the other side has not taken. */
uint64_t socket_unacked_bytes(int fd);

/*
 * The kernel asks a silent host whether it is still there: where it is not, the socket breaks
 * within half a minute. Nobody asks while data is on its way: then socket_is_unanswered tells it,
 * to be asked now and then. Without effect on sockets of one host, where an end is always told.
 */
void socket_watch_host(int fd);
bool socket_is_unanswered(int fd);

/* Nothing more will be sent; what was, arrives. */
void socket_end(int fd);

#endif
