/*
 * Tests of the depends-on key.
 */
#include "bin/hbmon/alert/dependencies.h"

#include "bin/hbmon/heartbeat/inventory.h"
#include "bin/hbmon/job/job_section.h"
#include "bin/hbmon/probe/probe_settings.h"
#include "unit/sections.h"
#include "unit/unit.h"

static struct config_sections *parse(const char *text)
{
	static const struct config_section_type *const types[] = { &sender_section, &job_section,
								   &probe_section, NULL };
	struct config_sections *sections = NULL;

	assert_int_equal(sections_parse(&sections, types, span_str(text), NULL), 0);
	return sections;
}

static void assert_list(const struct config_sections *sections, enum subject_type type,
			const char *name, const char *expected, uint64_t checks_ms)
{
	struct buf out = BUF_INIT(1024);

	assert_int_equal(
		dependencies_list(sections, &(struct incident){ .type = type, .name = name }, &out),
		checks_ms);
	assert_true(span_equal(buf_span(&out), span_str(expected)));
	buf_release(&out);
}

static void test_dependencies__a_name_stands_for_all_other_subjects_with_it(void **state)
{
	struct config_sections *sections = parse("[sender w*]\ndepends-on = x , y\n"
						 "[sender w0]\ndepends-on =\n"
						 "[job *]\ndepends-on = y\n[job y]\n"
						 "[sender x]\n[probe x]\ndepends-on = x\n");

	(void)state;
	assert_int_equal(dependencies_check(sections, NULL), 0);
	assert_list(sections, SUBJECT_SENDER, "w1", "\2ax\2cx\2by", 33000);
	assert_list(sections, SUBJECT_SENDER, "w0", "", 0);
	assert_list(sections, SUBJECT_PROBE, "x", "\2ax", 0);
	assert_list(sections, SUBJECT_JOB, "y", "", 0);
	assert_list(sections, SUBJECT_RECEIVER, "w1", "", 0);
	assert_list(NULL, SUBJECT_SENDER, "w1", "", 0);
	config_sections_free(sections);
}

static void test_dependencies__unknown_names_and_cycles_are_refused(void **state)
{
	static const char *const texts[] = {
		"[sender a]\ndepends-on = a\n",
		"[sender a*]\ndepends-on = b\n",
		"[sender b*]\n[job a]\ndepends-on = b*\n",
		"[sender b]\n[job a]\ndepends-on = b,\n",
		"[sender *]\ndepends-on = a,b\n[sender a]\n[sender b]\n",
		"[sender a]\ndepends-on = d,b\n[job b]\ndepends-on = d,c\n"
		"[probe c]\ndepends-on = d,b\n[job d]\n",
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
		struct config_sections *sections = parse(texts[i]);
		struct err err;

		if (dependencies_check(sections, &err) != -EINVAL)
			fail_msg("accepted: %s", texts[i]);
		config_sections_free(sections);
	}
}
