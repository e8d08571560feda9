/*
 * Runs health checks, over the network or as shell commands, with a timeout.
 *
 * A target is not blamed for this host's own problems. If the network could explain a failure, the
 * canary, a known-good target, is checked to see whether this host is cut off. In addition, a timer
 * ticks while any check runs. A late tick shows how long this process was stalled (stopped, swapped
 * out, suspended or busy), and that time is not counted against the target.
 */
#include "bin/hbmon/probe/probe.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "collections/list.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/fs/trust.h"
#include "os/log_queue.h"
#include "process/child_loop.h"
#include "process/relay/credentials.h"
#include "bin/hbmon/action/command_check.h"
#include "bin/hbmon/notify/wording.h"
#include "bin/hbmon/probe/probe_chain.h"
#include "bin/hbmon/probe/probe_mysql.h"

#include "base/banned.h"

enum {
	ERRORS_BYTES = 16384, /* the end of standard error that is passed on */
	OUTPUT_BYTES = 1024, /* command output that is kept */
	LEADING_BYTES = 200, /* of the text in a detail that warnings must fit after */
	GRACE_MS = 1000, /* from SIGTERM to SIGKILL */
	TICK_MS = 50,
	LATENESS_MS = 10, /* a tick that is later than this indicates a stall */
	TRIES_MAX = 3, /* of a check that stalls keep spoiling */
	CANARY_MS = 250, /* minimum time between the starts of canary checks */
	CANARY_FALL = 3, /* consecutive failures of the canary that are reported */
	CANARY_PERIOD = 10, /* time between routine checks of the canary, in its timeouts */
	RESERVED_FDS = 32 /* for the journal, hooks and name lookups */
};

/* A process of a terminated check that SIGKILL has not ended, as happens on a hung disk. */
struct probe_survivor {
	struct probe_survivor *next, **prev_next;
	char *command;
	struct descendant process;
};

struct probe_runner {
	struct loop *loop;
	struct resolver *resolver;
	struct child_loop *children; /* created on first use */
	struct http_loop *http; /* likewise */
	struct probe_mysql mysql;
	struct watchdog *watchdog; /* or NULL */
	struct probe *checks;
	struct probe_survivor *survivors;
	struct loop_timer *tick;
	uint64_t tick_ms; /* when the tick is due; UINT64_MAX while no check runs */
	uint64_t stalled_ms; /* the total of all stalls before tick_ms */
	struct probe_canary canary;
	struct loop_timer *canary_timer;
	struct probe *canary_check; /* or NULL */
	uint64_t canary_started_us; /* when the last check of the canary started */
	uint64_t canary_failures;
};

struct probe {
	struct probe *next, **prev_next;
	struct probe_runner *runner;
	struct probe_spec *spec;
	probe_fn *on_done; /* NULL once a command has been cancelled */
	void *arg;
	struct loop_timer *timer;
	unsigned tries;
	uint64_t start_us, start_stalled_ms;
	struct probe_chain *chain; /* or NULL */
	const struct mysql_account *account; /* whose login it waits for, or NULL */
	struct child_task *task; /* or NULL */
	struct watchdog_entry *watched; /* or NULL */
	struct probe_result start_failure; /* why the command was not started */
	struct probe_result login_result;
	struct output_capture output;
	struct output_capture errors; /* standard error, unless that is part of `output` */
	struct probe_result waiting_result; /* a failure that waits for the canary */
	uint64_t waiting_since_us; /* when it began to wait, or 0 */
};

/* --- Stalls. */

static uint64_t stalled_ms(const struct probe_runner *r)
{
	uint64_t now_ms = clock_now_ms();
	uint64_t late_ms = now_ms > r->tick_ms ? now_ms - r->tick_ms : 0;

	return r->stalled_ms + (late_ms > LATENESS_MS ? late_ms : 0);
}

static void on_tick(void *arg)
{
	struct probe_runner *r = arg;

	r->stalled_ms = stalled_ms(r);
	r->tick_ms = r->checks == NULL ? UINT64_MAX : clock_now_ms() + TICK_MS;
	loop_timer_set(r->tick, r->tick_ms);
}

