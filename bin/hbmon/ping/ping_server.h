/*
 * The HTTP server (--ping-listen) at which periodic jobs report their start and end. It passes the
 * reports to the job tracker. A secret ID in the URL authenticates the job. The server offers
 * nothing else, so a host that may send reports learns nothing about other jobs, senders or probes.
 * See hbmon.conf(5).
 *
 *	s = ping_server_new(&config);
 *	r = ping_server_start(s, &settings, &err);
 */
#ifndef HBMON_PING_PING_SERVER_H
#define HBMON_PING_PING_SERVER_H

#include "daemon/audit.h"
#include "net/tls/tls_options.h"
#include "bin/hbmon/job/job_tracker.h"

/* Everything here must outlive the server. */
struct ping_server_config {
	struct loop *loop;
	struct job_tracker *jobs;
	struct audit *audit;
	const struct daemon_log *log;
};

/* The corresponding options of hbmon watch. Nothing here is needed after a call. */
struct ping_server_settings {
	const char *listen; /* NULL if the monitor accepts no pings */
	const char *key_files[2]; /* the current and the previous key; each may be NULL */
	const struct config_sections *sections;
	struct tls_options tls; /* used if it has a certificate; clients never need one */
	bool allows_plaintext;
};

struct ping_server;

/* Create a server that does not listen yet. config is copied. */
struct ping_server *ping_server_new(const struct ping_server_config *config);

/* Validate the settings and read their files. Return 0 or a negative errno. */
[[nodiscard]] int ping_server_check(const struct ping_server_settings *settings, struct err *err);

/* Like ping_server_check, and keep the result for ping_server_adopt. */
[[nodiscard]] int ping_server_prepare(struct ping_server *s,
				      const struct ping_server_settings *settings, struct err *err);

/* Start using the prepared IDs and certificate. */
void ping_server_adopt(struct ping_server *s);

/* Prepare and adopt the settings, and listen if they say so. Return 0 or a negative errno. */
[[nodiscard]] int ping_server_start(struct ping_server *s,
				    const struct ping_server_settings *settings, struct err *err);

/* Return whether the server presents a certificate. */
bool ping_server_has_tls(const struct ping_server *s);

/* Stop accepting reports. Those already recorded are still answered. */
void ping_server_stop(struct ping_server *s);

/* Close all connections and free the server, which may be NULL. The loop must have stopped. */
void ping_server_free(struct ping_server *s);

#endif
