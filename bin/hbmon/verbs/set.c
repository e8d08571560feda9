/*
 * hbmon set, ack and forget: send operator requests to a monitor's control socket.
 */
#include <stddef.h>
#include <string.h>

#include "base/num.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/hbmon/cluster/maintenance.h"
#include "bin/hbmon/control/control.h"
#include "bin/hbmon/verbs/verbs.h"

#include "base/banned.h"

enum {
	ANSWER_BYTES = 64 << 20,
	REQUEST_BYTES = 512,
	MAINTENANCE_MS = 24 * 3600000, /* without until= */
	PROPAGATION_MS = 3000, /* the longest wait for the disk and the other monitors */
	POLL_MS = 10
};

struct set_config {
	struct control_target monitor;
};

static struct set_config config;

static const struct opt options[] = {
	CONTROL_OPTIONS(set_config),
	{ .name = NULL },
};

/* The parsed KEY=VALUE operands of hbmon set. */
struct maintenance_request {
	bool is_maintenance, is_on, has_until;
	unsigned condition_count;
	uint64_t for_ms;
};

/*
 * Parse an operand of hbmon set into request: until=[+]TIME, maintenance=on|off or degraded=on|off.
 * Return false if it is none of these.
 */
static bool parse_setting(struct span word, struct maintenance_request *request)
{
	struct span key;
	bool is_on;

	if (!span_cut(&word, '=', &key)) /* leaves the value in word */
		return false;
	if (span_equal(key, SPAN_LITERAL("until"))) {
		if (span_starts(word, SPAN_LITERAL("+")))
			word = span_from(word, 1);
		request->has_until = true;
		return num_parse_duration(word, 1, MAINTENANCE_MS_MAX, &request->for_ms) == 0;
	}
	is_on = span_equal(word, SPAN_LITERAL("on"));
	request->is_maintenance = span_equal(key, SPAN_LITERAL("maintenance"));
	request->is_on = is_on;
	request->condition_count++;
	if (!request->is_maintenance && !span_equal(key, SPAN_LITERAL("degraded")))
		return false; /* an unknown key */
	return is_on || span_equal(word, SPAN_LITERAL("off"));
}

/* Warn about the places that a response to "pending" lists. */
static void warn_pending(struct span lines)
{
	struct span line, when;

	while (span_cut(&lines, '\n', &line) && line.len > 0) {
		(void)span_cut(&line, '\t', &when);
		if (line.len == 0)
			log_warning("the monitor has not written the change to its disk yet");
		else
			log_warning(
				"monitor %.*s has not confirmed the change, and may still alert; "
				"it will receive the change when it is back in contact",
				(int)line.len, line.data);
	}
}

/* Return whether a response to "pending" lists a place that the change is likely to reach soon. */
static bool is_worth_waiting(const struct buf *response)
{
	return span_starts(buf_span(response), SPAN_LITERAL("soon\t")) ||
	       strstr(response->data, "\nsoon\t") != NULL;
}

/* Wait briefly until the changes are on disk and at the other monitors, and otherwise warn. */
static void wait_for_propagation(const struct set_config *c)
{
	uint64_t deadline_ms = clock_now_ms() + PROPAGATION_MS;
	struct buf text = BUF_INIT(ANSWER_BYTES);
	struct err err;
	int r;

	for (;;) {
		/* The response lists the places that the latest change has not reached yet. */
		r = control_ask(&c->monitor, "pending", &text, &err);
		if (r != 0 || !is_worth_waiting(&text) || clock_now_ms() >= deadline_ms)
			break;
		buf_reset(&text);
		clock_pause(POLL_MS);
	}
	if (r == 0)
		warn_pending(buf_span(&text));
	else
		log_warning_cause(&err, "cannot check that the change has reached all monitors");
	buf_release(&text);
}

/*
 * Send a request and print the affected names. required_state and hint are for the error message if
 * the name matches nothing.
 */
static enum exit_code send_request(const struct set_config *c, const char *request,
				   const char *name, const char *required_state, const char *hint,
				   struct out *out)
{
	struct buf text = BUF_INIT(ANSWER_BYTES);
	struct err err;
	enum exit_code code;
	int r;

	if (name[0] == '\0' || strlen(name) > MAINTENANCE_SELECTOR_BYTES) {
		log_error("a name or pattern must have 1 to %d bytes", MAINTENANCE_SELECTOR_BYTES);
		return EXIT_USAGE;
	}
	if (strchr(name, '\n') != NULL) { /* it would end the request */
		log_error("a name or pattern cannot contain a newline");
		return EXIT_USAGE;
	}
	r = control_ask(&c->monitor, request, &text, &err);
	code = r < 0 ? control_exit(r) : EXIT_YES;
	if (code == EXIT_NO_INPUT)
		log_error_hint(
			LOG_TEXT("%s: no sender or job of that name is %s", name, required_state),
			"%s", hint);
	else if (r < 0)
		log_error_cause(&err, "%s", control_target_name(&c->monitor));
	else if (text.size == 1) /* only the final empty line, and no names */
		log_warning("%s: nothing matches yet; the request will apply to what appears later",
			    name);
	else
		out_add(out, span_of(text.data, text.size - 1)); /* omit the final empty line */
	buf_release(&text);
	return code;
}