/* Return whether a stall can explain the result. A server may hang up on a stalled client. */
static bool may_be_due_to_stall(const struct probe_result *result)
{
	enum event_cause_kind cause = result->cause.kind;

	return cause == CAUSE_NO_RESPONSE || cause == CAUSE_DNS || cause == CAUSE_PROTOCOL ||
	       cause == CAUSE_TLS || cause == CAUSE_PARTIAL ||
	       (cause == CAUSE_HTTP_STATUS && result->cause.status == 408);
}

/* --- The canary. */

/* Return whether a failure of this host's own network can explain the result. */
static bool may_be_due_to_network(const struct probe_result *result)
{
	enum event_cause_kind cause = result->cause.kind;

	return cause == CAUSE_NO_RESPONSE || cause == CAUSE_UNREACHABLE || cause == CAUSE_DNS ||
	       cause == CAUSE_EXIT;
}

/* Confirm a failure quickly, and then slow down, because a wrong canary may fail for days. */
static uint64_t canary_interval_ms(const struct probe_runner *r)
{
	uint64_t timeout_ms = num_max(r->canary.spec->timeout_ms, CANARY_MS);

	if (r->canary_failures == 0)
		return CANARY_PERIOD * timeout_ms;
	return r->canary_failures < CANARY_FALL ? CANARY_MS : timeout_ms;
}

/*
 * Record the result of a check of the canary, and schedule the next. Then release the failed checks
 * that have been waiting to learn whether this host's network works.
 */
static void on_canary_result(void *arg, const struct probe_result *result)
{
	struct probe_runner *runner = arg;
	bool has_failed = result->outcome != PROBE_PASSED && result->outcome != PROBE_DEGRADED;

	runner->canary_check = NULL;
	runner->canary_failures = has_failed ? runner->canary_failures + 1 : 0;
	loop_timer_set(runner->canary_timer,
		       runner->canary_started_us / 1000 + canary_interval_ms(runner));
	if (has_failed) {
		/* This host is cut off until further notice. */
		runner->canary.cut_off_us = UINT64_MAX;
	} else {
		runner->canary.answered_us = clock_now_us();
		/*
		 * cut_off_us is the end of the last outage, or UINT64_MAX during one. The minimum
		 * thus ends a current outage now, and otherwise changes nothing.
		 */
		runner->canary.cut_off_us =
			num_min(runner->canary.cut_off_us, runner->canary.answered_us);
		runner->canary.recovered_us = runner->canary.cut_off_us;
		runner->canary.failure = (struct err){ .text = "" };
	}
	if (runner->canary_failures == CANARY_FALL) /* it keeps failing, so publish the reason */
		runner->canary.failure = result->detail;
	/* waiting_since_us is the time at which a waiting check failed, and 0 for other checks. */
	for (struct probe *check = runner->checks; check != NULL; check = check->next) {
		if (check->waiting_since_us > runner->canary_started_us && !has_failed) {
			/* The canary passed, but it started before this check failed. */
			probe_runner_ask_canary(runner);
		} else if (check->waiting_since_us != 0) {
			/* The timer delivers the result that has been waiting. */
			loop_timer_set(check->timer, loop_now_ms(runner->loop));
		}
	}
	runner->canary.on_checked(runner->canary.arg);
}

static void on_canary_due(void *arg)
{
	struct probe_runner *r = arg;

	r->canary_started_us = clock_now_us();
	r->canary_check = probe_start(r, r->canary.spec, on_canary_result, r);
}

void probe_runner_ask_canary(struct probe_runner *r)
{
	if (r->canary.spec != NULL && r->canary_check == NULL)
		loop_timer_set(r->canary_timer, r->canary_started_us / 1000 + CANARY_MS);
}

struct probe_canary *probe_runner_canary(struct probe_runner *r)
{
	return &r->canary;
}

/* --- Results. */

