/*
 * Validates the configuration of `hbmon watch` without starting a monitor. Each part of the monitor
 * checks its own settings.
 */
#include "bin/hbmon/verbs/watch_check.h"

#include "daemon/listen_check.h"
#include "daemon/run.h"
#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/cluster/stored_name.h"
#include "bin/hbmon/notify/config_warnings.h"
#include "bin/hbmon/probe/probe_table.h"
#include "bin/hbmon/verbs/watch_state.h"

#include "base/banned.h"

static int check_addresses(const struct watch_config *c, struct err *err)
{
	struct listen_check ports = { .count = 0 };
	int r = listen_check_add(&ports, "--listen", c->input.listen, err);

	if (r == 0)
		r = listen_check_add(&ports, "--http", c->http, err);
	if (r == 0)
		r = listen_check_add(&ports, "--ping-listen", c->ping.listen, err);
	if (r == 0)
		r = listen_check_add(&ports, "--metrics", c->daemon.metrics, err);
	if (r == 0 && c->control != NULL)
		r = listen_check_socket("--control", c->control, c->control, err);
	return r;
}

enum exit_code watch_check(const struct daemon_settings *settings, const struct watch_config *c)
{
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct watch_tls tls;
	struct err err;
	int r = watch_tls_open(&tls, c, &err);

	tls_credentials_free(tls.server);
	if (r == 0)
		r = alerter_check(c->sections, &err);
	if (r == 0)
		r = hook_runner_check(&c->hooks, &err);
	if (r == 0)
		r = input_check(&c->input, &err);
	if (r == 0)
		r = job_tracker_check(c->sections, &err);
	if (r == 0)
		r = probe_table_check(c->sections, &err);
	if (r == 0)
		r = ping_server_check(&c->ping, &err);
	if (r == 0 && c->state != NULL)
		r = watch_state_check(c->state, &err);
	if (r == 0)
		r = stored_name_choose(c->name, c->state, name, &err);
	if (r == 0)
		r = check_addresses(c, &err);
	if (r == 0) {
		watch_config_warn_if_unprotected(c, /* had_tls */ false);
		config_warnings_log_patterns(c->sections);
		config_warnings_log_routes(c->sections);
	}
	return r < 0 ? daemon_fail(daemon_settings_locate(settings, r, &err), &err) : EXIT_YES;
}
