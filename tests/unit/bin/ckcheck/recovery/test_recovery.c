/*
 * Tests of how much more damage a recovery set can repair.
 */
#include "bin/ckcheck/recovery/recovery.h"

#include "unit/unit.h"

/* A scrub that finds a damaged file under another name does not change its line's condition. */
static void test_recovery__a_failed_file_uses_up_blocks_whatever_its_condition(void **state)
{
	struct manifest_edit_line line = { .condition = CONDITION_GOOD, .state = LINE_KEPT };
	struct manifest_edit lines = { .items = &line, .count = 1 };
	struct recovery_member member = { .line = 0, .size = 3 * 4096 };
	const struct recovery_set set = {
		.members = &member, .member_count = 1, .block_size = 4096, .recovery_present = 5
	};
	const struct recovery recovery = { .lines = &lines };

	(void)state;
	assert_int_equal(recovery_blocks_left(&recovery, &set), 5);
	line.stamp.has_failed = true;
	assert_int_equal(recovery_blocks_left(&recovery, &set), 2);
}
