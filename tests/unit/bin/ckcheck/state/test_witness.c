/*
 * Tests of the rule that a deletion needs a witness.
 */
#include "bin/ckcheck/state/witness.h"

#include <string.h>

#include "unit/unit.h"

enum {
	FILES_MAX = 4
};

/*
 * Each file is written as its fate, its mount point, a space and its name:
 *
 * - The fate is '=' (original), '~' (replaced, or a link), '-' (vanished), '>' (moved) or '!'
 *   (vanished and accepted).
 * - The mount point is the number of components above the file, 0 for none, or '?' for no record.
 *
 * Directories named "gone" are missing, "link" is dangling, and "arg" is a missing operand.
 */
static const struct scenario {
	const char *title, *files[FILES_MAX], *suspects;
} scenarios[] = {
	{ "nothing missing", { "=0 a", "=1 d/a" }, "" },
	{ "file deleted", { "-1 d/a", "=1 d/b" }, "" },
	{ "directory deleted", { "-0 gone/a", "-0 gone/b", "=0 p/a" }, "" },
	{ "directory emptied", { "-2 d/x/a", "=2 d/y/a" }, "" },
	{ "unmounted or blank disk", { "=0 a", "-1 d/a", "-2 d/gone/a" }, ": d" },
	{ "mount point removed", { "=0 a", "-1 gone/a" }, ": gone" },
	{ "strays, or partly refilled", { "=0 a", "~1 d/a", "~1 d/b", "-1 d/c" }, ": d" },
	{ "migration", { "~0 a", "~1 d/a" }, "" },
	{ "migration and deletion", { "~0 ./a", "-0 ./p/b" }, ": ." },
	{ "blank outer disk", { "-1 d/a", "=1 d/inner/a" }, ": d" },
	{ "blank inner disk", { "=1 d/a", "-1 d/inner/a" }, ": d/inner" },
	{ "blank working directory", { "-0 a", "=1 d/a" }, ": ." },
	{ "two disks", { "-1 d/a", "=1 dd/a", "-1 e/a" }, ": d, e" },
	{ "as many moved as vanished", { ">1 d/a", "-1 d/b" }, "" },
	{ "more vanished than moved", { ">1 d/a", "-1 d/b", "-1 d/c", ">0 a" }, ": d" },
	{ "accepted", { "!1 d/a" }, "" },
	{ "partly accepted", { "!1 d/a", "-1 d/b" }, ": d" },
	{ "missing operand", { "=0 p/a", "-0 arg/a" }, ": arg" },
	{ "renamed operand", { "=0 p/a", ">0 arg/a", "-0 arg/b" }, "" },
	{ "dangling link", { "=0 a", "-0 link/gone/a" }, ": link" },
	{ "no record, blank disk", { "=? a", "-? d/gone/a" }, ": d" },
	{ "no record, directory deleted", { "=? d/x/a", "-? d/gone/a" }, "" },
	{ "absolute names", { "-1 /mnt/d/a", "=0 /mnt/a" }, ": /mnt/d" },
	{ "absolute and relative names", { "=0 /srv/a", "-0 a" }, ": ." },
	{ "mount point above the name", { "-9 d/a" }, ": ." },
};

static struct witness_file describe_file(const void *context, size_t index)
{
	const char *text = ((const struct scenario *)context)->files[index];
	struct witness_file file = { .operand = SPAN_LITERAL("arg") };

	if (text == NULL)
		return file;
	file.name = text + 3;
	if (text[1] != '?')
		file.mount_level = MOUNT_LEVEL_NONE + (unsigned)(text[1] - '0');
	file.presence = text[0] == '-'   ? PRESENCE_VANISHED
			: text[0] == '>' ? PRESENCE_MOVED
			: text[0] == '!' ? PRESENCE_IGNORED
					 : PRESENCE_FOUND;
	return file;
}

static bool is_original(const void *context, size_t index)
{
	return ((const struct scenario *)context)->files[index][0] == '=';
}

static enum directory_presence describe_directory(const void *context, const char *path)
{
	(void)context;
	if (strstr(path, "gone") != NULL || strcmp(path, "arg") == 0)
		return DIRECTORY_MISSING;
	return strcmp(path, "link") == 0 ? DIRECTORY_DANGLING : DIRECTORY_FOUND;
}

static void test_witness__a_deletion_needs_an_original_file_in_its_group(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_COUNT(scenarios); i++) {
		const struct witness_facts facts = { .count = FILES_MAX,
						     .context = &scenarios[i],
						     .file = describe_file,
						     .is_original = is_original,
						     .directory = describe_directory };
		struct failure_sample names = { .count = 0 };

		witness_find_suspects(&facts, &names);
		if (strcmp(failure_sample_text(&names), scenarios[i].suspects) != 0)
			fail_msg("%s: got '%s'", scenarios[i].title, failure_sample_text(&names));
	}
}
