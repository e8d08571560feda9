/*
 * Tests of named sections, as config_merge reads them from a file and a fragment.
 */
#include "daemon/config_sections.h"

#include <errno.h>

#include "base/buf.h"
#include "daemon/config_merge.h"

#include "unit/demo_daemon.h"
#include "unit/sections.h"
#include "unit/errors.h"
#include "unit/unit.h"

static int load(struct config_merge *merge, const char *file, const char *fragment, struct err *err)
{
	const struct ini_source sources[] = { { "f", span_str(file), 0 },
					      { "g", span_str(fragment), 0 } };
	const struct config_merge_input input = { .verb = &demo_serve,
						  .section_types = demo_section_types,
						  .size = sizeof(struct demo_config),
						  .given = demo_parse("").given,
						  .sources = sources,
						  .source_count = 2 };

	return config_merge_run(merge, &input, err);
}

static struct demo_task task_of(const struct config_merge *merge, const char *name)
{
	struct demo_task task;

	config_sections_resolve(merge->sections, &demo_task_section, span_str(name), &task);
	return task;
}

static void test_config_sections__sections_keep_their_order_and_their_own_keys(void **state)
{
	static const char *const names[] = { "b", "x[12]", "a" };
	const struct config_section *s = NULL;
	struct config_merge merge;

	(void)state;
	assert_int_equal(load(&merge, "slots = 1\n[task b]\nslots = 2\n[task x[12]]\n",
			      "hook = h\n[ task  a ]\nloud = no\n[serve]\nname = n\n", NULL),
			 0);
	for (size_t i = 0; i < 3; i++) {
		s = config_sections_next(merge.sections, &demo_task_section, s);
		assert_string_equal(s->name, names[i]);
		assert_int_equal(s->is_pattern, i == 1);
	}
	assert_null(config_sections_next(merge.sections, &demo_task_section, s));
	assert_int_equal(((const struct demo_config *)merge.values)->slots, 1);
	assert_string_equal(((const struct demo_config *)merge.values)->name, "n");
	assert_int_equal(task_of(&merge, "b").slots, 2);
	assert_true(task_of(&merge, "b").is_loud);
	assert_null(task_of(&merge, "b").hook);
	assert_int_equal(task_of(&merge, "a").slots, 8);
	assert_false(task_of(&merge, "a").is_loud);
	config_merge_release(&merge);
}

static void test_config_sections__patterns_apply_in_order_before_the_own_keys(void **state)
{
	const struct config_section *s;
	struct config_merge merge;
	struct err err;

	(void)state;
	assert_int_equal(load(&merge,
			      "[task *]\nslots = 1\nhook = h\nmethod = a=1\n"
			      "[task w1]\nevery = 1s\n"
			      "[task w2]\nmethod =\nslots =\n",
			      "[task w?]\nslots = 2\n", NULL),
			 0);
	assert_int_equal(task_of(&merge, "w1").slots, 2);
	assert_int_equal(task_of(&merge, "w1").methods.count, 1);
	assert_null(task_of(&merge, "w1").hook); /* it conflicts with every */
	assert_int_equal(task_of(&merge, "w2").slots, 8);
	assert_int_equal(task_of(&merge, "w2").methods.count, 0);
	assert_int_equal(task_of(&merge, "w3").slots, 2);
	assert_int_equal(task_of(&merge, "other").slots, 1);
	assert_null(config_sections_find(merge.sections, &demo_task_section, span_str("w3")));
	s = config_sections_find(merge.sections, &demo_task_section, span_str("w1"));
	assert_int_equal(config_section_error(s, "every", &err, "no %d", 1), -EINVAL);
	assert_string_equal(error_lines(&err), "f:6: [task w1]: no 1");
	(void)config_section_error(s, "slots", &err, "%s", "no");
	assert_string_equal(error_lines(&err), "g:2: [task w1]: no");
	(void)config_section_error(s, "loud", &err, "%s", err.text);
	assert_string_equal(error_lines(&err), "f:5: [task w1]: g:2: [task w1]: no");
	config_merge_release(&merge);
}

