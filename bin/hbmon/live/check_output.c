/*
 * Captures the output of one run of the command that `hbmon until` repeats. The output can later be
 * passed on in full, or its last lines can be quoted in an error message.
 */
#include "bin/hbmon/live/check_output.h"

#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "os/fd.h"
#include "os/fs/spill_file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16, /* the default capacity of a pipe */
	END_BYTES = 2048,
	END_LINES = 5
};

static bool has_one_destination(void)
{
	struct stat output, error;

	return fd_stat(STDOUT_FILENO, &output) == 0 && fd_stat(STDERR_FILENO, &error) == 0 &&
	       output.st_dev == error.st_dev && output.st_ino == error.st_ino;
}

static int open_file(int *fd)
{
	*fd = spill_file_open();
	return *fd < 0 ? *fd : 0;
}

int check_output_open(struct check_output *o)
{
	bool is_shared = has_one_destination();
	const int streams[] = { CHILD_INHERIT, is_shared ? CHILD_INHERIT : CHILD_PIPE, CHILD_PIPE };
	int r;

	*o = (struct check_output)CHECK_OUTPUT_INIT;
	r = child_pipes_open(&o->pipes, streams);
	if (r == 0)
		r = open_file(&o->error_fd);
	if (r < 0)
		return r;
	return is_shared ? r : open_file(&o->output_fd);
}

/* Return the stream whose pipe carries standard output. */
static int output_stream(const struct check_output *o)
{
	return o->output_fd < 0 ? STDERR_FILENO : STDOUT_FILENO;
}

int check_output_redirect(const struct check_output *o)
{
	const int streams[] = { CHILD_DEV_NULL, o->pipes.child_fds[output_stream(o)], CHILD_PIPE };

	return child_pipes_connect(&o->pipes, streams);
}

struct pollfd check_output_event(const struct check_output *o, int stream)
{
	return (struct pollfd){ .fd = o->pipes.fds[stream], .events = POLLIN };
}

static bool store_piece(struct check_output *o, int stream, int fd)
{
	char *piece = mem_alloc(PIECE_BYTES); /* on the stack, each page would be probed */
	int64_t n = child_pipes_read(&o->pipes, stream, piece, PIECE_BYTES);
	int r = 0;

	if (n > 0) {
		(void)spill_file_prepare(fd, (size_t)n); /* with a full disk, it stays in memory */
		r = fd_write(fd, span_of(piece, (size_t)n));
	}
	mem_free(piece);
	if (r < 0)
		o->write_errors[stream] = r;
	return n > 0;
}

bool check_output_advance(struct check_output *o)
{
	bool had_output = store_piece(o, STDOUT_FILENO, o->output_fd);

	return store_piece(o, STDERR_FILENO, o->error_fd) || had_output;
}

void check_output_end(struct check_output *o, bool has_succeeded)
{
	child_pipes_end(&o->pipes, CHILD_LINGER_MS);
	while (child_pipes_linger(&o->pipes, has_succeeded))
		if (!check_output_advance(o))
			(void)poll(NULL, 0, CHILD_LINGER_POLL_MS); /* the loop checks the time */
	while (check_output_advance(o))
		continue;
	if (has_succeeded && o->pipes.is_held)
		log_warning_hint(CHILD_HELD_WARNING, CHILD_HELD_HINT);
	child_pipes_release(&o->pipes);
}

static int copy_file(int from, int to)
{
	char *block = mem_alloc(PIECE_BYTES);
	struct stat st;
	int r = fd_stat(from, &st);

	for (uint64_t at = 0; r == 0 && at < (uint64_t)st.st_size; at += PIECE_BYTES) {
		size_t size = (size_t)num_min((uint64_t)st.st_size - at, PIECE_BYTES);
		int64_t n = fd_read_at(from, block, size, at);

		r = n < 0 ? (int)n : fd_write(to, span_of(block, (size_t)n));
	}
	mem_free(block);
	return r;
}

int check_output_verify(const struct check_output *o)
{
	return o->write_errors[output_stream(o)];
}

int check_output_deliver(const struct check_output *o)
{
	if (o->output_fd < 0)
		return copy_file(o->error_fd, STDOUT_FILENO);
	if (o->write_errors[STDERR_FILENO] < 0)
		log_warning("cannot buffer all of the check's standard error in TMPDIR");
	(void)copy_file(o->error_fd, STDERR_FILENO); /* lost diagnostics do not void the result */
	return copy_file(o->output_fd, STDOUT_FILENO);
}

/*
 * Read the end of a file into text, and return its last END_LINES lines without the final newline.
 * After an error, the result is empty.
 */
static struct span read_end(int fd, char text[static END_BYTES])
{
	size_t start, end, lines = 0;
	struct stat st;
	int64_t n = fd_stat(fd, &st);

	if (n == 0) {
		uint64_t offset = st.st_size > END_BYTES ? (uint64_t)st.st_size - END_BYTES : 0;

		n = fd_read_at(fd, text, END_BYTES, offset);
	}
	end = n < 0 ? 0 : (size_t)n; /* n is the number of bytes read, or a negative errno */
	while (end > 0 && text[end - 1] == '\n')
		end--;
	/* Go back until END_LINES lines follow start. */
	for (start = end; start > 0; start--)
		if (text[start - 1] == '\n' && ++lines == END_LINES)
			break;
	return span_of(text + start, end - start);
}

void check_output_show_end(const struct check_output *o)
{
	char text[END_BYTES];
	struct span rest = read_end(o->error_fd, text), line;

	while (span_cut(&rest, '\n', &line)) {
		line = span_trim(line);
		if (line.len > 0)
			log_error("> %.*s", (int)line.len, line.data);
	}
	if (o->output_fd < 0)
		return; /* both streams share one file, which was shown above */
	if (!isatty(STDOUT_FILENO))
		return; /* standard output may hold a secret */
	/* Standard error leads elsewhere, perhaps to a log, so write to the terminal itself. */
	rest = read_end(o->output_fd, text);
	if (rest.len > 0 && (log_answer(STDOUT_FILENO, rest) < 0 ||
			     log_answer(STDOUT_FILENO, SPAN_LITERAL("\n")) < 0))
		return; /* the terminal is gone */
}

void check_output_release(struct check_output *o)
{
	child_pipes_release(&o->pipes);
	fd_release(o->error_fd); /* the contents are no longer needed */
	fd_release(o->output_fd);
	*o = (struct check_output)CHECK_OUTPUT_INIT;
}
