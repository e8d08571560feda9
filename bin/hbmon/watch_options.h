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
	const char *state, *metrics;
	uint64_t half_life_ms, repeat_ms;
	const char *control;
	struct dispatch_config dispatch;
	int is_json, ready_fd;
};

extern const struct opt watch_options[];

#endif
