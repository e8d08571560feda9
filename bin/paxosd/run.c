/*
 * Validates the options and starts a member.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include "run.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/log.h"
#include "daemon/run.h"
#include "os/log.h"
#include "replica/replica.h"
#include "dev.h"
#include "member.h"
#include "settings.h"

#include "base/banned.h"

/* Check that the leader sends a heartbeat before the election timeout expires. */
static bool validate_timeouts(const struct run_config *c)
{
	uint64_t election_ms = c->election_ms == 0 ? REPLICA_ELECTION_MS : c->election_ms;

	if (c->heartbeat_ms < election_ms)
		return true;
	log_error("--heartbeat: must be shorter than --election, which is %llums",
		  (unsigned long long)election_ms);
	return false;
}

/* Reject options that --dev would silently override. */
static bool validate_dev_options(const struct run_config *c)
{
	if (c->dev_members == 0 ||
	    (c->listen_client.count == 0 && c->advertise.count == 0 && c->listen_peer == NULL &&
	     c->cluster == NULL && c->join == NULL && c->ready_fd == 0))
		return true;
	log_error("--dev chooses its own addresses and cannot be combined with --listen-client, "
		  "--advertise, --listen-peer, --cluster, --join or --ready-fd");
	return false;
}

/* Check that origins have the form that browsers send, because they are compared literally. */
static bool validate_origins(const struct opt_texts *texts)
{
	for (size_t i = 0; i < texts->count; i++) {
		const char *text = texts->items[i], *host = strstr(text, "://");

		if (strcmp(text, "*") == 0 || strcmp(text, "null") == 0 ||
		    (host != NULL && host > text && host[3] != '\0' &&
		     strpbrk(host + 3, "/ \r\n") == NULL))
			continue;
		log_error("--allow-origin %s: not an origin such as http://localhost:3000", text);
		return false;
	}
	return true;
}

enum exit_code run(const void *arg, struct opt_operands operands, struct out *out)
{
	const struct run_config *config = arg;
	struct daemon_log log = { .is_json = config->log_format == 1 };
	enum exit_code code;
	struct settings settings;
	struct err err;
	int r;

	(void)operands;
	daemon_raise_fd_limit();
	/* Leave libuv a thread for the log during name lookups, password hashing and snapshots. */
	(void)setenv("UV_THREADPOOL_SIZE", "8", 0);
	if (settings_validate_protocol(config->protocol, &err) < 0) {
		log_error("%s", err.text);
		return EXIT_USAGE;
	}
	if (!validate_timeouts(config) || !validate_dev_options(config) ||
	    !validate_origins(&config->allow_origin))
		return EXIT_USAGE;
	if (config->dev_members != 0)
		return dev_run(config, &log, out);
	r = settings_resolve(&settings, config, &err);
	code = r < 0 ? daemon_fail(r, &err) : member_run(&settings, &log);
	settings_release(&settings);
	return code;
}
