/*
 * One connection with frames of codec/protocol/call, on the loop; the same for both of its ends.
 *
 *	link = call_link_new(&(struct call_link_config){ .loop = loop, .fd = fd,
 *			.on_frame = got, .on_room = go_on, .on_end = gone, .arg = me });
 *	call_write_end(call_link_out(link), call, &end);	// it leaves at the end of this turn
 *
 * Whoever sends much asks call_link_is_full first, and goes on in on_room.
 */
#ifndef RPC_CALL_LINK_H
#define RPC_CALL_LINK_H

#include <stdbool.h>

#include "codec/protocol/call.h"
#include "net/loop.h"

struct call_link;

struct call_link_config {
	struct loop *loop;
	int fd; /* a connected socket: the link's from now on */
	/* Its payload is valid until it returns. -EBADMSG ends the connection. */
	int (*on_frame)(void *arg, const struct call_frame *frame);
	void (*on_room)(void *arg); /* all that was queued has left */
	/* Once: 0 where the other side closed it, else a negative errno. No more calls follow. */
	void (*on_end)(void *arg, int error);
	void *arg;
};

/* NULL where the loop has no room for one more; the descriptor is closed then too. */
struct call_link *call_link_new(const struct call_link_config *config);

/* In any callback too. What is queued is lost: see call_link_finish. NULL is fine. */
void call_link_free(struct call_link *link);

/* Where the next frames are appended; valid until the next turn. */
struct buf *call_link_out(struct call_link *link);

/* Sends what is queued at once: the end of a turn may be a millisecond away, as in a timer. */
void call_link_send(struct call_link *link);

bool call_link_is_full(const struct call_link *link);

/* To be called now and then: ends it where the other host has not answered for half a minute. */
void call_link_check_peer(struct call_link *link);

/* Sends what is queued, then closes the connection: on_end follows. */
void call_link_finish(struct call_link *link);

#endif
