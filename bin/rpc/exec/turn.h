/*
 * Enforces a method's `concurrency` setting, the limit on how many of its commands run at once.
 *
 * Every run of a method, whether a call or a job, must first be granted a "turn", which is like a
 * permit of a semaphore. Turns are granted in order of arrival, separately for each method name.
 *
 *	turn = turn_new(executor_turns(executor), method, start_job, job);
 *	if (turn_is_granted(turn))
 *		start_job(job);
 *	...
 *	turn_free(turn);        // when the run has ended, or is canceled while it waits
 */
#ifndef RPC_EXEC_TURN_H
#define RPC_EXEC_TURN_H

#include <stdint.h>

#include "net/loop.h"
#include "bin/rpc/method/methods.h"

struct turns;
struct turn;

/* Create an empty set of queues. */
struct turns *turns_new(struct loop *loop);

/* Free the queues. Turns that remain are freed too, and must not be used again. Accepts NULL. */
void turns_free(struct turns *all);

/* Apply the method's limit to the turns that already exist, after a reload. */
void turns_set_limit(struct turns *all, const struct method *method);

/* Return whether turn_new would grant a turn at once. */
bool turns_have_room(const struct turns *all, const struct method *method);

/*
 * Join the method's queue. If the turn is not granted at once, the loop calls on_granted when it
 * is. The callback may take and free turns.
 */
struct turn *turn_new(struct turns *all, const struct method *method, loop_fn *on_granted,
		      void *arg);

/* Return a granted turn regardless of the limit, for a run that began before a restart. */
struct turn *turn_adopt(struct turns *all, const char *method_name);

/* Return whether the run may start. */
bool turn_is_granted(const struct turn *t);

/* End a granted turn, or leave the queue. No callback runs before this returns. Accepts NULL. */
void turn_free(struct turn *t);

#endif
