/*
 * Lets a module that runs its own threads, such as net/lookup, tell the event loop that background
 * work is in progress. The module takes a hold on the loop when the work starts, and releases the
 * hold when the work ends.
 */
#ifndef NET_LOOP_HOLD_H
#define NET_LOOP_HOLD_H

#include "net/loop.h"

/* Until each hold has been released, loop_has_background is true and loop_free runs the loop. */
void loop_hold(struct loop *loop);
void loop_release_hold(struct loop *loop);

#endif
