/*
 * Defines the options of rpc serve, and loads the methods, credentials and webhooks that they name.
 *
 * Start-up, --check-config and a reload all validate the settings here.
 */
#include "bin/rpc/verbs/serve_config.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#include "client/open/config_search.h"
#include "os/log.h"
#include "bin/rpc/link/call_link.h"
#include "bin/rpc/method/method_section.h"
#include "bin/rpc/server/shared_keys.h"

#include "base/banned.h"

const struct config_section_type *const serve_section_types[] = {
	&method_section,
	&key_section,
	NULL,
};

const struct opt serve_options[] = {
	OPT_TEXTS("listen", 'l', serve_config, listen, "ADDRESS",
		  "listen on unix:PATH or HOST:PORT; repeatable (default: a Unix socket)",
		  .max = 16, .access = OPT_ACCESS_ADDRESS),
	OPT_TEXTS("method", 'm', serve_config, methods, "NAME=COMMAND",
		  "offer COMMAND as a method without arguments; see also rpc.conf(5)",
		  .is_command_line_only = true),
	OPT_TEXTS("key-file", 'k', serve_config, key_files, "FILE",
		  "authenticate clients with the shared key in FILE; repeatable",
		  .hint = OPT_HINT_FILE, .is_reloadable = true, .access = OPT_ACCESS_REVOKING),
	TLS_OPTIONS(serve_config, tls),
	TLS_CLIENT_AUTH_OPTION(serve_config, client_auth),
	OPT_FLAG("insecure", 0, serve_config, is_insecure,
		 "accept TCP clients without authentication", .is_reloadable = true,
		 .access = OPT_ACCESS_SETTING),
	OPT_TEXTS("allow-origin", 0, serve_config, origins, "ORIGIN",
		  "allow browser requests from this origin, such as http://localhost:3000",
		  .is_reloadable = true, .access = OPT_ACCESS_SETTING),
	OPT_TEXT("hook-listen", 0, serve_config, hook_listen, "ADDRESS",
		 "accept webhooks on HOST:PORT: see rpc-webhooks(7)", .access = OPT_ACCESS_ADDRESS),
	OPT_TEXT("hook-tls-cert", 0, serve_config, hook_tls.cert, "FILE",
		 "certificate for receiving webhooks over HTTPS", .hint = OPT_HINT_FILE,
		 .is_reloadable = true, .access = OPT_ACCESS_SETTING),
	OPT_TEXT("hook-tls-key", 0, serve_config, hook_tls.key, "FILE",
		 "private key for --hook-tls-cert", .hint = OPT_HINT_FILE, .is_reloadable = true),
	OPT_NUMBER("slots", 'N', serve_config, limits.running_max, "N", 1, EXECUTOR_RUNNING_MAX,
		   "maximum number of concurrent commands (default: 8)", .is_reloadable = true),
	OPT_NUMBER("queue", '\0', serve_config, limits.waiting_max, "N", 1, EXECUTOR_RUNNING_MAX,
		   "maximum number of queued calls (default: 32)", .is_reloadable = true),
	OPT_NUMBER("per-peer", '\0', serve_config, limits.source_max, "N", 1, EXECUTOR_RUNNING_MAX,
		   "maximum running and queued calls per host or local user (default: 32)",
		   .is_reloadable = true),
	OPT_SIZE("max-in", 0, serve_config, limits.input_max, "SIZE", 1, (uint64_t)1 << 60,
		 "terminate a command whose input exceeds SIZE (default: no limit)",
		 .is_reloadable = true),
	OPT_TEXT("state-dir", 0, serve_config, state_dir, "DIR",
		 "keep the database and the output of jobs in DIR (default: see rpc-serve(1))",
		 .hint = OPT_HINT_DIR),
	OPT_NUMBER("job-queue", 0, serve_config, jobs.queued_max, "N", 1, EXECUTOR_RUNNING_MAX,
		   "maximum number of queued jobs (default: 1000)", .is_reloadable = true),
	OPT_SIZE("job-output-max", 0, serve_config, jobs.output_max, "SIZE", 0, (uint64_t)1 << 40,
		 "maximum output that is kept for one job (default: 16M)", .is_reloadable = true),
	OPT_SIZE("job-disk-max", 0, serve_config, jobs.total_max, "SIZE", 1024, (uint64_t)1 << 50,
		 "delete the oldest output when all jobs exceed SIZE (default: 1G)",
		 .is_reloadable = true),
	OPT_DURATION("keep-for", 0, serve_config, jobs.retention_ms, "TIME", 1000,
		     UINT64_C(365) * 86400000,
		     "how long to remember finished jobs and idempotency keys (default: 30d)",
		     .is_reloadable = true),
	DAEMON_OPTIONS(serve_config, daemon),
	{ .name = NULL },
};

