/*
 * Reads the history of operations that lincheck is to check. The input is parsed line by line, so
 * its whole text is never held in memory.
 */
#include "load.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/limit.h"
#include "codec/line.h"
#include "os/fd.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	BATCH = 256
};

struct load_context {
	struct history *history;
	struct history_event_reader reader;
	uint64_t line; /* line number for error messages, or 0 */
	struct err err;
};

/* Load a batch of lines. Return 0, or a negative errno with l->err and l->line set. */
static int load_lines(struct load_context *l, const struct span *lines, size_t count,
		      uint64_t number)
{
	int r = 0;

	for (size_t i = 0; i < count && r == 0; i++) {
		l->line = number + i;
		r = history_add_line(l->history, &l->reader, lines[i], l->line, &l->err);
	}
	return r;
}

/*
 * Read fd to its end, and add the events in each line to the history. Return 0, or a negative errno
 * with the reason in l->err and the line number, or 0, in l->line.
 */
static int load_input(struct load_context *l, int fd)
{
	struct span lines[BATCH];
	struct line splitter;
	int64_t bytes_read = 1; /* 0 at the end of the input */
	int r = 0;

	line_open(&splitter, '\n', LIMIT_RECORD_BYTES);
	while (bytes_read > 0 && r == 0) {
		size_t size, count;
		char *room = line_room(&splitter, &size);

		if (room == NULL) {
			l->line = splitter.number;
			r = err_set(&l->err, -EMSGSIZE, "longer than %d bytes", LIMIT_RECORD_BYTES);
			break;
		}
		bytes_read = fd_read(fd, room, size);
		if (bytes_read < 0) {
			l->line = 0;
			r = err_set_errno(&l->err, (int)bytes_read);
			break;
		}
		line_fed(&splitter, (size_t)bytes_read);
		while (r == 0 && (count = line_batch(&splitter, lines, BATCH)) > 0)
			r = load_lines(l, lines, count, splitter.number);
	}
	line_release(&splitter);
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
