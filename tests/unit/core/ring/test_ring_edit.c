/*
 * Tests that editing a ring file preserves all unrelated text.
 */
#include "core/ring/edit.h"

#include <errno.h>

#include "base/limit.h"

#include "unit/unit.h"

static const char ring[] = "hashring 1\n"
			   "# node b is a comment\n"
			   "node a\n"
			   "\tnode  b  weight=2   zone=x # old, weight=9\n"
			   "node bb name=b\r\n"
			   "node c";

static void expect_set(const char *node, const char *key, const char *value, const char *old,
		       const char *new)
{
	struct buf to = BUF_INIT(LIMIT_CONFIG_BYTES), wanted = BUF_INIT(LIMIT_CONFIG_BYTES);
	const char *at = strstr(ring, old);

	assert_non_null(at);
	buf_add(&wanted, span_of(ring, (size_t)(at - ring)));
	buf_add_str(&wanted, new);
	buf_add_str(&wanted, at + strlen(old));
	assert_int_equal(
		ring_edit_set(span_str(ring), span_str(node), span_str(key), span_str(value), &to),
		0);
	assert_string_equal(to.data, wanted.data);
	buf_release(&to);
	buf_release(&wanted);
}

static void test_ring_edit__a_value_is_replaced_in_place(void **state)
{
	(void)state;
	expect_set("b", "weight", "3", "weight=2", "weight=3");
	expect_set("b", "state", "down", "zone=x", "zone=x state=down");
	expect_set("b", "weight", "", "  weight=2", "");
	expect_set("b", "state", "", "", "");
	expect_set("a", "weight", "7", "node a", "node a weight=7");
	expect_set("bb", "zone", "y", "name=b\r", "name=b zone=y\r");
	expect_set("c", "zone", "y", "node c", "node c zone=y");
}

static void test_ring_edit__removing_a_node_removes_its_line(void **state)
{
	struct buf to = BUF_INIT(LIMIT_CONFIG_BYTES);

	(void)state;
	assert_int_equal(ring_edit_remove(span_str(ring), SPAN_LITERAL("b"), &to), 0);
	assert_string_equal(to.data, "hashring 1\n# node b is a comment\nnode a\n"
				     "node bb name=b\r\nnode c");
	buf_reset(&to);
	assert_int_equal(ring_edit_remove(span_str(ring), SPAN_LITERAL("c"), &to), 0);
	assert_true(span_ends(buf_span(&to), SPAN_LITERAL("name=b\r\n")));
	buf_reset(&to);
	assert_int_equal(ring_edit_remove(span_str(ring), SPAN_LITERAL("d"), &to), -ENOENT);
	assert_int_equal(ring_edit_set(span_str(ring), SPAN_LITERAL("d"), SPAN_LITERAL("zone"),
				       SPAN_LITERAL("x"), &to),
			 -ENOENT);
	/* The parser skips a byte order mark at the start of any line. */
	assert_int_equal(
		ring_edit_count(SPAN_LITERAL("node a\n\xef\xbb\xbfnode a\n"), SPAN_LITERAL("a")),
		2);
	buf_release(&to);
}

static void test_ring_edit__a_new_node_has_a_line_of_its_own(void **state)
{
	struct buf to = BUF_INIT(LIMIT_CONFIG_BYTES);

	(void)state;
	ring_edit_add(span_str(ring), SPAN_LITERAL("d"), SPAN_LITERAL("weight=2"), &to);
	assert_true(span_ends(buf_span(&to), SPAN_LITERAL("\nnode c\nnode d weight=2\n")));
	buf_reset(&to);
	ring_edit_add(SPAN_LITERAL("hashring 1\n"), SPAN_LITERAL("d"), span_of("", 0), &to);
	assert_string_equal(to.data, "hashring 1\nnode d\n");
	buf_release(&to);
}
