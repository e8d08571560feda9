/*
 * Delivers an alert by running a receiver's shell command, and writing the message to the command's
 * standard input.
 */
#ifndef HBMON_NOTIFY_COMMAND_DELIVERY_H
#define HBMON_NOTIFY_COMMAND_DELIVERY_H

#include "bin/hbmon/notify/message.h"
#include "bin/hbmon/notify/receiver.h"

struct command_delivery;

struct command_delivery_config {
	struct child_loop *children;
	const char *command;
	const struct message *message; /* becomes the HBMON_* variables */
	struct span input; /* borrowed until on_done */
	uint64_t timeout_ms;
	receiver_done_fn *on_done; /* any exit status other than 0 is an error */
	void *arg;
};

/*
 * Start the command. The delivery is freed after on_done. Return 0, or a negative errno, in which
 * case on_done is not called.
 */
[[nodiscard]] int command_delivery_start(struct command_delivery **out,
					 const struct command_delivery_config *config,
					 struct err *err);

/* Kill the command and free the delivery, without calling on_done. d may be NULL. */
void command_delivery_cancel(struct command_delivery *d);

#endif
