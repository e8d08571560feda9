/*
 * The Watch method. Private to lib/engine/paxosd.
 *
 * A stream has any number of watches, which the client creates and cancels while it is open. A
 * watch is a cursor in the store's history (core/kv/watch.h). A slow client receives more only
 * after it has read the pending data, so its queue is bounded.
 */
#ifndef ENGINE_PAXOSD_WATCH_H
#define ENGINE_PAXOSD_WATCH_H

struct api;

enum {
	API_WATCH_TURN_US = 5000 /* the time slice of all watches, and that of all observers */
};

/* Called by api_new and api_free. */
void api_watch_open(struct api *api);
void api_watch_close(struct api *api);

#endif
