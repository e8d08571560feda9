/*
 * Reads the history of operations that lincheck is to check. The input is parsed line by line, so
 * its whole text is never held in memory.
 */
#include "bin/lincheck/verbs/load.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "codec/text_stream.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

/* One line can hold an array of all events, so allow 127 bytes for each. */
#define LIMIT_LINE_BYTES ((size_t)LIMIT_HISTORY_EVENTS * 127)

enum {
	BATCH = 256
};

struct load_context {
	struct history *history;
	struct history_event_reader reader;
	uint64_t line; /* line number for error messages, or 0 */
	struct err err;
};

/*
 * Load the complete lines of a stream. Return 0, or a negative errno with l->err and l->line set.
 */
static int load_lines(struct load_context *l, struct text_stream *stream)
{
	struct span lines[BATCH];
	int count;

	while ((count = text_stream_batch(stream, lines, BATCH, &l->err)) > 0)
		for (int i = 0; i < count; i++) {
			int r;

			l->line = stream->lines.number + (uint64_t)i;
			r = history_add_line(l->history, &l->reader, lines[i], l->line, &l->err);
			if (r < 0)
				return r;
		}
	if (count < 0)
		l->line = 0;
	return count;
}

/*
 * Read fd to its end, and add the events in each line to the history. Return 0, or a negative errno
 * with the reason in l->err and the line number, or 0, in l->line.
 */
static int load_input(struct load_context *l, int fd)
{
	struct text_stream stream;
	int64_t bytes_read = 1; /* 0 at the end of the input */
	int r = 0;

	text_stream_open(&stream, '\n', LIMIT_LINE_BYTES);
	while (bytes_read > 0 && r == 0) {
		size_t size;
		char *room = text_stream_room(&stream, &size);

		bytes_read = fd_read(fd, room, size);
		if (bytes_read < 0) {
			l->line = 0;
			r = err_set_errno(&l->err, (int)bytes_read);
			break;
		}
		text_stream_fed(&stream, (size_t)bytes_read);
		r = load_lines(l, &stream);
	}
	text_stream_release(&stream);
	return r;
}

enum exit_code load_history(struct history *h, const char *path, enum history_event_format format)
{
	struct load_context l = { .history = h, .reader = HISTORY_EVENT_READER_INIT };
	bool is_stdin = strcmp(path, "-") == 0;
	int fd = is_stdin ? STDIN_FILENO : fd_open(path, O_RDONLY, 0);
	int r = fd < 0 ? err_set_errno(&l.err, fd) : 0;

	if (is_stdin)
		log_if_stdin_is_terminal();
	l.reader.format = format;
	if (r == 0)
		r = load_input(&l, fd);
	if (fd >= 0 && !is_stdin)
		fd_release(fd);
	if (r == 0)
		r = history_event_end(&l.reader, &l.err);
	if (r == 0)
		r = history_end(h, &l.line, &l.err);
	if (r == 0)
		l.line = 0; /* the remaining errors concern no particular line */
	if (r == 0 && history_called(h) == 0)
		r = err_set(&l.err, -EBADMSG, "no operation found (read as %s)",
			    history_event_format_names[l.reader.format]);
	if (r == 0)
		r = history_require_success(h, &l.err);
	history_event_reader_release(&l.reader);
	if (r < 0 && l.line > 0)
		log_error_cause(&l.err, "%s: line %llu", path, (unsigned long long)l.line);
	else if (r < 0)
		log_error_cause(&l.err, "%s", path);
	return r < 0 ? exit_from_errno(r) : EXIT_YES;
}
