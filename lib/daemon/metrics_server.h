/*
 * The HTTP routes for monitoring a daemon, and the listener for --metrics that serves only them:
 *
 *	/metrics	Prometheus metrics
 *	/livez		status 200, whenever the event loop runs
 *	/readyz		status 200 if the daemon can do its work; otherwise 503 with the reason
 *
 * The listener uses plain HTTP and does not authenticate its clients, so it keeps few connections.
 * A new connection evicts an old one, which keeps idle clients from locking out a scraper.
 */
#ifndef DAEMON_METRICS_SERVER_H
#define DAEMON_METRICS_SERVER_H

#include <stdbool.h>

#include "base/err.h"
#include "daemon/log.h"
#include "daemon/metrics.h"
#include "net/http/http_server.h"
#include "net/loop.h"

enum {
	METRICS_CONNECTIONS_MAX = 16
};

struct metrics_server;

struct metrics_source {
	const char *tool; /* the prefix of metric names, such as "tpc_coord": no hyphens */
	/* Write the daemon's metrics. TOOL_build_info and process_* are added afterwards. */
	void (*write_metrics)(void *arg, struct metrics_writer *w);
	/* Return a short reason, or NULL if the daemon is ready. A NULL function: always ready. */
	const char *(*why_not_ready)(void *arg);
	void *arg;
};

/*
 * Respond to a request for one of the three routes and return true. Return false for any other
 * path, without responding. Methods other than GET and HEAD get status 405.
 */
bool metrics_respond(const struct metrics_source *source, struct http_request *request);

/* Check that address is NULL or resolves, without binding it. Return 0, -EINVAL or -ENOENT. */
int metrics_server_check(const char *address, struct err *err) __attribute__((warn_unused_result));

/*
 * Listen on address (HOST:PORT), and log the bound address as "metrics: listening address=...". If
 * address is NULL, set *out to NULL and succeed. source is copied. Return 0, or a negative errno
 * if the address cannot be resolved or bound.
 */
int metrics_server_open(struct metrics_server **out, struct loop *loop, const char *address,
			const struct metrics_source *source, const struct daemon_log *log,
			struct err *err) __attribute__((warn_unused_result));

/* Close the listener and its connections. Accepts NULL. */
void metrics_server_free(struct metrics_server *s);

#endif
