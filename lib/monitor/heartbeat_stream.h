/*
 * Frames over a connection that is silent but for its first moments. Its end is what counts.
 */
#ifndef MONITOR_HEARTBEAT_STREAM_H
#define MONITOR_HEARTBEAT_STREAM_H

#include "codec/protocol/heartbeat.h"

struct heartbeat_stream {
	int fd;
	uint32_t size; /* private, as the rest: of the frame that is coming in */
	char *bytes; /* NULL as long as it is silent */
};

/* Frees what belongs to it, but does not close it. */
void heartbeat_stream_release(struct heartbeat_stream *s);

/*
 * The next frame, a view until the next call: 1; 0 at the end of the connection; -EAGAIN where none
 * is whole; or another negative errno.
 */
int heartbeat_stream_read(struct heartbeat_stream *s, struct span *frame_out);

/* False where it did not leave as a whole: then the connection is of no use. */
bool heartbeat_stream_write(const struct heartbeat_stream *s, struct span frame);

#endif
