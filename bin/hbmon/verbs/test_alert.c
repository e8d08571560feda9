/*
 * `hbmon test-alert` sends a test alert, and then its recovery notice, to the configured receivers.
 *
 * If a monitor is running, the command asks that monitor to send the messages. This makes the test
 * realistic, because the monitor's user, sandbox and environment determine whether real alerts
 * arrive.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/arena.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/printable.h"
#include "cli/row.h"
#include "daemon/run.h"
#include "os/clock.h"
#include "os/log.h"
#include "os/random.h"
#include "process/child_loop.h"
#include "bin/hbmon/alert/test_alert.h"
#include "bin/hbmon/cluster/stored_name.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/verbs/verbs.h"
#include "bin/hbmon/verbs/watch_options.h"

#include "base/banned.h"

enum {
	ANSWER_BYTES = 64 << 20,
	REQUEST_BYTES = 256,
	ALERTMANAGER_WAIT_MS = 45000 /* exceeds its default group_wait of 30 seconds */
};

struct test_alert_config {
	const char *config;
	struct control_target monitor;
	int is_direct;
	uint64_t resolve_after_ms; /* UINT64_MAX if it is not specified */
	int is_json;
};

static struct test_alert_config config = { .resolve_after_ms = UINT64_MAX };

static const struct opt options[] = {
	OPT_TEXT("config", 0, test_alert_config, config, "FILE",
		 "read settings from FILE instead of the file in /etc/holdfast",
		 .hint = OPT_HINT_FILE),
	CONTROL_OPTIONS(test_alert_config),
	OPT_FLAG("no-monitor", 0, test_alert_config, is_direct,
		 "test only the receivers, by sending from this process",
		 .conflicts = "listen control"),
	OPT_DURATION("resolve-after", 0, test_alert_config, resolve_after_ms, "TIME", 0, 3600000,
		     "wait this long before the recovery (default: 45s with Alertmanager, else 0)"),
	OPT_JSON(test_alert_config),
	{ .name = NULL },
};

struct candidate {
	const char *name;
	uint64_t timeout_ms; /* in the running monitor */
	uint64_t refresh_ms; /* likewise; nonzero only for Alertmanager */
	struct receiver *receiver; /* NULL if the monitor sends */
	bool is_selected, has_failed;
};

struct test_run {
	const struct test_alert_config *config;
	struct daemon_settings *settings; /* NULL if only the monitor is asked */
	const struct config_sections *sections;
	char page_url[NOTIFICATION_URL_BYTES];
	struct control_target target;
	struct arena arena;
	struct candidate *candidates;
	size_t count, cap;
	/* For sending from this process. loop is NULL otherwise. */
	struct receiver_context context;
	char name[HEARTBEAT_NAME_BYTES + 1];
	struct err error; /* of the last attempt; empty after a success */
};

/* --- Finding the receivers. */

static struct candidate *add_candidate(struct test_run *t, struct span name)
{
	t->candidates = mem_room(t->candidates, t->count, &t->cap, sizeof(t->candidates[0]));
	t->candidates[t->count] = (struct candidate){ .name = arena_copy(&t->arena, name) };
	return &t->candidates[t->count++];
}

/*
 * Load the configuration as hbmon watch does. Unless the command line says where the monitor is,
 * take its control socket from there, or else its listening address.
 */
static int load_settings(struct test_run *t, struct err *err)
{
	struct watch_config c;
	int r = watch_settings_load(&t->settings, t->config->config, err);

	if (r < 0)
		return r;
	c = watch_config_complete(t->settings, daemon_settings_values(t->settings));
	t->sections = c.sections;
	watch_config_page_url(&c, t->page_url);
	if (t->target.path == NULL && t->target.address == NULL) {
		t->target.path = c.control;
		t->target.address = c.control == NULL ? c.input.listen : NULL;
	}
	return stored_name_choose(c.name, c.state, t->name, err);
}

static bool parse_candidate(struct test_run *t, struct span line)
{
	struct span name, timeout;
	struct candidate *c;

	if (!span_cut(&line, '\t', &name) || !span_cut(&line, '\t', &timeout))
		return false;
	c = add_candidate(t, name);
	return num_parse(timeout, 0, UINT32_MAX, &c->timeout_ms) == 0 &&
	       num_parse(line, 0, UINT32_MAX, &c->refresh_ms) == 0;
}

/*
 * Ask the running monitor for its receivers, and add them as candidates. The response is a line
 * with the hash of the monitor's configuration, and then a line for each receiver. Return 0, an
 * error of control_ask, -EBADMSG, or -ESTALE if that configuration is not the one that was loaded
 * here.
 */