/*
 * Parse the KEY=VALUE operands that follow the name, and ask the monitor to start or end either
 * maintenance or the degraded state.
 */
static enum exit_code run_set(const void *given, struct opt_operands operands, struct out *out)
{
	struct buf request = BUF_INIT(REQUEST_BYTES);
	struct maintenance_request wanted = { .for_ms = MAINTENANCE_MS };
	const char *required_state = "up", *hint = "";
	enum exit_code code;

	for (size_t i = 1; i < operands.count; i++)
		if (!parse_setting(span_str(operands.items[i]), &wanted)) {
			log_error("%s: expected maintenance=on|off, until=+TIME (at most 365d) or "
				  "degraded=on|off",
				  operands.items[i]);
			return EXIT_USAGE;
		}
	if (wanted.condition_count > 1) {
		log_error("only one of maintenance= and degraded= can be set at a time");
		return EXIT_USAGE;
	}
	if (wanted.has_until && !(wanted.is_maintenance && wanted.is_on)) {
		log_error("until= requires maintenance=on");
		return EXIT_USAGE;
	}
	/* A "maintain" request carries a duration, and a duration of 0 ends the maintenance. */
	if (!wanted.is_maintenance)
		buf_addf(&request, "degrade\t%s", wanted.is_on ? "on" : "off");
	else
		buf_addf(&request, "maintain\t%llu",
			 (unsigned long long)(wanted.is_on ? wanted.for_ms : 0));
	buf_addf(&request, "\t%s", operands.items[0]);
	if (wanted.is_maintenance) {
		required_state = "known";
		hint = "hbmon status lists the names; for one that will appear later, give a "
		       "pattern, as in 'web9*'";
	}
	code = send_request(given, request.data, operands.items[0], required_state, hint, out);
	buf_release(&request);
	if (code != EXIT_YES || !wanted.is_maintenance)
		return code;
	if (wanted.is_on && !wanted.has_until)
		log_warning_hint("maintenance ends in 24 hours",
				 "choose the time with until=+TIME");
	wait_for_propagation(given);
	return code;
}

/*
 * Send the request "VERB<tab>NAME" for each name, and return the worst exit status. required_state
 * and hint are for the error message if a name matches nothing.
 */
static enum exit_code send_requests(const struct set_config *c, const char *verb,
				    const char *required_state, const char *hint,
				    struct opt_operands names, struct out *out)
{
	struct buf request = BUF_INIT(REQUEST_BYTES);
	enum exit_code code = EXIT_YES;
	bool has_changed = false;

	for (size_t i = 0; i < names.count; i++) {
		enum exit_code result;

		buf_reset(&request);
		buf_addf(&request, "%s\t%s", verb, names.items[i]);
		result = send_request(c, request.data, names.items[i], required_state, hint, out);
		has_changed = has_changed || result == EXIT_YES;
		code = exit_worse(code, result);
	}
	buf_release(&request);
	if (has_changed)
		wait_for_propagation(c);
	return code;
}

static enum exit_code run_ack(const void *given, struct opt_operands names, struct out *out)
{
	return send_requests(given, "acknowledge", "down or has a warning", "", names, out);
}

static enum exit_code run_forget(const void *given, struct opt_operands names, struct out *out)
{
	return send_requests(
		given, "forget", "down or has left, or it is declared",
		"if it is declared, remove its section and reload, or use ack or maintenance",
		names, out);
}

const struct opt_verb set_verb = {
	.name = "set",
	.summary = "Start or end maintenance of a sender, or mark it as degraded.",
	.page = "hbmon-status",
	.operands = "NAME maintenance=on|off [until=+TIME] | NAME degraded=on|off",
	.operands_min = 2,
	.operands_max = 3,
	.options = options,
	.config = &config,
	.run = run_set,
	.example = "hbmon set worker maintenance=on until=+2h\n",
};

const struct opt_verb ack_verb = {
	.name = "ack",
	.summary = "Acknowledge a failure, which stops reminders and escalation.",
	.page = "hbmon-status",
	.operands = "NAME...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run_ack,
	.example = "hbmon ack worker\n",
};

const struct opt_verb forget_verb = {
	.name = "forget",
	.summary = "Remove a sender that is down or has left.",
	.page = "hbmon-status",
	.operands = "NAME...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run_forget,
	.example = "hbmon forget worker\n",
};
