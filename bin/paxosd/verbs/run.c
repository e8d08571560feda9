/*
 * Implements `paxosd run`: loads and validates the settings, and then runs one cluster member or,
 * with --dev, a development cluster.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "bin/paxosd/verbs/run.h"

#include <errno.h>
#include <stdlib.h>

#include "daemon/config_file.h"
#include "daemon/listen_check.h"
#include "daemon/log.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "os/fd.h"
#include "bin/paxosd/member/advertise.h"
#include "bin/paxosd/member/dev.h"
#include "bin/paxosd/member/join.h"
#include "bin/paxosd/member/member.h"
#include "bin/paxosd/member/settings.h"

#include "base/banned.h"

/* Reject options that --dev would silently override, and credentials that no member could use. */
static int validate_dev_options(const struct paxosd_config *c, struct err *err)
{
	struct credentials credentials;
	int r;

	if (c->listen_client.count > 0 || c->advertise.count > 0 || c->listen_peer != NULL ||
	    c->cluster != NULL || c->daemon.metrics != NULL || c->daemon.ready_fd != 0)
		return err_set(err, -EINVAL,
			       "--dev chooses its own addresses and cannot be combined with "
			       "--listen-client, --advertise, --listen-peer, --cluster, --metrics "
			       "or --ready-fd");
	r = credentials_open(&credentials, c, err);
	credentials_release(&credentials);
	return r < 0 ? r : settings_validate_timeouts(c, err);
}

static enum exit_code run_dev(struct daemon_settings *source, struct daemon_log *log,
			      struct out *out)
{
	const struct paxosd_config *config = daemon_settings_values(source);
	struct err err;
	int r = validate_dev_options(config, &err);

	if (r < 0)
		return daemon_fail(r, &err);
	if (config->daemon.is_check)
		return EXIT_YES;
	return dev_run(source, log, out);
}

static int check_ports(const struct settings *settings, struct err *err)
{
	struct listen_check check = { .count = 0 };
	int r = listen_check_add_list(&check, "--listen-client", &settings->clients, err);

	if (r == 0)
		r = listen_check_add_list(&check, "--listen-peer", &settings->peers, err);
	return r < 0 ? r
		     : listen_check_add(&check, "--metrics", settings->config->daemon.metrics, err);
}

/*
 * For --check-config, warn if the certificate matches none of the URLs that the member would
 * advertise. A running member does the same with its entry in the data directory.
 */
static void check_certificate(const struct settings *settings, struct daemon_log *log)
{
	const struct paxosd_config *c = settings->config;
	const struct cluster_member *self = settings_find_listed(settings, settings->name);
	bool is_unlisted = c->cluster != NULL && self == NULL;
	char urls[CORE_ADDRESS_BYTES_MAX + 1];

	/* If --cluster lacks this member, use the entry that the settings have made for it. */
	if (self == NULL)
		self = cluster_members_find(&settings->members, settings->self);
	if (self == NULL)
		return;
	/*
	 * Skip the check for a member that is not in --cluster and would advertise a wildcard
	 * address: only the cluster that it joins knows the host that replaces the wildcard.
	 */
	for (uint32_t i = 0; is_unlisted && c->advertise.count == 0 && i < settings->clients.count;
	     i++)
		if (address_is_any(&settings->clients.all[i]))
			return;
	daemon_log_open(log, (enum daemon_log_format)c->daemon.log_format);
	advertise_urls(settings, c, self, urls);
	advertise_check_certificate(settings, urls, log);
}

/* Resolve and validate the settings. Then run the member, or stop there for --check-config. */
static enum exit_code run_member(struct daemon_settings *source, const struct paxosd_config *given,
				 struct daemon_log *log)
{
	const struct paxosd_config *config = daemon_settings_values(source);
	enum exit_code code = EXIT_YES;
	struct settings settings;
	struct err err;
	int r = settings_resolve(&settings, config, given, &err);

	if (r == 0)
		r = metrics_server_check(config->daemon.metrics, &err);
	if (r == 0 && config->daemon.is_check)
		r = check_ports(&settings, &err);
	if (r == 0 && config->daemon.is_check)
		r = join_check(&settings, &err);
	if (r < 0) {
		code = daemon_fail(daemon_settings_locate(source, r, &err), &err);
	} else if (config->daemon.is_check) {
		check_certificate(&settings, log);
	} else {
		daemon_log_open(log, (enum daemon_log_format)config->daemon.log_format);
		code = member_run(&settings, source, log);
	}
	settings_release(&settings);
	return code;
}

enum exit_code run(const struct opt_verb *verb, struct opt_operands operands, struct out *out)
{
	const struct paxosd_config *given = verb->config;
	const struct daemon_settings_spec spec = { .tool = "paxosd",
						   .verb = verb,
						   .size = sizeof(*given),
						   .operands = operands,
						   .options = &given->daemon,
						   .ignores_default_file =
							   given->dev_members != 0 };
	struct daemon_log log = { 0 };
	struct daemon_settings *source;
	enum exit_code code;
	struct err err;
	int r = daemon_settings_load(&source, &spec, &err);

	if (r < 0)
		return daemon_fail(r, &err);
	fd_raise_limit();
	/*
	 * Enlarge libuv's thread pool, unless the environment sets its size, so that syncs of the
	 * log find a free thread during password hashing and snapshots.
	 */
	(void)setenv("UV_THREADPOOL_SIZE", "8", 0);
	code = given->dev_members != 0 ? run_dev(source, &log, out)
				       : run_member(source, given, &log);
	daemon_settings_free(source);
	return code;
}
