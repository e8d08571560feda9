/*
 * Hashes and checks passwords in worker threads, because hashing is slow by design. Private to
 * bin/paxosd.
 *
 * At most two hashes run in parallel, and at most one per user, so an attacker who guesses one
 * user's password leaves a thread free for other users. Queued checks of the same user and password
 * share one hash.
 */
#ifndef PAXOSD_API_PASSWORD_H
#define PAXOSD_API_PASSWORD_H

#include "bin/paxosd/api/call.h"

enum {
	LIMIT_PASSWORD_BYTES = 1024, /* in a login; etcd may have truncated a long password */
	LIMIT_PASSWORD_QUEUE = 1024 /* hashes that wait for a thread */
};

/* Receives the result of bcrypt_check: 1 if correct, 0 if wrong, or a negative errno. */
typedef void api_password_fn(void *arg, int result);

/*
 * Check password against stored, a hash that bcrypt_is_supported accepts, and
 * later call done(arg, result) on the event loop. name, password and stored are copied. Return
 * false, without calling done, if the queue is full. done is not called for a check that is still
 * queued when the API is freed.
 */
[[nodiscard]] bool api_password_check(struct api *api, struct span name, const char *password,
				      struct span stored, api_password_fn *done, void *arg);

/* Called by api_free. No hash may be running. */
void api_password_close(struct api *api);

#endif
