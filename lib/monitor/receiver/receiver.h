/*
 * All by which a monitor hears of its senders, and asks others about them: sockets, connections,
 * keys, other observers, and the places of all. It makes them, connects them and frees them.
 *
 *	r = receiver_open(&receiver, &config, &outputs, loop, &err);
 *	r = receiver_listen(receiver, &err);
 */
#ifndef MONITOR_RECEIVER_RECEIVER_H
#define MONITOR_RECEIVER_RECEIVER_H

#include "monitor/journal/journal.h"
#include "monitor/receiver/monitor.h"

/* As the options of hbmon watch give it. */
struct receiver_config {
	const char *name, *listen, *key_file, *old_key_file, *peers, *observers, *canary;
	uint64_t quorum, detect_ms, mistake_every_ms;
	int is_insecure;
};

struct receiver_outputs {
	struct subject_table *subjects; /* receives the state changes of senders */
	struct job_tracker *jobs; /* receives job reports */
	struct journal *journal; /* a job report is acknowledged once it is durable there */
};

struct receiver;

/*
 * Create the receiver and resume watching the senders in outputs->subjects. config must outlive
 * the receiver. Return 0 or a negative errno, which is -EINVAL for inconsistent options.
 */
int receiver_open(struct receiver **out, const struct receiver_config *config,
		  const struct receiver_outputs *outputs, struct loop *loop, struct err *err)
	__attribute__((warn_unused_result));

/* Start listening. Return 0 or a negative errno. */
int receiver_listen(struct receiver *r, struct err *err) __attribute__((warn_unused_result));

/* Nothing more is heard. NULL is fine. */
void receiver_stop(struct receiver *r);

/* After the loop. NULL is fine. */
void receiver_free(struct receiver *r);

/* NULL: it has ended, or there is no receiver. */
const struct monitor *receiver_monitor(const struct receiver *r);

/* Where it listens; the first one, if there are several. */
const struct address *receiver_address(const struct receiver *r);

#endif
