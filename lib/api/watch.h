/*
 * Watches over HTTP. Private to lib/api.
 *
 * A watch is a cursor in the store's history (core/kv/watch.h) that advances as entries are
 * applied. A slow client receives more only after it has read the pending data, so its queue is
 * bounded. A client that stops reading is disconnected, and can resume by revision.
 */
#ifndef API_WATCH_H
#define API_WATCH_H

struct api;

/* Called by api_new and api_free. */
void api_watch_open(struct api *api);
void api_watch_close(struct api *api);

#endif
