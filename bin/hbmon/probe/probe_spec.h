/*
 * The specification (spec) of a health check: its validated settings, together with the contents of
 * the files that they name. A spec is immutable and reference counted, so that a running check can
 * keep using it after the configuration has been reloaded.
 */
#ifndef HBMON_PROBE_PROBE_SPEC_H
#define HBMON_PROBE_PROBE_SPEC_H

#include "net/tls/tls_client.h"
#include "bin/hbmon/probe/probe_settings.h"
#include "bin/hbmon/probe/probe_url.h"

/* One set of TLS files. The specs that name the same files share it, and with it the CA store. */
struct probe_tls;

/* The sets that one load of the configuration has opened. Zero it before the first use. */
struct probe_tls_pool {
	struct probe_tls *first;
};

struct probe_spec {
	char *target; /* may contain secrets */
	char *shown; /* the target without user, password, query or command */
	struct url url; /* views of target; URL_NO_SCHEME for a command */
	bool is_path_secret; /* also that of a redirect, which may repeat it */
	const char *command; /* NULL unless the target is exec:COMMAND */
	uint64_t interval_ms, timeout_ms, rise, fall, max_latency_ms;
	uint64_t hash; /* of everything that determines how the target is checked */
	/* HTTP and HTTPS */
	char *method, *status;
	char **body_matches;
	size_t body_match_count;
	char *proxy; /* may be NULL, and may contain secrets */
	struct url proxy_url; /* views of proxy */
	struct buf headers, body;
	bool stays_on_host; /* a redirect to another host name fails */
	bool allows_foreign_page; /* a temporary redirect may end at a page of another host */
	uint64_t redirects, certificate_warning_ms;
	/* The certificate of the target itself. Both may be NULL. */
	char *tls_authority; /* NAME:PORT, which replaces the authority of url in a request */
	char *tls_pin;
	/* private */
	struct probe_tls *tls;
	size_t references;
};

/* Return whether target has the form exec:COMMAND. */
bool probe_spec_is_command(const char *target);

/* Return the reason why target is invalid, or NULL. This is a validator for struct opt. */
const char *probe_spec_validate_target(const char *target);

/*
 * Validate the settings and read their files. Nothing in settings is needed afterwards. pool may be
 * NULL. Return 0, -EINVAL, or the error of reading a file. After an error, *key_out is the name of
 * the option at fault, and err explains the fault without quoting any secret.
 */
[[nodiscard]] int probe_spec_open(struct probe_spec **out, const struct probe_settings *settings,
				  struct probe_tls_pool *pool, const char **key_out,
				  struct err *err);

/* Log a warning if the checks could harm their target, and return whether that is so. */
bool probe_spec_warn(const struct probe_spec *spec);

/* Add a reference, and return spec. */
struct probe_spec *probe_spec_retain(struct probe_spec *spec);

/* Drop a reference, and free the spec if it was the last. spec may be NULL. */
void probe_spec_release(struct probe_spec *spec);

/*
 * Store the URL of one of the target's servers, or return false after the last. Only a PostgreSQL
 * URL can list several.
 */
bool probe_spec_server(const struct probe_spec *spec, size_t index, struct url *out);

/* Return the TLS client of a spec. It presents the client certificate only if is_trusted. */
struct tls_client *probe_spec_tls(const struct probe_spec *spec, bool is_trusted);

/* Empty the pool. The specs keep the sets that they use. */
void probe_tls_pool_release(struct probe_tls_pool *pool);

/* Make the command of an exec: probe run without pathname expansion. */
void probe_spec_disable_globbing(struct probe_spec *spec);

#endif
