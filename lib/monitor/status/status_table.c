/*
 * Formats the status table, which is returned through the control socket (control.h).
 */
#include "monitor/status/status_table.h"

#include "base/num.h"
#include "monitor/status_line.h"
#include "os/clock.h"

#include "base/banned.h"

struct table_output {
	const struct status_table *table;
	struct out *out;
	uint64_t now_us;
};

/* Return the current silence of a sender. If that is unknown, use the value in its last event. */
static uint64_t silent_ms(const struct table_output *w, const struct event *e)
{
	const struct sender *s = w->table->monitor == NULL || e->type != SUBJECT_SENDER
					 ? NULL
					 : monitor_find(w->table->monitor, span_str(e->name));

	return s == NULL || s->heard_us == 0 ? e->silent_ms : (w->now_us - s->heard_us) / 1000;
}

/* Write one subject's line. The fields are not escaped; the client does that for its output. */
static void write_state(void *arg, struct subject *s)
{
	const struct table_output *w = arg;
	struct event e = subject_last_event(s);
	char since[CLOCK_TEXT_BYTES], silent[NUM_TEXT_BYTES], number[NUM_TEXT_BYTES];
	char reason[EVENT_CAUSE_TEXT_BYTES];
	const char *const fields[STATUS_FIELDS] = {
		[STATUS_NAME] = e.name,
		[STATUS_STATE] = peer_state_names[e.state],
		[STATUS_CAUSE] = event_cause_text(e.reason, reason),
		[STATUS_SINCE] = clock_text(e.since_ms, since),
		[STATUS_SILENT_MS] = silent,
		[STATUS_NUMBER] = number,
		[STATUS_ADDRESS] = e.address,
		[STATUS_CONDITION] = suppression_condition_names[e.condition],
		[STATUS_BLAME] = e.blame,
	};

	silent[num_put(silent_ms(w, &e), silent)] = '\0';
	number[num_put(e.number, number)] = '\0';
	for (size_t i = 0; i < STATUS_FIELDS; i++) {
		out_add(w->out, span_str(fields[i]));
		out_char(w->out, i + 1 < STATUS_FIELDS ? '\t' : '\n');
	}
}

void status_table_write(const struct status_table *s, struct out *out)
{
	struct table_output w = { .table = s, .out = out, .now_us = clock_now_us() };

	subject_table_each(s->subjects, write_state, &w);
}
