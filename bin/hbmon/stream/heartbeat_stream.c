/*
 * Reads and writes heartbeat frames on a TCP connection.
 *
 * Each frame's header gives its length. Frames are small and rare enough to fit in the socket
 * buffer, so writes are not queued.
 */
#include "bin/hbmon/stream/heartbeat_stream.h"

#include <errno.h>

#include "base/mem.h"
#include "net/socket.h"

#include "base/banned.h"

void heartbeat_stream_release(struct heartbeat_stream *s)
{
	mem_free(s->bytes);
	s->bytes = NULL;
	s->size = 0;
}

int heartbeat_stream_read(struct heartbeat_stream *s, struct span *frame_out)
{
	for (;;) {
		/* Read the header first, and then the rest of the frame whose size it gives. */
		size_t wanted = s->size < HEARTBEAT_HEAD_BYTES
					? HEARTBEAT_HEAD_BYTES
					: heartbeat_size(span_of(s->bytes, s->size));
		int64_t n;

		if (wanted == 0)
			return -EBADMSG; /* heartbeat_size has rejected the header */
		if (s->size == wanted) {
			s->size = 0;
			*frame_out = span_of(s->bytes, wanted);
			return 1;
		}
		/* Allocate only what is needed: most frames are far below the maximum size. */
		s->bytes = mem_resize(s->bytes, wanted, 1);
		n = socket_read(s->fd, s->bytes + s->size, wanted - s->size);
		if (n <= 0 && s->size == 0)
			heartbeat_stream_release(s); /* an idle connection needs no buffer */
		if (n <= 0)
			return (int)n;
		s->size += (uint32_t)n;
	}
}

bool heartbeat_stream_write(const struct heartbeat_stream *s, struct span frame)
{
	struct iovec part = { .iov_base = (void *)(uintptr_t)frame.data, .iov_len = frame.len };

	return socket_write(s->fd, &part, 1) == (int64_t)frame.len;
}
