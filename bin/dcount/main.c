/*
 * dcount: counters that many processes and hosts share.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "common.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&incr_verb,  &decr_verb,  &get_verb,   &set_verb,  &cas_verb, &next_verb,
	&limit_verb, &watch_verb, &reset_verb, &list_verb, &del_verb, NULL,
};

static const struct opt_tool tool = {
	.name = "dcount",
	.summary = "Counts, hands out numbers and waits for them, across processes and hosts.",
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
