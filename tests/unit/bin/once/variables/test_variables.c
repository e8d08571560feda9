/*
 * Tests of the search for the variables that a command names.
 */
#include "bin/once/variables/variables.h"

#include "unit/unit.h"

/* expected has a space after each variable. */
static void check(const char *text, const char *expected)
{
	char a[] = "a=1", ab[] = "ab=", f[] = "BASH_FUNC_f%%=() { do-it; f; }";
	char g[] = "BASH_FUNC_do-it%%=() { echo $a; }";
	char *const environment[] = { a, ab, f, g, NULL };
	struct buf found = BUF_INIT(1000);

	(void)command_variables_find(text, (char *[]){ NULL }, environment, &found);
	for (size_t i = 0; i < found.size; i++)
		if (found.data[i] == '\0')
			found.data[i] = ' ';
	assert_string_equal(found.size == 0 ? "" : found.data, expected);
	buf_release(&found);
}

static void test_variables__an_unset_variable_differs_from_an_empty_one(void **state)
{
	(void)state;
	check("$a/$ab.$a ${abc:-$x1} ${#n}", "a=1 ab= abc x1 n ");
}

static void test_variables__functions_are_followed_only_by_their_whole_name(void **state)
{
	(void)state;
	check("x=$(f)", "a=1 ");
	check("rm -f do-it-not", "");
}

static void test_variables__parameters_and_credentials_are_omitted(void **state)
{
	(void)state;
	check("$1 $$ $_ $ONCE_ID $PGPASSWORD $api_token $MYSQL_PWD $Secret ${ $", "");
}
