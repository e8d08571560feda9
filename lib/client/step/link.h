/*
 * The connection from a `once step` command, or from a tool inside a step, to the run: the `once`
 * process that has started the script. codec/protocol/step_message.h defines the messages.
 */
#ifndef CLIENT_STEP_LINK_H
#define CLIENT_STEP_LINK_H

#include "base/exit.h"
#include "codec/protocol/step_message.h"
#include "client/step/address.h"

struct step_link {
	struct run_address address; /* its socket is 0 outside a run */
	int fd; /* -1 if the run cannot be reached */
	bool is_step; /* this and the next member are private */
	struct buf reply;
};

/* Connect to the run that ONCE_RUN names, if that is possible. Nothing is logged. */
void step_link_connect(struct step_link *l);

/*
 * Connect likewise, as a step. Until step_link_close, this process's messages go to the run's
 * standard error, wherever the script has redirected its own.
 */
void step_link_open(struct step_link *l);
void step_link_close(struct step_link *l);

/* Return EXIT_YES if the link is connected. Otherwise log why, and return the exit status. */
enum exit_code step_link_check(const struct step_link *l);

/* Send a message that has no reply. Return false if the run is gone. */
bool step_link_send(const struct step_link *l, const struct step_message *m);

/*
 * Send a message and wait for the reply, which is valid until the next call. If the run is gone, or
 * a blocked termination signal arrives, return a RESULT with a suitable status and no flags.
 */
struct step_message step_link_ask(struct step_link *l, const struct step_message *m);

/* Return whether the run has closed the connection. */
bool step_link_is_lost(const struct step_link *l);

#endif
