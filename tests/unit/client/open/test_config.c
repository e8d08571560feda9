/*
 * Tests of configuration file parsing.
 */
#include "client/open/config.h"

#include <errno.h>

#include "unit/unit.h"

static void test_config__the_value_is_the_text_after_the_first_equals_sign(void **state)
{
	struct config_file c;

	(void)state;
	assert_int_equal(config_parse(&c,
				      span_str(" # x = y\r\n\r\nstore=local:/a b \r\n"
					       "cluster = 0fA\nuser = a:b=c #d"),
				      NULL),
			 0);
	assert_string_equal(c.values[CONFIG_STORE], "local:/a b");
	assert_string_equal(c.values[CONFIG_CLUSTER], "0fA");
	assert_string_equal(c.values[CONFIG_USER], "a:b=c #d");
	assert_null(c.values[CONFIG_KEY_FILE]);
	config_release(&c);
}

static void test_config__invalid_or_ambiguous_settings_are_rejected(void **state)
{
	static const char *const wrong[] = { "store",
					     "=http://a",
					     "store = ",
					     "store = local:x",
					     "Store = http://a",
					     "store = http://a\nstore = http://a",
					     "cluster = 12",
					     "store = local:\ncluster = 12345678901234567",
					     "store = local:\ncluster = 0x12",
					     "user = name",
					     "key-file = key" };

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(wrong); i++) {
		struct config_file c;

		assert_int_equal(config_parse(&c, span_str(wrong[i]), NULL), -EINVAL);
	}
}
