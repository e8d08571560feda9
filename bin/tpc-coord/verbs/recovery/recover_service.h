/*
 * tpc-coord recover --every: a daemon that periodically resolves the transactions that crashes have
 * left in doubt.
 */
#ifndef TPC_COORD_VERBS_RECOVERY_RECOVER_SERVICE_H
#define TPC_COORD_VERBS_RECOVERY_RECOVER_SERVICE_H

#include "daemon/config_file.h"
#include "net/tls/tls_credentials.h"
#include "bin/tpc-coord/log/log_directory.h"

struct recover_service_config {
	struct daemon_settings *settings; /* its values are a struct recover_config */
	const struct log_directory *directory;
	struct tls_expiry expiry; /* of the TLS files at start-up */
	struct out *out;
};

/* Run passes until SIGTERM or SIGINT arrives or the output fails, and return the exit status. */
enum exit_code recover_service_run(const struct recover_service_config *config);

#endif
