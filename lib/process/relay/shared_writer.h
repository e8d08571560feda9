/*
 * Writes to a descriptor that other processes may share, such as standard output, without waiting
 * for its reader. O_NONBLOCK would affect those processes too. The caller must ignore SIGPIPE.
 */
#ifndef PROCESS_RELAY_SHARED_WRITER_H
#define PROCESS_RELAY_SHARED_WRITER_H

#include <stdint.h>

#include "base/span.h"

struct shared_writer {
	int fd; /* borrowed; poll it for POLLOUT after a write has accepted nothing */
	/* private */
	int own_fd; /* the same pipe or terminal, opened for non-blocking writes; or negative */
	bool is_examined;
	bool is_file; /* or a device that is no terminal: its writes wait for no reader */
};

struct shared_writer shared_writer_of(int fd);
void shared_writer_release(struct shared_writer *w);

/*
 * Write as much as the destination accepts now. Return the count, which may be 0, or a negative
 * errno, which is -EPIPE if the reader has left.
 */
[[nodiscard]] int64_t shared_writer_write(struct shared_writer *w, struct span bytes);

#endif
