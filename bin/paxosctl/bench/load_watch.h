/*
 * The watching side of a load: many streams at once, each of which hears all changes. How long a
 * change took from its request to a stream is in its value.
 */
#ifndef PAXOSCTL_BENCH_LOAD_WATCH_H
#define PAXOSCTL_BENCH_LOAD_WATCH_H

#include "load_client.h"

struct load_watch;

/* Returns when every stream has begun. */
int load_watch_open(struct load_watch **out, struct load *l, struct err *err);
void load_watch_free(struct load_watch *w); /* NULL is fine */

#endif
