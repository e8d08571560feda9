/*
 * The watching clients in the watch workload of `paxosctl bench`. Every client receives every
 * change, and computes the latency of the change from the send time that the writer has stored in
 * the value.
 */
#ifndef PAXOSCTL_BENCH_LOAD_WATCH_H
#define PAXOSCTL_BENCH_LOAD_WATCH_H

#include "bin/paxosctl/bench/load_client.h"

struct load_watch;

/*
 * Open one stream per client and wait until all are established. Return 0, or -ETIMEDOUT if a
 * stream fails or they take more than 10 seconds. The caller frees *out in either case, and l must
 * outlive it.
 */
int load_watch_open(struct load_watch **out, struct bench_load *l, struct err *err);
void load_watch_free(struct load_watch *w); /* w may be NULL */

#endif
