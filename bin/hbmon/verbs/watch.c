/*
 * `hbmon watch` runs the monitor daemon. This file creates and connects the parts of the monitor,
 * and handles start-up and shutdown. A state change flows through the parts as follows:
 *
 *	heartbeats, jobs, probes -> subject table -> event queue -> journal -> hook
 *
 * The subject table holds the state of everything that is monitored, and posts an event for each
 * change. The journal makes the event durable before the hook runs. Standard output, the alerter
 * and the status server receive events directly from the event queue.
 */
#include <errno.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/version.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "os/cancel.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "bin/hbmon/alert/alerter.h"
#include "bin/hbmon/cluster/shared_state.h"
#include "bin/hbmon/cluster/stored_name.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/heartbeat/input.h"
#include "bin/hbmon/journal/journal.h"
#include "bin/hbmon/probe/probe_table.h"
#include "bin/hbmon/status/event_output.h"
#include "bin/hbmon/status/monitor_metrics.h"
#include "bin/hbmon/status/operator_request.h"
#include "bin/hbmon/status/status_server.h"
#include "bin/hbmon/verbs/verbs.h"
#include "bin/hbmon/verbs/watch_check.h"
#include "bin/hbmon/verbs/watch_control.h"
#include "bin/hbmon/verbs/watch_options.h"
#include "bin/hbmon/verbs/watch_reload.h"
#include "bin/hbmon/verbs/watch_state.h"

#include "base/banned.h"

enum {
	POLL_MS = 20, /* at shutdown, interval between checks for pending work */
	GRACE_MS = 1000 /* at shutdown: time to drain stdout, and delay before a warning */
};

static struct watch_config config = {
	.input = { .listen = "127.0.0.1:7788", .detect_ms = 3000 },
	.half_life_ms = SUPPRESSION_HALF_LIFE_MS,
	.suspect_alert_ms = ALERTER_SUSPECT_MS,
};

struct watch_context {
	const struct watch_config *config; /* the configuration at start-up; not reloaded */
	const char *state; /* the state directory in use; NULL: none */
	char *default_state; /* NULL with --state, or if the monitor has no default */
	struct daemon_settings *settings;
	struct loop *loop;
	struct child_loop *children; /* for hooks and receivers */
	struct daemon_log log;
	struct audit *audit;
	struct watch_tls tls;
	struct shared_state *shared;
	struct cluster_health *health; /* this and requests are NULL until open_inputs */
	struct operator_requests *requests;
	/* Inputs. */
	struct input *input; /* NULL until open_inputs */
	struct job_tracker *jobs;
	struct probe_runner *runner; /* runs the checks of the probes and of --canary */
	struct probe_table *probes;
	struct ping_server *pings;
	/* Outputs. */
	struct event_queue *events;
	struct subject_table *subjects;
	struct event_output *output;
	struct hook_runner *hooks;
	struct alerter *alerter; /* NULL until open_alerter */
	struct journal *journal;
	struct watch_control *control; /* NULL until open_inputs */
	char page_url[NOTIFICATION_URL_BYTES];
	struct status_server *status_server; /* NULL without --http */
	struct metrics_server *metrics_server; /* NULL without --metrics */
	struct monitor_metrics metrics;
	bool is_shutting_down;
	struct loop_timer *timer; /* runs check_shutdown */
	uint64_t grace_end_ms; /* when to warn about pending work, or to give up on stdout */
	enum exit_code code;
};

/* --- Shutdown, which waits for hooks and pending writes unless a second signal arrives. */

/* Recheck whether the shutdown can complete, after a hook, a delivery or a write has finished. */
static void on_idle(void *arg)
{
	struct watch_context *w = arg;

	if (w->is_shutting_down)
		loop_timer_set(w->timer, loop_now_ms(w->loop));
}

static bool is_disk_idle(const struct watch_context *w)
{
	return journal_is_idle(w->journal) && shared_state_is_idle(w->shared);
}