static bool has_tcp(const struct serve_config *c)
{
	for (size_t i = 0; i < c->listen.count; i++)
		if (strncmp(c->listen.items[i], "unix:", 5) != 0)
			return true;
	return false;
}

static bool asks_for_certificates(const struct serve_config *c, const struct tls_options *files)
{
	return files->cert != NULL && files->ca != NULL && c->client_auth != TLS_CLIENT_AUTH_NONE;
}

/*
 * A shell may export its TLS files for other tools. They apply only to a server that would
 * otherwise need them: one that listens on TCP, without a key or --insecure. The revocation list
 * can only restrict access, so it applies to every server that verifies certificates.
 */
static struct tls_options choose_files(const struct serve_config *c, bool has_key)
{
	const struct tls_options with_environment = tls_options_with_environment(c->tls);
	struct tls_options files = c->tls;

	if (has_tcp(c) && !has_key && !c->is_insecure)
		return with_environment;
	if (asks_for_certificates(c, &files))
		files.crl = with_environment.crl;
	return files;
}

/* Return whether any TLS option other than --tls-cert is specified. */
static bool has_other_tls_options(const struct serve_config *c)
{
	return c->tls.ca != NULL || c->tls.key != NULL || c->tls.crl != NULL ||
	       c->client_auth != TLS_CLIENT_AUTH_AUTO;
}

/* Reject options that contradict each other or would have no effect. */
static int check_combination(const struct serve_config *c, const struct tls_options *files,
			     bool has_key, struct err *err)
{
	if (has_key && c->is_insecure)
		return err_set(err, -EINVAL,
			       "--insecure cannot be combined with --key-file or [key NAME]");
	if (has_key && files->cert != NULL)
		return err_set(err, -EINVAL,
			       "--key-file cannot be combined with --tls-cert, and neither "
			       "can [key NAME]");
	if (files->cert == NULL && has_other_tls_options(c))
		return err_set(err, -EINVAL, "the other --tls options require --tls-cert");
	if (!has_tcp(c) && (c->is_insecure || has_key || files->cert != NULL))
		return err_set(err, -EINVAL,
			       "--key-file, [key NAME], --tls-cert and --insecure apply only "
			       "to TCP, and require --listen HOST:PORT");
	return 0;
}

/*
 * For a server without shared keys, check that --insecure is specified if, and only if, a TCP
 * client can connect without a certificate.
 */
static int check_authentication(const struct serve_config *c, const struct tls_options *files,
				struct err *err)
{
	bool requires_certificate =
		asks_for_certificates(c, files) && c->client_auth != TLS_CLIENT_AUTH_OPTIONAL;

	if (!has_tcp(c))
		return 0;
	if (requires_certificate && !c->is_insecure)
		return 0;
	if (!requires_certificate && c->is_insecure)
		return 0;
	if (requires_certificate)
		return err_set_hinted(
			err, -EINVAL,
			"--insecure cannot be combined with required client certificates",
			"omit --insecure; only if clients without a certificate may call the "
			"methods, use --tls-client-auth optional");
	/* Clients need no certificate, but --insecure is missing. Name the cause. */
	if (files->cert == NULL)
		return err_set(err, -EINVAL,
			       "a TCP listener requires --key-file, --tls-cert or --insecure");
	if (files->ca == NULL)
		return err_set_hinted(err, -EINVAL,
				      "--tls-cert alone does not authenticate clients",
				      "add --tls-ca; only if anyone who can connect may call the "
				      "methods, add --insecure to accept any client");
	return err_set(err, -EINVAL,
		       "--tls-client-auth %s accepts clients without a certificate, and requires "
		       "--insecure",
		       tls_client_auth_names[c->client_auth]);
}

/*
 * Refuse a grant for a kind of caller that this server cannot authenticate. A single missing key
 * causes only a warning, because a reload that revokes a key must not fail for it.
 */
static int check_grants(const struct method *m, const struct config_sections *sections,
			const struct shared_keys *keys, const struct tls_credentials_config *tls,
			bool verifies_certificates, struct err *err)
{
	const struct config_section *s =
		config_sections_find(sections, &method_section, span_str(m->name));

	for (size_t i = 0; i < m->grant_count; i++) {
		const struct method_grant *g = &m->grants[i];
		const char *setting = g->is_operator ? "operator" : "allow";

		if (g->kind == CALLER_CERTIFICATE && !verifies_certificates)
			return config_section_error(s, setting, err,
						    "%s requires --tls-cert and --tls-ca", g->name);
		if (g->kind != CALLER_KEY || shared_keys_have(keys, g->name + strlen("key:")))
			continue;
		if (!tls->uses_keys)
			return config_section_error(s, setting, err,
						    "%s requires a [key %s] section", g->name,
						    g->name + strlen("key:"));
		log_warning("%s allows %s, but there is no such key", m->name, g->name);
	}
	return 0;
}