void probe_warn(struct probe_result *result, enum probe_warning warning,
		enum event_cause_kind cause, const char *text)
{
	/* This is true if the result has no warning yet, other than that some addresses fail. */
	bool is_first_appended = (result->warnings & ~(1U << PROBE_WARNING_PARTIAL)) == 0;
	struct err before = result->detail;

	if (result->outcome == PROBE_PASSED) /* the first warning supplies the cause */
		result->cause.kind = cause;
	/* Shorten a command's output or a list of failed addresses, so that all warnings fit. */
	if (is_first_appended && strlen(before.text) > LEADING_BYTES)
		memcpy(before.text + LEADING_BYTES - strlen("..."), "...", sizeof("..."));
	result->outcome = PROBE_DEGRADED;
	result->warnings |= 1U << warning;
	(void)err_set(&result->detail, 0, "%s; %s", before.text, text);
}

/* Degrade a check that has passed if a certificate expires soon, or if the check was too slow. */
static void add_warnings(const struct probe_spec *spec, struct probe_result *result)
{
	/*
	 * By default, warn only about a certificate that is overdue for renewal, given its
	 * lifetime, and at most 14 days before it expires.
	 */
	bool is_by_lifetime = spec->certificate_warning_ms == PROBE_WARN_BY_LIFETIME;
	uint64_t warning_ms =
		is_by_lifetime ? 14 * (uint64_t)PROBE_DAY_MS : spec->certificate_warning_ms;
	uint64_t expires_ms =
		is_by_lifetime ? result->overdue_expires_ms : result->certificate_expires_ms;
	char time[CLOCK_TEXT_BYTES];
	struct err err;

	/*
	 * A time of 0 means that there is no such certificate, or that the warning is turned off.
	 */
	if (expires_ms != 0 && warning_ms != 0 && expires_ms < clock_wall_ms() + warning_ms) {
		(void)err_set(&err, 0, "a certificate expires at %s", clock_text(expires_ms, time));
		probe_warn(result, PROBE_WARNING_CERTIFICATE, CAUSE_CERTIFICATE, err.text);
	}
	if (spec->max_latency_ms != 0 && result->took_us / 1000 > spec->max_latency_ms) {
		(void)err_set(&err, 0, "took %" PRIu64 "ms, but the limit is %s",
			      result->took_us / 1000,
			      num_duration_text(spec->max_latency_ms, time));
		probe_warn(result, PROBE_WARNING_SLOW, CAUSE_SLOW, err.text);
	}
}

static void set_unchecked(struct probe_result *result)
{
	result->outcome = PROBE_UNCHECKED;
	result->cause = (struct event_cause){ .kind = CAUSE_START_FAILED };
}

static void free_check(struct probe *p)
{
	struct probe_result unused;

	if (p->chain != NULL)
		probe_chain_finish(p->chain, &unused);
	LIST_UNLINK(p);
	watchdog_remove(p->watched);
	loop_timer_free(p->timer);
	probe_spec_release(p->spec);
	buf_release(&p->output.kept);
	buf_release(&p->errors.kept);
	mem_free(p);
}

static void start_try(struct probe *p);

/* Free a check, and pass its result to the caller. */
static void deliver(struct probe *p, struct probe_result result)
{
	probe_fn *on_done = p->on_done;
	void *arg = p->arg;

	/* The check ran while this host was cut off, so it says nothing about the target. */
	if (p->waiting_since_us != 0 && p->start_us < p->runner->canary.cut_off_us) {
		result.outcome = PROBE_UNCHECKED;
		result.cause = (struct event_cause){ .kind = CAUSE_ISOLATED };
		(void)err_wrap(&result.detail, 0, "the canary fails too");
	}
	free_check(p);
	on_done(arg, &result);
}

/*
 * Handle the result of one try of a check: repeat the try if a stall of this process may have
 * spoiled it, and otherwise deliver the result, possibly after a check of the canary.
 */
