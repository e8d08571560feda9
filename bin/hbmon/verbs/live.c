/*
 * `hbmon live` and `hbmon wait` check whether the given URLs or names are live. `hbmon live` prints
 * the live names, or keeps running a command with them. `hbmon wait` waits until all of them are
 * live, and then optionally runs a command.
 */
#include <errno.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/num.h"
#include "base/text.h"
#include "cli/opt_value.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "process/child_run.h"
#include "process/shell.h"
#include "bin/hbmon/live/controller.h"
#include "bin/hbmon/live/inherited.h"
#include "bin/hbmon/live/monitor_round.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

enum {
	MINUTE_MS = 60000,
	CHECK_TIMEOUT_MS = 3000
};

struct live_config {
	struct probe_settings settings;
	struct control_target monitor;
	struct live_schedule schedule;
	uint64_t wait_ms;
	struct give_up_options give_up;
};

static_assert(offsetof(struct live_config, settings) == 0, "shared options use its offsets");

static struct live_config live_config = {
	.settings = { .interval_ms = 1000, .rise = 2, .fall = 3, PROBE_CHECK_DEFAULTS },
	.schedule = { .every_ms = MINUTE_MS, .retries = UINT64_MAX },
};

static struct live_config wait_config = {
	.settings = { .interval_ms = 1000, .rise = 1, .fall = 1, PROBE_CHECK_DEFAULTS },
	.wait_ms = MINUTE_MS,
};

#define SOURCE_OPTIONS \
	OPT_TEXT("probe", 0, probe_settings, target, "TEMPLATE", \
		 "check this URL or exec:COMMAND, with the name in place of {}", \
		 .conflicts = "listen control"), \
		CONTROL_OPTIONS(live_config)

#define CHECK_OPTIONS \
	PROBE_CHECK_OPTIONS("follow N redirects to any host (default: 10, on the same host)")

/* The order matters: the options that require a command, or probes, are ranges for find_given. */
static const struct opt live_options[] = {
	SOURCE_OPTIONS,
	OPT_DURATION("every", 0, live_config, schedule.every_ms, "TIME", 10,
		     365 * (uint64_t)PROBE_DAY_MS,
		     "repeat COMMAND after this time without a change (default: 1m)"),
	OPT_NUMBER("retries", 0, live_config, schedule.retries, "N", 0, 1000000,
		   "exit if COMMAND still fails after N retries (default: no limit)"),
	PROBE_INTERVAL_OPTION("time between checks (default: 1s)"),
	PROBE_TIMEOUT_OPTION('t',
			     "time limit for a check (default: 3s) or a monitor's verdict (1m)"),
	PROBE_RISE_OPTION("list a dropped name again after N successes (default: 2)"),
	PROBE_FALL_OPTION("drop a name after N consecutive failures (default: 3)"),
	CHECK_OPTIONS,
	{ .name = NULL },
};

/* Refuse a large number without a unit, because programs such as wait-on take milliseconds. */
static const char *validate_timeout(const char *text)
{
	bool has_unit = text[strspn(text, "0123456789.")] != '\0';
	uint64_t ms;

	if (!has_unit && num_parse_seconds(span_str(text), 0, 60 * MINUTE_MS, &ms) == -ERANGE)
		return "a number above 3600 needs a unit, such as ms or s";
	return NULL;
}

static const struct opt wait_options[] = {
	SOURCE_OPTIONS,
	OPT_SECONDS("wait", 'w', live_config, wait_ms, "TIME", 1, 365 * (uint64_t)PROBE_DAY_MS,
		    "give up after this time, with status 1 (default: 1m)"),
	OPT_SECONDS("timeout", 't', live_config, wait_ms, "TIME", 0, 365 * (uint64_t)PROBE_DAY_MS,
		    "like --wait, but 0 waits forever, and a number above 3600 needs a unit",
		    .validate = validate_timeout, .conflicts = "wait"),
	GIVE_UP_OPTIONS(live_config),
	OPT_SECONDS("interval", 0, probe_settings, interval_ms, "TIME", 10, PROBE_DAY_MS,
		    "time between checks (default: 1s)"),
	OPT_SECONDS("check-timeout", 0, probe_settings, timeout_ms, "TIME", 1, PROBE_DAY_MS,
		    "time limit for each check (default: 3s)"),
	PROBE_RISE_OPTION("require N consecutive successes (default: 1)"),
	CHECK_OPTIONS,
	{ .name = NULL },
};

