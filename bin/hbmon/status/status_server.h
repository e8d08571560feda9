/*
 * The HTTP server of `hbmon watch --http`. It serves the status page at / and /status.json, and the
 * routes of daemon/metrics_routes.h. The server has no authentication of its own; clients can be
 * authenticated only through TLS.
 */
#ifndef HBMON_STATUS_STATUS_SERVER_H
#define HBMON_STATUS_STATUS_SERVER_H

#include "base/err.h"
#include "daemon/audit.h"
#include "daemon/metrics_routes.h"
#include "bin/hbmon/event/event_queue.h"
#include "bin/hbmon/journal/journal.h"
#include "bin/hbmon/status/status_source.h"

struct status_server;

struct status_server_config {
	struct loop *loop;
	struct event_queue *events;
	struct status_source (*get_source)(void *arg); /* called for each request */
	void *arg;
	struct journal *journal; /* stores the history */
	const char *page_url; /* the URL in alerts; borrowed, and a reload may change its text */
	struct metrics_source metrics;
	struct audit *audit; /* records refused clients */
};

/* Create the server and subscribe it to the events. Call this before journal_open. */
struct status_server *status_server_new(const struct status_server_config *config);

/*
 * Start listening at address, which is HOST:PORT. name is the monitor's name, and is copied. Return
 * 0 or a negative errno.
 */
[[nodiscard]] int status_server_listen(struct status_server *server, const char *address,
				       const char *name, struct err *err);

struct status_access {
	bool allows_plaintext; /* in addition to TLS */
	/* Show the output of jobs also to clients that are neither on loopback nor certified. */
	bool trusts_any_client;
};

/* Turn TLS on or off for new connections; see http_server_set_tls. */
void status_server_set_tls(struct status_server *server, struct tls_credentials *credentials,
			   struct status_access access);

/* Write the metrics of plain-text clients. If server is NULL, they are 0. */
void status_server_write_metrics(const struct status_server *server, struct metrics_writer *writer);

/* Free the server, which may be NULL. Free the event queue first. */
void status_server_free(struct status_server *server);

#endif