/*
 * During shutdown, stop the event loop once all hooks, alert deliveries and writes have finished.
 * Only the wait for standard output has a time limit.
 */
static void check_shutdown(void *arg)
{
	struct watch_context *w = arg;
	uint64_t now_ms = loop_now_ms(w->loop);
	bool has_hooks_or_alerts, is_busy;

	event_queue_flush(w->events);
	/*
	 * Stay in contact with the other monitors until all alert deliveries have ended. They would
	 * send an alert again if they did not learn that it was delivered.
	 */
	if (alerter_is_idle(w->alerter))
		input_stop(w->input);
	has_hooks_or_alerts = !hook_runner_is_idle(w->hooks) || !alerter_is_idle(w->alerter);
	is_busy = has_hooks_or_alerts || !is_disk_idle(w);
	/*
	 * grace_end_ms is the time limit for standard output. If other work outlasts it, warn once,
	 * and suspend the limit (UINT64_MAX). When that work has ended, set a new limit.
	 */
	if (is_busy && now_ms >= w->grace_end_ms) {
		log_warning("%s", has_hooks_or_alerts
					  ? "waiting for hooks and deliveries to finish; a second "
					    "signal terminates them"
					  : "waiting for the disk; a second signal ends the wait");
		w->grace_end_ms = UINT64_MAX;
	} else if (!is_busy && w->grace_end_ms == UINT64_MAX) {
		w->grace_end_ms = now_ms + GRACE_MS;
	}
	if (is_busy)
		loop_timer_set(w->timer, now_ms + POLL_MS);
	else if (now_ms >= w->grace_end_ms || event_output_is_idle(w->output))
		loop_stop(w->loop);
	else /* only standard output remains to be drained */
		loop_timer_set(w->timer, w->grace_end_ms);
}

/* Stop accepting new work, and schedule check_shutdown, which waits for the work in progress. */
static void begin_shutdown(struct watch_context *w)
{
	w->is_shutting_down = true;
	ping_server_stop(w->pings);
	job_tracker_stop(w->jobs);
	journal_mark_uptime(w->journal);
	journal_verify(w->journal);
	shared_state_verify(w->shared);
	probe_table_stop(w->probes);
	alerter_stop(w->alerter);
	/* While alerts are being delivered, stay in contact with the other monitors. */
	if (alerter_is_idle(w->alerter))
		input_stop(w->input);
	watch_control_stop(w->control); /* the next monitor on this port needs the same path */
	w->grace_end_ms = loop_now_ms(w->loop) + GRACE_MS;
	on_idle(w);
}

/*
 * Shut down after a write error on standard output, because the monitor could not report further
 * failures there. The pending state is still saved.
 */
static void on_output_error(void *arg)
{
	struct watch_context *w = arg;

	w->code = EXIT_IO;
	if (!w->is_shutting_down)
		begin_shutdown(w);
}

static void on_signal(void *arg)
{
	struct watch_context *w = arg;

	if (w->is_shutting_down)
		loop_stop(w->loop);
	else
		begin_shutdown(w);
}

/*
 * At exit, log an error and set the exit status if the state directory or standard output has not
 * received all events.
 */
static void check_written(struct watch_context *w)
{
	event_queue_flush(w->events);
	if (!journal_is_saved(w->journal) || !shared_state_is_idle(w->shared) ||
	    shared_state_has_failed(w->shared)) {
		log_error("cannot write to %s: the latest events are lost", w->state);
		w->code = EXIT_IO;
	}
	if (!event_output_check_written(w->output))
		w->code = EXIT_IO;
}

/* --- Status and metrics. */

static struct status_source status_source_of(void *arg)
{
	const struct watch_context *w = arg;
	const struct watch_config *current = daemon_settings_values(w->settings);

