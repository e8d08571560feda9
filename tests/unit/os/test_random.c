/*
 * Random bytes fill exactly the requested range.
 */
#include "os/random.h"

#include <string.h>

#include "unit/unit.h"

static void test_random__fills_the_whole_range_and_no_more(void **state)
{
	static unsigned char bytes[100016];
	static const unsigned char zeros[16];

	(void)state;
	random_fill(bytes, 100000);
	for (size_t i = 0; i < 100000; i += sizeof(zeros))
		assert_memory_not_equal(bytes + i, zeros, sizeof(zeros));
	assert_memory_equal(bytes + 100000, zeros, sizeof(zeros));
}
