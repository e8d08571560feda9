/*
 * The commands that calls have started, and the calls that wait for one of the places. What wants
 * to call, a connection or a request of HTTP, is told what happens to its command.
 *
 * A call with a key runs through once(1): so its result is kept in a store and given again, and it
 * goes on when this process dies.
 */
#ifndef RPC_SERVER_EXECUTOR_H
#define RPC_SERVER_EXECUTOR_H

#include "base/buf.h"
#include "codec/protocol/call.h"
#include "net/loop.h"
#include "process/watchdog.h"
#include "rpc/server/methods.h"

struct executor;
struct command; /* valid until on_end or on_refused returns, or until command_detach */

enum {
	EXECUTOR_GRACE_MS = 5000 /* from SIGTERM to SIGKILL */
};

struct executor_config {
	struct loop *loop;
	struct watchdog *watchdog; /* has room for running_max commands; stays the caller's */
	uint64_t running_max, waiting_max, source_max; /* the last: of one host, both together */
	uint64_t input_max; /* bytes for one command; 0: any */
	const char *store; /* of once; NULL: as it finds one */
};

struct command_callbacks {
	/* False: nothing more of this stream until command_resume. */
	bool (*on_output)(void *arg, int stream, struct span piece);
	void (*on_input_consumed)(void *arg, size_t bytes); /* of its input */
	void (*on_end)(void *arg, const struct call_end *end);
	void (*on_refused)(void *arg, const struct call_refused *why); /* instead of all others */
	void *arg;
	bool waits_for_key; /* while a call with the same key runs; otherwise it is refused then */
};

struct executor *executor_new(const struct executor_config *config);
/* Refuses all that are left, and ends those that run. */
void executor_free(struct executor *c);

/*
 * False, with a reason in *why, where it can neither run nor wait. Calls nothing before it returns.
 */
bool executor_add(struct executor *c, const struct method *method, const struct call_start *start,
		  const struct caller *caller, const struct command_callbacks *calls,
		  struct command **out, struct call_refused *why)
	__attribute__((warn_unused_result));

/* Kept until the command takes it; who writes counts what on_input_consumed has not told yet. */
void command_write(struct command *c, struct span bytes);
void command_end_input(struct command *c);
void command_resume(struct command *c, int stream);

/* Ends it with all that it has started; on_end or on_refused follows. */
void command_stop(struct command *c);

/*
 * Whoever wanted it is gone: nothing is called any more. It ends, unless it has a key and all of
 * its input: then it goes on, for somebody will ask for its result.
 */
void command_detach(struct command *c);

/* Takes no more; on_idle when the last one has ended. */
void executor_drain(struct executor *c, loop_fn *on_idle, void *arg);
bool executor_is_draining(const struct executor *c);

struct executor_counts {
	uint64_t running, waiting, started, failed, refused, replayed;
};

struct executor_counts executor_count(const struct executor *c);

#endif
