/*
 * Applies a new configuration to the running parts of a monitor, either completely or not at all.
 */
#ifndef HBMON_VERBS_WATCH_RELOAD_H
#define HBMON_VERBS_WATCH_RELOAD_H

#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/probe/probe_table.h"
#include "bin/hbmon/status/operator_request.h"
#include "bin/hbmon/status/status_server.h"
#include "bin/hbmon/verbs/watch_options.h"

/* The parts of a monitor that have reloadable settings. All of them are borrowed. */
struct watch_reload_parts {
	struct watch_tls *tls;
	struct shared_state *shared;
	struct subject_table *subjects;
	struct operator_requests *requests;
	struct input *input;
	struct job_tracker *jobs;
	struct probe_table *probes;
	struct ping_server *pings;
	struct hook_runner *hooks;
	struct alerter *alerter;
	struct status_server *status_server; /* NULL without --http */
	char *page_url; /* has NOTIFICATION_URL_BYTES */
};

/*
 * Apply a completed configuration. Return 0, or the error of the part that has refused it; the old
 * configuration then stays in effect.
 */
[[nodiscard]] int watch_reload(const struct watch_reload_parts *parts, const struct watch_config *c,
			       struct err *err);

/* Switch to the receivers that alerter_prepare has read from c, and store the page's URL. */
void watch_reload_adopt_alerter(struct alerter *alerter, const struct watch_config *c,
				char page_url[static NOTIFICATION_URL_BYTES]);

#endif
