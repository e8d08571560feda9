/*
 * One call from start to end, whatever happens on its way: to the next server where one is gone or
 * has no place, again after a pause, to a second one where the first is slow. It is sent again only
 * where that cannot run a command twice: it never started, or the server says that it may run
 * again, or it has a key and the server has the same key scope (see key_scope.h).
 */
#ifndef RPC_CLIENT_RETRY_H
#define RPC_CLIENT_RETRY_H

#include "base/exit.h"
#include "rpc/client/budget.h"
#include "rpc/client/call_client.h"

#define ATTEMPTS_HEDGE_SLOW UINT64_MAX

struct attempts;

struct attempts_config {
	struct loop *loop;
	struct call_client *const *targets; /* in the order in which they are asked; the caller's */
	size_t count;
	size_t first; /* the place of the one to begin with */
	struct budget *budget; /* the caller's; NULL: no limit but that of retries */
	uint64_t retries; /* besides the first attempt */
	/*
	 * A second server is asked after this; 0: never. ATTEMPTS_HEDGE_SLOW: when this call takes
	 * longer than 19 of 20 did.
	 */
	uint64_t hedge_ms;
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
