/*
 * The entry point of dcount, which provides counters, sequences and limits that are shared between
 * processes and hosts.
 */
#include <stddef.h>

#include "cli/opt.h"
#include "bin/dcount/verbs/common.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&incr_verb,  &decr_verb,  &get_verb,  &set_verb,   &cas_verb, &next_verb,
	&limit_verb, &watch_verb, &list_verb, &reset_verb, &del_verb, NULL,
};

static const struct opt_group groups[] = {
	{ "Count", "incr" },
	{ "Coordinate", "next" },
	{ "Manage counters", "list" },
	{ NULL, NULL },
};

static const struct opt_tool tool = {
	.name = "dcount",
	.summary = "Share counters, sequences and limits between processes and hosts.",
	.verbs = verbs,
	.lazy_verbs = "*",
	.groups = groups,
	.needs_store = true,
	.examples = "dcount incr visits\n"
		    "dcount next --id order-17 invoice\n"
		    "dcount limit --per 1m mail 2 && ./send-mail\n",
};

int main(int argc, char **argv)
{
	return opt_main(&tool, argc, argv);
}