	return (struct status_source){ .subjects = w->subjects,
				       .title = current->title,
				       .alerter = w->alerter,
				       .monitor = input_monitor(w->input),
				       .jobs = w->jobs,
				       .probes = w->probes,
				       .shared = w->shared,
				       .cluster = w->health };
}

static void count_event(void *arg, struct event *e)
{
	monitor_metrics_count(arg, e);
}

static void write_metrics(void *arg, struct metrics_writer *writer)
{
	const struct watch_context *w = arg;
	const struct status_source source = status_source_of(arg);

	monitor_metrics_write(&w->metrics, &source, writer);
	input_write_metrics(w->input, writer);
	cluster_health_write_metrics(w->health, writer);
	hook_runner_write_metrics(w->hooks, writer);
	alerter_write_metrics(w->alerter, writer);
	journal_write_metrics(w->journal, writer);
	metrics_tls_expiry(writer, w->tls.expiry);
	metrics_tls_issuers(writer, w->tls.server);
	status_server_write_metrics(w->status_server, writer);
	audit_write_metrics(w->audit, writer);
	daemon_settings_write_metrics(w->settings, writer);
}

static bool has_disk_failed(const struct watch_context *w)
{
	return journal_has_failed(w->journal) || shared_state_has_failed(w->shared);
}

static const char *why_not_ready(void *arg)
{
	const struct watch_context *w = arg;

	if (w->is_shutting_down)
		return "shutting down";
	if (has_disk_failed(w))
		return "cannot write to the state directory";
	if (w->tls.server == NULL && !ping_server_has_tls(w->pings))
		return NULL;
	return tls_credentials_why_expired(w->tls.expiry);
}

static struct metrics_source metrics_source_of(struct watch_context *w)
{
	return (struct metrics_source){ .tool = "hbmon",
					.write_metrics = write_metrics,
					.why_not_ready = why_not_ready,
					.arg = w };
}

/*
 * Collect this monitor's own faults, and pass them on to cluster_health. The canary is the check of
 * --canary, and is unproven until it has succeeded once.
 */
static void update_faults(void *arg)
{
	const struct watch_context *w = arg;
	const struct probe_canary *canary = probe_runner_canary(w->runner);
	bool is_disk_full =
		journal_is_disk_full(w->journal) || shared_state_is_disk_full(w->shared);
	struct cluster_health_faults faults = {
		.has_disk_failed = has_disk_failed(w),
		.is_disk_full = is_disk_full,
		.reload_error = daemon_settings_reload_error(w->settings),
		.canary_error = canary->failure.text,
		.is_canary_unproven = canary->spec != NULL && canary->answered_us == 0
	};

	faults.hook_subject = hook_runner_last_failure(w->hooks, &faults.hook_cause);
	cluster_health_set_faults(w->health, faults);
}

/*
 * Update the monitor's own faults, which include a failing hook. The result of a hook can begin or
 * end that fault, and forgetting the subject whose hook has failed can end it.
 */
static void on_journal_event(void *arg, struct event *e)
{
	if (e->kind == EVENT_HOOK || e->state == PEER_UNKNOWN)
		update_faults(arg);
}

/* What has displaced the journal may have displaced the shared state, which is written rarely. */
static void on_journal_progress(void *arg)
{
	const struct watch_context *w = arg;

	if (journal_has_moved(w->journal))
		shared_state_verify(w->shared);
	update_faults(arg);
}

/* --- Reload and control. */

static int reload(void *arg, const void *values, struct err *err)
{
	struct watch_context *w = arg;
	const struct watch_config c = watch_config_complete(w->settings, values);
	const struct watch_reload_parts parts = { .tls = &w->tls,
						  .shared = w->shared,
						  .subjects = w->subjects,
						  .requests = w->requests,
						  .input = w->input,
						  .jobs = w->jobs,
						  .probes = w->probes,
						  .pings = w->pings,
						  .hooks = w->hooks,
						  .alerter = w->alerter,
						  .status_server = w->status_server,
						  .page_url = w->page_url };

	if (w->is_shutting_down)
		return err_set(err, -EBUSY, "the monitor is shutting down");
	return watch_reload(&parts, &c, err);
}

