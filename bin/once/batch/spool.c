/*
 * Holds the output of an item, and copies it to the standard streams without blocking.
 */
#include "bin/once/batch/spool.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/num.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "process/relay/shared_writer.h"

#include "base/banned.h"

constexpr size_t START_BYTES = 1 << 16;
constexpr size_t PIECE_BYTES = 1 << 16;
constexpr int PIECES_PER_CALL = 64; /* the caller has other work between the calls */

void spool_init(struct spool *s)
{
	*s = (struct spool){};
	for (size_t i = 0; i < ARRAY_COUNT(s->streams); i++)
		s->streams[i] = (struct spool_stream){ .start = BUF_INIT(START_BYTES), .fd = -1 };
}

void spool_add(struct spool *s, int stream, struct span bytes)
{
	struct spool_stream *held = &s->streams[stream - STDOUT_FILENO];
	const size_t start_size = num_min(bytes.len, buf_left(&held->start));

	if (s->hold_error < 0 || bytes.len == 0)
		return;
	buf_add(&held->start, span_of(bytes.data, start_size));
	held->size += start_size;
	held->is_line_open = bytes.data[bytes.len - 1] != '\n';
	bytes = span_from(bytes, start_size);
	if (bytes.len == 0)
		return;
	if (held->fd < 0)
		held->fd = file_open_temporary();
	s->hold_error =
		held->fd < 0 ? held->fd : fd_write_at(held->fd, bytes, held->size - START_BYTES);
	if (s->hold_error == 0)
		held->size += bytes.len;
}

/* Copy held bytes from an offset. Return their number, 0 at the end, or a negative errno. */
static int64_t read_held(const struct spool *s, int stream, uint64_t offset, void *bytes,
			 size_t size)
{
	const struct spool_stream *held = &s->streams[stream - STDOUT_FILENO];
	int64_t n;

	if (offset >= held->size)
		return 0;
	if (offset < held->start.size) {
		size = num_min(size, held->start.size - offset);
		memcpy(bytes, held->start.data + offset, size);
		return (int64_t)size;
	}
	n = fd_read_at(held->fd, bytes, num_min(size, held->size - offset), offset - START_BYTES);
	return n == 0 ? -EIO : n;
}

void spool_pack(const struct spool *s, struct process_packet *p)
{
	buf_add(&p->bytes, span_of(s, sizeof(*s)));
	for (size_t i = 0; i < ARRAY_COUNT(s->streams); i++) {
		packet_add_bytes(p, buf_span(&s->streams[i].start));
		if (s->streams[i].fd >= 0)
			p->passed.fds[p->passed.count++] = s->streams[i].fd;
	}
}

void spool_unpack(struct spool *s, const struct process_packet *p, struct span *rest)
{
	size_t used_count = 0;

	packet_consume(rest, s, sizeof(*s));
	for (size_t i = 0; i < ARRAY_COUNT(s->streams); i++) {
		struct spool_stream *held = &s->streams[i];

		buf_init(&held->start, START_BYTES);
		buf_add(&held->start, packet_consume_bytes(rest));
		if (held->fd < 0)
			continue;
		held->fd = used_count < p->passed.count ? p->passed.fds[used_count++] : -1;
		if (held->fd < 0) { /* the kernel has dropped the descriptor */
			held->size = held->start.size;
			s->hold_error = -EMFILE;
		}
	}
}

/* In a log, the next item or message must start on its own line. Data stays as it is. */
bool spool_ends_lines(int fd)
{
	return fd == STDERR_FILENO || isatty(fd);
}

bool spool_is_writable(int fd)
{
	return poll(&(struct pollfd){ .fd = fd, .events = POLLOUT }, 1, 0) > 0;
}

/* Write a part of one piece. Return its size, which may be 0, or a negative errno. */
static int64_t send_piece(struct spool *s, int stream, struct shared_writer *writer)
{
	struct spool_stream *held = &s->streams[stream - STDOUT_FILENO];
	char piece[PIECE_BYTES];
	int64_t n = read_held(s, stream, held->sent, piece, sizeof(piece));

	if (n <= 0)
		return n;
	n = shared_writer_write(writer, span_of(piece, (size_t)n));
	held->sent += n > 0 ? (uint64_t)n : 0;
	return n;
}

/* Write a part of one stream, and return whether nothing is left. */
static bool deliver_stream(struct spool *s, int stream, int fd)
{
	struct spool_stream *held = &s->streams[stream - STDOUT_FILENO];
	struct shared_writer writer = shared_writer_of(fd);
	int64_t n = 1;

	if (held->sent == held->size)
		return true;
	if (held->is_line_open && spool_ends_lines(fd))
		spool_add(s, stream, SPAN_LITERAL("\n"));
	if (!spool_is_writable(fd))
		return false;
	log_progress_end();
	for (int i = 0; i < PIECES_PER_CALL && n > 0 && held->sent < held->size; i++)
		n = send_piece(s, stream, &writer);
	shared_writer_release(&writer);
	if (n < 0)
		held->sent = held->size;
	if (n == -EPIPE && fd == STDOUT_FILENO)
		s->has_lost_reader = true;
	if (n < 0 && n != -EPIPE && s->write_error == 0)
		s->write_error = (int)n;
	return held->sent == held->size;
}

int spool_deliver(struct spool *s, int out_fd)
{
	if (!deliver_stream(s, STDOUT_FILENO, out_fd))
		return out_fd;
	return deliver_stream(s, STDERR_FILENO, STDERR_FILENO) ? -1 : STDERR_FILENO;
}

void spool_reset(struct spool *s)
{
	for (size_t i = 0; i < ARRAY_COUNT(s->streams); i++) {
		buf_release(&s->streams[i].start);
		fd_release(s->streams[i].fd);
	}
	spool_init(s);
}
