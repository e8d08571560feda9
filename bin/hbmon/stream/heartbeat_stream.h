/*
 * Reads and writes frames of the heartbeat protocol on the TCP connection between a sender and a
 * monitor.
 *
 * The heartbeats themselves travel over UDP, so the connection is normally idle after the
 * handshake. Its main purpose is fast detection: when the sender dies, the monitor sees the
 * connection close.
 */
#ifndef HBMON_STREAM_HEARTBEAT_STREAM_H
#define HBMON_STREAM_HEARTBEAT_STREAM_H

#include "codec/protocol/heartbeat.h"

struct heartbeat_stream {
	int fd; /* a non-blocking socket, owned by the caller; zero the other fields */
	uint32_t size; /* private: bytes received of the current frame */
	char *bytes; /* private: read buffer; NULL while the stream is idle */
};

/* Free the read buffer. The descriptor stays open. */
void heartbeat_stream_release(struct heartbeat_stream *s);

/*
 * Read the next frame without blocking. Return 1 and set *frame_out, which is valid until the next
 * call. Otherwise return 0 at end of file (even within a frame), -EAGAIN if no frame is complete,
 * -EBADMSG for an invalid header, or another negative errno.
 */
int heartbeat_stream_read(struct heartbeat_stream *s, struct span *frame_out);

/* Write a frame. Return false if it was not written completely, which corrupts the stream. */
bool heartbeat_stream_write(const struct heartbeat_stream *s, struct span frame);

#endif
