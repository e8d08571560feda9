/*
 * Runs the rounds in which `hbmon live` and `hbmon wait` check their names. This file keeps the
 * interval between rounds, and stops at a deadline or a termination signal.
 *
 * The event loop runs only inside these functions, so their callers can be written as sequential
 * code without callbacks.
 */
#include "bin/hbmon/live/session.h"

#include <errno.h>
#include <sys/signalfd.h>

#include "base/num.h"
#include "cli/wait_notice.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/terminal.h"
#include "process/child_run.h"
#include "process/reap.h"
#include "process/watchdog.h"
#include "bin/hbmon/live/monitor_round.h"

#include "base/banned.h"

static void on_signal(void *arg, unsigned events)
{
	struct live_session *s = arg;
	struct signalfd_siginfo info;

	(void)events;
	if (fd_read(s->signal_fd, &info, sizeof(info)) != sizeof(info))
		return;
	s->stop_signal = (int)info.ssi_signo;
	s->is_from_terminal = terminal_has_signaled_group(s->stop_signal, info.ssi_code);
	loop_stop(s->loop);
}

static void on_alarm(void *loop)
{
	loop_stop(loop);
}

/* Run the loop until at_ms, a signal, or the end of a round of probes. */
static void run_until(struct live_session *s, uint64_t at_ms)
{
	loop_timer_set(s->alarm, at_ms);
	(void)loop_run(s->loop);
	loop_timer_set(s->alarm, UINT64_MAX);
}

/* Wait until the next round may start. Return false if a signal or the deadline comes first. */
static bool await_turn(struct live_session *s, uint64_t deadline_ms)
{
	run_until(s, num_min(s->next_round_ms, deadline_ms));
	return s->stop_signal == 0 && clock_now_ms() < deadline_ms;
}

/*
 * Run one round: check all names, or ask the monitor about them. Return 0, -EINPROGRESS if a name
 * has no verdict, or a permanent error.
 */
static int ask(struct live_session *s, uint64_t deadline_ms, struct err *err)
{
	struct control_target monitor = *s->monitor;
	int r;

	reap_exited(); /* the previous round and its command have ended */
	s->next_round_ms = clock_now_ms() + s->settings->interval_ms;
	if (s->probes != NULL) {
		probe_round_start(s->probes);
		run_until(s, deadline_ms);
		return probe_round_result(s->probes, err);
	}
	monitor.deadline_ms = deadline_ms;
	r = monitor_round_ask(&monitor, s->names, err);
	on_signal(s, 0); /* the loop has not run, so read any signal that has arrived */
	return r;
}

/* Return the status after a signal, or otherwise log a permanent error of ask. */
static enum exit_code abandon(const struct live_session *s, int error, const struct err *err)
{
	if (s->stop_signal != 0)
		return (enum exit_code)(128 + s->stop_signal);
	log_failure(err);
	return error == -EACCES || error == -EINVAL ? control_exit(error) : EXIT_UNAVAILABLE;
}

static int catch_signals(struct live_session *s)
{
	sigset_t set = child_termination_signals();

	s->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (s->signal_fd < 0)
		return -errno;
	s->signals = loop_poll_new(s->loop, s->signal_fd, on_signal, s);
	if (s->signals == NULL)
		return -ENOSPC;
	loop_poll_set(s->signals, LOOP_READABLE);
	child_block_signals();
	return 0;
}

static void on_process_exit(void *loop, unsigned)
{
	loop_stop(loop);
}

/* Let the end of the process of --pid interrupt a round or a pause. */
static int watch_process(struct live_session *s)
{
	if (s->give_up.pid_fd < 0)
		return 0;
	s->process_exit = loop_poll_new(s->loop, s->give_up.pid_fd, on_process_exit, s->loop);
	if (s->process_exit == NULL)
		return -ENOSPC;
	loop_poll_set(s->process_exit, LOOP_READABLE);
	return 0;
}

