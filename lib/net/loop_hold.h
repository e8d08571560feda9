/*
 * Lets a module that runs its own threads count their work as background jobs of a loop.
 */
#ifndef NET_LOOP_HOLD_H
#define NET_LOOP_HOLD_H

#include "net/loop.h"

/* Until each hold has been released, loop_has_background is true and loop_free runs the loop. */
void loop_hold(struct loop *loop);
void loop_release_hold(struct loop *loop);

#endif
