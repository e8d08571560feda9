/*
 * hbmon probe: runs health checks against a service, periodically or once as a Nagios plugin.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/redact.h"
#include "cli/row.h"
#include "client/open/config_search.h"
#include "core/detect/streak.h"
#include "monitor/probe/probe.h"
#include "os/clock.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

struct probe_config {
	uint64_t interval_ms, timeout_ms, rise, fall;
	int is_once, is_json;
	struct tls_options tls;
};

static struct probe_config config = {
	.interval_ms = 10000, .timeout_ms = 3000, .rise = 2, .fall = 3
};

/* clang-format off */
static const struct opt options[] = {
	{ .name = "once", .kind = OPT_FLAG, .value = 1,
	  .offset = offsetof(struct probe_config, is_once),
	  .help = "check once, with the output and exit status of a Nagios plugin" },
	{ .name = "interval", .kind = OPT_DURATION, .argument = "TIME",
	  .min = 10, .max = 86400000, .offset = offsetof(struct probe_config, interval_ms),
	  .help = "time between checks (default: 10s)" },
	{ .name = "timeout", .letter = 't', .kind = OPT_SECONDS, .argument = "TIME",
	  .min = 1, .max = 86400000, .offset = offsetof(struct probe_config, timeout_ms),
	  .help = "time limit for each check (default: 3s)" },
	{ .name = "rise", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 1000000,
	  .offset = offsetof(struct probe_config, rise),
	  .help = "report up after N consecutive successes (default: 2)" },
	{ .name = "fall", .kind = OPT_NUMBER, .argument = "N", .min = 1, .max = 1000000,
	  .offset = offsetof(struct probe_config, fall),
	  .help = "report down after N consecutive failures (default: 3)" },
	OPT_JSON(probe_config),
	TLS_OPTIONS(offsetof(struct probe_config, tls)),
	{ .name = NULL },
};
/* clang-format on */

struct probe_context {
	const struct probe_config *config;
	const char *target;
	char *shown; /* the target without its password */
	struct loop *loop;
	struct loop_timer *timer;
	struct probe *probe;
	struct streak streak;
	uint64_t due_ms;
	bool is_reported; /* an inconclusive check has been logged */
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

static void print_plugin(struct probe_context *p, const struct probe_result *r)
{
	char took[2 * NUM_TEXT_BYTES];

	if (p->has_result) /* a signal and the result may arrive in the same turn of the loop */
		return;
	p->has_result = true;
	(void)snprintf(took, sizeof(took), "%" PRIu64 ".%06" PRIu64, r->took_us / 1000000,
		       r->took_us % 1000000);
	out_add(p->out, SPAN_LITERAL("PROBE "));
	out_add(p->out, span_str(nagios_name(r->state)));
	out_add(p->out, SPAN_LITERAL(" - "));
	add_text(p->out, p->shown);
	out_add(p->out, SPAN_LITERAL(": "));
	add_text(p->out, r->text);
	out_add(p->out, SPAN_LITERAL(" | time="));
	out_add(p->out, span_str(took));
	out_add(p->out, SPAN_LITERAL("s;;;0\n"));
	p->code = (enum exit_code)r->state;
	loop_stop(p->loop);
}

static void print_change(struct probe_context *p, const struct probe_result *r)
{
	char time[CLOCK_TEXT_BYTES];
	struct row row;

	row_open(&row, p->out, p->config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "time", span_str(clock_text(clock_wall_ms(), time)));
	row_text(&row, "target", span_str(p->shown));
	row_text(&row, "state", span_str(peer_state_names[p->streak.state]));
	row_text(&row, "previous", span_str(peer_state_names[p->streak.previous]));
	row_text(&row, "cause", span_str(r->text));
	row_number(&row, "took_ms", r->took_us / 1000);
	row_close(&row);
	if (out_flush(p->out) < 0)
		loop_stop(p->loop);
}

static void on_done(void *arg, const struct probe_result *r)
{
	struct probe_context *p = arg;
	const struct probe_config *c = p->config;
	uint64_t now_ms = loop_now_ms(p->loop);
	enum streak_result result = r->state == NAGIOS_OK        ? STREAK_GOOD
				    : r->state == NAGIOS_UNKNOWN ? STREAK_UNKNOWN
								 : STREAK_BAD;

	if (c->is_once) {
		print_plugin(p, r);
		return;
	}
	if (r->state == NAGIOS_UNKNOWN && !p->is_reported)
		log_warning("%s: check is inconclusive: %s", p->shown, r->text);
	p->is_reported = r->state == NAGIOS_UNKNOWN;
	if (streak_add(&p->streak, result, c->rise, c->fall))
		print_change(p, r);
	p->due_ms += c->interval_ms;
	if (p->due_ms < now_ms)
		p->due_ms = now_ms;
	loop_timer_set(p->timer, p->due_ms);
}

static void start_probe(void *arg)
{
	struct probe_context *p = arg;

	probe_start(p->probe);
}

static void on_signal(void *arg)
{
	struct probe_context *p = arg;

	if (p->config->is_once)
		print_plugin(p, &(struct probe_result){ NAGIOS_UNKNOWN, 0, "interrupted" });
	loop_stop(p->loop);
}

static int set_tls(const struct probe_context *p, struct err *err)
{
	struct tls_options files;
	int r;

	if (!span_starts(span_str(p->target), SPAN_LITERAL("https://")))
		return tls_options_is_specified(p->config->tls)
			       ? err_set(err, -EINVAL, "TLS options require an https:// URL")
			       : 0;
	r = config_search_tls(&files, p->config->tls, err);
	if (r < 0)
		return r;
	r = probe_set_tls(p->probe, &files, err);
	tls_options_release(&files);
	return r;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	struct probe_context p = {
		.config = given, .target = operands.items[0], .loop = loop_new(), .out = out
	};
	struct err err;
	int r;

	p.shown = mem_copy(p.target, strlen(p.target));
	redact_urls(p.shown);
	p.timer = loop_timer_new(p.loop, start_probe, &p);
	p.probe = probe_new(p.loop, p.target, p.config->timeout_ms, on_done, &p, &err);
	r = p.probe == NULL ? -EINVAL : set_tls(&p, &err);
	if (r < 0 && p.config->is_once) {
		print_plugin(&p, &(struct probe_result){ NAGIOS_UNKNOWN, 0, err.text });
	} else if (r < 0) {
		log_error("%s: %s", redact_address(span_str(p.target)).text, err.text);
		p.code = tls_options_exit(r);
	} else {
		loop_signal(p.loop, SIGTERM, on_signal, &p);
		loop_signal(p.loop, SIGINT, on_signal, &p);
		p.due_ms = loop_now_ms(p.loop);
		loop_timer_set(p.timer, p.due_ms);
		(void)loop_run(p.loop);
	}
	if (loop_has_background(p.loop)) /* do not wait for a blocked name lookup */
		_exit(out_flush(out) < 0 ? EXIT_IO : (int)p.code);
	probe_free(p.probe);
	loop_timer_free(p.timer);
	loop_free(p.loop);
	mem_free(p.shown);
	return p.code;
}

const struct opt_verb probe_verb = {
	.name = "probe",
	.summary = "Run health checks against a service that sends no heartbeats.",
	.operands = "http[s]://HOST/PATH | tcp://HOST:PORT | icmp://HOST | exec:COMMAND",
	.operands_min = 1,
	.operands_max = 1,
	.options = options,
	.config = &config,
	.run = run,
};