static void finish(struct probe *check, struct probe_result *result)
{
	uint64_t stall_ms = stalled_ms(check->runner) - check->start_stalled_ms;
	uint64_t took_us = clock_now_us() - check->start_us;
	struct probe_runner *runner = check->runner;

	/* A stall matters if it has taken more than a quarter of the timeout. */
	if (stall_ms > check->spec->timeout_ms / 4 && may_be_due_to_stall(result)) {
		if (check->tries < TRIES_MAX) {
			start_try(check);
			return;
		}
		set_unchecked(result);
		(void)err_set(&result->detail, 0, "hbmon was stalled during the check");
	}
	/* The stall does not count towards the latency. */
	result->took_us = took_us > stall_ms * 1000 ? took_us - stall_ms * 1000 : 0;
	if (result->outcome == PROBE_PASSED || result->outcome == PROBE_DEGRADED)
		add_warnings(check->spec, result);
	if (runner->canary.spec == NULL || check == runner->canary_check ||
	    !may_be_due_to_network(result)) {
		deliver(check, *result);
		return;
	}
	/*
	 * This host's own network may be at fault, so keep the failure until the canary has a
	 * result.
	 */
	check->waiting_result = *result;
	check->waiting_since_us = clock_now_us();
	loop_timer_set(check->timer, UINT64_MAX);
	probe_runner_ask_canary(runner);
}

/*
 * Handle the end or timeout of a network check, a command that did not start, or the end of the
 * wait for the canary.
 */
static void on_end(void *arg)
{
	struct probe *p = arg;
	struct probe_result result = { .took_us = 0 };

	if (p->waiting_since_us != 0) {
		deliver(p, p->waiting_result);
		return;
	}
	if (p->chain != NULL) {
		probe_chain_finish(p->chain, &result);
		p->chain = NULL;
	} else if (p->spec->url.scheme == URL_MYSQL) {
		result = p->login_result;
		p->account = NULL; /* an unfinished login is left to the next check */
	} else {
		result = p->start_failure;
	}
	finish(p, &result);
}

/* End the checks that wait for a login to MySQL. */
static void on_login(void *arg, const struct mysql_account *account,
		     const struct probe_result *result)
{
	const struct probe_runner *r = arg;

	for (struct probe *p = r->checks; p != NULL; p = p->next)
		if (p->account == account) {
			p->login_result = *result;
			loop_timer_set(p->timer, loop_now_ms(r->loop));
		}
}

/* --- Survivors. */

static void add_survivors(const struct probe *p)
{
	const struct descendant_tree *tree = child_task_survivors(p->task);

	for (size_t i = 0; i < tree->count; i++) {
		struct probe_survivor *s = mem_zalloc(1, sizeof(*s));

		s->command = mem_copy(p->spec->command, strlen(p->spec->command));
		s->process = tree->items[i];
		LIST_PUSH(&p->runner->survivors, s);
	}
}

static void free_survivor(struct probe_survivor *s)
{
	LIST_UNLINK(s);
	mem_free(s->command);
	mem_free(s);
}

/*
 * Return whether a process from an earlier check with the same command has survived SIGKILL and
 * still exists. If so, store a failure that names it in result.
 */
static bool report_survivor(const struct probe *p, struct probe_result *result)
{
	char name[DESCENDANTS_TEXT_BYTES];
	struct probe_survivor *next;

	for (struct probe_survivor *survivor = p->runner->survivors; survivor != NULL;
	     survivor = next) {
		next = survivor->next;
		if (strcmp(survivor->command, p->spec->command) != 0)
			continue;
		if (descendants_start_time((pid_t)survivor->process.pid) !=
		    survivor->process.started) {
			free_survivor(survivor); /* it has exited since */
			continue;
		}
		descendants_describe(&survivor->process, 1, name);
		*result = (struct probe_result){ .outcome = PROBE_FAILED,
						 .cause.kind = CAUSE_NO_RESPONSE };
		(void)err_set(&result->detail, 0,
			      "%s has timed out and cannot be killed; checks resume when it exits",
			      name);
		return true;
	}
	return false;
}

/* --- Commands. */

static bool on_output(void *arg, int stream, struct span piece)
{
	struct probe *p = arg;
	const bool is_apart = stream == STDERR_FILENO && p->runner->watchdog == NULL;

	output_capture_add(is_apart ? &p->errors : &p->output, piece);
	return true;
}

