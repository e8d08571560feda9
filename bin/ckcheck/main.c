/*
 * ckcheck: creates and verifies checksums, and repairs files from recovery data.
 */
#define BANNED_HOME_OF_ENVIRONMENT
#include <stdlib.h>
#include <string.h>

#include "base/shell_quote.h"
#include "cli/opt.h"
#include "codec/accel/cpu.h"
#include "os/log.h"
#include "bin/ckcheck/check/discover.h"
#include "bin/ckcheck/set/set_kind.h"
#include "bin/ckcheck/verbs/audit.h"
#include "bin/ckcheck/verbs/check.h"
#include "bin/ckcheck/verbs/diff.h"
#include "bin/ckcheck/verbs/fetch.h"
#include "bin/ckcheck/verbs/parity.h"
#include "bin/ckcheck/verbs/pipe.h"
#include "bin/ckcheck/verbs/protect.h"
#include "bin/ckcheck/verbs/repair.h"
#include "bin/ckcheck/verbs/scrub.h"
#include "bin/ckcheck/verbs/status.h"
#include "bin/ckcheck/verbs/sum.h"
#include "bin/ckcheck/verbs/test.h"
#include "bin/ckcheck/verbs/update.h"

#include "base/banned.h"

static const struct opt_verb *const verbs[] = {
	&sum_verb,     &check_verb,  &fetch_verb,  &diff_verb,  &test_verb,
	&pipe_verb,    &update_verb, &audit_verb,  &scrub_verb, &status_verb,
	&protect_verb, &parity_verb, &repair_verb, NULL,
};

static const struct opt_group groups[] = {
	{ .title = "Create and verify checksums", .first = "sum" },
	{ .title = "Maintain a manifest", .first = "update" },
	{ .title = "Protect and repair files", .first = "protect" },
	{ .title = NULL },
};

static const struct opt_tool tool = {
	.name = "ckcheck",
	.summary = "Verify downloads, compare directories, detect bit rot, and repair files.\n\n"
		   "  ckcheck check --expect DIGEST debian.iso\n"
		   "  ckcheck check --manifest SHA256SUMS Downloads/debian.iso\n"
		   "  ckcheck fetch --expect DIGEST https://example.org/tool.tar.gz\n"
		   "  ckcheck fetch -C v2 v2.sums https://example.org/v2/\n"
		   "  ckcheck diff photos /mnt/backup/photos",
	.verbs = verbs,
	.lazy_verbs = "sum check diff test",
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

/* If a file stands in the place of the verb, log a hint and return true. */
static bool refuse_file_as_verb(const char *word)
{
	const char *advice = "to verify the files that it lists: ckcheck check";
	struct stat st;

	for (size_t i = 0; verbs[i] != NULL; i++)
		if (strcmp(word, verbs[i]->name) == 0)
			return false;
	if (word[0] == '-' || strcmp(word, "help") == 0 ||
	    subtree_stat(&subtree_anywhere, word, &st) < 0)
		return false;
	log_open(tool.name);
	/*
	 * Choose the advice for a directory, or for a data file (which includes special and empty
	 * files). A manifest or a recovery set keeps the default.
	 */
	if (S_ISDIR(st.st_mode))
		advice = "to print the checksums of its files: ckcheck sum -r";
	else if (!S_ISREG(st.st_mode) || st.st_size == 0 ||
		 (set_kind_of(&subtree_anywhere, word) == SET_NONE && discover_is_data_file(word)))
		advice = "verify it with check --expect DIGEST, or print its checksum: ckcheck sum";
	log_error_hint(LOG_TEXT("a verb must precede %s (see ckcheck --help)", word), "%s %s",
		       advice, HINT_PATH(word));
	return true;
}

int main(int argc, char **argv)
{
	enum exit_code code = cpu_restrict_tool(tool.name, getenv("HOLDFAST_CPU"));

	move_check_option(argc, argv);
	resolve_synonym(argc, argv);
	if (argc > 1 && refuse_file_as_verb(argv[1]))
		return EXIT_USAGE;
	return code == EXIT_YES ? opt_main(&tool, argc, argv) : (int)code;
}
