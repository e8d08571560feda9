/*
 * Opens a store by its URL, and so chooses the backend. client/store.h describes the URLs and what
 * can be done with an open store.
 */
#ifndef CLIENT_OPEN_STORE_OPEN_H
#define CLIENT_OPEN_STORE_OPEN_H

#include <stdint.h>

#include "base/err.h"
#include "base/exit.h"
#include "client/store.h"

/* The address on which paxosd listens by default. */
#define STORE_DEFAULT_SERVER "http://127.0.0.1:2379"

struct endpoints;

/* Return why url cannot name a store, or NULL if it can. For use in option tables. */
const char *store_url_validate(const char *url);

/*
 * Open the store at url. timeout_ms limits each request. Return -EINVAL if url names no store. The
 * caller frees the store with store_free.
 */
int store_open(struct store **out, const char *url, uint64_t timeout_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Like store_open, but start a new local store if its file is lost, which is otherwise an error.
 * The new revisions start at the wall-clock time in microseconds, so they are higher than any that
 * the lost store can have issued.
 */
int store_open_or_recreate(struct store **out, const char *url, uint64_t timeout_ms,
			   struct err *err) __attribute__((warn_unused_result));

/*
 * Open the servers of an http:// store with the configured user, for requests that client/store.h
 * does not offer. The caller frees the result with endpoints_free.
 */
int store_open_servers(struct endpoints **out, const char *urls, uint64_t timeout_ms,
		       struct err *err) __attribute__((warn_unused_result));

/* Return the exit status for an error of the functions above. */
enum exit_code store_open_exit(int error);

#endif
