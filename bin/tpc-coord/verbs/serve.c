/*
 * tpc-coord serve: the daemon that coordinates interactive transactions, which clients control step
 * by step with `tpc-coord begin`, `exec`, `commit` and `abort`.
 */
#include "base/mem.h"
#include "base/version.h"
#include "client/open/store_open.h"
#include "collections/map.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/tpc-coord/log/log_directory.h"
#include "bin/tpc-coord/recovery/orphan_sweep.h"
#include "bin/tpc-coord/service/service.h"
#include "bin/tpc-coord/service/store_health.h"
#include "bin/tpc-coord/verbs/daemon_common.h"
#include "bin/tpc-coord/verbs/verbs.h"

#include "base/banned.h"

struct serve_config {
	uint64_t timeout_ms, retain_ms, every_ms;
	const char *log, *store;
	struct tls_options tls;
	struct daemon_options daemon;
};

static struct serve_config config = { .timeout_ms = 30000,
				      .retain_ms = TXN_RETAIN_MS,
				      .every_ms = 10000 };

static const struct opt options[] = {
	OPT_SECONDS("timeout", 't', serve_config, timeout_ms, "TIME", 1, (uint64_t)1 << 40,
		    "timeout for each call to a participant during recovery (default: 30s)",
		    .is_reloadable = true),
	OPT_SECONDS("every", 0, serve_config, every_ms, "TIME", 1, (uint64_t)1 << 40,
		    "look for reappeared branches at this interval (default: 10s)",
		    .is_reloadable = true),
	LOG_OPTION(serve_config),
	STORE_OPTION(serve_config, false),
	TLS_OPTIONS(serve_config, tls),
	RETAIN_OPTION(serve_config),
	DAEMON_OPTIONS(serve_config, daemon),
	{ .name = NULL },
};

struct serve_context {
	struct daemon_settings *settings;
	struct daemon_log log;
	struct audit *audit;
	struct loop *loop;
	struct session *session;
	const struct coordinator *coordinator;
	struct service *service;
	struct store_health *store_health;
	struct map recovered; /* IDs of the restored transactions that have been logged */
	struct metrics_server *metrics_server; /* NULL without --metrics */
	struct tls_expiry expiry;
	struct recovery_metrics metrics; /* only the passes; write_metrics computes the rest */
	struct orphan_sweep *sweep; /* the latest */
	struct loop_timer *next_sweep;
	uint64_t sweep_started_us;
	uint64_t swept_ms; /* end of the latest sweep; 0 while it is running */
	bool is_stopping;
};

static const struct serve_config *current_config(const struct serve_context *s)
{
	return daemon_settings_values(s->settings);
}

/* --- Recovery. */

static void log_lost(void *arg, const struct txn_entry *t)
{
	struct serve_context *s = arg;
	char *gid = mem_copy(t->description.gid.data, t->description.gid.len);

	DAEMON_LOG(&s->log, WARNING, "transaction", "lost", "gid", gid, "outcome", "mixed");
	mem_free(gid);
}

static void on_swept(void *arg)
{
	struct serve_context *s = arg;

	orphan_sweep_report(s->sweep);
	orphan_sweep_each_lost(s->sweep, log_lost, s);
	recovery_metrics_count_pass(&s->metrics, s->sweep_started_us,
				    orphan_sweep_failure_count(s->sweep) == 0 &&
					    orphan_sweep_undecided_count(s->sweep) == 0);
	s->swept_ms = loop_now_ms(s->loop);
	loop_timer_set(s->next_sweep, s->swept_ms + current_config(s)->every_ms);
}

/* Look for branches that a failover has brought back. `recover` cannot open a log in use. */
static void start_sweep(void *arg)
{
	struct serve_context *s = arg;
	const struct orphan_sweep_options sweep = { .timeout_ms = current_config(s)->timeout_ms,
						    .on_end = on_swept,
						    .arg = s };

	orphan_sweep_free(s->sweep);
	s->sweep_started_us = clock_now_us();
	s->swept_ms = 0;
	s->sweep = orphan_sweep_start(s->coordinator, &sweep);
}

