/* Tests of the comparison between a database and the record of its last commit. */
#include "storage/commit_mark.h"

#include <errno.h>

#include "unit/unit.h"

static void test_commit_mark__commit_numbers_wrap_around(void **state)
{
	struct commit_mark mark = {
		.is_set = true, .last = 1, .synced = UINT32_MAX, .boot = commit_mark_boot()
	};

	(void)state;
	assert_int_equal(commit_mark_check(&mark, 2, NULL), 0);
	assert_int_equal(commit_mark_check(&mark, 1, NULL), 0);
	assert_int_equal(commit_mark_check(&mark, UINT32_MAX, NULL), -EBADMSG);
	mark.boot++;
	assert_int_equal(commit_mark_check(&mark, 0, NULL), 0);
	assert_int_equal(commit_mark_check(&mark, UINT32_MAX, NULL), 0);
	assert_int_equal(commit_mark_check(&mark, UINT32_MAX - 1, NULL), -EBADMSG);
}
