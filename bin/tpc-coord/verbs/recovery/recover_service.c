/*
 * Runs the daemon `tpc-coord recover --every`, which periodically resolves the transactions that
 * crashes have left in doubt.
 *
 * Each round of recovery blocks on stores, participants and the disk, so it runs in its own thread,
 * while the main thread handles signals and serves metrics. The threads share nothing: a round
 * works on a copy of the settings, and its results are read only after its thread has ended.
 */
#include "bin/tpc-coord/verbs/recovery/recover_service.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/mem.h"
#include "daemon/audit.h"
#include "daemon/metrics_server.h"
#include "daemon/run.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/log_queue.h"
#include "bin/tpc-coord/verbs/daemon_common.h"
#include "bin/tpc-coord/verbs/recovery/recover_pass.h"

#include "base/banned.h"

/* The state that belongs to the thread while a pass is running. */
struct pass_job {
	struct recover_pass pass;
	struct recover_config config;
	char *store; /* config.store; config.tls is owned too */
	int done_fd; /* the thread's last action makes it readable */
	enum exit_code code;
	struct backlog backlog; /* only with --metrics */
	bool has_output_failed;
};

struct recover_service {
	struct daemon_settings *settings;
	const struct log_directory *directory;
	struct daemon_log log;
	struct audit *audit; /* stays empty, but all daemons export its counters */
	struct loop *loop;
	struct metrics_server *metrics_server; /* NULL without --metrics */
	struct recovery_metrics metrics;
	struct tls_expiry expiry;
	struct pass_job job;
	pthread_t thread;
	struct loop_poll *done;
	struct loop_timer *next_pass;
	uint64_t started_us, ended_ms; /* of the latest pass */
	bool is_running, is_stopping;
};

/* --- The thread of a pass. */

static void *run_job(void *arg)
{
	struct pass_job *job = arg;

	job->code = recover_run_pass(&job->pass);
	job->has_output_failed = out_flush(job->pass.out) < 0;
	job->backlog = job->pass.state.taken_over;
	if (job->config.daemon.metrics != NULL)
		backlog_add_directory(&job->backlog, job->pass.directory->dir, job->pass.store);
	(void)eventfd_write(job->done_fd, 1); /* the counter cannot overflow */
	return NULL;
}

/* --- The main thread. */

static void schedule_pass(struct recover_service *s, uint64_t every_ms)
{
	uint64_t now_ms = loop_now_ms(s->loop), at_ms = s->ended_ms + every_ms;

	log_directory_set_next_recovery(s->directory,
					clock_wall_ms() + (at_ms > now_ms ? at_ms - now_ms : 0));
	loop_timer_set(s->next_pass, at_ms);
}

/* Start the thread with the daemon's signals blocked, so that they interrupt none of its calls. */
static int start_thread(struct recover_service *s)
{
	sigset_t blocked, before;
	int r;

	sigemptyset(&blocked);
	sigaddset(&blocked, SIGHUP);
	sigaddset(&blocked, SIGINT);
	sigaddset(&blocked, SIGTERM);
	(void)pthread_sigmask(SIG_BLOCK, &blocked, &before); /* cannot fail with a valid set */
	r = -pthread_create(&s->thread, NULL, run_job, &s->job);
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	return r;
}

static void end_pass(struct recover_service *s, bool is_complete)
{
	const struct recover_config *c = daemon_settings_values(s->settings);

	mem_free(s->job.store);
	tls_options_release(&s->job.config.tls);
	recovery_metrics_count_pass(&s->metrics, s->started_us, is_complete);
	s->is_running = false;
	s->ended_ms = loop_now_ms(s->loop);
	if (s->is_stopping || s->job.has_output_failed)
		loop_stop(s->loop);
	else
		schedule_pass(s, c->every_ms);
}

/* Start a pass in its own thread, with a copy of the settings, which a reload may replace. */
static void start_pass(void *arg)
{
	struct recover_service *s = arg;
	const struct recover_config *c = daemon_settings_values(s->settings);
	struct err err;
	int r;

	if (s->is_stopping)
		return; /* the signal arrived in this iteration of the loop */
	s->job.config = *c;
	s->job.config.store = s->job.store =
		c->store == NULL ? NULL : mem_copy(c->store, strlen(c->store));
	s->job.config.tls = tls_options_copy(c->tls);
	s->started_us = clock_now_us();
	s->is_running = true;
	r = start_thread(s);
	if (r == 0)
		return;
	(void)err_set_errno(&err, r);
	log_error_cause(&err, "cannot start a recovery pass");
	end_pass(s, /* is_complete */ false);
}