static int ask_for_receivers(struct test_run *t, struct err *err)
{
	struct buf text = BUF_INIT(ANSWER_BYTES);
	int r = control_ask(&t->target, "receivers", &text, err);
	struct span rest = buf_span(&text), line;
	uint64_t hash = 0;

	if (r == 0 && (!span_cut(&rest, '\n', &line) || num_parse(line, 0, UINT64_MAX, &hash) < 0))
		r = err_set(err, -EBADMSG, "invalid response");
	if (r == 0 && t->settings != NULL && hash != config_sections_hash(t->sections))
		r = err_set(err, -ESTALE, "the running monitor has a different configuration");
	while (r == 0 && span_cut(&rest, '\n', &line) && line.len > 0)
		if (!parse_candidate(t, line))
			r = err_set(err, -EBADMSG, "invalid response");
	buf_release(&text);
	return r;
}

static int open_receivers(struct test_run *t, struct err *err)
{
	const struct config_section *s = NULL;
	int r = 0;

	t->context.loop = loop_new();
	t->context.children = child_loop_new(t->context.loop);
	while (r == 0 && (s = config_sections_next(t->sections, &receiver_section, s)) != NULL)
		if (!s->is_pattern)
			r = receiver_open(&add_candidate(t, span_str(s->name))->receiver, s,
					  &t->context, err);
	return r;
}

/*
 * Get the list of receivers from the running monitor. With --no-monitor, or if the monitor of the
 * configuration is not running, open the configured receivers in this process instead.
 */
static enum exit_code find_receivers(struct test_run *t)
{
	bool is_monitor_specified = t->target.path != NULL || t->target.address != NULL;
	/* A monitor that the command line names can be asked without any configuration. */
	bool needs_settings = !is_monitor_specified || t->config->config != NULL;
	struct err err;
	int r = needs_settings ? load_settings(t, &err) : 0;

	if (r < 0)
		return daemon_fail(r, &err);
	/* -ECONNREFUSED means that no monitor is running, which --no-monitor pretends. */
	r = t->config->is_direct ? -ECONNREFUSED : ask_for_receivers(t, &err);
	if (r == -ECONNREFUSED && !is_monitor_specified) {
		r = open_receivers(t, &err);
		return r < 0 ? daemon_fail(r, &err) : EXIT_YES;
	}
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", control_target_name(&t->target));
	if (r != -ESTALE)
		return control_exit(r);
	/* The monitor runs with another configuration than the one in the file. */
	log_hint("reload the monitor, or test only the file with --no-monitor");
	return EXIT_NO;
}

/* Select the named receivers, or all of them if there are no names. */
static enum exit_code select_receivers(struct test_run *t, struct opt_operands names)
{
	if (t->count == 0) {
		log_error("no receiver is configured; see hbmon-receivers(5)");
		return EXIT_NO_INPUT;
	}
	for (size_t i = 0; i < t->count; i++)
		t->candidates[i].is_selected = names.count == 0;
	for (size_t k = 0; k < names.count; k++) {
		size_t i = 0;

		while (i < t->count && strcmp(t->candidates[i].name, names.items[k]) != 0)
			i++;
		if (i == t->count) {
			log_error("%s: no such receiver", names.items[k]);
			return EXIT_NO_INPUT;
		}
		t->candidates[i].is_selected = true;
	}
	return EXIT_YES;
}

/* --- Sending. */

/* Parse a response with the tab-separated fields "failed", the reason, and its hint. */
static void read_failure(struct span response, struct err *err)
{
	struct span rest = span_of(response.data, span_find(response, '\n')), field;

	if (!span_cut(&rest, '\t', &field) || !span_cut(&rest, '\t', &field) || field.len == 0) {
		(void)err_set(err, 0, "invalid response from the monitor");
		return;
	}
	(void)err_set(err, 0, "%.*s", (int)field.len, field.data);
	if (rest.len > 0)
		(void)err_hint(err, 0, "%.*s", (int)rest.len, rest.data);
}

/* Ask the running monitor to send a test message to one receiver. Store a failure in t->error. */
static void send_through_monitor(struct test_run *t, const struct candidate *c,
				 const struct test_alert *test)
{
	struct buf text = BUF_INIT(ANSWER_BYTES);
	struct control_target target = t->target;
	char request[REQUEST_BYTES];
	struct err err;

	(void)snprintf(request, sizeof(request), "test-alert\t%s\t%" PRIu64 "\t%" PRIu64 "\t%s",
		       test->is_resolved ? "resolved" : "firing", test->number, test->started_ms,
		       c->name);
	target.work_ms = c->timeout_ms; /* allow time for the delivery */
	if (control_ask(&target, request, &text, &err) < 0) {
		int error = err_copy(&t->error, 0, &err);

		(void)err_wrap(&t->error, error, "no result from the monitor");
	} else if (!span_equal(buf_span(&text), SPAN_LITERAL("ok\n"))) {
		read_failure(buf_span(&text), &t->error);
	}
	buf_release(&text);
}