/* Write the command's standard error to ours. That may be a monitor's log, so mask it first. */
static void pass_errors(struct output_capture *errors)
{
	if (errors->kept.size == 0)
		return;
	credentials_mask_log(errors);
	if (!log_queue_write(buf_span(&errors->kept), /* is_urgent */ false))
		(void)fd_write(STDERR_FILENO, buf_span(&errors->kept)); /* nobody could be told */
	output_capture_reset(errors);
}

/* Turn the end of a check's command into a result. The detail is its first line of output. */
static void on_command_end(void *arg, const struct child_result *end)
{
	struct probe *p = arg;
	struct probe_result result = { .outcome = PROBE_PASSED };
	struct span first_line;
	char time[NUM_TEXT_BYTES];

	add_survivors(p);
	pass_errors(&p->errors);
	p->task = NULL;
	if (p->on_done == NULL) {
		free_check(p); /* the check has been cancelled */
		return;
	}
	credentials_mask_log(&p->output);
	first_line = buf_span(&p->output.kept);
	first_line.len = span_find(first_line, '\n');
	first_line.len = span_find(first_line, '|'); /* omit Nagios performance data */
	first_line = wording_head(span_trim(first_line), sizeof(result.detail.text) - 1);
	if (end->is_late) {
		result.cause.kind = CAUSE_NO_RESPONSE;
		(void)err_set(&result.detail, 0, "no response within %s",
			      num_duration_text(p->spec->timeout_ms, time));
		/* If a process has survived SIGKILL, name it in the detail instead. */
		(void)report_survivor(p, &result);
	} else if (first_line.len == 0) {
		(void)err_set(&result.detail, 0, "exit status %u", end->code);
	} else {
		(void)err_set(&result.detail, 0, "%.*s", (int)first_line.len, first_line.data);
	}
	if (!end->is_late && end->code != 0) {
		result.cause = event_cause_from_peer(PEER_EXIT, (uint8_t)end->code);
		result.blame = PROBE_BLAME_PROCESS;
	}
	if (result.cause.kind != CAUSE_NONE)
		result.outcome = PROBE_FAILED;
	finish(p, &result);
}

/* Start the check's command. On failure, store the reason in p->start_failure and return false. */
static bool start_command(struct probe *p)
{
	struct probe_runner *runner = p->runner;
	struct child_config command = { .streams = { CHILD_DEV_NULL, CHILD_PIPE, CHILD_PIPE },
					.has_group = true,
					.timeout_ms = p->spec->timeout_ms,
					.grace_ms = GRACE_MS };
	struct child_callbacks calls = { .on_output = on_output,
					 .on_end = on_command_end,
					 .arg = p };
	char *text;
	int error;

	if (report_survivor(p, &p->start_failure))
		return false; /* a process of an earlier check cannot be killed */
	if (runner->children == NULL)
		runner->children = child_loop_new(runner->loop);
	if (runner->watchdog != NULL) {
		watchdog_remove(p->watched); /* of an earlier try */
		p->watched = watchdog_add(runner->watchdog, 0);
		command.pid_out = &p->watched->pid;
	}
	output_capture_reset(&p->output);
	command.shell = text = command_check_guard_negation(p->spec->command);
	error = trust_check_command(p->spec->command, NULL, NULL);
	if (error == 0)
		error = child_loop_start(runner->children, &command, &calls, &p->task);
	mem_free(text);
	if (error < 0) {
		set_unchecked(&p->start_failure);
		(void)child_explain(NULL, error, &p->start_failure.detail);
		(void)err_wrap(&p->start_failure.detail, 0, "cannot start the command");
	}
	return error == 0;
}

/* --- Starting. */

/* Return the highest descriptor for a connection, so that hung targets cannot take them all. */
static int highest_fd(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur > INT_MAX)
		return INT_MAX;
	if (limit.rlim_cur < 4 * RESERVED_FDS)
		return (int)(limit.rlim_cur - limit.rlim_cur / 4);
	return (int)limit.rlim_cur - RESERVED_FDS;
}

