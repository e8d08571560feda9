/*
 * Detects the exit of any process through a pidfd, which a reused process ID cannot mislead.
 */
#include "process/process_exit.h"

#include <errno.h>
#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/banned.h"

int process_exit_open(pid_t pid, struct err *err)
{
	/* glibc has a wrapper for this system call only since 2.36. */
	const int fd = (int)syscall(SYS_pidfd_open, pid, 0);

	if (fd >= 0)
		return fd;
	if (errno == ENOSYS || errno == EPERM)
		return err_set(err, -ENOSYS,
			       "--pid needs the system call pidfd_open (Linux 5.3), "
			       "which is missing or forbidden");
	return err_wrap(err, err_set_errno(err, -errno), "--pid %d", (int)pid);
}

bool process_exit_has_happened(int fd)
{
	struct pollfd event = { .fd = fd, .events = POLLIN };

	return poll(&event, 1, 0) > 0;
}
