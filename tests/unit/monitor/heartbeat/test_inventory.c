/*
 * Tests of the inventory file, which lists the expected senders.
 */
#include "monitor/heartbeat/inventory.h"

#include <errno.h>

#include "unit/unit.h"

static void test_inventory__a_line_names_a_sender_its_zone_and_group(void **state)
{
	struct inventory *p;

	(void)state;
	assert_int_equal(
		inventory_read(&p,
			       SPAN_LITERAL("web1 zone=east group=web\n\n# none\n"
					    "web2\tgroup=web  zone=east # the second\ndb1"),
			       NULL),
		0);
	assert_int_equal(inventory_count(p), 3);
	assert_string_equal(inventory_at(p, 1)->zone, "east");
	assert_string_equal(inventory_at(p, 0)->group, "web");
	assert_int_equal(inventory_at(p, 0)->zone_index, inventory_at(p, 1)->zone_index);
	assert_null(inventory_at(p, 2)->zone);
	assert_ptr_equal(inventory_find(p, SPAN_LITERAL("web2")), inventory_at(p, 1));
	assert_null(inventory_find(p, SPAN_LITERAL("web3")));
	inventory_free(p);
	assert_null(inventory_find(NULL, SPAN_LITERAL("web1")));
}

static void test_inventory__an_error_reports_its_line_number(void **state)
{
	static const struct {
		const char *text, *why;
	} rows[] = {
		{ "a\nb colour=red\n", "line 2: colour=red: expected zone=NAME or group=NAME" },
		{ "a\n\na\n", "line 3: a is listed twice" },
		{ "a zone=\n",
		  "line 1: zone=: a name must be 1 to 64 letters, digits and punctuation "
		  "characters" },
	};
	struct inventory *p;
	struct err err;

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		assert_int_equal(inventory_read(&p, span_str(rows[i].text), &err), -EBADMSG);
		assert_string_equal(err.text, rows[i].why);
	}
}