static void test_config_sections__a_list_cannot_come_from_two_sections(void **state)
{
	static const char *const rows[][3] = {
		{ "[task *]\nmethod = a=", "[task b]\nslots = 1\nmethod = b=",
		  "g:3: [task b]: method is already set for b by [task *] at f:2" },
		{ "[task b]\nmethod = b=", "[task *]\nmethod = a=\n[task x*]\nmethod = x=",
		  "f:2: [task b]: method is already set for b by [task *] at g:2" },
		{ "[task *]\nmethod = a=\n[task b]", "[task ?]\nmethod = b=\n[task b*]\nmethod =",
		  "g:2: [task ?]: method is already set for b by [task *] at f:2" },
		{ "[task *]\nmethod = a=\n[task ?]\nmethod =\nmethod = c=", "[task b]\nmethod = b=",
		  "g:2: [task b]: method is already set for b by [task ?] at f:5" },
	};
	struct config_merge merge;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		assert_int_equal(load(&merge, rows[i][0], rows[i][1], &err), -EINVAL);
		assert_string_equal(err.text, rows[i][2]);
		assert_non_null(strstr(err.hint, "\"method =\""));
		config_merge_release(&merge);
	}
}

static void test_config_sections__a_cleared_list_can_be_set_again(void **state)
{
	static const char *const fragments[] = {
		"[task b]\nmethod =\nmethod = b=\nmethod = c=",
		"[task b]\n[task ?]\nmethod =\nmethod = b=\nmethod = c=",
		"[task b]\nmethod = b=\nmethod = c=\n[task ?]\nmethod =",
	};
	struct config_merge merge;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(fragments); i++) {
		assert_int_equal(load(&merge, "[task *]\nmethod = a=", fragments[i], NULL), 0);
		assert_int_equal(task_of(&merge, "b").methods.count, 2);
		assert_string_equal(task_of(&merge, "b").methods.items[0], "b=");
		config_merge_release(&merge);
	}
}

static void test_config_sections__an_error_names_its_file_and_line(void **state)
{
	static const char *const rows[][2] = {
		{ "[tsak b]", "g:1: unknown section type tsak: did you mean task" },
		{ "[task]", "g:1: the section needs a name: [task NAME]" },
		{ "[task b c]", "g:1: a name must be 1 to 64 ASCII letters, digits and punctuation "
				"characters, without spaces" },
		{ "\n[task a]", "g:2: [task a] is already defined at f:1" },
		{ "[task b]\nslot = 1", "g:2: unknown key slot in [task b]: did you mean slots" },
		{ "[task b]\nlisten = x",
		  "g:2: listen is not a key of [task b]\nhint: move it above the first section" },
		{ "[task b]\nslots = 0", "g:2: slots = 0: must be 1 to 100" },
		{ "[task b]\nloud = 1", "g:2: loud = 1: must be yes or no" },
		{ "[task b]\ntoken = secret", "g:2: token: expected NAME=COMMAND" },
		{ "[task b]\nslots = 1\nslots = 1", "g:3: slots is already set on line 2" },
		{ "[task b]\nevery = 1s\nhook = h",
		  "g:3: hook cannot be used with every (line 2)" },
		{ "[task b]\nmethod = a=\nmethod = b=\nmethod = c=",
		  "g:4: method = c=: the option is repeated too often (at most 2 times)" },
	};
	struct config_merge merge;
	struct err err;

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(rows); i++) {
		assert_int_equal(load(&merge, "[task a]\nmethod = c=\n", rows[i][0], &err),
				 -EINVAL);
		assert_string_equal(error_lines(&err), rows[i][1]);
		config_merge_release(&merge);
	}
}

/* Repeat a line with a number in it up to a limit, which must be accepted, and then once more. */
static void expect_limit(const struct config_section_type *type, const char *before,
			 const char *after, unsigned limit)
{
	const struct config_section_type *const types[] = { type, NULL };
	struct buf text = BUF_INIT(1 << 24);
	struct config_sections *all = NULL;

	buf_add_str(&text, before[0] == '[' ? "" : "[task a]\n");
	for (unsigned i = 0; i < limit; i++)
		buf_addf(&text, "%s%u%s\n", before, i, after);
	assert_int_equal(sections_parse(&all, types, buf_span(&text), NULL), 0);
	config_sections_free(all);
	buf_addf(&text, "%s%u%s\n", before, limit, after);
	assert_int_equal(sections_parse(&all, types, buf_span(&text), NULL), -EINVAL);
	buf_release(&text);
}

static void test_config_sections__the_limits_can_be_reached(void **state)
{
	const struct config_section_type empty = { .name = "task",
						   .options = &(struct opt){ .name = NULL },
						   .size = 1 };

	(void)state;
	expect_limit(&empty, "[task ", "]", CONFIG_SECTIONS_MAX);
	expect_limit(&empty, "[task ", "*]", CONFIG_SECTIONS_PATTERNS_MAX);
	expect_limit(&demo_task_section, "method =\nmethod = a=", "", CONFIG_SECTIONS_KEYS_MAX / 2);
}
