/*
 * Implements the watch functions of client/store.h, which report changes to a range of keys, for
 * database stores. Private to client/database.
 */
#ifndef CLIENT_DATABASE_DATABASE_WATCH_H
#define CLIENT_DATABASE_DATABASE_WATCH_H

#include <stdint.h>

#include "client/store.h"

/* Implement store_watch_open for a store from database_store_new. */
enum store_result database_watch_open(struct store *s, const struct store_watch_options *options,
				      struct store_watch **out, struct err *err);

/* Implement store_watch_next. */
enum store_result database_watch_next(struct store_watch *watch, uint64_t timeout_ms,
				      struct store_events *out, struct err *err);

/* Implement store_watch_free. */
void database_watch_free(struct store_watch *watch);

#endif
