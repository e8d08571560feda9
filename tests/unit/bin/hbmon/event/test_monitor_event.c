/*
 * Tests of event serialization, as a journal line and in packed form.
 */
#include <stdio.h>

#include "base/mem.h"
#include "bin/hbmon/event/event.h"
#include "unit/unit.h"

static void test_monitor_event__save_and_load_round_trip(void **state)
{
	struct event e = { .time_ms = 1,
			   .name = "a\tb",
			   .state = PEER_DOWN,
			   .previous = PEER_UP,
			   .cause = { CAUSE_EXIT, 3 },
			   .silent_ms = 2,
			   .number = 3,
			   .address = "[::1]:1",
			   .output = SPAN_LITERAL("x\0y\n\\"),
			   .condition = SUPPRESSION_CONDITION_FLAPPING,
			   .incarnation = UINT64_MAX,
			   .warnings = 5,
			   .is_announced = 1 };
	struct event *again;
	struct out out;
	struct span line;

	(void)state;
	out_open(&out, -1);
	event_save(&e, &out);
	line = out_drain(&out);
	assert_int_equal(span_find(line, '\n'), line.len);
	again = event_load(line);
	assert_non_null(again);
	assert_string_equal(again->name, e.name);
	assert_true(span_equal(again->output, e.output));
	assert_true(again->incarnation == UINT64_MAX);
	assert_int_equal(again->state, PEER_DOWN);
	assert_int_equal(again->previous, PEER_UP);
	assert_int_equal(again->condition, SUPPRESSION_CONDITION_FLAPPING);
	assert_int_equal(again->cause.kind, CAUSE_EXIT);
	assert_int_equal(again->cause.status, 3);
	assert_int_equal(again->announced, PEER_UNKNOWN);
	assert_int_equal(again->warnings, 5);
	assert_int_equal(again->is_announced, 1);
	event_release(again);
	for (size_t size = 0; size < line.len; size++) {
		again = event_load(span_of(line.data, size));
		assert_true(again == NULL || size + 1 == line.len || line.data[size] != '\t');
		if (again != NULL)
			event_release(again);
	}
	assert_null(event_load(SPAN_LITERAL("")));
	event_save(&e, &out);
	out_add(&out, SPAN_LITERAL("\t0"));
	assert_null(event_load(out_drain(&out)));
	out_release(&out);
}

static void test_monitor_event__pack_and_unpack_round_trip(void **state)
{
	struct event e = { .time_ms = 1798096549000,
			   .name = "web1",
			   .state = PEER_DOWN,
			   .previous = PEER_UP,
			   .cause = { CAUSE_EXIT, 3 },
			   .silent_ms = 128,
			   .number = UINT64_MAX,
			   .address = "[::1]:1",
			   .output = SPAN_LITERAL("x\0y"),
			   .incarnation = 127,
			   .since_ms = 1798096548000,
			   .is_announced = true,
			   .is_done = true };
	char a[EVENT_TEXT_BYTES], b[EVENT_TEXT_BYTES];
	char *packed = event_pack(&e);
	struct event again = event_unpack(packed, e.name);

	(void)state;
	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		if (f->type == EVENT_FIELD_TEXT || f->type == EVENT_FIELD_BYTES)
			assert_true(span_equal(event_field_text(&again, f, a),
					       event_field_text(&e, f, b)));
		else
			assert_true(event_field_number(&again, f) == event_field_number(&e, f));
	mem_free(packed);
}

/* Load and pack a line, then compare its state and cause. A NULL state expects a rejection. */
static void check_columns(const char *saved_state, const char *saved_cause, const char *state,
			  const char *cause)
{
	char line[200], buffer[EVENT_TEXT_BYTES], *packed;
	struct event *loaded, e;

	(void)snprintf(line, sizeof(line),
		       "0\ta\t%s\t-\t%s\t0\t0\t-\t\t-\t-\t0\t0\tsender\t"
		       "0\t-\t0\t0\t0\t0\t0\t0\t-\t0\t0\t0\t0\t0",
		       saved_state, saved_cause);
	loaded = event_load(span_str(line));
	if (state == NULL) {
		assert_null(loaded);
		return;
	}
	assert_non_null(loaded);
	packed = event_pack(loaded);
	e = event_unpack(packed, loaded->name);
	assert_span(event_field_text(&e, &event_fields[2], buffer), state);
	assert_span(event_field_text(&e, &event_fields[4], buffer), cause);
	mem_free(packed);
	event_release(loaded);
}

static void test_monitor_event__states_and_causes_keep_their_journal_names(void **state)
{
	(void)state;
	check_columns("left", "exit:0", "left", "exit:0");
	check_columns("unknown", "forgotten", "unknown", "forgotten");
	check_columns("hook", "late", "hook", "late");
	check_columns("down", "status:503", "down", "status:503");
	check_columns("hook", "exit:255", "hook", "exit:255");
	check_columns("dropped", "-", "dropped", "-");
}

static void test_monitor_event__only_an_unknown_state_rejects_a_line(void **state)
{
	(void)state;
	check_columns("down", "meteor", "down", "-");
	check_columns("down", "exit", "down", "-");
	check_columns("down", "gone:1", "down", "-");
	check_columns("sideways", "gone", NULL, NULL);
	check_columns("-", "gone", NULL, NULL);
	check_columns("hook:1", "late", NULL, NULL);
}
