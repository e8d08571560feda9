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

struct attempts;

struct attempts_config {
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

struct attempts_result {
	enum exit_code code; /* of the command, or what became of the call */
	bool is_replayed;
	char why[LIMIT_ERR_BYTES]; /* for people; empty: nothing to say */
};

struct attempts_events {
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* for input */
	void (*on_end)(void *arg, const struct attempts_result *result);
	void *arg;
};

/* Calls nothing before it returns. It is gone when on_end returns. */
struct attempts *attempts_start(const struct attempts_config *config,
				const struct attempts_events *events);

/* As call_client has them. */
size_t attempts_room(const struct attempts *a);
void attempts_write(struct attempts *a, struct span bytes);
void attempts_end_input(struct attempts *a);

/* Stop retrying, and terminate the command if the call was sent. on_end follows. */
void attempts_cancel(struct attempts *a);

/* For one that has not ended when its loop is over: on_end is not called. NULL is fine. */
void attempts_free(struct attempts *a);

#endif
