/*
 * All by which a monitor hears of its senders, and asks others about them: sockets, connections,
 * keys, other observers, and the places of all. It makes them, connects them and frees them.
 *
 *	r = receiver_open(&receiver, &config, &calls, loop, jobs, &err);
 *	receiver_restore(receiver, &past);                 // for each sender that is known
 *	r = receiver_listen(receiver, &err);
 */
#ifndef MONITOR_RECEIVER_RECEIVER_H
#define MONITOR_RECEIVER_RECEIVER_H

#include "monitor/event/job_tracker.h"
#include "monitor/receiver/monitor.h"

/* As the options of hbmon watch give it. */
struct receiver_config {
	const char *name, *listen, *key_file, *old_key_file, *peers, *observers, *canary;
	uint64_t quorum, detect_ms, mistake_every_ms;
	int is_insecure;
};

/* What it tells: see monitor.h. */
struct receiver_calls {
	monitor_fn *on_change;
	void *arg;
};

struct receiver;

/* The config, its texts and the jobs stay the caller's. -EINVAL for options that do not fit. */
int receiver_open(struct receiver **out, const struct receiver_config *config,
		  const struct receiver_calls *calls, struct loop *loop, struct job_tracker *jobs,
		  struct err *err) __attribute__((warn_unused_result));

/* Begins to listen. What was kept of senders is restored before. 0 or a negative errno. */
int receiver_listen(struct receiver *r, struct err *err) __attribute__((warn_unused_result));
void receiver_restore(struct receiver *r, const struct monitor_saved_sender *past);

/* Reports of jobs were kept. */
void receiver_acknowledge(struct receiver *r);

/* Nothing more is heard. NULL is fine. */
void receiver_stop(struct receiver *r);

/* After the loop. NULL is fine. */
void receiver_free(struct receiver *r);

/* NULL: it has ended, or there is no receiver. */
const struct monitor *receiver_monitor(const struct receiver *r);

/* Where it listens; the first one, if there are several. */
const struct address *receiver_address(const struct receiver *r);

#endif
