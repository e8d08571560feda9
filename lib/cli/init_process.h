/*
 * Lets a tool that is started as process 1, as in a container, behave as it does elsewhere.
 *
 * The kernel discards every signal that process 1 neither catches nor blocks, including those that
 * it sends to itself, and makes it the parent of all orphans; see pid_namespaces(7). A tool
 * therefore never does its work in process 1.
 */
#ifndef CLI_INIT_PROCESS_H
#define CLI_INIT_PROCESS_H

#include <sys/socket.h>
#include <sys/un.h>

#include "base/span.h"

/*
 * If this is process 1, fork and return only in the child. Process 1 then forwards signals to the
 * child, reaps orphans, and exits with the child's status, or 128 plus the signal that killed it.
 *
 * Call it before any threads exist, while SIGCHLD is not ignored and the standard descriptors are
 * open. Return 0, or a negative errno, after which the caller must exit.
 */
int init_process_split(void) __attribute__((warn_unused_result));

/*
 * Send a datagram from the process that was originally started, because a service manager ignores
 * other senders. Process 1 relays messages of up to 4096 bytes. Errors are ignored.
 */
void init_process_send(const struct sockaddr_un *address, socklen_t size, struct span message);

#endif