static void on_change(void *arg, struct transaction *t)
{
	struct serve_context *s = arg;

	if (transaction_is_ended(t) && map_add(&s->recovered, span_str(transaction_id(t)), 0))
		DAEMON_LOG(&s->log, INFO, "transaction", "recovered", "gid", transaction_gid(t),
			   "outcome", transaction_outcome_names[transaction_outcome(t)]);
	if (s->service != NULL)
		service_notify(s->service, t);
}

/* --- Metrics. */

/* Only the pool knows that a participant has the branches of a log that this one has replaced. */
static bool is_log_stale(const struct serve_context *s)
{
	return decision_log_is_stale(s->coordinator->log) ||
	       participant_pool_log_is_stale(s->coordinator->participants);
}

/*
 * Write the daemon's metrics. The backlog counts the transactions that are in doubt or need an
 * operator. A restored transaction is one that an earlier process left unfinished in the log.
 */
static void write_metrics(void *arg, struct metrics_writer *w)
{
	const struct serve_context *s = arg;
	struct recovery_metrics m = s->metrics;
	const struct transaction *t;

	m.backlog = service_backlog(s->service);
	backlog_add_unrestored(&m.backlog, s->session);
	backlog_add_mixed(&m.backlog, s->coordinator->log);
	for (size_t i = 0; (t = session_restored_at(s->session, i)) != NULL; i++) {
		backlog_add_transaction(&m.backlog, t);
		if (transaction_is_ended(t))
			m.recovered[transaction_outcome(t)]++;
	}
	service_write_metrics(s->service, w);
	metrics_histogram(w, "log_fsync_duration_seconds", "Time taken to sync the decision log.",
			  decision_log_syncs(s->coordinator->log));
	metrics_gauge(w, "log_failed", "Whether the log is unusable for new transactions.",
		      decision_log_error(s->coordinator->log) < 0 || is_log_stale(s));
	store_health_write_metrics(s->store_health, w);
	recovery_metrics_write(&m, w);
	metrics_tls_expiry(w, s->expiry);
	audit_write_metrics(s->audit, w);
	daemon_settings_write_metrics(s->settings, w);
}

static const char *why_not_ready(void *arg)
{
	struct serve_context *s = arg;
	const struct serve_config *c = daemon_settings_values(s->settings);
	const char *expired;

	if (s->is_stopping)
		return "shutting down";
	if (decision_log_error(s->coordinator->log) < 0)
		return "cannot write the log";
	if (is_log_stale(s))
		return "the log was lost or replaced by a copy";
	expired = common_why_expired(c->store, c->tls, &s->expiry);
	return expired != NULL ? expired : store_health_why_not_ready(s->store_health);
}

/* --- Start-up, reload and shutdown. */

static struct session_options session_options_of(struct serve_context *s,
						 const struct serve_config *c)
{
	return (struct session_options){ .log = c->log,
					 .store = c->store,
					 .tls = c->tls,
					 .retain_ms = c->retain_ms,
					 .timeout_ms = c->timeout_ms,
					 .logs_failures = true,
					 .on_change = on_change,
					 .arg = s };
}

static int reload(void *arg, const void *values, struct err *err)
{
	struct serve_context *s = arg;
	const struct serve_config *c = values;
	const struct session_options session = session_options_of(s, c);
	int r = common_check_store(c->store, c->tls, &s->expiry, err);

	if (r < 0)
		return r;
	session_reload(s->session, &session);
	store_health_reload(s->store_health, c->every_ms);
	if (s->swept_ms != 0) /* no sweep is running, so reschedule the next one */
		loop_timer_set(s->next_sweep, s->swept_ms + c->every_ms);
	return 0;
}

static void stop(void *arg)
{
	loop_stop(arg);
}

