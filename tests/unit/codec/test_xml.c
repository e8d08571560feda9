/*
 * Tests of XML escaping. No text can break out of its element or attribute value.
 */
#include "codec/xml.h"

#include "unit/unit.h"

static void expect(struct span text, size_t bytes_max, const char *wanted)
{
	struct buf b = BUF_INIT(1000);

	xml_add_label(&b, text, bytes_max);
	assert_span(buf_span(&b), wanted);
	buf_release(&b);
}

static void test_xml__special_characters_are_escaped(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("<a b=\"c\" d='e'>&amp;"), 100,
	       "&lt;a b=&quot;c&quot; d=&#39;e&#39;&gt;&amp;amp;");
}

static void test_xml__invalid_characters_become_question_marks(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("a\0b\x1b\x7f"), 100, "a?b??");
	expect(SPAN_LITERAL("gr\xc3\xbc\xc3\x9f"), 100, "gr\xc3\xbc\xc3\x9f");
	expect(SPAN_LITERAL("gr\xfc\xdf"), 100, "gr??");
}

static void test_xml__a_label_is_truncated_at_a_character_boundary(void **state)
{
	(void)state;
	expect(SPAN_LITERAL("abc"), 3, "abc");
	expect(SPAN_LITERAL("abcd"), 3, "abc...");
	expect(SPAN_LITERAL("ab\xc3\xbc"
			    "d"),
	       3, "ab...");
}
