/*
 * Receives the sd_notify(3) messages of the command that `hbmon send` runs, and detects when that
 * command hangs during start-up, operation or shutdown. If systemd has started hbmon, the
 * recognized lines of each message are also forwarded to systemd.
 */
#ifndef HBMON_SENDER_NOTIFY_H
#define HBMON_SENDER_NOTIFY_H

#include "base/err.h"
#include "net/loop.h"
#include "process/child.h"

struct notify;

enum notify_message {
	NOTIFY_READY, /* the command sent READY=1; reported once */
	NOTIFY_HUNG, /* the watchdog expired, or the command sent WATCHDOG=trigger */
	NOTIFY_ALIVE /* a hung command has recovered */
};

typedef void notify_fn(void *arg, enum notify_message word);

struct notify_config {
	struct loop *loop;
	notify_fn *on_notification;
	void *arg;
	const char *socket,
		*watchdog; /* NOTIFY_SOCKET and WATCHDOG_USEC of this process, or NULL */
};

/*
 * Create the notification socket. config->socket must outlive the result. The watchdog timeout is
 * 10 s unless config->watchdog or the command sets another. Return 0 or a negative errno.
 */
[[nodiscard]] int notify_open(struct notify **out, const struct notify_config *config,
			      struct err *err);

/*
 * Return NOTIFY_SOCKET and WATCHDOG_USEC for the command's environment, and an entry that removes
 * WATCHDOG_PID. They are valid until n is freed.
 */
const struct child_variable *notify_variables(const struct notify *n);

/* Close the socket and free n, which may be NULL. */
void notify_free(struct notify *n);

#endif