/* Open the control socket, and tell the hooks its path. */
static int open_control(struct watch_context *w, struct err *err)
{
	struct watch_control_config control = { .loop = w->loop,
						.path = w->config->control,
						.audit = w->audit,
						.settings = w->settings,
						.requests = w->requests,
						.alerter = w->alerter,
						.name = shared_state_name(w->shared),
						.page_url = w->page_url,
						.get_source = status_source_of,
						.arg = w };
	char text[ADDRESS_TEXT_BYTES];

	(void)control_port(span_str(address_text(input_address(w->input), text)), &control.port);
	hook_runner_set_control(w->hooks, control_own_path(control.path, control.port));
	return watch_control_open(&w->control, &control, err);
}

/* --- Startup. */

/*
 * Create the parts whose creation cannot fail: the event queue, the subject table, the output of
 * events to fd, the trackers of jobs and probes, the ping server, and the journal.
 */
static void open_outputs(struct watch_context *w, int fd)
{
	const struct watch_config *c = w->config;
	struct event_output_config output = { .loop = w->loop,
					      .fd = fd,
					      .form = c->is_json ? ROW_JSON : ROW_TSV,
					      .on_error = on_output_error,
					      .on_idle = on_idle,
					      .arg = w };

	w->events = output.events = event_queue_new(w->loop);
	w->subjects = subject_table_new(&(struct subject_table_config){
		.loop = w->loop, .events = w->events, .half_life_ms = c->half_life_ms });
	subject_table_set_sections(w->subjects, c->sections);
	w->output = event_output_new(&output);
	event_queue_subscribe(w->events, count_event, &w->metrics);
	w->runner = probe_runner_new(w->loop);
	w->journal = journal_new(&(struct journal_config){ .loop = w->loop,
							   .events = w->events,
							   .subjects = w->subjects,
							   .may_be_new = c->state == NULL });
	journal_subscribe(w->journal,
			  &(struct journal_subscriber){ .on_progress = on_idle, .arg = w });
	w->jobs = job_tracker_new(&(struct job_tracker_config){ .loop = w->loop,
								.subjects = w->subjects,
								.shared = w->shared,
								.journal = w->journal,
								.runner = w->runner });
	*probe_runner_canary(w->runner) =
		(struct probe_canary){ .on_checked = update_faults, .arg = w };
	w->pings = ping_server_new(&(struct ping_server_config){
		.loop = w->loop, .jobs = w->jobs, .audit = w->audit, .log = &w->log });
	w->probes = probe_table_new(w->loop, w->subjects, w->shared, w->runner, w->journal);
	w->timer = loop_timer_new(w->loop, check_shutdown, w);
}

/* Open the state that the monitors share, in a directory that may be NULL. */
static int open_shared(struct watch_context *w, const char *directory, struct err *err)
{
	const struct watch_config *c = w->config;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct shared_state_config shared = { .loop = w->loop,
					      .name = name,
					      .directory = directory,
					      .observers = c->input.observers,
					      .detect_ms = c->input.detect_ms,
					      .quorum = c->input.quorum };
	int r = directory == NULL ? 0 : watch_state_check(directory, err);

	if (r == 0)
		r = stored_name_choose(c->name, directory, name, err);
	if (r == 0)
		r = shared_state_open(&w->shared, &shared, err);
	if (r < 0)
		return r;
	if (directory != NULL)
		stored_name_save(directory, name); /* the shared state now holds the lock */
	w->state = directory;
	return 0;
}

/*
 * Open the shared state in a directory. If another monitor has it, wait for as long as that monitor
 * may need to finish a hook and its deliveries after it has been told to stop.
 */