/* Start one try of a check: run its command, or start its network requests. */
static void start_try(struct probe *p)
{
	struct probe_runner *runner = p->runner;

	p->tries++;
	p->start_us = clock_now_us();
	p->start_stalled_ms = stalled_ms(runner);
	if (p->spec->command != NULL) {
		/*
		 * If it cannot start, the timer reports that, because on_done must be called later.
		 */
		if (!start_command(p))
			loop_timer_set(p->timer, loop_now_ms(runner->loop));
		return;
	}
	if (p->spec->url.scheme == URL_MYSQL) {
		p->account = probe_mysql_start(&runner->mysql, &p->spec->url, p->spec->timeout_ms,
					       &p->login_result);
		loop_timer_set(p->timer, p->account == NULL
						 ? loop_now_ms(runner->loop)
						 : p->start_us / 1000 + p->spec->timeout_ms);
		return;
	}
	/* Create the HTTP client on first use. */
	if (runner->http == NULL && probe_kind_uses_curl(probe_kind_of(p->spec->url.scheme)) &&
	    http_loop_open(&runner->http, runner->loop, NULL) < 0)
		runner->http = NULL; /* the chain reports the shortage */
	p->chain = probe_chain_start(&(struct probe_chain_config){ .loop = runner->loop,
								   .resolver = runner->resolver,
								   .http = runner->http,
								   .spec = p->spec,
								   .fd_max = highest_fd(),
								   .on_done = on_end,
								   .arg = p });
	/*
	 * The timer ends the check: at once if it has its result already, or else at the timeout.
	 */
	loop_timer_set(p->timer, probe_chain_is_done(p->chain)
					 ? loop_now_ms(runner->loop)
					 : p->start_us / 1000 + p->spec->timeout_ms);
}

/* --- Public functions. */

struct probe_runner *probe_runner_new(struct loop *loop)
{
	struct probe_runner *r = mem_zalloc(1, sizeof(*r));

	r->loop = loop;
	r->resolver = resolver_new(loop);
	r->mysql = (struct probe_mysql){ .loop = loop, .on_login = on_login, .arg = r };
	r->tick = loop_timer_new(loop, on_tick, r);
	r->tick_ms = UINT64_MAX;
	r->canary_timer = loop_timer_new(loop, on_canary_due, r);
	return r;
}

void probe_runner_contain_commands(struct probe_runner *r, struct watchdog *watchdog)
{
	r->watchdog = watchdog;
}

size_t probe_runner_abandoned_lookups(const struct probe_runner *r)
{
	return resolver_abandoned(r->resolver);
}

void probe_runner_free(struct probe_runner *r)
{
	if (r == NULL)
		return;
	child_loop_free(r->children);
	while (r->checks != NULL)
		free_check(r->checks);
	while (r->survivors != NULL)
		free_survivor(r->survivors);
	probe_mysql_release(&r->mysql);
	resolver_free(r->resolver);
	http_loop_free(r->http);
	loop_timer_free(r->tick);
	loop_timer_free(r->canary_timer);
	probe_spec_release(r->canary.spec);
	mem_free(r);
}

struct probe *probe_start(struct probe_runner *r, struct probe_spec *spec, probe_fn *on_done,
			  void *arg)
{
	struct probe *p = mem_zalloc(1, sizeof(*p));

	*p = (struct probe){ .runner = r,
			     .spec = probe_spec_retain(spec),
			     .on_done = on_done,
			     .arg = arg,
			     .output.kept = BUF_INIT(OUTPUT_BYTES),
			     .errors = { .kept = BUF_INIT(ERRORS_BYTES), .keeps_end = true } };
	p->timer = loop_timer_new(r->loop, on_end, p);
	LIST_PUSH(&r->checks, p);
	if (r->tick_ms == UINT64_MAX)
		on_tick(r);
	start_try(p);
	return p;
}

void probe_cancel(struct probe *p)
{
	if (p == NULL)
		return;
	if (p->task == NULL) {
		free_check(p);
		return;
	}
	p->on_done = NULL; /* on_command_end frees the check */
	child_task_stop(p->task);
}
