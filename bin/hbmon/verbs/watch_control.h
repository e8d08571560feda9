/*
 * Serves the control socket of `hbmon watch`, through which the other verbs query and change a
 * monitor.
 */
#ifndef HBMON_VERBS_WATCH_CONTROL_H
#define HBMON_VERBS_WATCH_CONTROL_H

#include "bin/hbmon/status/operator_request.h"
#include "bin/hbmon/status/status_source.h"
#include "bin/hbmon/verbs/watch_options.h"

/* Everything is borrowed, and must outlive the object. */
struct watch_control_config {
	struct loop *loop;
	const char *path; /* of the socket; NULL: named after port */
	uint16_t port; /* for heartbeats */
	struct audit *audit;
	const struct daemon_settings *settings;
	struct operator_requests *requests;
	struct alerter *alerter;
	const char *name, *page_url; /* of this monitor */
	struct status_source (*get_source)(void *arg);
	void *arg;
};

struct watch_control;

/*
 * Open the socket. Return 0 or an error of control_server_open. Without config->path, a failure is
 * only a warning, and the monitor has no socket.
 */
[[nodiscard]] int watch_control_open(struct watch_control **out,
				     const struct watch_control_config *config, struct err *err);

/* Close the socket and its connections, so that another monitor can use the path. Accepts NULL. */
void watch_control_stop(struct watch_control *c);

/* Stop, and cancel the test alerts in progress. Call this before the alerter is freed. */
void watch_control_free(struct watch_control *c);

#endif
