/*
 * hbmon probe: runs health checks against a service, periodically or once as a Nagios plugin.
 */
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "base/redact.h"
#include "cli/nagios.h"
#include "cli/row.h"
#include "core/detect/streak.h"
#include "os/cancel.h"
#include "os/clock.h"
#include "os/log.h"
#include "process/child_run.h"
#include "process/reap.h"
#include "bin/hbmon/probe/probe.h"
#include "bin/hbmon/probe/probe_command_line.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

struct probe_config {
	struct probe_settings settings;
	int is_once, is_json;
};

static_assert(offsetof(struct probe_config, settings) == 0, "shared options use its offsets");

static struct probe_config config = { .settings = { PROBE_SETTINGS_DEFAULTS } };

static const struct opt options[] = {
	OPT_FLAG("once", 0, probe_config, is_once,
		 "check once, with the output and exit status of a Nagios plugin"),
	OPT_JSON(probe_config),
	PROBE_OPTIONS,
	{ .name = NULL },
};

struct probe_context {
	const struct probe_config *config;
	char *shown_target; /* the target without its secrets */
	struct loop *loop;
	struct loop_timer *timer;
	struct probe_runner *runner;
	struct probe_spec *spec;
	struct streak streak;
	uint64_t due_ms;
	enum probe_outcome last_outcome; /* so that inconclusive checks in a row are logged once */
	unsigned last_warnings; /* of the previous check, to recognize new ones */
	bool has_result; /* --once has printed its line */
	struct out *out;
	enum exit_code code;
};

/* Append text without newlines or "|", which introduces the performance data of a plugin. */
static void add_text(struct out *out, const char *text)
{
	for (; *text != '\0'; text++)
		out_char(out, *text == '|' || *text == '\n' ? ' ' : *text);
}

/* Return the Nagios status for the result of a check. */
static enum nagios plugin_status(const struct probe_result *r)
{
	switch (r->outcome) {
	case PROBE_PASSED:
		return NAGIOS_OK;
	case PROBE_DEGRADED:
		return NAGIOS_WARNING;
	case PROBE_FAILED:
		/* The command of an exec: target can give a warning with its own exit status. */
		if (r->cause.kind == CAUSE_EXIT && r->cause.status == NAGIOS_WARNING)
			return NAGIOS_WARNING;
		return NAGIOS_CRITICAL;
	case PROBE_UNRESOLVED:
	case PROBE_UNCHECKED:
		break;
	}
	return NAGIOS_UNKNOWN;
}

/* Print the result of --once as the line of a Nagios plugin, set the exit status, and stop. */
static void print_plugin(struct probe_context *p, const struct probe_result *r)
{
	char took[2 * NUM_TEXT_BYTES];

	if (p->has_result) /* a signal and the result may arrive in the same turn of the loop */
		return;
	p->has_result = true;
	(void)snprintf(took, sizeof(took), "%" PRIu64 ".%06" PRIu64, r->took_us / 1000000,
		       r->took_us % 1000000);
	out_add(p->out, SPAN_LITERAL("PROBE "));
	out_add(p->out, span_str(nagios_name(plugin_status(r))));
	out_add(p->out, SPAN_LITERAL(" - "));
	add_text(p->out, p->shown_target);
	out_add(p->out, SPAN_LITERAL(": "));
	add_text(p->out, PRINTABLE_ERR(&r->detail));
	out_add(p->out, SPAN_LITERAL(" | time="));
	out_add(p->out, span_str(took));
	out_add(p->out, SPAN_LITERAL("s;;;0\n")); /* no thresholds, and a minimum of 0 */
	p->code = (enum exit_code)plugin_status(r);
	loop_stop(p->loop);
}

static void print_change(struct probe_context *p, const struct probe_result *r)
{
	char time[CLOCK_TEXT_BYTES];
	struct row row;

	row_open(&row, p->out, p->config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "time", span_str(clock_text(clock_wall_ms(), time)));
	row_text(&row, "target", span_str(p->shown_target));
	row_text(&row, "state", span_str(peer_state_names[p->streak.state]));
	row_text(&row, "previous", span_str(peer_state_names[p->streak.previous]));
	row_text(&row, "cause", span_str(r->detail.text));
	row_number(&row, "took_ms", r->took_us / 1000);
	row_close(&row);
	if (out_flush(p->out) < 0)
		loop_stop(p->loop);
}

static enum streak_result streak_result_of(const struct probe_result *r)
{
	if (r->outcome == PROBE_PASSED || r->outcome == PROBE_DEGRADED)
		return STREAK_GOOD;
	return r->outcome == PROBE_FAILED ? STREAK_BAD : STREAK_UNKNOWN;
}

