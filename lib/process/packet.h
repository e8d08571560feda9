/*
 * Passes messages of any size, with open descriptors, over a stream socket between two processes
 * that have forked from the same program. Both calls block until the whole message has passed.
 */
#ifndef PROCESS_PACKET_H
#define PROCESS_PACKET_H

#include "base/buf.h"
#include "os/fd_passing.h"

struct process_packet {
	struct buf bytes;
	struct passed_fds passed;
};

#define PACKET_INIT { .bytes = BUF_INIT(SIZE_MAX / 2) }

/* Create the two ends of a socket. Return 0 or a negative errno. */
[[nodiscard]] int packet_open_pair(int ends[static 2]);

/* Append a string with its NUL, or a list of strings that ends with NULL. */
void packet_add_string(struct process_packet *p, const char *text);
void packet_add_strings(struct process_packet *p, char *const *texts);

/* Append bytes with their size. */
void packet_add_bytes(struct process_packet *p, struct span bytes);

/* Send a packet, and free its bytes. Its descriptors stay open. Return 0 or a negative errno. */
[[nodiscard]] int packet_send(int socket, struct process_packet *p);

/*
 * Replace the contents of p with the next packet. The caller owns its descriptors, and frees its
 * bytes. Return false if the other end is closed.
 */
[[nodiscard]] bool packet_receive(int socket, struct process_packet *p);

/* Remove a value of a fixed size, or what packet_add_bytes has added, from the rest of a packet. */
void packet_consume(struct span *rest, void *out, size_t size);
struct span packet_consume_bytes(struct span *rest);

/* Return the strings from `offset` to the end, followed by NULL. Free the array with mem_free. */
char **packet_strings(const struct process_packet *p, size_t offset);

#endif