enum exit_code live_session_open(struct live_session *s)
{
	struct probe_round_config probes = { .names = s->names, .settings = s->settings };
	const char *template = s->settings->target;
	const enum exit_code code = give_up_open(&s->give_up, s->give_up_options);
	struct err err;
	int r = 0;

	s->signal_fd = -1;
	if (code != EXIT_YES)
		return code;
	reap_adopt_orphans();
	/* Any process that the session starts needs the watchdog. */
	if (s->has_command || (template != NULL && probe_spec_is_command(template)))
		r = watchdog_open(&s->watchdog, PROBE_ROUND_COMMANDS_MAX, LIVE_GRACE_MS);
	probes.watchdog = s->watchdog;
	probes.loop = s->loop = loop_new();
	s->alarm = loop_timer_new(s->loop, on_alarm, s->loop);
	if (r == 0 && s->names->source != LIVE_BY_MONITOR) {
		r = probe_round_open(&s->probes, &probes, &err);
		if (r < 0) {
			log_failure(&err);
			return tls_options_exit(r);
		}
	}
	/* The runner comes first, because it saves the signal mask for its commands. */
	s->has_runner = r == 0 && give_up_has_command(&s->give_up);
	if (s->has_runner)
		r = check_runner_open(&s->runner);
	if (r == 0)
		r = catch_signals(s);
	if (r == 0)
		r = watch_process(s);
	if (r == 0)
		return EXIT_YES;
	/* The watchdog or the signals could not be set up. */
	return abandon(s, err_wrap(&err, err_set_errno(&err, r), "cannot start the checks"), &err);
}

enum exit_code live_session_round(struct live_session *s)
{
	uint64_t deadline_ms = UINT64_MAX, timeout_ms = s->settings->timeout_ms;
	char time[NUM_TEXT_BYTES];
	struct err err = { .text = "" };
	int r;

	if (!await_turn(s, deadline_ms))
		return abandon(s, -EINTR, &err); /* a termination signal has arrived */
	/* Only a round with a monitor needs a deadline. Each probe has its own timeout. */
	if (s->probes == NULL)
		deadline_ms = clock_now_ms() + timeout_ms;
	r = ask(s, deadline_ms, &err);
	/* -EINPROGRESS means that a name has no verdict yet. Ask again until the deadline. */
	if (r == -EINPROGRESS && s->stop_signal == 0)
		log_error_cause(&err, "waiting for a verdict");
	while (r == -EINPROGRESS && s->stop_signal == 0 && await_turn(s, deadline_ms))
		r = ask(s, deadline_ms, &err);
	if (r == -EINPROGRESS) {
		(void)err_wrap(&err, r, "no verdict within %s",
			       num_duration_text(timeout_ms, time));
		if (err.hint[0] == '\0')
			(void)err_hint(&err, r,
				       "see hbmon status; the monitor must declare each name, "
				       "and its --detect must be less than --timeout");
	}
	return r == 0 && s->stop_signal == 0 ? EXIT_YES : abandon(s, r, &err);
}

static bool are_all_live(const struct live_names *names)
{
	for (size_t i = 0; i < names->count; i++)
		if (!live_name_is_live(names->items[i]))
			return false;
	return true;
}

static bool is_any_failing(const struct live_names *names)
{
	for (size_t i = 0; i < names->count; i++)
		if (live_health_is_failing(&names->items[i]->health))
			return true;
	return false;
}

/* A status of 4xx comes from a server that is up, so waiting may never help. */
static void log_status_hint(const struct live_name *name)
{
	if (name->http_status >= 400 && name->http_status < 500)
		log_hint("the server responds; check the path and the credentials, or, if this "
			 "status means that it is ready, add --http-status %u",
			 name->http_status);
}

/* Log why each name that is not live is awaited, unless that has been logged already. */
static void log_awaited(struct live_names *names, const char *hint)
{
	bool has_logged = false;

	for (size_t i = 0; i < names->count; i++) {
		struct live_name *name = names->items[i];
		enum live_state state = live_name_is_live(name) ? LIVE_LISTED : LIVE_DROPPED;

		if (state == LIVE_DROPPED && name->logged != state) {
			log_error("waiting for %s: %s", name->shown, name->cause);
			log_status_hint(name);
			has_logged = true;
		}
		name->logged = state;
	}
	if (has_logged && hint[0] != '\0')
		log_hint("%s", hint);
}

