/*
 * Input: conditions, one per line, and then NUL-terminated arguments after a NUL. A list must admit
 * the arguments exactly if their number fits and each satisfies its own condition.
 */
#include <errno.h>
#include <string.h>

#include "bin/rpc/method/condition.h"

#include "fuzz/fuzz.h"

enum {
	CONDITIONS_MAX = 16
};

/* Return 0 or -EACCES, or -ETIME if the result depends on a limit. */
static int check_each(struct conditions list, struct span arguments, size_t count)
{
	size_t used = 0;

	for (size_t i = 0; i < list.count; i++) {
		const struct condition *c = &list.items[i];
		size_t end = c->is_rest || used == count ? count : used + 1;

		if (used == count && !c->is_optional && !c->is_rest)
			return -EACCES;
		for (; used < end; used++) {
			struct span value;
			struct err err;

			fuzz_require(span_cut(&arguments, '\0', &value));
			if (condition_check(c, value, &err) < 0)
				return strstr(err.text, " exceeded ") != NULL ? -ETIME : -EACCES;
			if (span_starts(value, SPAN_LITERAL("-")) && c->kind != CONDITION_IS &&
			    c->kind != CONDITION_IN && strncmp(c->operand, "-", 1) != 0 &&
			    strncmp(c->operand, "^-", 2) != 0)
				return -EACCES;
			fuzz_require(c->kind != CONDITION_IS ||
				     span_equal(value, span_str(c->operand)));
		}
	}
	return used == count ? 0 : -EACCES;
}

static void compare(struct conditions list, struct span arguments)
{
	struct err err = { .text = "" };
	size_t count = 0;
	int r, expected;

	for (size_t i = 0; i < arguments.len; i++)
		count += arguments.data[i] == '\0';
	r = conditions_check_arguments(list, arguments, count, &err);
	expected = check_each(list, arguments, count);
	fuzz_require(r == expected || expected == -ETIME || strstr(err.text, " exceeded ") != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = ARENA_INIT;
	struct condition items[CONDITIONS_MAX];
	struct conditions list = { .items = items };
	struct span input = span_of(data, size), line;
	struct span lines = span_of(data, span_find(input, '\0'));

	while (list.count < CONDITIONS_MAX && span_cut(&lines, '\n', &line))
		if (condition_parse(&items[list.count], arena_copy(&arena, line), &arena, NULL) ==
		    0)
			list.count++;
	if (conditions_check_order(list, NULL) == 0)
		compare(list, span_from(input, span_find(input, '\0') + 1));
	arena_release(&arena);
	return 0;
}
