/*
 * Loads and reloads the TLS credentials that a paxosd member uses for its clients and its peers.
 *
 * If the member has no certificate, TLS options such as --tls-crl are an error. The equivalent
 * environment variables are ignored instead, because they may be meant for client tools.
 */
#include "bin/paxosd/member/credentials.h"

#include <errno.h>

#include "base/assert.h"
#include "base/mem.h"
#include "client/open/config_search.h"

#include "base/banned.h"

bool credentials_has_certificate(const struct paxosd_config *config)
{
	return tls_options_with_environment(config->tls).cert != NULL;
}

/* Return the name of an option that is set but has no effect without a certificate, or NULL. */
static const char *find_tls_option(const struct paxosd_config *c)
{
	if (c->tls.ca != NULL)
		return "--tls-ca";
	if (c->tls.key != NULL)
		return "--tls-key";
	if (c->tls.crl != NULL)
		return "--tls-crl";
	if (c->tls_client_auth != TLS_CLIENT_AUTH_AUTO &&
	    c->tls_client_auth != TLS_CLIENT_AUTH_NONE)
		return "--tls-client-auth";
	return NULL;
}

/* Load the server certificate, if there is one, and decide whether clients need certificates. */
static int open_for_clients(struct credentials *c, const struct paxosd_config *config,
			    struct err *err)
{
	const struct tls_credentials_config tls = {
		.files = tls_options_with_environment(config->tls),
		.is_server = true,
		.client_auth = (enum tls_client_auth)config->tls_client_auth,
		/* gRPC clients offer only h2. Those that offer both want JSON or metrics. */
		.protocols = "http/1.1,h2"
	};

	c->client_auth = tls.client_auth;
	/* Verifying clients needs TLS and a CA. With both, the default is to require it. */
	if (tls.files.cert == NULL || tls.files.ca == NULL)
		c->client_auth = TLS_CLIENT_AUTH_NONE;
	else if (tls.client_auth == TLS_CLIENT_AUTH_AUTO)
		c->client_auth = TLS_CLIENT_AUTH_REQUIRED;
	if (tls.files.cert != NULL)
		return config_search_open_tls(&c->clients, &tls, err);
	if (find_tls_option(config) != NULL)
		return err_set(err, -EINVAL, "%s requires --tls-cert", find_tls_option(config));
	return 0;
}

/*
 * Load the keys that members share, if any: those of --key-file, or else the one in the host's
 * holdfast.conf, or else the one that --dev has generated.
 */
static int open_for_peers(struct credentials *c, const struct paxosd_config *config,
			  struct err *err)
{
	struct tls_credentials_config tls = { .key_files = config->key_files.items,
					      .key_file_count = config->key_files.count };
	char *path = NULL; /* from holdfast.conf */
	int r = tls.key_file_count > 0 ? 0 : config_search_value(CONFIG_KEY_FILE, &path, err);
	const char *fallback[] = { path != NULL ? path : config->dev_key_file };

	if (tls.key_file_count == 0 && fallback[0] != NULL)
		tls = (struct tls_credentials_config){ .key_files = fallback, .key_file_count = 1 };
	if (r == 0 && tls.key_file_count > 0)
		r = tls_credentials_open(&c->peers, &tls, err);
	mem_free(path);
	return r;
}

int credentials_open(struct credentials *c, const struct paxosd_config *config, struct err *err)
{
	int r;

	*c = (struct credentials){ .clients = NULL };
	r = open_for_peers(c, config, err);
	return r < 0 ? r : open_for_clients(c, config, err);
}

/*
 * c->clients is NULL while TLS for clients is off. The object that it pointed to is then kept in
 * c->retired, because sessions that are still open refer to it.
 */
void credentials_replace(struct credentials *c, struct credentials *fresh)
{
	/* Reuse the existing object, whether it is in use or retired. */
	struct tls_credentials *existing = c->clients != NULL ? c->clients : c->retired;

	assert((c->peers == NULL) == (fresh->peers == NULL));
	if (c->peers != NULL)
		tls_credentials_replace(c->peers, fresh->peers);
	if (existing == NULL)
		existing = fresh->clients;
	else if (fresh->clients != NULL)
		tls_credentials_replace(existing, fresh->clients);
	/* The object is in use if the new settings enable TLS, and is retired otherwise. */
	c->clients = fresh->clients != NULL ? existing : NULL;
	c->client_auth = fresh->client_auth;
	c->retired = fresh->clients != NULL ? NULL : existing;
	*fresh = (struct credentials){ .clients = NULL };
}

void credentials_release(struct credentials *c)
{
	tls_credentials_free(c->clients);
	tls_credentials_free(c->peers);
	tls_credentials_free(c->retired);
	*c = (struct credentials){ .clients = NULL };
}
