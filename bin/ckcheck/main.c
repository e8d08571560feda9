/*
 * ckcheck: creates and verifies checksums, and repairs files from recovery data.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <stdlib.h>
#include <string.h>

#include "cli/opt.h"
#include "codec/accel/cpu.h"
#include "audit.h"
#include "check.h"
#include "diff.h"
#include "parity.h"
#include "pipe.h"
#include "protect.h"
#include "repair.h"
#include "scrub.h"
#include "status.h"
#include "sum.h"
#include "test.h"
#include "update.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&sum_verb,    &check_verb,  &diff_verb,  &test_verb,   &pipe_verb,
	&update_verb, &audit_verb,  &scrub_verb, &status_verb, &protect_verb,
	&parity_verb, &repair_verb, NULL,
};

static const struct opt_group groups[] = {
	{ .title = "Create and verify checksums", .first = "sum" },
	{ .title = "Maintain a manifest", .first = "update" },
	{ .title = "Protect and repair files", .first = "protect" },
	{ .title = NULL },
};

static const struct opt_tool tool = {
	.name = "ckcheck",
	.summary = "Create and verify checksums, detect bit rot, and repair files.",
	.verbs = verbs,
	.groups = groups,
	.examples = "ckcheck sum -r -o SHA256SUMS photos\n"
		    "ckcheck check -q SHA256SUMS\n"
		    "ckcheck protect --redundancy 10 backup.tar\n",
};

/* Replace a synonym of the check verb, also after "help". -c and --check come from sha256sum. */
static void resolve_synonym(int argc, char **argv)
{
	static char check[] = "check";
	int at = argc > 2 && strcmp(argv[1], "help") == 0 ? 2 : 1;

	if (at < argc && (strcmp(argv[at], "verify") == 0 || strcmp(argv[at], "-c") == 0 ||
			  strcmp(argv[at], "--check") == 0))
		argv[at] = check;
}

/* If options precede -c or --check, as sha256sum allows, move it to the position of the verb. */
static void move_check_option(int argc, char **argv)
{
	for (int at = 1; at < argc && argv[1][0] == '-' && strcmp(argv[at], "--") != 0; at++) {
		char *word = argv[at];

		if (strcmp(word, "-c") == 0 || strcmp(word, "--check") == 0) {
			memmove(argv + 2, argv + 1, (size_t)(at - 1) * sizeof(argv[0]));
			argv[1] = word;
			return;
		}
	}
}

int main(int argc, char **argv)
{
	enum exit_code code = cpu_restrict_tool(tool.name, getenv("HOLDFAST_CPU"));

	move_check_option(argc, argv);
	resolve_synonym(argc, argv);
	return code == EXIT_YES ? opt_main(&tool, argc, argv) : (int)code;
}
