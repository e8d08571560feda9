/*
 * The configuration of hbmon watch, as parsed from its options.
 */
#ifndef HBMON_VERBS_WATCH_OPTIONS_H
#define HBMON_VERBS_WATCH_OPTIONS_H

#include "cli/opt.h"
#include "daemon/config_file.h"
#include "daemon/options.h"
#include "net/tls/tls_credentials.h"
#include "bin/hbmon/action/hook_runner.h"
#include "bin/hbmon/heartbeat/input.h"
#include "bin/hbmon/notify/notification.h"
#include "bin/hbmon/ping/ping_server.h"
#include "bin/hbmon/status/status_server.h"

struct watch_config {
	const char *name; /* NULL: see stored_name_choose */
	struct input_config input;
	struct ping_server_settings ping; /* except for listen, set by watch_config_complete */
	const char *state, *http; /* state directory and address of the status page; NULL: none */
	const char *http_url; /* NULL: derived from http */
	const char *title; /* of the status page; NULL: the monitor's name */
	uint64_t suspect_alert_ms;
	uint64_t half_life_ms; /* of the flap penalty; 0: off */
	const char *control; /* path of the control socket; NULL: named after the port */
	struct hook_runner_config hooks;
	struct daemon_options daemon;
	struct tls_options tls;
	bool has_own_ca; /* tls.ca is not from the environment; set by watch_config_complete */
	int client_auth; /* enum tls_client_auth */
	int allows_plaintext;
	int is_canary_public; /* the canary ignores tls */
	int is_json, is_dump;
	const struct config_sections *sections; /* set by watch_config_complete */
};

extern const struct opt watch_options[];

/* The types of named sections in hbmon.conf, terminated by NULL. */
extern const struct config_section_type *const watch_section_types[];

/*
 * Return a copy of c, which belongs to settings, with its sections. The TLS options are completed
 * from the environment, and are passed on to the canary. Its strings are borrowed.
 */
struct watch_config watch_config_complete(const struct daemon_settings *settings,
					  const struct watch_config *c);

/* Store the URL of the status page of a completed configuration, or "" if it has none. */
void watch_config_page_url(const struct watch_config *c, char url[static NOTIFICATION_URL_BYTES]);

struct watch_tls {
	struct tls_credentials *server; /* for --http; NULL: plain text */
	struct tls_expiry expiry;
};

/*
 * Read and validate the TLS files of a completed configuration. The caller frees out->server.
 * Return 0, -EINVAL or an error of tls_credentials_open.
 */
[[nodiscard]] int watch_tls_open(struct watch_tls *out, const struct watch_config *c,
				 struct err *err);

/* Return which clients of --http are served, and how fully. */
struct status_access watch_config_access(const struct watch_config *c);

/* Warn about secrets in world-readable files, and if a reload has turned off TLS for --http. */
void watch_config_warn_if_unprotected(const struct watch_config *c, bool had_tls);

/* Load the configuration of hbmon watch for another verb. path is NULL for the default file. */
[[nodiscard]] int watch_settings_load(struct daemon_settings **out, const char *path,
				      struct err *err);

#endif
