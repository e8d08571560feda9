/*
 * Lines of a recording, which later versions must read.
 */
#include "core/detect/input.h"

#include "unit/unit.h"

static void test_detect_input__lines_stay_the_same(void **state)
{
	static const struct {
		struct input input;
		const char *line;
	} known[] = {
		{ { INPUT_BEAT, 1500, 7, 900, 500000 }, "1500\tweb1\tbeat\t7\t900\t500000" },
		{ { INPUT_START, 1, 500000, 0, 0 }, "1\tweb1\tstart\t500000\t0\t0" },
		{ { INPUT_ANSWER, 2, 0, 0, 0 }, "2\tweb1\tanswer\t0\t0\t0" },
		{ { INPUT_LINK_END, 3, 10000, 0, 0 }, "3\tweb1\tlink-end\t10000\t0\t0" },
		{ { INPUT_REFUSED, 4, 0, 0, 0 }, "4\tweb1\trefused\t0\t0\t0" },
		{ { INPUT_LEAVE, 5, 0, 0, 0 }, "5\tweb1\tleave\t0\t0\t0" },
		{ { INPUT_EXIT, 6, 3, 0, 0 }, "6\tweb1\texit\t3\t0\t0" },
		{ { INPUT_LOOK, 7, 0, 0, 0 }, "7\tweb1\tlook\t0\t0\t0" },
		{ { INPUT_STALL, 8, 90000, 0, 0 }, "8\tweb1\tstall\t90000\t0\t0" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
		struct buf line = BUF_INIT(1000);
		struct input in;
		struct span name;

		input_write(&known[i].input, SPAN_LITERAL("web1"), &line);
		assert_span(buf_span(&line), known[i].line);
		assert_true(input_read(&in, &name, span_str(known[i].line)));
		assert_int_equal(in.kind, known[i].input.kind);
		assert_int_equal(in.at_us, known[i].input.at_us);
		assert_int_equal(in.a, known[i].input.a);
		assert_int_equal(in.c, known[i].input.c);
		assert_span(name, "web1");
		buf_release(&line);
	}
}

static void test_detect_input__what_is_no_line_is_refused(void **state)
{
	static const char *const wrong[] = {
		"",
		"1\tweb1\tbeat\t7\t900",
		"1\tweb1\tbeat\t0\t900\t500000", /* numbers begin with 1 */
		"1\tweb1\tbeat\t7\t900\t500000\t",
		"1\tweb1\tnews\t0\t0\t0",
		"1\t\tlook\t0\t0\t0",
		"1\ta b\tlook\t0\t0\t0",
		"x\tweb1\tlook\t0\t0\t0",
		"1\tweb1\texit\t256\t0\t0",
	};
	struct input in;
	struct span name;

	(void)state;
	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		assert_false(input_read(&in, &name, span_str(wrong[i])));
}
