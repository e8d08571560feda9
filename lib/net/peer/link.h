/*
 * A link is one connection between two cluster members. This module handles its handshake,
 * authentication and buffering. Private to net/peer/peer, which decides which links should exist.
 *
 * If the cluster has a secret key, the link uses TLS 1.3 with that pre-shared key, and no message
 * is read before the TLS handshake is complete.
 */
#ifndef NET_PEER_LINK_H
#define NET_PEER_LINK_H

#include "net/peer/frame.h"
#include "net/peer/peer.h"
#include "net/peer/round_trip.h"
#include "net/stream.h"

struct link;

/* The states before LINK_UP count as unauthenticated. */
enum link_state {
	LINK_CONNECTING, /* this side is connecting */
	LINK_DETECTING, /* waiting for the first byte, which shows whether the peer uses TLS */
	LINK_SECURING, /* the TLS handshake is in progress */
	LINK_GREETING, /* our hello has been sent */
	LINK_CONFIRMING, /* hellos are exchanged; the peer has not accepted ours yet */
	LINK_LINGERING, /* rejected; input is discarded until the peer has read the reason */
	LINK_UP,
	LINK_REFUSED, /* FRAME_LOST was sent; input is ignored until the peer closes */
	LINK_CLOSED,
};

/* Callbacks from a link to its owner. */
struct link_owner {
	const struct peer_config *config;
	struct peer_net *net;
	/* Return the reason to reject a decoded hello, or set l->peer and return NULL. */
	const char *(*validate_hello)(struct link *l, const struct frame_hello *hello);
	void (*on_up)(struct link *l);
	void (*on_warning)(const struct link *l, const char *what); /* for the log */
	void (*on_broken)(struct peer_net *net); /* a link needs to be closed */
};

struct link {
	const struct link_owner *owner;
	struct link *next; /* in the owner's list */
	enum link_state state;
	bool is_dialer;
	bool is_broken; /* to be closed at the end of the loop iteration */
	bool has_begun, has_peer_begun; /* FRAME_BEGIN was sent; FRAME_BEGIN was received */
	bool is_session_reported; /* on_link has reported the session as up */
	uint64_t peer; /* 0 until the peer has identified itself */
	uint64_t session;
	uint64_t renewal; /* as in the hello of the connecting side */
	uint64_t switched_to; /* the renewal that the peer's FRAME_SWITCH named; 0: none yet */
	struct link *predecessor, *successor; /* from link_continue until the peer's FRAME_SWITCH */
	bool is_retired; /* its session has moved to another link, and it sends no more frames */
	int error; /* negative errno of the connection, or 0 */
	struct stream *stream;
	struct address address; /* the remote address */
	bool is_expected; /* it comes from the host of a known member */
	bool is_accusation_unverified; /* it accused this member without being authenticated */
	uint64_t begun_ms, received_ms, last_sent_ms;
	uint64_t moved_ms; /* when progress on a large frame was last reported */
	uint64_t ping_sent_us; /* when the latest unanswered FRAME_PING was sent; 0: none */
	uint64_t next_ping_ms;
	struct round_trip trip;
	struct frame_sequence in_sequence, out_sequence;
	struct buf in, out;
	size_t out_sent;
	bool is_socket_full; /* the socket is full; waiting until it is writable */
};

/*
 * Return whether the peer's identity is verified: by the key, or because this side connected to the
 * member's address. Meaningful only once the link is up.
 */
bool link_is_authenticated(const struct link *l);

/* Mark the link for closing. why is reported as a warning, unless it is NULL. */
void link_fail(struct link *l, const char *why);

/*
 * Create a link, which takes ownership of fd and borrows owner. peer is the ID of the member being
 * connected to, or 0 for an incoming connection. session is the number that the callbacks report.
 * If fd cannot be polled, close it and return NULL.
 */
struct link *link_new(const struct link_owner *owner, int fd, uint64_t peer, uint64_t session);

/* Send FRAME_BEGIN. The session is reported as up when the peer has sent it too. */
void link_begin(struct link *l);

/*
 * Move the session of old, which must be reported and have no predecessor, to the renewal l, which
 * has just come up. old closes once the frames in transit have been delivered. If either link fails
 * before that, the session ends.
 */
void link_continue(struct link *l, struct link *old);

/* Report the session as down, if it was reported as up. */
void link_end(struct link *l);

/*
 * Queue a frame; link_flush sends it. The link fails if the queue exceeds LIMIT_PEER_QUEUE_BYTES.
 */
void link_send(struct link *l, uint8_t type, const struct span *parts, size_t count);

/* Write as much of the queue as the socket accepts. The rest follows when it becomes writable. */
void link_flush(struct link *l);

/* Enforce the timeouts and send pings. Call it periodically. */
void link_tick(struct link *l, uint64_t now_ms);

/* Close the socket. The memory stays valid until link_free. */
void link_close(struct link *l);
void link_free(struct link *l);

#endif
