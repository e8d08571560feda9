/*
 * A hook and the calls that it has to answer, as its two modules share them. Private to exec.c,
 * which starts it, and to hook_queue.c, where calls wait.
 */
#ifndef COORDINATOR_PARTICIPANT_HOOK_STATE_H
#define COORDINATOR_PARTICIPANT_HOOK_STATE_H

#include "base/buf.h"
#include "coordinator/participant/participant.h"
#include "core/txn/hook_output.h"

enum {
	HOOK_RUNNING_MAX = 32, /* calls of a hook at a time; others wait */
	HOOK_LIST_BYTES = 16 << 20
};

struct hook_call {
	struct hook *owner;
	struct hook_call *next;
	const struct participant_call *call; /* or */
	const struct participant_list *list; /* or */
	struct hook_call *many; /* calls that one start of the hook answers */
	const struct participant_call *after; /* the rollback that has overtaken this one */
	struct child_task *task;
	size_t written; /* of the input */
	uint64_t deadline_ms; /* while it waits: how long it may take */
	bool asks_status; /* before the call is made again */
	bool is_single; /* while it waits: not to be one of many */
	struct buf ids; /* of many: the input */
	struct hook_output parser;
	struct buf output; /* of list, status and many */
};

struct hook {
	const struct participant_host *host;
	char *path;
	char *server, *method; /* path is rpc(1) then; else NULL */
	bool compensates;
	bool has_no_status, has_no_many; /* it does not know these verbs */
	struct hook_call *calls; /* that run */
	size_t count; /* of them, without lists */
	struct hook_call *waiting, **last_waiting;
	size_t waiting_prepares;
	struct loop_timer *turn; /* starts those that wait */
};

/* --- exec.c */

/* One that runs, without its task; started, and freed when it has ended. */
struct hook_call *hook_add_call(struct hook *h);
int hook_start(struct hook_call *c, const struct child_callbacks *calls, uint64_t deadline_ms)
	__attribute__((warn_unused_result));
void hook_free_call(struct hook_call *c);

/* The functions of struct child_callbacks: they keep what it writes, and write what it reads. */
bool hook_keep_output(void *arg, int stream, struct span piece);
void hook_write_input(void *arg);

/*
 * Evaluate a hook that has exited. Return 0 if it succeeded, with its answer word in *word_out
 * (empty if it gave none, and valid until c is freed). Otherwise return a negative errno.
 */
int hook_finish(struct hook_call *c, const struct child_result *result, struct span *word_out,
		struct err *err) __attribute__((warn_unused_result));

void hook_start_call(struct hook *h, const struct participant_call *call, uint64_t deadline_ms);

/* --- hook_queue.c */

void hook_enqueue(struct hook *h, const struct participant_call *call);
void hook_start_waiting(struct hook *h);

/* A prepare that has not begun leaves nothing behind. False: there is none. */
bool hook_cancel_waiting(struct hook *h, const struct participant_call *rollback);

/* Calls that wait, or are one of many. */
void hook_free_waiting(struct hook_call *c);

/* The name of the verb that does many of these. */
const char *hook_many_name(enum txn_verb verb);

#endif
