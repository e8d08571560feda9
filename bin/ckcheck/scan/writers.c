/*
 * Detects whether another process is writing to a file that is being verified or repaired.
 *
 * Current writers are detected with a read lease (fcntl(2)), which the kernel grants only if the
 * file is not open for writing. Writers that have already closed it are detected with inotify(7).
 */
#include "bin/ckcheck/scan/writers.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/inotify.h>

#include "os/fd.h"
#include "os/fs/mount_point.h"

#include "base/banned.h"

/* A lease break raises SIGIO, which would terminate the process, so use the ignored SIGURG. */
bool writers_has_any(int fd)
{
	if (fcntl(fd, F_SETSIG, SIGURG) < 0)
		return false;
	if (fcntl(fd, F_SETLEASE, F_RDLCK) < 0) /* NFS and SMB may refuse even without a writer */
		return errno == EAGAIN && mount_point_is_local(fd);
	(void)fcntl(fd, F_SETLEASE, F_UNLCK); /* closing the file also releases the lease */
	return false;
}

int writers_check_none(const struct subtree *tree, const char *path, struct err *err)
{
	int fd = subtree_open_regular(tree, path, NULL);
	const bool has_writer = fd == SUBTREE_LEASED || (fd >= 0 && writers_has_any(fd));

	fd_release(fd);
	if (!has_writer)
		return 0;
	return err_set_hinted(err, -EBUSY, "another process has it open for writing",
			      "stop that process and run the command again");
}

int writers_watch(int fd)
{
	int watch = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
	char path[64];

	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd); /* always fits */
	if (watch < 0 || inotify_add_watch(watch, path, IN_CLOSE_WRITE) >= 0)
		return watch;
	fd_release(watch);
	return -1;
}

bool writers_have_closed(int watch)
{
	struct inotify_event event;
	bool has_any = false;

	while (watch >= 0 && fd_read(watch, &event, sizeof(event)) > 0)
		has_any |= (event.mask & IN_CLOSE_WRITE) != 0;
	return has_any;
}
