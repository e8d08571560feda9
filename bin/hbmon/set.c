/*
 * hbmon set, ack and forget: send operator requests to a monitor's control socket.
 */
#include <stddef.h>

#include "base/num.h"
#include "monitor/control.h"
#include "os/log.h"
#include "verbs.h"

#include "base/banned.h"

enum {
	ANSWER_BYTES = 64 << 20,
	REQUEST_BYTES = 512
};

struct set_config {
	struct control_target monitor;
};

static struct set_config config;

/* clang-format off */
static const struct opt options[] = {
	CONTROL_OPTIONS(struct set_config),
	{ .name = NULL },
};
/* clang-format on */

/* The parsed KEY=VALUE operands of hbmon set. */
struct maintenance_request {
	bool is_maintenance, is_on, has_end;
	unsigned condition_count;
	uint64_t for_ms;
};

static bool read_word(struct span word, struct maintenance_request *w)
{
	struct span key;
	bool is_on;

	if (!span_cut(&word, '=', &key))
		return false;
	if (span_equal(key, SPAN_LITERAL("until"))) {
		if (span_starts(word, SPAN_LITERAL("+")))
			word = span_from(word, 1);
		w->has_end = true;
		return num_parse_duration(word, 1, UINT64_MAX / 2, &w->for_ms) == 0;
	}
	is_on = span_equal(word, SPAN_LITERAL("on"));
	w->is_maintenance = span_equal(key, SPAN_LITERAL("maintenance"));
	w->is_on = is_on;
	w->condition_count++;
	return (w->is_maintenance || span_equal(key, SPAN_LITERAL("degraded"))) &&
	       (is_on || span_equal(word, SPAN_LITERAL("off")));
}

/*
 * Send a request and print the affected names. wanted describes the state that the request
 * requires, for the error message if nothing matches.
 */
static enum exit_code send_request(const struct set_config *c, const char *request,
				   const char *name, const char *wanted, struct out *out)
{
	struct buf text = BUF_INIT(ANSWER_BYTES);
	struct err err;
	int r = control_ask(&c->monitor, request, &text, &err);
	enum exit_code code = r < 0 ? control_exit(r) : EXIT_YES;

	if (code == EXIT_NO_INPUT)
		log_error("%s: no sender or job of that name is %s", name, wanted);
	else if (r < 0)
		log_error("%s: %s", control_target_name(&c->monitor), err.text);
	else
		out_add(out, span_of(text.data, text.size - 1)); /* omit the final empty line */
	buf_release(&text);
	return code;
}

static enum exit_code run_set(const void *given, struct opt_operands operands, struct out *out)
{
	struct buf request = BUF_INIT(REQUEST_BYTES);
	struct maintenance_request w = { .for_ms = 0 };
	enum exit_code code;

	for (size_t i = 1; i < operands.count; i++)
		if (!read_word(span_str(operands.items[i]), &w)) {
			log_error("%s: expected maintenance=on|off, until=+TIME or "
				  "degraded=on|off",
				  operands.items[i]);
			return EXIT_USAGE;
		}
	if (w.condition_count > 1) {
		log_error("only one of maintenance= and degraded= can be set at a time");
		return EXIT_USAGE;
	}
	if (w.has_end && !(w.is_maintenance && w.is_on)) {
		log_error("until= requires maintenance=on");
		return EXIT_USAGE;
	}
	if (!w.is_maintenance)
		buf_addf(&request, "degrade\t%s", w.is_on ? "on" : "off");
	else if (w.is_on && !w.has_end)
		buf_add_str(&request, "maintain\tforever");
	else
		buf_addf(&request, "maintain\t%llu", (unsigned long long)w.for_ms);
	buf_addf(&request, "\t%s", operands.items[0]);
	code = buf_error(&request) < 0 ? EXIT_USAGE
				       : send_request(given, request.data, operands.items[0],
						      w.is_maintenance ? "known" : "up", out);
	buf_release(&request);
	return code;
}

/* Send one request per name, and return the worst exit status. */
static enum exit_code send_requests(const struct set_config *c, const char *word,
				    const char *wanted, struct opt_operands names, struct out *out)
{
	struct buf request = BUF_INIT(REQUEST_BYTES);
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; i < names.count; i++) {
		buf_reset(&request);
		buf_addf(&request, "%s\t%s", word, names.items[i]);
		code = exit_worse(
			code, buf_error(&request) < 0
				      ? EXIT_USAGE
				      : send_request(c, request.data, names.items[i], wanted, out));
	}
	buf_release(&request);
	return code;
}

static enum exit_code run_ack(const void *given, struct opt_operands names, struct out *out)
{
	return send_requests(given, "acknowledge", "down", names, out);
}

static enum exit_code run_forget(const void *given, struct opt_operands names, struct out *out)
{
	return send_requests(given, "forget", "down or has left", names, out);
}

const struct opt_verb set_verb = {
	.name = "set",
	.summary = "Start or end maintenance of a sender, or mark it as degraded.",
	.operands = "NAME maintenance=on|off [until=+TIME] | NAME degraded=on|off",
	.operands_min = 2,
	.operands_max = 3,
	.options = options,
	.config = &config,
	.run = run_set,
};

const struct opt_verb ack_verb = {
	.name = "ack",
	.summary = "Acknowledge a failure, which stops reminders, escalation and restarts.",
	.operands = "NAME...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run_ack,
};

const struct opt_verb forget_verb = {
	.name = "forget",
	.summary = "Remove a sender that is down or has left.",
	.operands = "NAME...",
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = options,
	.config = &config,
	.run = run_forget,
};
