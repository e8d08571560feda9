/*
 * Tests of the [sender] and [monitor] sections.
 */
#include "bin/hbmon/heartbeat/inventory.h"

#include "unit/sections.h"
#include "unit/unit.h"

static struct config_sections *parse(const char *text)
{
	static const struct config_section_type *const types[] = { &sender_section,
								   &monitor_section, NULL };
	struct config_sections *sections = NULL;

	assert_int_equal(sections_parse(&sections, types, span_str(text), NULL), 0);
	return sections;
}

static void test_inventory__only_an_exact_sender_section_declares(void **state)
{
	struct config_sections *sections = parse("[sender web1]\nzone = east\n"
						 "[sender db1]\n"
						 "[sender worker-*]\nzone = west\n"
						 "[monitor web1]\nzone = west\n"
						 "[monitor mon1]\n");

	(void)state;
	assert_true(inventory_declares(sections, span_str("db1")));
	assert_false(inventory_declares(sections, span_str("mon1")));
	assert_false(inventory_declares(sections, span_str("worker-7")));
	assert_false(inventory_declares(sections, span_str("worker-*")));
	assert_false(inventory_declares(NULL, span_str("web1")));
	config_sections_free(sections);
}

static void test_inventory__labels_depend_on_the_type_of_subject(void **state)
{
	struct config_sections *sections = parse("[sender *]\ngroup = all\nseverity = warning\n"
						 "[sender a]\ngroup = web\n"
						 "[monitor a]\ngroup = monitors\n");
	const struct span a = SPAN_LITERAL("a"), b = SPAN_LITERAL("b");

	(void)state;
	assert_string_equal(subject_labels_find(sections, SUBJECT_SENDER, a).group, "web");
	assert_int_equal(subject_labels_find(sections, SUBJECT_SENDER, a).severity,
			 SEVERITY_WARNING);
	assert_string_equal(subject_labels_find(sections, SUBJECT_SENDER, b).group, "all");
	assert_string_equal(subject_labels_find(sections, SUBJECT_QUORUM, a).group, "monitors");
	assert_null(subject_labels_find(sections, SUBJECT_JOB, a).group);
	assert_int_equal(subject_labels_find(NULL, SUBJECT_SENDER, a).severity, SEVERITY_CRITICAL);
	config_sections_free(sections);
}
