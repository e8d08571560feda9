/*
 * Tests of the default path of a user's local store. All of a user's processes must choose the same
 * file, regardless of their working directory or of missing environment variables.
 */
#include "client/open/options.h"

#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "unit/unit.h"

enum {
	NOBODY = 65534
};

static void expect_url(const char *home, const char *state, const char *expected)
{
	struct store_options options = { .url = STORE_LOCAL };
	struct store_choice choice;

	assert_int_equal(home == NULL ? unsetenv("HOME") : setenv("HOME", home, 1), 0);
	assert_int_equal(setenv("XDG_STATE_HOME", state, 1), 0);
	assert_int_equal(store_options_choose(&choice, &options, NULL), 0);
	assert_string_equal(choice.url, expected);
	store_choice_release(&choice);
}

static void test_store_options__the_private_store_does_not_depend_on_the_cwd(void **state)
{
	uid_t self = geteuid();
	const struct passwd *user;
	char own[4096];

	(void)state;
	if (self == 0) {
		expect_url("/home/a", "/state", "local:/var/lib/holdfast/store.db");
		assert_int_equal(seteuid(NOBODY), 0);
	}
	user = getpwuid(geteuid());
	(void)snprintf(own, sizeof(own), "local:%s/.local/state/holdfast/store.db",
		       user == NULL ? "" : user->pw_dir);
	expect_url("/home/a", "/state", "local:/state/holdfast/store.db");
	expect_url("/home/a", "", "local:/home/a/.local/state/holdfast/store.db");
	expect_url("/home/a", "state", "local:/home/a/.local/state/holdfast/store.db");
	expect_url("home", "", own);
	expect_url(NULL, "", own);
	assert_int_equal(seteuid(self), 0);
}
