/*
 * Tests whose manifests ckcheck trusts. The effective user is simulated, so that the rules for root
 * and for other users are both tested. tests/e2e/ckcheck/owners.bats uses real users.
 */
#include "bin/ckcheck/lines/authority.h"

#include <unistd.h>

#include "bin/ckcheck/lines/manifest_edit.h"

#include "unit/unit.h"

static uid_t effective_user;

uid_t geteuid(void)
{
	return effective_user;
}

static void test_authority__a_manifest_that_others_can_change_is_not_trusted(void **state)
{
	const struct {
		uid_t user, owner;
		mode_t mode; /* 0: the manifest does not exist */
		bool has_passed_check, is_trusted;
	} cases[] = {
		{ 1000, 1000, 0644, true, true },  { 1000, 0, 0644, true, true },
		{ 1000, 1001, 0, true, true },     { 1000, 1001, 0644, true, false },
		{ 1000, 1000, 0646, true, false }, { 0, 0, 0644, true, true },
		{ 0, 0, 0644, false, false },      { 0, 0, 0, false, false },
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
		const struct manifest_edit edit = { .exists = cases[i].mode != 0,
						    .before.st_uid = cases[i].owner,
						    .before.st_mode = cases[i].mode,
						    .is_trusted = cases[i].has_passed_check };

		effective_user = cases[i].user;
		assert_int_equal(authority_trusts_manifest(&edit), cases[i].is_trusted);
	}
}