/* Report the result of a check, and schedule the next check unless --once is given. */
static void on_done(void *arg, const struct probe_result *check)
{
	struct probe_context *probe = arg;
	uint64_t now_ms = loop_now_ms(probe->loop);
	enum streak_result result = streak_result_of(check);

	if (probe->config->is_once) {
		print_plugin(probe, check);
		return;
	}
	/* Warn about an inconclusive check or a degradation only when it is new. */
	if (check->outcome != probe->last_outcome && result == STREAK_UNKNOWN)
		log_warning("%s: check is inconclusive: %s", probe->shown_target,
			    check->detail.text);
	if (check->outcome == PROBE_DEGRADED && (check->warnings & ~probe->last_warnings) != 0)
		log_warning("%s: degraded: %s", probe->shown_target, check->detail.text);
	probe->last_outcome = check->outcome;
	probe->last_warnings = check->outcome == PROBE_DEGRADED ? check->warnings : 0;
	/* The state changes after `rise` consecutive successes or `fall` consecutive failures. */
	if (streak_add(&probe->streak, result, probe->spec->rise, probe->spec->fall))
		print_change(probe, check);
	probe->due_ms += probe->spec->interval_ms;
	if (probe->due_ms < now_ms)
		probe->due_ms = now_ms;
	loop_timer_set(probe->timer, probe->due_ms);
}

static void start_probe(void *arg)
{
	struct probe_context *p = arg;

	reap_exited();
	(void)probe_start(p->runner, p->spec, on_done, p); /* it is never cancelled */
}

static void on_signal(void *arg)
{
	struct probe_context *p = arg;
	const struct probe_result r = { .outcome = PROBE_UNCHECKED, .detail.text = "interrupted" };

	if (p->config->is_once)
		print_plugin(p, &r);
	loop_stop(p->loop);
}

/*
 * Return a copy of the target without its secrets. spec is NULL if the target is invalid, and may
 * then have a password anywhere. A command is shown as typed, except for the secrets in its URLs.
 */
static char *redact_target(const char *target, const struct probe_spec *spec)
{
	struct redacted redacted;
	char *shown;

	if (spec == NULL) {
		redacted = redact_address(span_str(target));
		return mem_copy(redacted.text, strcspn(redacted.text, "?"));
	}
	if (spec->command == NULL)
		return mem_copy(spec->shown, strlen(spec->shown));
	shown = mem_copy(target, strlen(target));
	redact_urls(shown);
	return shown;
}

/* Check the target once with --once, and otherwise periodically until a signal arrives. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct probe_context p = { .config = given, .loop = loop_new(), .out = out };
	struct probe_result failure = { .outcome = PROBE_UNCHECKED };
	struct probe_settings settings = p.config->settings;
	int r;

	settings.target = operands.items[0];
	r = probe_command_line_open(&p.spec, &settings, NULL, &failure.detail);
	p.shown_target = redact_target(operands.items[0], p.spec);
	p.timer = loop_timer_new(p.loop, start_probe, &p);
	p.runner = probe_runner_new(p.loop);
	if (r < 0 && p.config->is_once) {
		/* A Nagios plugin reports invalid settings as its result. */
		print_plugin(&p, &failure);
	} else if (r < 0) {
		log_error_cause(&failure.detail, "%s", p.shown_target);
		p.code = tls_options_exit(r);
	} else {
		sigset_t termination = child_termination_signals();

		(void)probe_spec_warn(p.spec);
		reap_adopt_orphans();
		loop_cancel_signal(p.loop, SIGTERM, on_signal, &p);
		loop_cancel_signal(p.loop, SIGINT, on_signal, &p);
		if (sigismember(&termination, SIGHUP) == 1) /* it stays ignored under nohup */
			loop_cancel_signal(p.loop, SIGHUP, on_signal, &p);
		p.due_ms = loop_now_ms(p.loop);
		loop_timer_set(p.timer, p.due_ms);
		(void)loop_run(p.loop);
		if (!p.config->is_once) /* a signal is the normal way to stop */
			cancel_mark_handled();
	}
	probe_runner_free(p.runner);
	reap_exited();
	probe_spec_release(p.spec);
	loop_timer_free(p.timer);
	loop_free(p.loop);
	mem_free(p.shown_target);
	return p.code;
}

static const struct opt_group option_groups[] = {
	{ .title = "Output", .first = "once" },
	{ .title = "Timing", .first = "interval" },
	{ .title = "HTTP and certificates", .first = "http-method" },
	{ .title = NULL },
};

const struct opt_verb probe_verb = {
	.name = "probe",
	.summary = "Run health checks against a service that sends no heartbeats.",
	.page = "hbmon-probe",
	.operands = "URL | exec:COMMAND",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.groups = option_groups,
	.config = &config,
	.run = run,
	.example = "hbmon probe --once http://localhost:8080/\n",
};
