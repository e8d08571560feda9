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

/*
 * Return NULL if url has the scheme of a store, and otherwise a static error message. The rest of
 * the URL is not checked. For use in option tables.
 */
const char *store_url_validate(const char *url);

/*
 * Open the store at url. timeout_ms limits each request. Servers are not contacted until the first
 * request. Return 0, -EINVAL if url is malformed or a bare "local:", or the negative errno from
 * opening a local store. The caller frees the store with store_free.
 */
int store_open(struct store **out, const char *url, uint64_t timeout_ms, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Like store_open, but accept a local store whose file is missing or corrupt: keep its intact part,
 * or start a new store. If durable changes were lost, revisions continue at the wall-clock time in
 * microseconds, so they are higher than any that the lost store can have issued.
 */
int store_open_or_recreate(struct store **out, const char *url, uint64_t timeout_ms,
			   struct err *err) __attribute__((warn_unused_result));

/*
 * Open the servers of an http:// store with the configured user, for requests that client/store.h
 * does not offer. The caller frees the result with endpoints_free.
 */
int store_open_servers(struct endpoints **out, const char *urls, uint64_t timeout_ms,
		       struct err *err) __attribute__((warn_unused_result));

/*
 * Map a negative errno from the functions above to an exit status:
 *
 *	EINVAL						64
 *	EPROTO						65
 *	ENOSPC, EDQUOT, ESTALE, EBADMSG, EMFILE, ENFILE	74
 *	EACCES, EPERM, EROFS				77
 *	all others					69
 */
enum exit_code store_open_exit(int error);

#endif
