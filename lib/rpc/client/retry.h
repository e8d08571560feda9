/*
 * Runs one call to completion: fails over to the next server if one is unreachable or busy, and
 * retries with exponential backoff.
 *
 * A call is sent again only if that cannot run a command twice: the command never started, or the
 * method is idempotent, or the call has a key and the server has the same key scope (key_scope.h).
 */
#ifndef RPC_CLIENT_RETRY_H
#define RPC_CLIENT_RETRY_H

#include "base/exit.h"
#include "rpc/client/call_client.h"

struct retry;

struct retry_config {
	struct loop *loop;
	struct call_client *const *targets; /* in the order in which they are asked; the caller's */
	size_t count;
	size_t first; /* the place of the one to begin with */
	uint64_t retries; /* besides the first attempt */
	uint64_t due_ms; /* 0: no deadline */
	bool is_query; /* the call changes nothing, so its outcome is never "unknown" */
	struct span method, key;
	const char *const *arguments;
	uint32_t argument_count;
};

struct retry_result {
	enum exit_code code; /* of the command, or what became of the call */
	bool is_replayed;
	char why[LIMIT_ERR_BYTES]; /* for people; empty: nothing to say */
};

struct retry_events {
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* for input */
	void (*on_end)(void *arg, const struct retry_result *result);
	void *arg;
};

/* Calls nothing before it returns. It is gone when on_end returns. */
struct retry *retry_start(const struct retry_config *config, const struct retry_events *events);

/* As call_client has them. */
size_t retry_room(const struct retry *a);
void retry_write(struct retry *a, struct span bytes);
void retry_end_input(struct retry *a);

/* Stop retrying, and terminate the command if the call was sent. on_end follows. */
void retry_cancel(struct retry *a);

/* For one that has not ended when its loop is over: on_end is not called. NULL is fine. */
void retry_free(struct retry *a);

#endif
