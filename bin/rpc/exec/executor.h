/*
 * The executor runs the commands that clients call on `rpc serve`. Only a limited number of
 * commands run at once, each in a "slot". A call is queued while all slots are busy, or while its
 * method has reached its own `concurrency` limit.
 *
 * A call with an idempotency key is also recorded, so that a repeated call gets the stored result;
 * see key_keeper.h. The command of such a call can keep running after the server dies.
 */
#ifndef RPC_EXEC_EXECUTOR_H
#define RPC_EXEC_EXECUTOR_H

#include "base/buf.h"
#include "codec/protocol/call.h"
#include "net/loop.h"
#include "process/watchdog.h"
#include "bin/rpc/exec/call_log.h"
#include "bin/rpc/exec/turn.h"
#include "bin/rpc/method/methods.h"

struct executor;
struct command; /* valid until on_end or on_refused returns, or until command_detach */

enum {
	EXECUTOR_GRACE_MS = 5000, /* from SIGTERM to SIGKILL */
	EXECUTOR_RUNNING_MAX = 10000 /* the upper bound of running_max */
};

struct executor_limits {
	/*
	 * Limits on running calls, on queued calls, and on both together for one caller and source.
	 * 0 does not mean unlimited.
	 */
	uint64_t running_max, waiting_max, source_max;
	uint64_t input_max; /* a command that is sent more input bytes is terminated; 0: no limit */
};

struct executor_config {
	struct loop *loop;
	struct watchdog *watchdog; /* borrowed; must have room for EXECUTOR_RUNNING_MAX commands */
	struct call_log *log; /* borrowed; receives every call that is passed to executor_add */
	struct executor_limits limits;
};

struct command_callbacks {
	/*
	 * Learn whether a queued command has a turn and a slot. If so, return false to keep both
	 * without starting, until command_retry. This is called repeatedly. May be NULL.
	 */
	bool (*may_start)(void *arg, bool has_slot);
	/* Receive output. Return false to pause this stream until command_resume. */
	bool (*on_output)(void *arg, int stream, struct span piece);
	void (*on_input_consumed)(void *arg, size_t bytes);
	void (*on_end)(void *arg, const struct call_end *end);
	void (*on_refused)(void *arg, const struct call_refused *why); /* replaces on_end */
	void *arg;
	bool keeps_key; /* the submitter prevents duplicates, so the key only sets RPC_KEY */
	const char *event; /* for RPC_EVENT; NULL: none */
};

/* Create an executor. This calls child_loop_new and fd_keep_all_private. */
struct executor *executor_new(const struct executor_config *config);
/*
 * Kill the running commands, and refuse all remaining calls with CALL_LEAVING, including those
 * whose command had started. Accepts NULL.
 */
void executor_free(struct executor *e);

/*
 * Change the limits. Calls that were already accepted are not affected, except that queued calls
 * start as running_max allows.
 */
void executor_set_limits(struct executor *e, const struct executor_limits *limits);

/*
 * Queue a call and store its handle in *out. method, start, caller and calls are copied. No
 * callback runs before this returns.
 *
 * Return false and set *why if the server is draining or full, method is NULL, the caller or the
 * arguments are not allowed, or a repeated call is not safe. why->text is valid until the next
 * call.
 */
[[nodiscard]] bool executor_add(struct executor *e, const struct method *method,
				const struct call_start *start, const struct caller *caller,
				const struct command_callbacks *calls, struct command **out,
				struct call_refused *why);

/*
 * Queue input for the command. The caller must use on_input_consumed to keep the unconsumed input
 * within CALL_WINDOW_BYTES plus one frame.
 */
void command_write(struct command *c, struct span bytes);

/* Close the command's input once the queued input has been written. */
void command_end_input(struct command *c);

/* Resume an output stream that on_output paused. */
void command_resume(struct command *c, int stream);

/* Make the loop call may_start again. */
void command_retry(struct command *c);

/*
 * Terminate the command and its descendants, or cancel it if queued. on_end or on_refused follows.
 */
void command_stop(struct command *c);

/*
 * Stop all callbacks because the client has gone. The command is terminated, unless it has a key,
 * has started and has received all of its input: then it continues, so a retry can get its result.
 */
void command_detach(struct command *c);

/*
 * Refuse new calls, and call on_idle when no running or queued call is left. on_idle may run more
 * than once.
 */
void executor_drain(struct executor *e, loop_fn *on_idle, void *arg);
bool executor_is_draining(const struct executor *e);

/* Return whether all processes of the server have been signaled; see watchdog_was_signaled. */
bool executor_saw_shutdown(const struct executor *e);

/* Return the queues that enforce `concurrency`, so that jobs count together with calls. */
struct turns *executor_turns(const struct executor *e);

struct executor_counts {
	uint64_t running, waiting, started, failed, refused, replayed;
};

/* Return the current numbers of running and waiting calls, and the totals since startup. */
struct executor_counts executor_count(const struct executor *e);

#endif
