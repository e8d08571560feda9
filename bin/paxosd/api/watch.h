/*
 * Serves the Watch method of the etcd API, which streams the changes of keys to a client. Private
 * to bin/paxosd.
 *
 * A stream has any number of watches, which the client creates and cancels while the stream is
 * open. Each watch is a cursor in the store's history (core/kv/watch.h). A slow client is sent more
 * events only after it has read the pending data, so the output that is queued for it is bounded.
 */
#ifndef PAXOSD_API_WATCH_H
#define PAXOSD_API_WATCH_H

struct api;

enum {
	API_WATCH_TURN_US = 5000 /* the time slice of all watches, and that of all observers */
};

/* Called by api_new and api_free. */
void api_watch_open(struct api *api);
void api_watch_close(struct api *api);

#endif
