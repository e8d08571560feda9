/*
 * One connection between two members, for net/peer/peer alone: from the first byte to the last. It
 * knows hellos, seals and buffers; which links there should be is the matter of its owner.
 */
#ifndef NET_PEER_LINK_H
#define NET_PEER_LINK_H

#include "net/peer/frame.h"
#include "net/peer/peer.h"
#include "net/peer/round_trip.h"

struct link;

enum link_state {
	LINK_CONNECTING, /* this side asked for the connection */
	LINK_GREETING, /* our hello is sent */
	LINK_AUTHENTICATING, /* both hellos are known, the key of the other side is not proven */
	LINK_UP,
	LINK_REFUSED, /* the other side was told why, and ends it; nothing that it says counts */
	LINK_CLOSED,
};

/* What a link asks of the one who has it. */
struct link_owner {
	const struct peer_config *config;
	struct peer_net *net;
	/* A hello that was understood: why this link may not be, or NULL; l->peer is set. */
	const char *(*validate_hello)(struct link *l, const struct frame_hello *hello);
	void (*on_up)(struct link *l);
	void (*on_warning)(struct peer_net *net, uint64_t peer, const char *what); /* for people */
	void (*on_broken)(struct peer_net *net); /* a link is to be closed soon */
};

struct link {
	const struct link_owner *owner;
	struct link *next; /* of the owner's list */
	enum link_state state;
	bool is_dialer;
	bool is_broken; /* to be closed at the end of the turn */
	bool has_begun, is_awaited; /* this side takes part, the other one does */
	bool is_reported; /* both do, and users know the session */
	uint64_t peer; /* 0: it has not said who it is */
	uint64_t session;
	uint64_t incarnation; /* of the other side */
	int fd;
	int error; /* a negative errno that the connection has met; 0: none */
	struct loop_poll *poll;
	struct address from; /* of who connected */
	bool is_expected; /* a member listens at that host */
	bool is_doubted; /* it said what counts only where this side has connected */
	uint64_t begun_ms, received_ms, last_sent_ms;
	uint64_t moved_ms; /* when users last heard that a large frame is on its way */
	uint64_t ping_sent_ms; /* when the latest unanswered FRAME_PING was sent; 0: none */
	uint64_t next_ping_ms;
	struct round_trip trip;
	struct frame_auth in_auth, out_auth;
	uint8_t hello[FRAME_HELLO_BYTES_MAX]; /* ours */
	size_t hello_size;
	struct buf in, out;
	size_t out_sent;
	bool is_stuck; /* the other side takes nothing more: wait until it does */
};

/* Whether the other side is who it says: by the key, or as who answers at the member's address. */
bool link_is_authenticated(const struct link *l);

/* To be closed soon; `why` is for people, NULL where it is nothing special. */
void link_fail(struct link *l, const char *why);

/* The descriptor is the link's from here on; peer is 0 where the other side connected. */
struct link *link_new(const struct link_owner *owner, int fd, uint64_t peer, uint64_t session);

/* This side takes part: users hear of the session when the other one does as well. */
void link_begin(struct link *l);

/* Tells users that the session is over, if they know it. */
void link_end(struct link *l);

/* Appends a frame; link_flush sends it. */
void link_send(struct link *l, uint8_t type, const struct span *parts, size_t count);
void link_flush(struct link *l);

/* Ends it after a silence, and asks how long answers take. */
void link_tick(struct link *l, uint64_t now_ms);

/* At once; the memory stays until link_free. */
void link_close(struct link *l);
void link_free(struct link *l);

#endif