static void on_done(void *arg, const struct err *error, bool is_rejected)
{
	struct test_run *t = arg;

	(void)is_rejected;
	if (error != NULL)
		t->error = *error;
	loop_stop(t->context.loop);
}

/*
 * Send a test message to one receiver, and print the result. c->receiver is NULL if the running
 * monitor is to send it.
 */
static void test_receiver(struct test_run *t, struct candidate *c, const struct test_alert *test,
			  struct out *out)
{
	struct row row;

	t->error = (struct err){ .text = "" };
	if (c->receiver == NULL) {
		send_through_monitor(t, c, test);
	} else {
		test_alert_send(c->receiver, t->name, test, on_done, t);
		(void)loop_run(t->context.loop); /* always 0 */
	}
	c->has_failed = t->error.text[0] != '\0';
	row_open(&row, out, t->config->is_json ? ROW_JSON : ROW_TSV);
	row_text(&row, "receiver", span_str(c->name));
	row_text(&row, "status", span_str(test->is_resolved ? "resolved" : "firing"));
	row_text(&row, "via", span_str(c->receiver == NULL ? "monitor" : "direct"));
	row_text(&row, "result", span_str(c->has_failed ? "failed" : "ok"));
	row_optional(&row, "error", span_str(PRINTABLE_ERR(&t->error)));
	row_close(&row);
	(void)row_flush(out); /* opt_main reports a write error */
}

/* Send one message to each selected receiver that has not failed. Return whether none has. */
static bool test_receivers(struct test_run *t, const struct test_alert *test, struct out *out)
{
	bool is_good = true;

	for (struct candidate *c = t->candidates; c < t->candidates + t->count; c++) {
		if (c->is_selected && !c->has_failed)
			test_receiver(t, c, test, out);
		is_good = is_good && !c->has_failed;
	}
	return is_good;
}

/*
 * Return whether the alert was delivered to an Alertmanager, the only receiver with a refresh time.
 */
static bool has_reached_alertmanager(const struct test_run *t)
{
	for (const struct candidate *c = t->candidates; c < t->candidates + t->count; c++) {
		uint64_t refresh_ms = c->receiver == NULL ? c->refresh_ms
							  : receiver_route(c->receiver)->refresh_ms;

		if (c->is_selected && !c->has_failed && refresh_ms > 0)
			return true;
	}
	return false;
}

/*
 * Pause between the test alert and its recovery notice, so that Alertmanager can pass the alert on.
 */
static void wait_before_recovery(const struct test_run *t)
{
	bool has_alertmanager = has_reached_alertmanager(t);
	uint64_t wait_ms = t->config->resolve_after_ms;
	char time[NUM_TEXT_BYTES];

	if (wait_ms == UINT64_MAX) /* --resolve-after is not specified */
		wait_ms = has_alertmanager ? ALERTMANAGER_WAIT_MS : 0;
	if (wait_ms > 0)
		log_warning("waiting %s before the recovery", num_duration_text(wait_ms, time));
	if (has_alertmanager)
		log_warning("Alertmanager passes the alert on only if --resolve-after exceeds "
			    "its group_wait (30s by default)");
	if (wait_ms > 0)
		clock_pause(wait_ms);
}

static enum exit_code send_tests(struct test_run *t, struct out *out)
{
	struct test_alert test = { .started_ms = clock_wall_ms(), .page_url = t->page_url };
	bool is_delivered;

	random_fill(&test.number, sizeof(test.number));
	(void)test_receivers(t, &test, out); /* the second round includes these failures */
	wait_before_recovery(t);
	test.is_resolved = true;
	is_delivered = test_receivers(t, &test, out);
	if (t->context.loop == NULL || t->config->is_direct)
		return is_delivered ? EXIT_YES : EXIT_NO;
	log_error_hint("no monitor is running, so no real alert would be sent",
		       "start the monitor, or test only the receivers with --no-monitor");
	return is_delivered ? EXIT_UNAVAILABLE : EXIT_NO;
}

static enum exit_code run(const void *given, struct opt_operands operands, struct out *out)
{
	const struct test_alert_config *c = given;
	struct test_run t = { .config = c, .target = c->monitor };
	enum exit_code code = find_receivers(&t);

	if (code == EXIT_YES)
		code = select_receivers(&t, operands);
	if (code == EXIT_YES)
		code = send_tests(&t, out);
	for (size_t i = 0; i < t.count; i++)
		receiver_release(t.candidates[i].receiver);
	child_loop_free(t.context.children);
	loop_free(t.context.loop);
	mem_free(t.candidates);
	arena_release(&t.arena);
	daemon_settings_free(t.settings);
	return code;
}

const struct opt_verb test_alert_verb = {
	.name = "test-alert",
	.summary = "Send a test alert and its recovery to receivers, and print the results.",
	.page = "hbmon-status",
	.operands = "[RECEIVER...]",
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run,
	.example = "hbmon test-alert --no-monitor --config hbmon.conf\n",
};