static int await_directory(struct watch_context *w, const char *directory, struct err *err)
{
	constexpr uint64_t margin_ms = 30000;
	const uint64_t wait_ms = hook_runner_timeout_ms(&w->config->hooks) + margin_ms;
	const uint64_t deadline_ms = clock_now_ms() + wait_ms;
	char time[NUM_TEXT_BYTES];
	int r = open_shared(w, directory, err); /* each attempt waits for a moment */

	if (r == -EBUSY)
		log_warning("waiting up to %s for another monitor to release %s",
			    num_duration_text(wait_ms, time), directory);
	while (r == -EBUSY && clock_now_ms() < deadline_ms && cancel_signal() == 0)
		r = open_shared(w, directory, err);
	return r;
}

/*
 * Choose the state directory, and open the shared state. This is the first step of start-up,
 * because the other parts restore themselves from that state.
 *
 * A monitor that forgets is better than none, so an unusable default directory is only a warning.
 * That does not hold for one that is in use, because it has failures that must not be forgotten.
 */
static int open_state(struct watch_context *w, struct err *err)
{
	const struct watch_config *c = w->config;
	int r;

	if (c->state != NULL || !watch_state_is_needed(w->settings, c))
		return await_directory(w, c->state, err);
	w->default_state = watch_state_default(w->settings, c);
	if (w->default_state == NULL)
		r = err_set(err, -ENOENT, "--listen has no fixed port");
	else
		r = watch_state_create(w->default_state, err);
	if (r == 0)
		r = await_directory(w, w->default_state, err);
	if (r == 0 || r == -EBUSY)
		return r;
	if (r == -EINVAL || r == -EBADMSG) /* an invalid name, or a later format */
		return r;
	log_warning_hint(LOG_TEXT("a restart will forget all failures: %s", err->text),
			 "give this monitor a directory of its own with --state");
	return open_shared(w, NULL, err);
}

/*
 * Create the parts that need the events from before a restart, and then replay the journal to them.
 */
static int open_journal(struct watch_context *w, struct err *err)
{
	const struct watch_config *c = w->config;
	struct hook_runner_context context = { .loop = w->loop,
					       .children = w->children,
					       .events = w->events,
					       .journal = w->journal,
					       .subjects = w->subjects,
					       .on_idle = on_idle,
					       .arg = w };
	int r = hook_runner_check(&c->hooks, err);

	if (r == 0)
		r = probe_table_prepare(w->probes, c->sections, err);
	if (r < 0)
		return r;
	w->hooks = hook_runner_new(&c->hooks, &context);
	if (c->http != NULL)
		w->status_server = status_server_new(
			&(struct status_server_config){ .loop = w->loop,
							.events = w->events,
							.get_source = status_source_of,
							.arg = w,
							.journal = w->journal,
							.page_url = w->page_url,
							.metrics = metrics_source_of(w),
							.audit = w->audit });
	if (w->status_server != NULL)
		status_server_set_tls(w->status_server, w->tls.server, watch_config_access(c));
	return w->state == NULL ? 0 : journal_open(w->journal, w->state, err);
}

static int open_alerter(struct watch_context *w, struct err *err)
{
	int r;

	w->alerter = alerter_new(&(struct alerter_context){ .loop = w->loop,
							    .children = w->children,
							    .events = w->events,
							    .subjects = w->subjects,
							    .shared = w->shared,
							    .page_url = w->page_url,
							    .on_idle = on_idle,
							    .arg = w });
	r = alerter_prepare(w->alerter, w->config->sections, err);
	if (r == 0)
		watch_reload_adopt_alerter(w->alerter, w->config, w->page_url);
	return r;
}

