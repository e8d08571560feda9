/*
 * The Unix socket on which the run (the `once` process that has started a script) accepts
 * connections from the script's `once step` commands. No function blocks. A connection is ignored
 * until its peer has proven that it runs as the same user, and has sent the secret from ONCE_RUN.
 */
#ifndef ONCE_RUNBOOK_SERVER_H
#define ONCE_RUNBOOK_SERVER_H

#include <sys/types.h>

#include "codec/protocol/step_message.h"
#include "client/step/address.h"

enum {
	STEP_SERVER_PENDING_MAX = 128 /* unauthenticated connections; one more evicts the oldest */
};

struct step_peer {
	pid_t pid; /* 0 if it is in another PID namespace */
	int fd; /* -1 once the connection has ended */
	struct buf in, out; /* this and the following members are private */
	size_t taken, sent;
};

struct step_server {
	struct run_address address; /* its socket and secrets */
	int event_fd; /* readable when there may be something to do; -1 after a failure */
	int listener; /* this and the following members are private */
	int pending[STEP_SERVER_PENDING_MAX]; /* oldest first */
	size_t pending_count;
};

/* Listen on a new socket. If that fails, steps report that they cannot reach their run. */
void step_server_open(struct step_server *s);
void step_server_close(struct step_server *s);

/* Accept a connection, or return false if there is none. Pass the peer to step_server_watch. */
bool step_server_accept(struct step_server *s, struct step_peer *out);

/* Make step_server_next return `owner` whenever the peer may have a message. */
void step_server_watch(struct step_server *s, struct step_peer *p, void *owner);

/* Return the owner of a peer for which step_peer_receive must be called until it fails, or NULL. */
void *step_server_next(struct step_server *s);

/*
 * Receive a message, which is valid until the next call. Return false if there is none, and close
 * the peer if the connection has ended or a message is malformed. If out->version is not
 * STEP_VERSION, no other member is valid, and the caller must close the peer.
 */
bool step_peer_receive(struct step_server *s, struct step_peer *p, struct step_message *out);

void step_peer_send(struct step_peer *p, const struct step_message *m);
void step_peer_close(struct step_server *s, struct step_peer *p); /* it may be closed already */

#endif
