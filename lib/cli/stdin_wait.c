/*
 * Reads all of standard input into a buffer, and warns the user once if no input arrives for a few
 * seconds.
 *
 * The input is polled with a timeout only until the warning has been printed or the buffer is
 * nearly full. An ordinary blocking read (file_read_fd) then gets the rest.
 */
#include "cli/stdin_wait.h"

#include <poll.h>
#include <unistd.h>

#include "base/limit.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"

#include "base/banned.h"

int stdin_wait_read(struct buf *b, struct err *err)
{
	struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };
	const bool is_terminal = isatty(input.fd);

	log_if_stdin_is_terminal(); /* a terminal gets its notice at once */
	while (!is_terminal && b->max - b->size >= LIMIT_BLOCK_BYTES) {
		int64_t n;

		if (poll(&input, 1, STDIN_WAIT_MS) == 0) {
			log_warning(STDIN_WAIT_NOTICE);
			break;
		}
		n = fd_read(input.fd, buf_room(b, LIMIT_BLOCK_BYTES), LIMIT_BLOCK_BYTES);
		if (n <= 0)
			return n < 0 ? err_set_errno(err, (int)n) : 0;
		buf_commit(b, (size_t)n);
	}
	return file_read_fd(input.fd, b, err);
}
