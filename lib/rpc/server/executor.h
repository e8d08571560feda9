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

struct commands;
struct command; /* valid until on_end or on_refused returns, or until command_leave */

enum {
	COMMANDS_GRACE_MS = 5000 /* from SIGTERM to SIGKILL */
};

struct commands_config {
	struct loop *loop;
	struct watchdog *watchdog; /* has room for running_max commands; stays the caller's */
	uint64_t running_max, waiting_max, source_max; /* the last: of one host, both together */
	uint64_t input_max; /* bytes for one command; 0: any */
	const char *store; /* of once; NULL: as it finds one */
};

struct command_calls {
	/* False: nothing more of this stream until command_resume. */
	bool (*on_output)(void *arg, int stream, struct span piece);
	void (*on_taken)(void *arg, size_t bytes); /* of its input */
	void (*on_end)(void *arg, const struct call_end *end);
	void (*on_refused)(void *arg, const struct call_refused *why); /* instead of all others */
	void *arg;
	bool waits_for_key; /* while a call with the same key runs; otherwise it is refused then */
};

struct commands *commands_new(const struct commands_config *config);
/* Refuses all that are left, and ends those that run. */
void commands_free(struct commands *c);

/*
 * False, with a reason in *why, where it can neither run nor wait. Calls nothing before it returns.
 */
bool commands_add(struct commands *c, const struct method *method, const struct call_start *start,
		  const struct caller *caller, const struct command_calls *calls,
		  struct command **out, struct call_refused *why)
	__attribute__((warn_unused_result));

/* Kept until the command takes it; who writes counts what on_taken has not told yet. */
void command_write(struct command *c, struct span bytes);
void command_end_input(struct command *c);
void command_resume(struct command *c, int stream);

/* Ends it with all that it has started; on_end or on_refused follows. */
void command_stop(struct command *c);

/*
 * Whoever wanted it is gone: nothing is called any more. It ends, unless it has a key and all of
 * its input: then it goes on, for somebody will ask for its result.
 */
void command_leave(struct command *c);

/* Takes no more; on_idle when the last one has ended. */
void commands_drain(struct commands *c, loop_fn *on_idle, void *arg);
bool commands_are_draining(const struct commands *c);

struct commands_counts {
	uint64_t running, waiting, started, failed, refused, replayed;
};

struct commands_counts commands_count(const struct commands *c);

#endif
