/*
 * Sets up the part of a monitor that receives heartbeats. This module creates, connects and frees
 * the components: the secret keys (keyring.h), the table of senders (monitor.h), the exchange with
 * other monitors (observers.h), the diagnosis of silent senders (diagnosis.h), and the UDP and TCP
 * listeners.
 *
 *	r = input_open(&input, &config, &outputs, loop, &err);
 *	r = input_listen(input, &err);
 */
#ifndef HBMON_HEARTBEAT_INPUT_H
#define HBMON_HEARTBEAT_INPUT_H

#include "daemon/metrics.h"
#include "net/tls/tls_options.h"
#include "bin/hbmon/heartbeat/monitor.h"
#include "bin/hbmon/job/job_tracker.h"

/* The corresponding options of hbmon watch. */
struct input_config {
	const char *listen, *key_file, *old_key_file, *observers, *canary;
	uint64_t quorum, detect_ms;
	int is_insecure;
	struct tls_options canary_tls;
	const struct config_sections *sections; /* borrowed until the next reload; may be NULL */
};

struct input_outputs {
	struct event_queue *events; /* of the subjects; required with observers */
	struct subject_table *subjects; /* receives the state changes of senders */
	struct job_tracker *jobs; /* receives job reports */
	struct shared_state *shared; /* is replicated to the observers */
	struct audit *audit; /* records rejected heartbeats */
	struct probe_runner *runner; /* checks the canary */
	uint64_t previous_run_ms; /* see journal_previous_run_ms */
};

struct input;

/*
 * Read the files and do the validation of input_open and input_listen, without binding or
 * sending anything. Return 0 or one of their errors.
 */
[[nodiscard]] int input_check(const struct input_config *config, struct err *err);

/*
 * Create the input and resume watching the senders in outputs->subjects. The strings listen,
 * observers and canary must outlive the input. Return 0 or a negative errno, which is
 * -EINVAL for inconsistent options.
 */
[[nodiscard]] int input_open(struct input **out, const struct input_config *config,
			     const struct input_outputs *outputs, struct loop *loop,
			     struct err *err);

/*
 * Start listening on TCP and UDP. Return 0 or a negative errno, which is -EINVAL for a non-loopback
 * address without key_file or is_insecure.
 */
[[nodiscard]] int input_listen(struct input *in, struct err *err);

/*
 * Read the keys again, and adopt them with the other settings of config. listen, observers and
 * canary must be unchanged, and in must be listening. Return 0, or a negative errno without
 * changing anything.
 */
[[nodiscard]] int input_reload(struct input *in, const struct input_config *config,
			       struct err *err);

/* Write the counts of accepted and rejected heartbeats. Write nothing after input_stop. */
void input_write_metrics(const struct input *in, struct metrics_writer *w);

/* Stop receiving and free the monitor. in may be NULL. */
void input_stop(struct input *in);

/* Stop and free in, which may be NULL. Call this after the loop has stopped. */
void input_free(struct input *in);

/* Return the monitor, or NULL if in is NULL or has been stopped. */
const struct monitor *input_monitor(const struct input *in);

/* Return the first address that input_listen has bound. */
const struct address *input_address(const struct input *in);

#endif
