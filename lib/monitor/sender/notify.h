/*
 * What a command says of itself by sd_notify(3): that it is ready, and from then on, where it has
 * begun with that, that it is alive (WATCHDOG=1). Passed on to systemd where that has started us.
 */
#ifndef MONITOR_SENDER_NOTIFY_H
#define MONITOR_SENDER_NOTIFY_H

#include "base/err.h"
#include "net/loop.h"
#include "process/child.h"

struct notify;

enum notify_message {
	NOTIFY_READY,
	NOTIFY_HUNG, /* it has missed its time, or says so itself */
	NOTIFY_ALIVE /* again */
};

typedef void notify_fn(void *arg, enum notify_message word);

struct notify_config {
	struct loop *loop;
	notify_fn *on_notification;
	void *arg;
	const char *socket,
		*watchdog; /* NOTIFY_SOCKET and WATCHDOG_USEC of this process, or NULL */
};

/* 0 or a negative errno. */
int notify_open(struct notify **out, const struct notify_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* For the environment of the command, as long as this. */
const struct child_variable *notify_variables(const struct notify *n);

/* NULL is fine. */
void notify_free(struct notify *n);

#endif
