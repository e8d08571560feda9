/*
 * Reads all of standard input into a buffer or a file, and warns the user once if no input arrives
 * for a few seconds.
 *
 * The input is polled with a timeout only until the warning has been printed or the buffer is
 * nearly full. Ordinary blocking reads then get the rest.
 */
#include "cli/stdin_wait.h"

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/limit.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 1 << 16 /* the default capacity of a pipe */
};

/* Wait for input for a few seconds. If none arrives, warn the user and return false. */
static bool arrives_soon(void)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };

	if (poll(&input, 1, STDIN_WAIT_MS) != 0)
		return true;
	log_warning(STDIN_WAIT_NOTICE);
	return false;
}

int stdin_wait_read(struct buf *b, struct err *err)
{
	const bool is_terminal = isatty(STDIN_FILENO);

	log_if_stdin_is_terminal(); /* a terminal gets its notice at once */
	while (!is_terminal && b->max - b->size >= LIMIT_BLOCK_BYTES && arrives_soon()) {
		int64_t n =
			fd_read(STDIN_FILENO, buf_room(b, LIMIT_BLOCK_BYTES), LIMIT_BLOCK_BYTES);

		if (n <= 0)
			return n < 0 ? err_set_errno(err, (int)n) : 0;
		buf_commit(b, (size_t)n);
	}
	return file_read_fd(STDIN_FILENO, b, err);
}

int stdin_wait_copy(int fd, uint64_t max)
{
	char piece[PIECE_BYTES];
	bool may_warn = !isatty(STDIN_FILENO);
	uint64_t size = 0;
	int r = 0;

	log_if_stdin_is_terminal();
	while (r == 0) {
		int64_t n;

		may_warn = may_warn && arrives_soon();
		n = fd_read(STDIN_FILENO, piece, sizeof(piece));
		if (n <= 0)
			return (int)n;
		if ((uint64_t)n > max - size)
			return -EMSGSIZE;
		r = fd_write_at(fd, span_of(piece, (size_t)n), size);
		size += (uint64_t)n;
	}
	return r;
}
