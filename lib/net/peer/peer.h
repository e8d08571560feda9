/*
 * Sessions between the members of a cluster. Of two members the one with the higher id connects,
 * and tries for ever; the other one does so too after a while without a link, for it may be that
 * the first has not heard of it yet. For the same reason a member that is not known here is let in
 * if it is of the same cluster, and has the key.
 *
 * A session is up on both sides or on none for long: frames arrive in order and once, or the
 * session ends visibly and a new one, with another number, begins.
 *
 *	net = peer_net_new(&config);
 *	r = peer_net_listen(net, &address, &bound);
 *	peer_net_put(net, 2, "10.0.0.2:2380");
 *	...config.on_link(arg, 2, session, true)...
 *	peer_send(net, 2, session, type, parts, count);
 *
 * What is sent in a turn of the loop leaves in one write at its end, by a hook before the sleep:
 * make the net after the hooks that send have been registered. Callbacks come in turns of the loop,
 * never inside a call of peer_send.
 */
#ifndef NET_PEER_PEER_H
#define NET_PEER_PEER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "base/span.h"
#include "net/address.h"
#include "net/loop.h"

struct peer_net;

typedef void peer_link_fn(void *arg, uint64_t peer, uint64_t session, bool is_up);
typedef void peer_frame_fn(void *arg, uint64_t peer, uint64_t session, uint8_t type,
			   struct span payload);

/* Part of a large frame has arrived, here or there: both sides are alive. Every 20 ms at most. */
typedef void peer_moving_fn(void *arg, uint64_t peer, uint64_t session);

/*
 * Something that a person should look at: another key, cluster or protocol, or why a member could
 * not be reached for some seconds. Peer 0: unknown.
 */
typedef void peer_warning_fn(void *arg, uint64_t peer, const char *what);

/*
 * Before a link comes up: whether the member has the data folder that it had at first.
 * One that has another may have forgotten what it promised. It is told so, and gets no link.
 */
typedef bool peer_hello_fn(void *arg, uint64_t peer, uint64_t incarnation);

/* That member says so of this one. */
typedef void peer_lost_fn(void *arg, uint64_t peer);

/* That member has stored the incarnation of this one, and knew no other. */
typedef void peer_recorded_fn(void *arg, uint64_t peer);

struct peer_config {
	struct loop *loop;
	uint64_t cluster, self; /* not 0 */
	uint64_t boot; /* never the same again */
	uint64_t incarnation; /* of the data folder, for peer_hello_fn of the others */
	const char *protocol; /* both sides must name the same; at most 16 bytes */
	struct span key; /* shared by all members; empty: none. Copied */
	peer_link_fn *on_link;
	peer_frame_fn *on_frame; /* types from PEER_FRAME_FIRST on */
	peer_moving_fn *on_moving; /* may be NULL */
	peer_warning_fn *on_warning; /* may be NULL */
	peer_hello_fn *on_hello; /* NULL: any folder will do */
	peer_lost_fn *on_lost; /* may be NULL */
	peer_recorded_fn *on_recorded; /* may be NULL */
	bool begins_later; /* members meet, but no session is up before peer_net_begin */
	void *arg;
	uint64_t silence_ms; /* after which a session ends; 0: 5 s */
};

enum {
	PEER_FRAME_FIRST = 16
};

struct peer_net *peer_net_new(const struct peer_config *config);

/* Ends all sessions without a callback. NULL is fine. */
void peer_net_free(struct peer_net *net);

/* As listener_add does. */
int peer_net_listen(struct peer_net *net, const struct address_list *list,
		    struct address_list *bound_out, struct err *err)
	__attribute__((warn_unused_result));

/* From here on this member takes part. A second call does nothing. */
void peer_net_begin(struct peer_net *net);

/* A member and where it listens, as address_resolve_urls has it; changes that of one known. */
void peer_net_put(struct peer_net *net, uint64_t peer, struct span address);

/* Its session ends, with a callback, and no other begins. */
void peer_net_remove(struct peer_net *net, uint64_t peer);

/*
 * A frame of the parts, copied. Nothing happens where the session is over. More than
 * LIMIT_PEER_QUEUE_BYTES that the other side does not take end it.
 */
void peer_send(struct peer_net *net, uint64_t peer, uint64_t session, uint8_t type,
	       const struct span *parts, size_t count);

/*
 * Whether who speaks for that member is it: it has the key, or, where there is none, it answers at
 * the member's address.
 */
bool peer_is_authenticated(const struct peer_net *net, uint64_t peer);

/* Whether a session with it is up. */
bool peer_is_linked(const struct peer_net *net, uint64_t peer);

/* In which time it answers, but for few times; 0: unknown, or less than a millisecond. */
uint64_t peer_answer_ms(const struct peer_net *net, uint64_t peer);

#endif
