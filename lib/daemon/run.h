/*
 * The start-up steps that all daemons share.
 *
 *	daemon_raise_fd_limit();
 *	r = open_listeners(&state, &err);
 *	if (r < 0)
 *		return daemon_fail(r, &err);
 *	daemon_run(&(struct daemon_config){ .loop = loop, .on_shutdown = drain, .arg = &state });
 */
#ifndef DAEMON_RUN_H
#define DAEMON_RUN_H

#include "base/err.h"
#include "base/exit.h"
#include "net/loop.h"

struct daemon_config {
	struct loop *loop;
	loop_fn *
		on_shutdown; /* called for each SIGTERM and SIGINT; must eventually stop the loop */
	void *arg; /* passed to on_shutdown */
	int ready_fd; /* the value of --ready-fd, or 0 */
};

/*
 * Raise the soft limit on file descriptors to the hard limit, if possible. Call it before creating
 * a listener, because listeners derive their connection limits from it. Child processes inherit it.
 */
void daemon_raise_fd_limit(void);

/*
 * Install on_shutdown for SIGTERM and SIGINT, announce readiness on ready_fd and $NOTIFY_SOCKET
 * (see readiness.h), and run the loop until it is stopped. Call it once clients can connect.
 */
void daemon_run(const struct daemon_config *config);

/*
 * Return the exit status of a daemon that cannot start because of this negative errno:
 *
 * - -EINVAL: EXIT_USAGE
 * - -EBUSY: EXIT_RETRY
 * - -ENOMEDIUM: EXIT_NO_INPUT
 * - -EHOSTUNREACH and -ELIBACC: EXIT_UNAVAILABLE
 * - any other: the result of exit_from_errno
 */
enum exit_code daemon_exit_status(int error);

/* Log why the daemon cannot start, and return daemon_exit_status(error). */
enum exit_code daemon_fail(int error, const struct err *err);

#endif
