/*
 * Finds the watches that must be woken when a key changes. Private to bin/paxosd/api/watch.
 *
 * Each change is looked up once in an index of the key ranges of the idle watches (those that wait
 * for new events). The cost is logarithmic in the number of ranges, plus a constant for each watch
 * that is woken.
 */
#ifndef PAXOSD_WATCH_INDEX_H
#define PAXOSD_WATCH_INDEX_H

#include "bin/paxosd/watch/state.h"

/* Set watch->cursor.keys to a shared copy of keys. The range must not be empty. */
void api_watch_index_add(struct api_watches *all, struct api_watch *watch,
			 const struct kv_keys *keys);

/* Take a watch, idle or pending, out of its queue and release its keys. */
void api_watch_index_remove(struct api_watches *all, struct api_watch *watch);

/* Make a watch idle. Its cursor must be beyond the store's revision, which has been scanned. */
void api_watch_make_idle(struct api_watches *all, struct api_watch *watch);

/* Make a watch pending unless it already is, and queue its stream unless that is behind. */
void api_watch_wake(struct api_watches *all, struct api_watch *watch);

/* Wake the watches that the changes since the last scan concern. events is scratch space. */
void api_watch_scan(struct api_watches *all, const struct kv *kv, struct kv_events *events);

#endif