static void on_signal(void *arg)
{
	struct serve_context *s = arg;

	s->is_stopping = true;
	service_stop(s->service, stop, s->loop);
}

static enum exit_code open_listeners(struct serve_context *s, const struct serve_config *c)
{
	const struct metrics_source source = { .tool = COMMON_METRICS_TOOL,
					       .write_metrics = write_metrics,
					       .why_not_ready = why_not_ready,
					       .arg = s };
	char *path = log_directory_socket_path(c->log);
	struct err err;
	int r;

	s->service = service_new(s->session, path, &s->log, s->audit, &err);
	mem_free(path);
	if (s->service == NULL) {
		log_failure(&err);
		return EXIT_IO;
	}
	r = metrics_server_open(&s->metrics_server, s->loop, c->daemon.metrics, &source, &s->log,
				&err);
	return r < 0 ? daemon_fail(r, &err) : EXIT_YES;
}

/* Open the log, the socket and the metrics server, and run until the daemon is stopped. */
static enum exit_code serve(struct serve_context *s, const struct serve_config *c)
{
	const struct session_options session = session_options_of(s, c);
	enum exit_code code;

	daemon_log_open(&s->log, (enum daemon_log_format)c->daemon.log_format);
	code = session_open(&s->session, &session);
	if (code != EXIT_YES)
		return code;
	fd_keep_all_private();
	map_init(&s->recovered, 0); /* no seed: the keys come from the log */
	s->coordinator = session_coordinator(s->session);
	s->loop = s->coordinator->loop;
	s->audit = audit_new(&s->log, s->loop);
	code = open_listeners(s, c);
	if (code == EXIT_YES) {
		s->next_sweep = loop_timer_new(s->loop, start_sweep, s);
		start_sweep(s);
		s->store_health = store_health_new(s->coordinator, &s->log, c->every_ms);
		DAEMON_LOG(&s->log, INFO, "daemon", "ready", "log", s->coordinator->log_dir,
			   "store", c->store == NULL ? "none" : c->store, "version",
			   HOLDFAST_VERSION);
		daemon_run(&(struct daemon_config){ .loop = s->loop,
						    .on_shutdown = on_signal,
						    .arg = s,
						    .ready_fd = c->daemon.ready_fd,
						    .settings = s->settings,
						    .apply = reload,
						    .log = &s->log });
	}
	metrics_server_free(s->metrics_server);
	store_health_free(s->store_health);
	session_stop(s->session);
	orphan_sweep_free(s->sweep);
	loop_timer_free(s->next_sweep);
	service_free(s->service);
	audit_free(s->audit);
	session_close(s->session);
	map_release(&s->recovered);
	return code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct serve_config *c = given;
	struct serve_context s = { .settings = NULL };
	enum exit_code code;
	struct err err;
	int r = common_load_settings(&s.settings,
				     (struct daemon_settings_spec){ .verb = &serve_verb,
								    .size = sizeof(*c),
								    .operands = operands,
								    .options = &c->daemon },
				     &err);

	(void)out; /* replies go to the socket */
	if (r < 0)
		return daemon_fail(r, &err);
	c = current_config(&s); /* the command line, merged with the configuration file */
	r = common_check_store(c->store, c->tls, &s.expiry, &err);
	if (r < 0) {
		code = store_open_exit(daemon_settings_locate(s.settings, r, &err));
		log_failure(&err);
	} else if (c->daemon.is_check) {
		code = common_check_rest(s.settings, c->log, /* may_create */ true,
					 c->daemon.metrics);
	} else {
		code = serve(&s, c);
	}
	daemon_settings_free(s.settings);
	return code;
}

const struct opt_verb serve_verb = {
	.name = "serve",
	.summary = "Run the coordinator for interactive transactions.",
	.page = "tpc-coord-serve",
	.operands = "",
	.options = options,
	.config = &config,
	.run = run,
	.example = "tpc-coord serve\n",
};
