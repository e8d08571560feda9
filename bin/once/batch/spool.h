/*
 * Collects the output of one item of a batch, and then delivers it in one piece, without
 * waiting for a slow reader. The start of each stream stays in memory, and the rest goes to TMPDIR.
 */
#ifndef ONCE_BATCH_SPOOL_H
#define ONCE_BATCH_SPOOL_H

#include <errno.h>
#include <stdint.h>

#include "process/packet.h"

/* The write_error of an item's file that a background process may not have finished. */
constexpr int SPOOL_UNFINISHED = -EINPROGRESS;

struct spool_stream {
	struct buf start;
	int fd; /* a file with the rest; or negative */
	uint64_t size, sent;
	bool is_line_open;
};

struct spool {
	int hold_error, write_error; /* the first negative errno of each kind, or 0 */
	bool has_lost_reader; /* of our standard output */
	struct spool_stream streams[2]; /* private */
};

void spool_init(struct spool *s);

/* Append bytes that the command has written to stream 1 or 2. */
void spool_add(struct spool *s, int stream, struct span bytes);

/* Pass the output and the errors to an empty spool of another process, which gets the files too. */
void spool_pack(const struct spool *s, struct process_packet *p);
void spool_unpack(struct spool *s, const struct process_packet *p, struct span *rest);

/*
 * Write the next part of the output: standard output to out_fd, and then standard error to our own.
 * Return the descriptor that must become writable before the next call, or -1 if all is written.
 * Output whose reader has left is discarded without an error; see has_lost_reader.
 */
int spool_deliver(struct spool *s, int out_fd);

/* Discard any remaining output and the errors, for the next command or for good. */
void spool_reset(struct spool *s);

/* Return whether an incomplete last line that is written to fd gets a newline. */
bool spool_ends_lines(int fd);

/* Return whether a write of up to PIPE_BUF bytes would not block. */
bool spool_is_writable(int fd);

#endif