/*
 * Log the names that are not live at the end of a wait. A live name whose check was cut
 * short is blamed only if no other name has failed.
 */
static void log_unready(const struct live_names *names, const char *when)
{
	bool has_dropped = false;

	for (size_t i = 0; i < names->count; i++)
		has_dropped = has_dropped || names->items[i]->health.state == LIVE_DROPPED;
	for (size_t i = 0; i < names->count; i++) {
		const struct live_name *name = names->items[i];
		bool is_blamed =
			has_dropped ? name->health.state == LIVE_DROPPED : !name->has_verdict;

		if (!is_blamed)
			continue;
		log_error("%s is not live%s: %s", name->shown, when, name->cause);
		log_status_hint(name);
	}
}

static enum exit_code report_hopeless(const struct live_session *s)
{
	if (s->next_round_ms != 0) /* a round has started */
		log_unready(s->names, "");
	return give_up_report(&s->give_up);
}

enum exit_code live_session_wait(struct live_session *s, uint64_t wait_ms)
{
	uint64_t deadline_ms = wait_ms == 0 ? UINT64_MAX : clock_now_ms() + wait_ms;
	struct live_names *names = s->names;
	struct wait_notice notice;
	bool should_log = false;
	char time[NUM_TEXT_BYTES];
	struct err err;

	s->runner.deadline_ms = deadline_ms;
	wait_notice_init(&notice, clock_now_ms());
	/* Every name counts as not live until its checks have passed. */
	for (size_t i = 0; i < names->count; i++)
		names->items[i]->health.state = LIVE_DROPPED;
	do {
		enum exit_code code;
		int r;

		if (give_up_is_due(&s->give_up))
			return report_hopeless(s);
		err.hint[0] = '\0';
		r = ask(s, deadline_ms, &err);
		if (s->stop_signal != 0)
			return abandon(s, r, &err);
		if (r < 0 && r != -EINPROGRESS) /* a permanent error */
			return abandon(s, r, &err);
		/* Also after a success: if a new server has died, an old one may have answered. */
		if (give_up_is_due(&s->give_up))
			return report_hopeless(s);
		/*
		 * -EINPROGRESS means that a name has no verdict. A monitor can be asked again, but
		 * a round of health checks (s->probes) ends like this only at the deadline.
		 */
		if (r < 0 && s->probes != NULL)
			break;
		if (are_all_live(names))
			return EXIT_YES;
		/*
		 * Stay silent during a short wait. A hint points to a likely mistake, so it is not
		 * delayed.
		 */
		should_log = should_log || err.hint[0] != '\0' ||
			     wait_notice_is_due(&notice, clock_now_ms());
		if (should_log)
			log_awaited(names, err.hint);
		if (!is_any_failing(names))
			continue; /* the checks pass, and only --rise is not reached yet */
		code = give_up_run_command(&s->give_up, &s->runner);
		if (code != EXIT_YES)
			return code;
		if (give_up_is_due(&s->give_up))
			return report_hopeless(s);
	} while (await_turn(s, deadline_ms));
	if (s->stop_signal != 0)
		return abandon(s, -EINTR, &err);
	log_unready(names, LOG_TEXT(" after %s", num_duration_text(wait_ms, time)));
	give_up_report_deadline(&s->give_up);
	return EXIT_NO;
}

void live_session_release(struct live_session *s)
{
	probe_round_free(s->probes);
	watchdog_free(s->watchdog);
	reap_exited();
	loop_poll_free(s->process_exit);
	give_up_release(&s->give_up);
	loop_poll_free(s->signals);
	fd_release(s->signal_fd);
	loop_timer_free(s->alarm);
	loop_free(s->loop);
	if (s->has_runner)
		check_runner_release(&s->runner);
}