/* Return the first given option from `first` up to `end`, or to the end of the table; or NULL. */
static const char *find_given(const struct opt_verb *verb, const struct opt_set *given,
			      const char *first, const char *end)
{
	const struct opt *o = verb->options;

	while (strcmp(o->name, first) != 0)
		o++;
	for (; o->name != NULL && strcmp(o->name, end) != 0; o++)
		if (opt_set_has(given, verb, o))
			return o->name;
	return NULL;
}

static bool has_dashes(const struct opt_operands *operands)
{
	return operands->dashes_at != SIZE_MAX;
}

/*
 * Check that names precede any "--" and that a command follows it. Without a command, refuse the
 * options that need one. dashes_at is the number of operands before the "--".
 */
static int check_command(const struct opt_verb *verb, struct opt_operands operands, struct err *err)
{
	const char *command_option;

	if (verb == &wait_verb && operands.dashes_at == 0)
		return err_set_hinted(
			err, -EINVAL, "missing URL or name before --",
			"to wait until a command succeeds, write: hbmon until -- COMMAND");
	if (operands.dashes_at == 0)
		return err_set(err, -EINVAL, "missing operand: expected %s", verb->operands);
	/* Nothing, or only an empty string, follows the "--". */
	if (operands.dashes_at == operands.count ||
	    (has_dashes(&operands) && operands.items[operands.dashes_at][0] == '\0'))
		return err_set(err, -EINVAL, "missing command after --");
	if (verb == &wait_verb)
		return 0;
	/*
	 * In the option table, the options that need a command are those from --every to just
	 * before --interval.
	 */
	command_option = find_given(verb, &operands.given, "every", "interval");
	if (command_option != NULL && !has_dashes(&operands))
		return err_set(err, -EINVAL, "--%s requires a command after --", command_option);
	return 0;
}

/* Add the names in items, or those on standard input if the only item is "-". */
static int read_names(struct live_names *names, char *const *items, size_t count, struct err *err)
{
	struct buf text = BUF_INIT(LIVE_NAMES_BYTES);
	int r = 0;

	if (count > 1 || strcmp(items[0], "-") != 0) {
		for (size_t i = 0; r == 0 && i < count; i++) {
			if (strcmp(items[i], "-") == 0)
				r = err_set(err, -EINVAL, "- cannot be combined with other names");
			else
				r = live_names_add(names, span_str(items[i]), err);
		}
		return r;
	}
	log_if_stdin_is_terminal();
	r = file_read_fd(STDIN_FILENO, &text, err);
	if (r == 0)
		r = text_decode(&text, err);
	if (r == 0)
		r = live_names_parse(names, buf_span(&text), err);
	buf_release(&text);
	return r < 0 ? err_wrap(err, r, "standard input") : 0;
}

/* Return how many operands are names: those before "--", or else all. */
static size_t name_count(const struct opt_operands *operands)
{
	return has_dashes(operands) ? operands->dashes_at : operands->count;
}

/*
 * Read the names, choose how they are checked, and refuse the options that would have no effect.
 *
 * The source of the names says how they are checked: with the template of --probe, as URLs, or by
 * asking a monitor.
 */
static int parse(const struct opt_verb *verb, struct opt_operands operands, struct live_session *s,
		 struct err *err)
{
	/* This option, and all that follow it in the table, apply only to probes. */
	const char *first_probe_option = verb == &wait_verb ? "check-timeout" : "rise";
	const char *given_probe_option = find_given(verb, &operands.given, first_probe_option, "");
	int r = check_command(verb, operands, err);

	/* The command of hbmon wait is not the session's concern: run_wait starts it. */
	s->has_command = verb == &live_verb && has_dashes(&operands);
	/* Without --probe or a monitor's address, the first name determines the source. */
	if (s->settings->target != NULL) /* the template of --probe */
		s->names->source = LIVE_BY_TEMPLATE;
	else if (s->monitor->address != NULL || s->monitor->path != NULL)
		s->names->source = LIVE_BY_MONITOR;
	else if (verb == &wait_verb) /* in hbmon live, HOST:PORT often names a node of a ring */
		s->names->expands_addresses = true;
	if (r == 0)
		r = read_names(s->names, operands.items, name_count(&operands), err);
	if (r == 0)
		r = monitor_round_check_addresses(s->names, err);
	if (r == 0 && given_probe_option != NULL && s->names->source == LIVE_BY_MONITOR)
		return err_set(err, -EINVAL,
			       "--%s requires --probe, or URLs such as tcp://HOST:PORT",
			       given_probe_option);
	return r;
}

/*
 * Print the live names, and return EXIT_NO if there are none. The termination signals are
 * unblocked first, because writing the output may block.
 */
static enum exit_code print_list(struct live_names *names, struct out *out)
{
	struct buf list = BUF_INIT(LIVE_NAMES_BYTES);
	sigset_t signals = child_termination_signals();
	enum exit_code code;