/*
 * Check the authentication options and the methods' grants against each other, and load the shared
 * keys or the certificate, if there are any. A server that had keys keeps requiring one, so that
 * its last key can be revoked.
 */
static int load_credentials(struct serve_resources *out, const struct serve_config *c,
			    const struct config_sections *sections, const struct shared_keys *keys,
			    bool had_keys, struct err *err)
{
	const bool has_key = keys->count > 0 ||
			     (had_keys && has_tcp(c) && !c->is_insecure && c->tls.cert == NULL);
	const struct tls_credentials_config tls = {
		.files = choose_files(c, has_key),
		.is_server = true,
		.client_auth = (enum tls_client_auth)c->client_auth,
		.key_files = keys->files,
		.key_names = keys->names,
		.key_file_count = keys->count,
		.uses_keys = has_key,
		.protocols = CALL_LINK_ALPN ",http/1.1",
	};
	int r = check_combination(c, &tls.files, has_key, err);

	if (r == 0 && !has_key)
		r = check_authentication(c, &tls.files, err);
	for (const struct method *m = out->methods.first; r == 0 && m != NULL; m = m->next)
		r = check_grants(m, sections, keys, &tls, asks_for_certificates(c, &tls.files),
				 err);
	if (r < 0)
		return r;
	if (has_key && keys->count == 0)
		log_warning_hint("no key is left, so no client can connect over TCP",
				 "before the next restart, add a key or remove the TCP listener");
	return has_key || tls.files.cert != NULL ? config_search_open_tls(&out->tls, &tls, err) : 0;
}

/* Check the webhook options, and load the webhooks' secrets and the listener's certificate. */
static int load_webhooks(struct serve_resources *out, const struct serve_config *c,
			 const struct config_sections *sections, struct err *err)
{
	const struct tls_credentials_config tls = { .files = c->hook_tls,
						    .is_server = true,
						    .client_auth = TLS_CLIENT_AUTH_NONE,
						    .protocols = "http/1.1" };
	int r;

	if (c->hook_tls.key != NULL && c->hook_tls.cert == NULL)
		return err_set(err, -EINVAL, "--hook-tls-key requires --hook-tls-cert");
	if (c->hook_tls.cert != NULL && c->hook_listen == NULL)
		return err_set(err, -EINVAL, "--hook-tls-cert requires --hook-listen");
	r = hook_routes_load(&out->hook_routes, &out->methods, sections, err);
	if (r < 0)
		return r;
	if (out->hook_routes.first != NULL && c->hook_listen == NULL)
		return err_set_hinted(
			err, -EINVAL,
			ERR_TEXT("the webhook of the method %s requires hook-listen",
				 out->hook_routes.first->method),
			"add \"hook-listen = *:9000\" above the first section, and restart");
	return c->hook_tls.cert == NULL ? 0 : tls_credentials_open(&out->hook_tls, &tls, err);
}

/*
 * Load the methods, then the credentials, and then the webhooks. The caller frees *out on failure.
 */
static int load(struct serve_resources *out, const struct serve_config *c,
		const struct config_sections *sections, bool had_keys, struct err *err)
{
	struct shared_keys keys;
	int r = 0;

	for (size_t i = 0; r == 0 && i < c->methods.count; i++)
		r = method_section_add_option(&out->methods, c->methods.items[i], err);
	if (r == 0)
		r = method_section_load(&out->methods, sections, err);
	if (r < 0)
		return r;
	if (out->methods.first == NULL)
		return err_set_hinted(
			err, -EINVAL, "no methods to serve",
			"specify --method NAME=COMMAND, or add a [method NAME] section to "
			"rpc.conf");
	r = shared_keys_list(&keys, &c->key_files, sections, err);
	if (r == 0)
		r = load_credentials(out, c, sections, &keys, had_keys, err);
	shared_keys_release(&keys);
	return r < 0 ? r : load_webhooks(out, c, sections, err);
}

int serve_resources_load(struct serve_resources *out, const struct serve_config *c,
			 const struct config_sections *sections, bool had_keys, struct err *err)
{
	int r;

	*out = (struct serve_resources){ .tls = NULL };
	r = load(out, c, sections, had_keys, err);
	if (r < 0)
		serve_resources_release(out);
	return r;
}

void serve_resources_release(struct serve_resources *resources)
{
	methods_release(&resources->methods);
	tls_credentials_free(resources->tls);
	hook_routes_release(&resources->hook_routes);
	tls_credentials_free(resources->hook_tls);
	*resources = (struct serve_resources){ .tls = NULL };
}