static void on_job_done(void *arg, unsigned events)
{
	struct recover_service *s = arg;
	eventfd_t count;

	(void)events;
	if (eventfd_read(s->job.done_fd, &count) < 0)
		return;
	(void)pthread_join(s->thread, NULL); /* it has nothing left to do */
	s->metrics.backlog = s->job.backlog;
	memcpy(s->metrics.recovered, s->job.pass.recovered, sizeof(s->metrics.recovered));
	end_pass(s, s->job.code == EXIT_YES && !s->job.pass.state.is_interrupted);
}

/* Shut down, after interrupting a pass that is running. A second signal does not wait for it. */
static void on_signal(void *arg)
{
	struct recover_service *s = arg;

	if (s->is_stopping && s->is_running) {
		log_error("exiting in the middle of a recovery pass, which the next start repeats");
		log_queue_flush();
		_exit(EXIT_RETRY); /* this is as safe as a crash */
	}
	s->is_stopping = true;
	if (s->is_running)
		(void)eventfd_write(s->job.pass.stop_fd, 1); /* the counter cannot overflow */
	else
		loop_stop(s->loop);
}

static int reload(void *arg, const void *values, struct err *err)
{
	struct recover_service *s = arg;
	const struct recover_config *c = values;
	int r = c->every_ms == 0 ? err_set(err, -EINVAL, "a running service requires --every")
				 : common_check_store(c->store, c->tls, &s->expiry, err);

	if (r == 0 && !s->is_running)
		schedule_pass(s, c->every_ms);
	return r;
}

static void write_metrics(void *arg, struct metrics_writer *w)
{
	const struct recover_service *s = arg;

	recovery_metrics_write(&s->metrics, w);
	metrics_tls_expiry(w, s->expiry);
	audit_write_metrics(s->audit, w);
	daemon_settings_write_metrics(s->settings, w);
}

static const char *why_not_ready(void *arg)
{
	struct recover_service *s = arg;
	const struct recover_config *c = daemon_settings_values(s->settings);

	return s->is_stopping ? "shutting down" : common_why_expired(c->store, c->tls, &s->expiry);
}

/* Create the descriptors that stop a pass and announce its end, and start the metrics server. */
static int open_service(struct recover_service *s, const char *metrics, struct err *err)
{
	const struct metrics_source source = { .tool = COMMON_METRICS_TOOL,
					       .write_metrics = write_metrics,
					       .why_not_ready = why_not_ready,
					       .arg = s };

	s->job.pass.stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	s->job.done_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (s->job.pass.stop_fd >= 0 && s->job.done_fd >= 0)
		s->done = loop_poll_new(s->loop, s->job.done_fd, on_job_done, s);
	if (s->done == NULL)
		return err_set(err, -EMFILE, "cannot create descriptors for recovery passes");
	loop_poll_set(s->done, LOOP_READABLE);
	/* The first pass may take long, so give the metrics their initial values now. */
	if (metrics != NULL)
		backlog_add_directory(&s->metrics.backlog, s->directory->dir, NULL);
	return metrics_server_open(&s->metrics_server, s->loop, metrics, &source, &s->log, err);
}

enum exit_code recover_service_run(const struct recover_service_config *config)
{
	const struct recover_config *c = daemon_settings_values(config->settings);
	struct recover_service s = { .settings = config->settings,
				     .directory = config->directory,
				     .expiry = config->expiry,
				     .loop = loop_new(),
				     .job.pass = { .config = &s.job.config,
						   .directory = config->directory,
						   .out = config->out } };
	struct err err;
	int r;

	daemon_log_open(&s.log, (enum daemon_log_format)c->daemon.log_format);
	fd_keep_all_private();
	s.audit = audit_new(&s.log, s.loop);
	s.next_pass = loop_timer_new(s.loop, start_pass, &s);
	r = open_service(&s, c->daemon.metrics, &err);
	if (r == 0) {
		loop_timer_set(s.next_pass, loop_now_ms(s.loop));
		daemon_run(&(struct daemon_config){ .loop = s.loop,
						    .on_shutdown = on_signal,
						    .arg = &s,
						    .ready_fd = c->daemon.ready_fd,
						    .settings = s.settings,
						    .apply = reload,
						    .log = &s.log });
	}
	mem_free(s.job.pass.store);
	metrics_server_free(s.metrics_server);
	loop_poll_free(s.done);
	loop_timer_free(s.next_pass);
	fd_release(s.job.pass.stop_fd);
	fd_release(s.job.done_fd);
	audit_free(s.audit);
	loop_free(s.loop);
	return r < 0 ? daemon_fail(r, &err) : EXIT_YES; /* opt_main reports a failed output */
}
