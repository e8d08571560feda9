/*
 * Loads and validates tpc-coord.conf for the two daemons that read it, `tpc-coord serve` and
 * `tpc-coord recover --every`.
 */
#ifndef TPC_COORD_VERBS_DAEMON_COMMON_H
#define TPC_COORD_VERBS_DAEMON_COMMON_H

#include "daemon/config_file.h"
#include "net/tls/tls_credentials.h"
#include "bin/tpc-coord/recovery/recovery_metrics.h"

/* The prefix of metric names. */
#define COMMON_METRICS_TOOL "tpc_coord"

/* Load tpc-coord.conf, after filling in spec.tool and spec.siblings. See daemon_settings_load. */
[[nodiscard]] int common_load_settings(struct daemon_settings **out,
				       struct daemon_settings_spec spec, struct err *err);

/*
 * Validate --store (NULL: none), its allow list and the TLS files, and store their expiry times.
 * Return 0 or a negative errno for store_open_exit.
 */
[[nodiscard]] int common_check_store(const char *url, struct tls_options tls,
				     struct tls_expiry *expiry_out, struct err *err);

/*
 * Return why an expired TLS file prevents connections to the store at url (NULL: none), or NULL.
 * The store's client adopts replaced files without a reload, so this may update expiry.
 */
const char *common_why_expired(const char *url, struct tls_options tls, struct tls_expiry *expiry);

/*
 * Complete --check-config: validate the log directory and the metrics address, either of which may
 * be NULL, without creating or binding them. Log any error, and return the exit status.
 */
enum exit_code common_check_rest(const struct daemon_settings *settings, const char *dir,
				 bool may_create, const char *metrics);

#endif
