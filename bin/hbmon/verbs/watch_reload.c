/*
 * Reloads the configuration of `hbmon watch` in two phases. The first prepares everything that can
 * fail, and in the second, each part adopts what was prepared.
 */
#include "bin/hbmon/verbs/watch_reload.h"

#include "base/banned.h"

/*
 * Switch to the reloaded TLS credentials, and take ownership of fresh. Existing credentials are
 * replaced in place, so that a revocation also ends the sessions that are already open.
 */
static void adopt_tls(const struct watch_reload_parts *parts, struct watch_tls fresh,
		      struct status_access access)
{
	struct tls_credentials *old = parts->tls->server;

	if (old != NULL && fresh.server != NULL) {
		tls_credentials_replace(old, fresh.server);
		fresh.server = old;
		old = NULL;
	}
	*parts->tls = fresh;
	if (parts->status_server != NULL)
		status_server_set_tls(parts->status_server, fresh.server, access);
	tls_credentials_free(old);
}

void watch_reload_adopt_alerter(struct alerter *alerter, const struct watch_config *c,
				char page_url[static NOTIFICATION_URL_BYTES])
{
	watch_config_page_url(c, page_url);
	alerter_adopt(alerter, &(struct alerter_config){ .suspect_ms = c->suspect_alert_ms,
							 .detect_ms = c->input.detect_ms });
}

int watch_reload(const struct watch_reload_parts *parts, const struct watch_config *c,
		 struct err *err)
{
	struct watch_tls tls;
	int r;

	r = watch_tls_open(&tls, c, err);
	if (r == 0)
		r = alerter_prepare(parts->alerter, c->sections, err);
	if (r == 0)
		r = hook_runner_check(&c->hooks, err);
	if (r == 0)
		r = job_tracker_prepare(parts->jobs, c->sections, err);
	if (r == 0)
		r = probe_table_prepare(parts->probes, c->sections, err);
	if (r == 0)
		r = ping_server_prepare(parts->pings, &c->ping, err);
	if (r == 0)
		r = input_reload(parts->input, &c->input,
				 err); /* applies at once, so it comes last */
	if (r < 0) {
		tls_credentials_free(tls.server);
		return r;
	}
	watch_config_warn_if_unprotected(c, /* had_tls */ parts->tls->server != NULL);
	adopt_tls(parts, tls, watch_config_access(c));
	shared_state_configure(parts->shared, c->input.detect_ms, c->input.quorum);
	subject_table_set_sections(parts->subjects, c->sections);
	operator_requests_refresh(parts->requests);
	subject_table_set_half_life(parts->subjects, c->half_life_ms);
	hook_runner_adopt(parts->hooks, &c->hooks);
	watch_reload_adopt_alerter(parts->alerter, c, parts->page_url);
	job_tracker_adopt(parts->jobs, c->input.detect_ms);
	probe_table_adopt(parts->probes);
	ping_server_adopt(parts->pings);
	return 0;
}
