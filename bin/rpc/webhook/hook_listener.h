/*
 * The HTTP listener on which `rpc serve` receives webhooks (--hook-listen). It serves only
 * POST /hooks/METHOD and /livez.
 *
 * The listener is meant to face the internet, yet it can verify a signature only after the whole
 * body has arrived. It therefore limits the size and duration of a request and the number of
 * connections. If the headers alone show that a request is not authentic, the request is refused
 * before its body is read.
 */
#ifndef RPC_WEBHOOK_HOOK_LISTENER_H
#define RPC_WEBHOOK_HOOK_LISTENER_H

#include "daemon/audit.h"
#include "daemon/metrics.h"
#include "net/tls/tls_credentials.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/webhook/hook_routes.h"

enum {
	HOOK_BODY_BYTES_MAX = 25 << 20, /* GitHub sends at most 25 MB */
	HOOK_CONNECTIONS_MAX = 2048, /* and at most an eighth of the file descriptors */
	HOOK_REQUEST_MS = 60000, /* for a whole request to arrive, and between requests */
	HOOK_STALL_MS = 10000 /* see http_server_config.stall_ms */
};

struct hook_listener;

/* Everything is borrowed, and must outlive the listener. */
struct hook_listener_config {
	struct loop *loop;
	struct methods *methods;
	struct job_table *jobs;
	const struct opt_texts *origins; /* as in http_server_config */
	const struct daemon_log *log;
	struct audit *audit;
};

/*
 * Listen on address (HOST:PORT) without any route, and log the bound address. Return 0, or a
 * negative errno if the address cannot be resolved or bound.
 */
[[nodiscard]] int hook_listener_open(struct hook_listener **out, const char *address,
				     const struct hook_listener_config *config, struct err *err);

/* Close the listener and its connections. Their jobs continue. Accepts NULL. */
void hook_listener_free(struct hook_listener *l);

/*
 * Take over the routes and the certificate, and leave *routes empty and *tls NULL. Without a
 * certificate the listener serves plain HTTP, and with one only HTTPS. The routes must have been
 * loaded from the current methods. They also apply to open connections.
 */
void hook_listener_adopt(struct hook_listener *l, struct hook_routes *routes,
			 struct tls_credentials **tls);

/* Return whether a method still has the secret with this ID, which is a caller's credential. */
bool hook_listener_has_secret(const struct hook_listener *l, const char *method, const char *id);

/* Stop accepting, and close each connection after its current response. */
void hook_listener_drain(struct hook_listener *l);

/* Return the number of open connections. */
size_t hook_listener_connections(const struct hook_listener *l);

/* Return whether a response has not been sent completely. */
bool hook_listener_is_responding(const struct hook_listener *l);

/* Return a static text if the certificate has expired, and otherwise NULL. */
const char *hook_listener_why_not_ready(const struct hook_listener *l);

/* Write the metrics whose names begin with webhook_. */
void hook_listener_write_metrics(const struct hook_listener *l, struct metrics_writer *w);

#endif
