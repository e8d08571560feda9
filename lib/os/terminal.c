/*
 * Escapes the control characters in text for a terminal, and recognizes the signals that a terminal
 * sends to a whole process group.
 *
 * Text is escaped piece by piece in a buffer on the stack, so that no memory is allocated.
 */
#include "os/terminal.h"

#include <signal.h>
#include <unistd.h>

#include "base/printable.h"
#include "os/fd.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 4096
};

int terminal_write(int fd, struct span text)
{
	char piece[PIECE_BYTES];
	int r = 0;

	while (text.len > 0 && r == 0) {
		size_t size = printable_copy(piece, sizeof(piece), &text, true);

		r = fd_write(fd, span_of(piece, size));
	}
	return r;
}

int terminal_forward(int fd, struct span text)
{
	return isatty(fd) != 0 ? terminal_write(fd, text) : fd_write(fd, text);
}

bool terminal_has_signaled_group(int number, int code)
{
	bool is_hangup = number == SIGHUP || number == SIGCONT;

	return code == SI_KERNEL && !(is_hangup && getsid(0) == getpid());
}
