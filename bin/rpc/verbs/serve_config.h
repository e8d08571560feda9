/*
 * The settings of `rpc serve`, from its command line and rpc.conf(5), and the methods, credentials
 * and webhook secrets that are loaded according to those settings.
 */
#ifndef RPC_VERBS_SERVE_CONFIG_H
#define RPC_VERBS_SERVE_CONFIG_H

#include "cli/opt.h"
#include "daemon/config_sections.h"
#include "daemon/options.h"
#include "net/tls/tls_credentials.h"
#include "bin/rpc/exec/executor.h"
#include "bin/rpc/job/job_table.h"
#include "bin/rpc/method/methods.h"
#include "bin/rpc/webhook/hook_routes.h"

struct serve_config {
	struct daemon_options daemon;
	struct opt_texts listen, methods, origins, key_files;
	struct tls_options tls;
	const char *hook_listen; /* NULL: no webhooks */
	struct tls_options hook_tls;
	int client_auth; /* enum tls_client_auth */
	struct executor_limits limits;
	const char *state_dir;
	struct job_limits jobs; /* without running_max and input_max */
	int is_insecure;
};

extern const struct opt serve_options[];
extern const struct config_section_type *const serve_section_types[];

/* What the server loads at startup and again for each reload. */
struct serve_resources {
	struct methods methods;
	struct tls_credentials *tls; /* NULL: plain text */
	struct hook_routes hook_routes;
	struct tls_credentials *hook_tls; /* NULL: plain HTTP */
};

/*
 * Check that the settings are consistent and admit no unauthenticated caller without --insecure,
 * and load the methods and credentials. Return 0, or a negative errno with *out empty.
 * had_keys says that the settings are for a reload of a server that uses shared keys.
 */
[[nodiscard]] int serve_resources_load(struct serve_resources *out, const struct serve_config *c,
				       const struct config_sections *sections, bool had_keys,
				       struct err *err);

/* Free whatever the caller has not taken from the struct. */
void serve_resources_release(struct serve_resources *resources);

#endif
