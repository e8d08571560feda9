/*
 * Unix domain stream sockets. Only local processes can connect, and the kernel identifies their
 * user.
 */
#ifndef NET_UNIX_SOCKET_H
#define NET_UNIX_SOCKET_H

#include <stdint.h>

#include "base/err.h"

/*
 * Listen on path, with mode 0600. A stale socket file is replaced. Return the descriptor,
 * -EADDRINUSE if another process is listening, or another negative errno. The caller removes the
 * file when it stops listening. The descriptor is blocking. The call briefly changes the process's
 * umask, so other threads must not create files meanwhile.
 */
int unix_socket_listen(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Like unix_socket_listen, but every user may connect. Check each peer with socket_user. */
int unix_socket_listen_public(const char *path, struct err *err)
	__attribute__((warn_unused_result));

/* Return a connected, blocking descriptor, which the caller owns, or a negative errno. */
int unix_socket_connect(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Connect without blocking. Return a non-blocking descriptor, which the caller owns, or a negative
 * errno: -EAGAIN if the listener's backlog is full.
 */
int unix_socket_try_connect(const char *path, struct err *err) __attribute__((warn_unused_result));

/*
 * Store the user ID of the peer of a connected Unix socket (SO_PEERCRED). Return 0, or -ENOTCONN
 * if the socket carries no credentials, as with TCP, or another negative errno.
 */
int socket_user(int fd, uint32_t *uid_out) __attribute__((warn_unused_result));

#endif
