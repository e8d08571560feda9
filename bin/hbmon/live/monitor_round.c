/*
 * Decides which of the names given to `hbmon live` or `hbmon wait` are live, by reading the status
 * table of a monitor on this host.
 */
#include "bin/hbmon/live/monitor_round.h"

#include <errno.h>

#include "base/mem.h"
#include "base/shell_quote.h"
#include "base/url.h"
#include "os/log.h"
#include "bin/hbmon/control/status_line.h"
#include "bin/hbmon/event/event.h"

#include "base/banned.h"

/* Of the subjects that share a name, the one with the highest value decides. */
enum evidence {
	EVIDENCE_ABSENT,
	EVIDENCE_UP,
	EVIDENCE_UNDECIDED,
	EVIDENCE_DOWN
};

static bool has_type(const struct status_line *line, enum subject_type type)
{
	return span_equal(line->field[STATUS_TYPE], span_str(subject_type_names[type]));
}

static bool has_state(const struct status_line *line, enum peer_state state)
{
	return span_equal(line->field[STATUS_STATE], span_str(peer_state_names[state]));
}

static enum evidence evidence_of(const struct status_line *line)
{
	if (!has_type(line, SUBJECT_SENDER) && !has_type(line, SUBJECT_JOB) &&
	    !has_type(line, SUBJECT_PROBE))
		return EVIDENCE_ABSENT;
	if (line->is_stale)
		return EVIDENCE_UNDECIDED;
	if (has_state(line, PEER_DOWN) || has_state(line, PEER_LEFT))
		return EVIDENCE_DOWN;
	if (event_cause_parse(line->field[STATUS_CAUSE]).kind == CAUSE_PENDING)
		return EVIDENCE_UNDECIDED;
	return has_state(line, PEER_UP) ? EVIDENCE_UP : EVIDENCE_UNDECIDED;
}

static void set_verdict(struct live_name *name, const struct status_line *line)
{
	struct span state = line->field[STATUS_STATE], cause = line->field[STATUS_CAUSE];
	enum evidence evidence = evidence_of(line);

	name->has_verdict = evidence != EVIDENCE_UNDECIDED;
	name->health.state = evidence == EVIDENCE_UP ? LIVE_LISTED : LIVE_DROPPED;
	if (line->is_stale)
		cause = SPAN_LITERAL("restored, and not confirmed yet");
	else if (cause.len == 0)
		cause = SPAN_LITERAL("no report yet");
	live_name_set_cause(name, LOG_TEXT("its state is %.*s (%.*s)", (int)state.len, state.data,
					   (int)cause.len, cause.data));
}

static void clear_verdicts(struct live_names *names, const char *cause)
{
	for (size_t i = 0; i < names->count; i++) {
		names->items[i]->has_verdict = false;
		names->items[i]->health.state = LIVE_DROPPED;
		live_name_set_cause(names->items[i], cause);
	}
}

/*
 * Set the verdict of each name from the monitor's status table. Several subjects may share a name;
 * strongest[name->index] is the strongest evidence among them so far, and that subject decides.
 */
static void read_table(struct span table, struct live_names *names, enum evidence *strongest)
{
	struct status_line line;

	/* This cause remains for the names that no line mentions. */
	clear_verdicts(names, "the monitor knows no such sender, job or probe");
	while (status_line_read(&table, &line)) {
		struct live_name *name = live_names_find(names, line.field[STATUS_NAME]);

		if (has_type(&line, SUBJECT_QUORUM) && has_state(&line, PEER_DOWN)) {
			clear_verdicts(names, "the monitor has no quorum");
			return;
		}
		if (name != NULL && evidence_of(&line) > strongest[name->index]) {
			strongest[name->index] = evidence_of(&line);
			set_verdict(name, &line);
		}
	}
}

/* The user may have expected a name that no monitor knows to be checked directly. */
static int explain(const struct live_name *name, bool is_known, struct err *err)
{
	struct url_host host;
	int r = err_set(err, -EINPROGRESS, "%s: %s", name->shown, name->cause);

	if (!is_known && url_parse_host(span_str(name->text), &host) == NULL && host.port != 0)
		return err_hint(err, r, "to check the port without a monitor, write %s",
				HINT_WORD(LOG_TEXT("tcp://%s", name->text)));
	return r;
}

int monitor_round_ask(const struct control_target *monitor, struct live_names *names,
		      struct err *err)
{
	enum evidence *evidence = mem_zalloc(names->count, sizeof(evidence[0]));
	struct buf table = BUF_INIT(LIMIT_CONFIG_BYTES);
	int r = control_ask(monitor, NULL, &table, err);
	bool is_monitor_absent = r == -ECONNREFUSED;

	if (r == 0) {
		read_table(buf_span(&table), names, evidence);
	} else if (is_monitor_absent || r == -ETIMEDOUT || r == -ECONNRESET) {
		/*
		 * The monitor is absent or stalled. It may return, so this only leaves no verdicts.
		 */
		clear_verdicts(names, err->text);
		r = 0;
	} else {
		(void)err_wrap(err, r, "%s", control_target_name(monitor));
	}
	/* Report the first name without a verdict, as -EINPROGRESS. */
	for (size_t i = 0; r == 0 && i < names->count; i++)
		if (!names->items[i]->has_verdict)
			r = explain(names->items[i], evidence[i] != EVIDENCE_ABSENT, err);
	if (is_monitor_absent && err->hint[0] == '\0')
		(void)err_hint(err, r, "to check without a monitor, give a URL or use --probe");
	buf_release(&table);
	mem_free(evidence);
	return r;
}

int monitor_round_check_addresses(const struct live_names *names, struct err *err)
{
	const struct control_target monitor = { .deadline_ms = 1 }; /* the shortest wait */
	struct buf response = BUF_INIT(LIMIT_CONFIG_BYTES);
	struct span table = SPAN_LITERAL(""); /* stays empty if the monitor does not respond */
	struct status_line line;
	struct err ignored;
	bool has_host_port = false;
	int r = 0;

	/* A name is_expanded if the user wrote HOST:PORT, which is checked as tcp://HOST:PORT. */
	for (size_t i = 0; i < names->count; i++)
		has_host_port |= names->items[i]->is_expanded;
	if (has_host_port && control_ask(&monitor, NULL, &response, &ignored) == 0)
		table = buf_span(&response);
	/* Refuse such a name if the monitor also has a sender, job or probe called HOST:PORT. */
	while (r == 0 && status_line_read(&table, &line)) {
		struct span subject = line.field[STATUS_NAME];
		const struct live_name *name = live_names_find(
			names, span_str(LOG_TEXT("tcp://%.*s", (int)subject.len, subject.data)));

		if (name != NULL && name->is_expanded && evidence_of(&line) != EVIDENCE_ABSENT)
			r = err_set_hinted(
				err, -EINVAL,
				ERR_TEXT("%.*s is ambiguous: the monitor knows this name",
					 (int)subject.len, subject.data),
				"to check the port, write %s; to ask the monitor, add %s %s",
				HINT_WORD(name->text), control_target_option(&monitor),
				HINT_WORD(control_target_name(&monitor)));
	}
	buf_release(&response);
	return r;
}
