/*
 * Runs one call to completion for an rpc client: fails over to the next server if a server is
 * unreachable or busy, and retries with exponential backoff.
 *
 * A call is sent again only if that is safe, which is so in three cases:
 *
 * - The command never started.
 * - The method is declared idempotent.
 * - The call has an idempotency key, and goes to a server that would recognize the key, because it
 *   has the same key scope (key_scope.h) as the server of the earlier attempt.
 *
 * Even in these cases, two things prevent a retry:
 *
 * - The caller has written more than 1 MiB of input. Only that much is kept for sending again,
 *   unless retry_config.hashes_input is set, which keeps all input in memory.
 * - The call has no idempotency key, and has already produced output.
 *
 * A detached call submits a job, and its output is the job's ID. Such a call always has a key. Once
 * a server may have accepted the job, the call is repeated only to that server.
 */
#ifndef RPC_CLIENT_RETRY_H
#define RPC_CLIENT_RETRY_H

#include "base/exit.h"
#include "bin/rpc/client/call_client.h"

struct retry;

struct retry_config {
	struct loop *loop;
	struct call_client *const *targets; /* borrowed; tried in this order */
	size_t count;
	/*
	 * Maximum number of attempts after the first. A call that could not be sent still tries
	 * every target once.
	 */
	uint64_t retries;
	uint64_t due_ms; /* deadline as a value of loop_now_ms; 0: none */
	bool is_query; /* the call changes nothing, so its outcome is never "unknown" */
	bool is_lookup, is_detached, is_key_generated; /* as in struct call_start */
	/* The name of the method, and the idempotency key, which is empty if there is none. */
	struct span method, key;
	uint64_t input_hash; /* see struct call_start */
	bool hashes_input; /* read all input first, and then send the call with the input's hash */
	const char *const *arguments;
	uint32_t argument_count;
};

struct retry_result {
	enum exit_code code; /* the command's status, or the status for a failed call */
	/* The result is the stored one of an earlier call with the same key. */
	bool is_replayed;
	bool is_mixed; /* the standard output that was passed on comes from several runs */
	bool is_completed; /* the server has reported the end of the command, in `end` */
	struct call_end end;
	/*
	 * The call may be made again under its key: either it started no command, or the command
	 * exited with an ordinary failure status, not after a timeout or a signal.
	 */
	bool is_repeatable;
	enum call_refusal refusal; /* why the server refused the call, or 0 */
	/* The ID of an earlier job with the same key whose outcome is unknown, or "". */
	char unknown_job[CALL_JOB_ID_BYTES_MAX + 1];
	size_t target; /* index of the server of the last attempt */
	char why[LIMIT_ERR_BYTES]; /* error message, or "" */
	char hint[LIMIT_ERR_BYTES]; /* advice for the user about `why`, or "" */
};

struct retry_events {
	/*
	 * Optional. Called just before each attempt is sent, possibly inside retry_start, to
	 * approve the server. If it returns false, the call ends as after retry_cancel.
	 */
	bool (*approve)(void *arg, const struct call_client *client);
	/*
	 * Optional. Called after `approve` for a server other than the first. Return true if an
	 * earlier process may have used the key on the first server, and nothing guards it. The
	 * call then fails over only if its method is idempotent.
	 */
	bool (*needs_first_server)(void *arg);
	void (*on_output)(void *arg, int stream, struct span piece);
	void (*on_room)(void *arg); /* more input can be written; NULL if the call has no input */
	/* A server has not sent its greeting in time, and a retry follows. May be NULL. */
	void (*on_silence)(void *arg, const char *why);
	void (*on_end)(void *arg, const struct retry_result *result);
	void *arg;
};

/*
 * Start a call. No callback except `approve` runs before this returns. Everything that config
 * points to must stay valid until on_end. The returned object frees itself just before on_end is
 * called.
 */
struct retry *retry_start(const struct retry_config *config, const struct retry_events *events);

/* Return how many bytes of input may be written now. After 0, wait for on_room. */
size_t retry_room(const struct retry *retry);

/* Add input for the command, at most as many bytes as retry_room returned. bytes is copied. */
void retry_write(struct retry *retry, struct span bytes);

/* Mark the end of input. */
void retry_end_input(struct retry *retry);

/* Return whether a server has received the call, so that its command may have started. */
bool retry_may_have_started(const struct retry *retry);

/* Stop retrying, and terminate the command if the call was sent. on_end follows. */
void retry_cancel(struct retry *retry);

/* Abandon a call that has not ended, without calling on_end. Accepts NULL. */
void retry_free(struct retry *retry);

#endif