/* Create the parts that track the health of the monitors and execute operator requests. */
static void open_cluster(struct watch_context *w)
{
	w->health = cluster_health_new(
		&(struct cluster_health_config){ .loop = w->loop,
						 .shared = w->shared,
						 .subjects = w->subjects,
						 .observers = w->config->input.observers });
	journal_subscribe(w->journal,
			  &(struct journal_subscriber){ .on_event = on_journal_event,
							.on_progress = on_journal_progress,
							.arg = w });
	shared_state_subscribe(
		w->shared, SHARED_MONITOR,
		&(struct shared_subscriber){ .on_durable = update_faults, .arg = w });
	update_faults(w);
	w->requests =
		operator_requests_new(&(struct operator_requests_config){ .loop = w->loop,
									  .shared = w->shared,
									  .subjects = w->subjects,
									  .health = w->health,
									  .alerter = w->alerter });
}

/*
 * Listen for heartbeats, control requests, HTTP requests for the status page, pings and metrics. If
 * all of that succeeds, start tracking the configured jobs and probes.
 */
static int open_inputs(struct watch_context *w, struct err *err)
{
	const struct watch_config *c = w->config;
	struct input_outputs outputs = { .events = w->events,
					 .subjects = w->subjects,
					 .jobs = w->jobs,
					 .shared = w->shared,
					 .runner = w->runner,
					 .audit = w->audit,
					 .previous_run_ms = journal_previous_run_ms(w->journal) };
	const struct metrics_source source = metrics_source_of(w);
	int r;

	fd_raise_limit();
	r = job_tracker_prepare(w->jobs, c->sections, err);
	if (r == 0)
		r = input_open(&w->input, &c->input, &outputs, w->loop, err);
	if (r < 0)
		return r;
	r = input_listen(w->input, err);
	if (r == 0)
		open_cluster(w);
	if (r == 0)
		r = open_control(w, err);
	if (r == 0 && w->status_server != NULL)
		r = status_server_listen(w->status_server, c->http,
					 monitor_name(input_monitor(w->input)), err);
	if (r == 0)
		r = ping_server_start(w->pings, &c->ping, err);
	if (r == 0)
		r = metrics_server_open(&w->metrics_server, w->loop, c->daemon.metrics, &source,
					&w->log, err);
	if (r == 0)
		job_tracker_adopt(w->jobs, c->input.detect_ms);
	if (r == 0)
		probe_table_adopt(w->probes);
	return r;
}

static void log_ready(const struct watch_context *w)
{
	char text[ADDRESS_TEXT_BYTES];

	DAEMON_LOG(&w->log, INFO, "daemon", "ready", "name", monitor_name(input_monitor(w->input)),
		   "address", address_text(input_address(w->input), text), "version",
		   HOLDFAST_VERSION);
}

/*
 * At exit, warn about undelivered alerts, and about hooks that were interrupted or are waiting for
 * a retry.
 */
static void warn_pending_actions(const struct watch_context *w)
{
	size_t left = w->hooks == NULL ? 0 : hook_runner_pending_count(w->hooks);
	size_t alerts = alerter_pending_count(w->alerter);

	if (alerts > 0)
		log_warning("%zu alert%s %s", alerts, num_plural(alerts),
			    w->state == NULL && w->config->input.observers == NULL
				    ? "undelivered, and lost without --state"
				    : "left for the next start or for another monitor");
	if (left > 0)
		log_warning("%zu hook%s %s", left, num_plural(left),
			    w->state == NULL ? "unfinished, and lost without --state"
					     : "left for the next start");
}

/*
 * Free all parts of the monitor. If a background thread is still running, exit without freeing the
 * parts that it may use.
 */
