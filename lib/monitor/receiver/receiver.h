/*
 * The input side of a monitor. Creates, connects and frees the keyring, inventory, sender table,
 * observers, diagnosis, and UDP and TCP listeners.
 *
 *	r = receiver_open(&receiver, &config, &outputs, loop, &err);
 *	r = receiver_listen(receiver, &err);
 */
#ifndef MONITOR_RECEIVER_RECEIVER_H
#define MONITOR_RECEIVER_RECEIVER_H

#include "daemon/metrics.h"
#include "monitor/journal/journal.h"
#include "monitor/receiver/monitor.h"
#include "net/tls/tls_options.h"

/* The corresponding options of hbmon watch. */
struct receiver_config {
	const char *name, *listen, *key_file, *old_key_file, *peers, *observers, *canary;
	uint64_t quorum, detect_ms, mistake_every_ms;
	int is_insecure;
	struct tls_options canary_tls;
};

struct receiver_outputs {
	struct subject_table *subjects; /* receives the state changes of senders */
	struct job_tracker *jobs; /* receives job reports */
	struct journal *journal; /* a job report is acknowledged once it is durable there */
	struct audit *audit; /* records rejected heartbeats */
};

struct receiver;

/*
 * Read the files and do the validation of receiver_open and receiver_listen, without binding or
 * sending anything. Return 0 or one of their errors.
 */
int receiver_check(const struct receiver_config *config, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Create the receiver and resume watching the senders in outputs->subjects. The strings listen,
 * observers and canary must outlive the receiver. Return 0 or a negative errno, which is
 * -EINVAL for inconsistent options.
 */
int receiver_open(struct receiver **out, const struct receiver_config *config,
		  const struct receiver_outputs *outputs, struct loop *loop, struct err *err)
	__attribute__((warn_unused_result));

/*
 * Start listening on TCP and UDP. Return 0 or a negative errno, which is -EINVAL for a non-loopback
 * address without key_file or is_insecure.
 */
int receiver_listen(struct receiver *r, struct err *err) __attribute__((warn_unused_result));

/*
 * Read the keys and the peers file again, and adopt them with the other settings of config. name,
 * listen, observers, canary and mistake_every_ms must be unchanged, and r must be listening. Return
 * 0, or a negative errno without changing anything.
 */
int receiver_reload(struct receiver *r, const struct receiver_config *config, struct err *err)
	__attribute__((warn_unused_result));

/* Write the counts of accepted and rejected heartbeats. Write nothing after receiver_stop. */
void receiver_write_metrics(const struct receiver *r, struct metrics_writer *w);

/* Stop receiving and free the monitor. r may be NULL. */
void receiver_stop(struct receiver *r);

/* Stop and free r, which may be NULL. Call this after the loop has stopped. */
void receiver_free(struct receiver *r);

/* Return the monitor, or NULL if r is NULL or has been stopped. */
const struct monitor *receiver_monitor(const struct receiver *r);

/* Return the first address that receiver_listen has bound. */
const struct address *receiver_address(const struct receiver *r);

#endif
