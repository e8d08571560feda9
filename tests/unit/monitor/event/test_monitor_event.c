/*
 * An event as a line of the journal.
 */
#include "base/mem.h"
#include "monitor/event/event.h"
#include "unit/unit.h"

static void test_monitor_event__what_is_saved_is_loaded_again(void **state)
{
	struct event e = { .time_ms = 1,
			   .name = "a\tb",
			   .state = "down",
			   .previous = "up",
			   .cause = "exit:3",
			   .silent_ms = 2,
			   .number = 3,
			   .address = "[::1]:1",
			   .output = SPAN_LITERAL("x\0y\n\\"),
			   .condition = "flapping",
			   .incarnation = UINT64_MAX,
			   .is_announced = 1 };
	struct event_columns columns, older;
	struct event *again;
	struct out out;
	struct span line;

	(void)state;
	out_open(&out, -1);
	event_save_columns(&out);
	assert_true(event_load_columns(out_drain(&out), &columns));
	event_save(&e, &out);
	line = out_drain(&out);
	assert_int_equal(span_find(line, '\n'), line.len);
	again = event_load(line, &columns);
	assert_non_null(again);
	assert_string_equal(again->name, e.name);
	assert_true(span_equal(again->output, e.output));
	assert_true(again->incarnation == UINT64_MAX);
	assert_string_equal(again->announced, "-"); /* it was not there */
	assert_int_equal(again->is_announced, 1);
	event_release(again);
	for (size_t size = 0; size < line.len; size++) {
		again = event_load(span_of(line.data, size), &columns);
		assert_true(again == NULL || size + 1 == line.len || line.data[size] != '\t');
		if (again != NULL)
			event_release(again);
	}
	assert_null(event_load(SPAN_LITERAL(""), &columns));
	assert_true(event_load_columns(SPAN_LITERAL("state\tcolour\tname"), &older));
	assert_null(event_load(SPAN_LITERAL("up\ta\\b"), &older));
	again = event_load(SPAN_LITERAL("up\tred\tweb1"), &older);
	assert_non_null(again);
	assert_string_equal(again->name, "web1");
	assert_string_equal(again->address, "-");
	event_release(again);
	out_release(&out);
}

static void test_monitor_event__what_is_packed_is_the_same_again(void **state)
{
	struct event e = { .time_ms = 1798096549000,
			   .name = "web1",
			   .state = "down",
			   .previous = "up",
			   .cause = "exit:3",
			   .silent_ms = 128,
			   .number = UINT64_MAX,
			   .address = "[::1]:1",
			   .output = SPAN_LITERAL("x\0y"),
			   .incarnation = 127,
			   .since_ms = 1798096548000,
			   .is_announced = true,
			   .is_done = true };
	char *packed = event_pack(&e);
	struct event again = event_unpack(packed, e.name);

	(void)state;
	for (const struct event_field *f = event_fields; f->name != NULL; f++)
		if (f->kind == EVENT_FIELD_TEXT || f->kind == EVENT_FIELD_BYTES)
			assert_true(span_equal(event_bytes(&again, f), event_bytes(&e, f)));
		else
			assert_true(event_field_number(&again, f) == event_field_number(&e, f));
	mem_free(packed);
}
