/*
 * Runs one call to completion: fails over to the next server if one is unreachable or busy, and
 * retries with exponential backoff.
 *
 * A call is sent again only if that cannot run a command twice: the command never started, or the
 * method is idempotent, or the call has a key and the server has the same key scope (key_scope.h).
 * A call is not retried once over 1 MiB of input has been written or, unless it has a key, once it
 * has produced output.
 *
 * A detached call submits a job, and its output is the job's ID. It always has a key, and once a
 * server may have accepted it, it is repeated only to that server.
 */
#ifndef ENGINE_RPC_CLIENT_RETRY_H
#define ENGINE_RPC_CLIENT_RETRY_H

#include "base/exit.h"
#include "engine/rpc/client/call_client.h"

struct retry;

struct retry_config {
	struct loop *loop;
	struct call_client *const *targets; /* borrowed; tried in this order */
	size_t count;
	uint64_t retries; /* after the first attempt; an unsent call still tries every target */
	uint64_t due_ms; /* deadline as a value of loop_now_ms; 0: none */
	bool is_query; /* the call changes nothing, so its outcome is never "unknown" */
	bool is_lookup, is_detached, is_key_generated; /* as in struct call_start */
	/* key is the idempotency key; empty: none. */
	struct span method, key;
	uint64_t input_hash; /* see struct call_start */
	bool hashes_input; /* retain all input, and send the call with its hash at the end */
	const char *const *arguments;
	uint32_t argument_count;
};

struct retry_result {
	enum exit_code code; /* the command's status, or the status for a failed call */
	/* The result is the stored one of an earlier call with the same key. */
	bool is_replayed;
	bool is_completed; /* the server has reported the end of the command, in `end` */
	struct call_end end;
	bool is_repeatable; /* this call started nothing, or its command ended in a plain failure */
	enum call_refusal refusal; /* why the server refused the call, or 0 */
	char unknown_job[CALL_JOB_ID_BYTES_MAX + 1]; /* the crashed job that has the key, or "" */
	size_t target; /* index of the server of the last attempt */
	char why[LIMIT_ERR_BYTES]; /* error message, or "" */
	char hint[LIMIT_ERR_BYTES]; /* its remedy, or "" */
};

struct retry_events {
	/*
	 * Optional: approve the server just before each attempt is sent, which may be inside
	 * retry_start. If it returns false, the call ends as after retry_cancel.
	 */
	bool (*approve)(void *arg, const struct call_client *client);
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* more input can be written; NULL if the call has no input */
	/* A server has not greeted the client in time, and a retry follows. May be NULL. */
	void (*on_silence)(void *arg, const char *why);
	void (*on_end)(void *arg, const struct retry_result *result);
	void *arg;
};

/*
 * Start a call. No callback runs before this returns. Everything that config points to must stay
 * valid until on_end, and the retry object frees itself just before on_end is called.
 */
struct retry *retry_start(const struct retry_config *config, const struct retry_events *events);

/* Return how many bytes of input may be written now. After 0, wait for on_room. */
size_t retry_room(const struct retry *a);

/* Add input, at most as much as retry_room offered. bytes is copied. */
void retry_write(struct retry *a, struct span bytes);

/* Mark the end of input. */
void retry_end_input(struct retry *a);

/* Return whether a server has received the call, so that its command may have started. */
bool retry_may_have_started(const struct retry *a);

/* Stop retrying, and terminate the command if the call was sent. on_end follows. */
void retry_cancel(struct retry *a);

/* Abandon a call that has not ended, without calling on_end. Accepts NULL. */
void retry_free(struct retry *a);

#endif
