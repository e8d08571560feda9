/*
 * Tests for formatting trace lines: items are separated by spaces and never overflow the buffer.
 */
#include "core/consensus/text.h"

#include "unit/unit.h"

static void test_text__words_and_numbers_are_separated_by_spaces(void **state)
{
	char room[64];
	struct text t = text_in(room, sizeof(room));

	(void)state;
	text_word(&t, "append term");
	text_number(&t, 0);
	text_number(&t, UINT64_MAX);
	text_position(&t, 12, 3);
	assert_string_equal(room, "append term 0 18446744073709551615 12/3");
	assert_int_equal(t.used, strlen(room));
}

static void test_text__output_is_truncated_to_the_buffer(void **state)
{
	char room[9] = "########";

	(void)state;
	for (size_t cap = 1; cap < 8; cap++) {
		struct text t = text_in(room, cap);

		text_word(&t, "vote");
		text_number(&t, 12345);
		assert_int_equal(t.used, cap - 1);
		assert_memory_equal(room, "vote 12", cap - 1);
		assert_int_equal(room[cap - 1], '\0');
		assert_int_equal(room[cap], '#');
		room[cap] = '#';
	}
}