	(void)sigprocmask(SIG_UNBLOCK, &signals, NULL); /* cannot fail */
	(void)live_names_log_changes(names); /* the first verdicts are always a change */
	live_names_write(names, &list);
	out_add(out, buf_span(&list));
	code = list.size > 0 ? EXIT_YES : EXIT_NO;
	buf_release(&list);
	return code;
}

/* Run hbmon live or the waiting part of hbmon wait, depending on whose config is given. */
static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct opt_verb *verb = given == &wait_config ? &wait_verb : &live_verb;
	struct live_config c = *(const struct live_config *)given;
	struct live_names names = { .source = LIVE_BY_FIRST_NAME };
	struct live_session s = { .names = &names,
				  .settings = &c.settings,
				  .monitor = &c.monitor,
				  .give_up_options = c.give_up };
	struct err err;
	int r = parse(verb, operands, &s, &err);
	bool has_monitor = names.source == LIVE_BY_MONITOR;
	enum exit_code code;

	if (r < 0) {
		log_failure(&err);
		live_names_release(&names);
		return r == -EINVAL ? EXIT_USAGE : exit_from_errno(r);
	}
	/* A backend that redirects to a maintenance page elsewhere is not live. */
	c.settings.stays_on_host = true;
	c.settings.accepts_refused_login = verb == &wait_verb;
	if (c.settings.timeout_ms == 0) /* not specified */
		c.settings.timeout_ms = has_monitor ? MINUTE_MS : CHECK_TIMEOUT_MS;
	/* The rounds that a repaired service needs to be listed; --rise applies only to probes. */
	c.schedule.rise = has_monitor ? 1 : c.settings.rise;
	code = live_session_open(&s);
	if (code == EXIT_YES) {
		if (s.has_command) /* hbmon live NAME... -- COMMAND */
			code = live_controller_run(&s, operands.items + operands.dashes_at,
						   c.schedule);
		else if (verb == &wait_verb)
			code = live_session_wait(&s, c.wait_ms);
		else /* hbmon live NAME... checks once, and prints the result below */
			code = live_session_round(&s);
	}
	live_session_release(&s);
	if (code == EXIT_YES && verb == &live_verb && !s.has_command)
		code = print_list(&names, out);
	live_names_release(&names);
	return exit_as_command(code);
}

/* Wait, and then replace this process with the command, if there is one. */
static enum exit_code run_wait(const void *given, struct opt_operands operands, struct out *out)
{
	struct inherited inherited;
	enum exit_code code;
	char *const *argv;
	struct err err;
	int r;

	inherited_save(&inherited);
	code = run(given, operands, out);
	if (code != EXIT_YES)
		return code;
	if (operands.dashes_at == SIZE_MAX)
		return code; /* there is no "--", and so no command */
	argv = operands.items + operands.dashes_at;
	/* inherited_exec returns only if it fails. */
	r = child_explain(argv[0], inherited_exec(&inherited, argv), &err);
	log_error_cause(&err, "cannot run %s", shell_redact_program(argv[0]).text);
	return exit_not_run(r);
}

static const struct opt_group live_groups[] = {
	{ .title = "Source of the verdicts, unless the names are URLs", .first = "probe" },
	{ .title = "With a command", .first = "every" },
	{ .title = "Timing", .first = "interval" },
	{ .title = "HTTP and certificates", .first = "http-method" },
	{ .title = NULL },
};

static const struct opt_group wait_groups[] = {
	{ .title = "Source of the verdicts, unless the names are URLs or HOST:PORT",
	  .first = "probe" },
	{ .title = "Timing", .first = "wait" },
	{ .title = "HTTP and certificates", .first = "http-method" },
	{ .title = NULL },
};

const struct opt_verb live_verb = {
	.name = "live",
	.summary = "Print the live names, or keep running a command with them.",
	.page = "hbmon-live",
	.operands = "NAME... [-- COMMAND [ARG...]]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = live_options,
	.groups = live_groups,
	.config = &live_config,
	.run = run,
	.example = "hbmon live --probe 'exec:test -d /{}' tmp missing\n",
};

const struct opt_verb wait_verb = {
	.name = "wait",
	.summary = "Wait until URLs, ports or names are live; then run any command.",
	.page = "hbmon-wait",
	.operands = "NAME... [-- COMMAND [ARG...]]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = wait_options,
	.groups = wait_groups,
	.config = &wait_config,
	.run = run_wait,
	.example = "# A name may also be HOST:PORT, or a URL such as postgres://HOST.\n"
		   "hbmon wait --wait 2m http://localhost:8080/ -- echo ready\n",
};
