/*
 * The start-up steps that all daemons share.
 *
 *	fd_raise_limit();
 *	r = daemon_settings_load(&settings, &spec, &err);
 *	if (r == 0)
 *		r = open_listeners(&state, daemon_settings_values(settings), &err);
 *	if (r < 0)
 *		return daemon_fail(r, &err);
 *	daemon_run(&(struct daemon_config){ .loop = loop, .on_shutdown = drain, .arg = &state,
 *		.settings = settings, .apply = apply, .log = &log });
 */
#ifndef DAEMON_RUN_H
#define DAEMON_RUN_H

#include "base/err.h"
#include "base/exit.h"
#include "daemon/config_file.h"
#include "daemon/log.h"
#include "net/loop.h"

/* The service manager's settings. The socket points into the original environment. */
struct daemon_manager {
	const char *socket; /* NOTIFY_SOCKET, or NULL */
	uint64_t watchdog_us; /* WATCHDOG_USEC, or 0 */
};

/*
 * Read the service manager's variables, and remove them from the environment, so that children do
 * not inherit them. Call this function before any thread or child is started.
 */
struct daemon_manager daemon_manager_claim(void);

struct daemon_config {
	struct loop *loop;
	/* Called for each SIGTERM and SIGINT; must eventually stop the loop. */
	loop_fn *on_shutdown;
	void *arg; /* passed to the callbacks */
	int ready_fd; /* the value of --ready-fd, or 0 */
	struct daemon_settings *settings; /* reloaded on SIGHUP */
	daemon_apply_fn *apply;
	loop_fn *on_reloaded; /* optional; called after each SIGHUP, whatever the result */
	struct daemon_log *log;
	/* Optional. With it, the loop also sends WATCHDOG=1 twice in each watchdog period. */
	const struct daemon_manager *manager;
};

/*
 * Install on_shutdown for SIGTERM and SIGINT, announce readiness on ready_fd and $NOTIFY_SOCKET
 * (see readiness.h), and run the loop until it is stopped. Call it once clients can connect.
 *
 * SIGHUP calls daemon_settings_reload, also if it arrived during start-up (see hangup.h). It is
 * ignored once the shutdown has begun. Reloads and the shutdown are announced on $NOTIFY_SOCKET.
 */
void daemon_run(const struct daemon_config *config);

/* Return whether a service manager expects notifications on $NOTIFY_SOCKET. */
bool daemon_is_supervised(void);

/*
 * Return the exit status of a daemon that cannot start because of this negative errno:
 *
 * - -EINVAL: EXIT_USAGE
 * - -EBUSY: EXIT_RETRY
 * - -ENOMEDIUM: EXIT_NO_INPUT
 * - -EHOSTUNREACH and -ELIBACC: EXIT_UNAVAILABLE
 * - -EKEYEXPIRED and -EKEYREJECTED: EXIT_DENIED
 * - any other: the result of exit_from_errno
 */
enum exit_code daemon_exit_status(int error);

/* Log why the daemon cannot start, and return daemon_exit_status(error). */
enum exit_code daemon_fail(int error, const struct err *err);

#endif
