/*
 * Sockets that are files: only processes of this host reach them, and the kernel says whose they
 * are.
 */
#ifndef NET_UNIX_SOCKET_H
#define NET_UNIX_SOCKET_H

#include <stdint.h>

#include "base/err.h"

/*
 * A descriptor that listens at the path, for this user and root alone. A file that was left behind
 * by a process that is gone is replaced; -EADDRINUSE where one still listens. Whoever stops
 * listening removes the file.
 */
int unix_socket_listen(const char *path, struct err *err) __attribute__((warn_unused_result));

/* Like unix_socket_listen, but every user may connect. Check each peer with socket_user. */
int unix_socket_listen_public(const char *path, struct err *err)
	__attribute__((warn_unused_result));

/* A connected descriptor, or a negative errno. */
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
