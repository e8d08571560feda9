/*
 * Signal handlers are installed before readiness is announced, so a service manager that stops the
 * daemon immediately still gets a graceful shutdown.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "daemon/run.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "daemon/readiness.h"
#include "os/log.h"

#include "base/banned.h"

void daemon_raise_fd_limit(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) < 0)
		return;
	files.rlim_cur = files.rlim_max;
	(void)setrlimit(RLIMIT_NOFILE, &files); /* on failure, fewer connections are accepted */
}

void daemon_run(const struct daemon_config *config)
{
	loop_signal(config->loop, SIGTERM, config->on_shutdown, config->arg);
	loop_signal(config->loop, SIGINT, config->on_shutdown, config->arg);
	readiness_announce(config->ready_fd, getenv("NOTIFY_SOCKET"));
	(void)loop_run(config->loop); /* callbacks report their own errors */
}

enum exit_code daemon_exit_status(int error)
{
	switch (error) {
	case -EINVAL:
		return EXIT_USAGE;
	case -EBUSY: /* another process holds the data directory */
		return EXIT_RETRY;
	case -ENOMEDIUM: /* the data directory is unexpectedly empty */
		return EXIT_NO_INPUT;
	case -EHOSTUNREACH:
	case -ELIBACC: /* an optional shared library is not installed */
		return EXIT_UNAVAILABLE;
	default:
		return exit_from_errno(error);
	}
}

enum exit_code daemon_fail(int error, const struct err *err)
{
	log_error("%s", err->text);
	return daemon_exit_status(error);
}