static void close_monitor(struct watch_context *w)
{
	watch_control_stop(w->control);
	metrics_server_free(w->metrics_server);
	ping_server_free(w->pings);
	job_tracker_stop(w->jobs);
	input_stop(w->input);
	probe_table_free(w->probes);
	probe_runner_free(w->runner);
	event_queue_free(w->events);
	job_tracker_free(w->jobs);
	status_server_free(w->status_server);
	hook_runner_free(w->hooks);
	watch_control_free(w->control);
	alerter_free(w->alerter);
	child_loop_free(w->children);
	operator_requests_free(w->requests);
	cluster_health_free(w->health);
	subject_table_free(w->subjects);
	audit_free(w->audit);
	if (loop_has_background(w->loop)) {
		log_queue_flush();
		_exit((int)w->code); /* a thread is blocked on the disk, a pipe or a name server */
	}
	journal_free(w->journal);
	shared_state_free(w->shared);
	event_output_free(w->output);
	loop_timer_free(w->timer);
	input_free(w->input);
	tls_credentials_free(w->tls.server);
	loop_free(w->loop);
	mem_free(w->default_state);
}

/* Start the monitor, run it until it is shut down, and return the exit status. */
static enum exit_code watch(struct daemon_settings *settings, const struct watch_config *c,
			    int output_fd)
{
	const struct daemon_manager manager = daemon_manager_claim();
	struct watch_context w = { .config = c, .settings = settings, .loop = loop_new() };
	struct err err;
	int r;

	daemon_log_open(&w.log, (enum daemon_log_format)c->daemon.log_format);
	r = open_state(&w, &err);
	if (r < 0) {
		mem_free(w.default_state);
		loop_free(w.loop);
		return daemon_fail(daemon_settings_locate(settings, r, &err), &err);
	}
	w.children = child_loop_new(w.loop);
	fd_keep_all_private(); /* hooks must not inherit descriptors */
	w.audit = audit_new(&w.log, w.loop);
	open_outputs(&w, output_fd);
	r = watch_tls_open(&w.tls, c, &err);
	if (r == 0)
		r = open_journal(&w, &err);
	if (r == 0)
		r = open_alerter(&w, &err);
	if (r == 0)
		r = open_inputs(&w, &err);
	if (r < 0) {
		w.code = daemon_fail(daemon_settings_locate(settings, r, &err), &err);
	} else {
		watch_config_warn_if_unprotected(c, /* had_tls */ false);
		log_ready(&w);
		daemon_run(&(struct daemon_config){ .loop = w.loop,
						    .on_shutdown = on_signal,
						    .arg = &w,
						    .ready_fd = c->daemon.ready_fd,
						    .settings = settings,
						    .apply = reload,
						    .on_reloaded = update_faults,
						    .log = &w.log,
						    .manager = &manager });
		check_written(&w);
		warn_pending_actions(&w);
	}
	close_monitor(&w);
	return w.code;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct daemon_settings_spec spec = {
		.tool = "hbmon",
		.verb = &watch_verb,
		.section_types = watch_section_types,
		.size = sizeof(config),
		.operands = operands,
		.options = &((const struct watch_config *)given)->daemon
	};
	struct daemon_settings *settings;
	struct watch_config c;
	enum exit_code code;
	struct err err;
	int r = daemon_settings_load(&settings, &spec, &err);

	if (r < 0)
		return daemon_fail(r, &err);
	c = watch_config_complete(settings, daemon_settings_values(settings));
	code = c.daemon.is_check ? watch_check(settings, &c) : watch(settings, &c, out->fd);
	daemon_settings_free(settings);
	return code;
}

static const struct opt_group option_groups[] = {
	{ .title = "Heartbeats", .first = "name" },
	{ .title = "Failure detection", .first = "detect" },
	{ .title = "Hooks and alerts", .first = "hook" },
	{ .title = "State and interfaces", .first = "state" },
	{ .title = "Daemon", .first = "config" },
	{ .title = NULL },
};

const struct opt_verb watch_verb = {
	.name = "watch",
	.summary = "Monitor senders and jobs, print their state changes, and run hooks.",
	.page = "hbmon-watch",
	.operands = "",
	.options = watch_options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "mkdir -p state\n"
		   "hbmon watch --state state "
		   "--hook 'echo \"$HBMON_NAME is $HBMON_STATE\" >>changes'\n",
};
