/*
 * The configuration of hbmon watch, as parsed from its options.
 */
#ifndef HBMON_WATCH_OPTIONS_H
#define HBMON_WATCH_OPTIONS_H

#include "cli/opt.h"
#include "monitor/action/dispatch.h"
#include "monitor/receiver/receiver.h"

struct watch_config {
	struct receiver_config receiver;
	const char *state, *metrics; /* state directory and metrics address; NULL: none */
	/* Half-life of the flap penalty, and interval for repeating a failure event; 0: off. */
	uint64_t half_life_ms, repeat_ms;
	const char *control; /* path of the control socket; NULL: named after the port */
	struct dispatch_config dispatch;
	int is_json, ready_fd; /* ready_fd gets a newline once the monitor is listening */
};

extern const struct opt watch_options[];

#endif
