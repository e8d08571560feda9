/*
 * Option table rows that several verbs share. config is the tag of the verb's config struct, which
 * must have the members that the macro names. text is the option's help text.
 */
#ifndef CKCHECK_COMMON_OPTIONS_H
#define CKCHECK_COMMON_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "cli/opt.h"
#include "cli/progress.h"
#include "codec/digest/digest.h"
#include "engine/ckcheck/manifest/mac.h"
#include "engine/ckcheck/manifest/verify.h"
#include "engine/ckcheck/scan/chdir.h"
#include "os/thread_pool.h"

/* A flag that stores number in member. short_name is 0 if there is no short option. */
#define FLAG(config, member, number, long_name, short_name, text) \
	{ .name = (long_name), \
	  .letter = (short_name), \
	  .kind = OPT_FLAG, \
	  .value = (number), \
	  .offset = offsetof(struct config, member), \
	  .help = (text) }
/* --algorithm, for verbs that take a single algorithm. */
#define DIGEST(config, text) \
	{ .name = "algorithm", \
	  .letter = 'a', \
	  .kind = OPT_CHOICE, \
	  .argument = "ALG", \
	  .choices = digest_names, \
	  .offset = offsetof(struct config, alg), \
	  .help = (text) }
#define OUTPUT(config, text) \
	{ .name = "output", \
	  .letter = 'o', \
	  .kind = OPT_TEXT, \
	  .argument = "FILE", \
	  .hint = OPT_HINT_FILE, \
	  .offset = offsetof(struct config, output), \
	  .help = (text) }
/* --only. others is a string literal: the options that it excludes. */
#define ONLY(others) \
	{ .name = "only", \
	  .kind = OPT_TEXTS, \
	  .argument = "PATH", \
	  .hint = OPT_HINT_FILE, \
	  .conflicts = (others), \
	  .offset = offsetof(struct verify_config, only), \
	  .help = "verify only the listed files at or below PATH" }
#define QUIET(config) FLAG(config, is_quiet, 1, "quiet", 'q', "do not list files that are OK")
#define STATUS(config) \
	{ .name = "status", \
	  .letter = 's', \
	  .kind = OPT_FLAG, \
	  .value = 1, \
	  .conflicts = "json", \
	  .offset = offsetof(struct config, is_status), \
	  .help = "print no verdicts; only set the exit status" }
/* --zero, with the hidden alias -0 that other tools use. */
#define ZERO(config, text) \
	FLAG(config, is_zero, 1, "zero", 'z', text), { .name = "null", \
						       .letter = '0', \
						       .kind = OPT_FLAG, \
						       .value = 1, \
						       .is_hidden = true, \
						       .offset = offsetof(struct config, is_zero), \
						       .help = "as --zero" }
#define JOBS(config) \
	{ .name = "jobs", \
	  .letter = 'j', \
	  .kind = OPT_NUMBER, \
	  .argument = "N", \
	  .min = 1, \
	  .max = LIMIT_JOBS, \
	  .offset = offsetof(struct config, jobs), \
	  .help = "number of threads (default: one per processor)" }
#define JSON(config) FLAG(config, is_json, 1, "json", 0, "print one JSON object per line")
/* --json, for verbs that write files. */
#define WRITTEN(config) \
	FLAG(config, is_json, 1, "json", 0, "print a JSON object for each file written")
/* --state. end is a string literal: the suffix of the default state file's name. */
#define STATE(config, end) \
	{ .name = "state", \
	  .kind = OPT_TEXT, \
	  .argument = "FILE", \
	  .hint = OPT_HINT_FILE, \
	  .offset = offsetof(struct config, state), \
	  .help = "keep the state in FILE (default: MANIFEST" end ")" }
#define RECOVERY_DIR(config) \
	{ .name = "recovery-dir", \
	  .kind = OPT_TEXT, \
	  .argument = "DIR", \
	  .hint = OPT_HINT_DIR, \
	  .offset = offsetof(struct config, recovery), \
	  .help = "directory of the recovery data (default: MANIFEST.recovery)" }
#define PROGRESS(config) \
	FLAG(config, progress, PROGRESS_ON, "progress", 0, "show progress on standard error"), \
		FLAG(config, progress, PROGRESS_OFF, "no-progress", 0, "do not show progress")
/* Options that control reading and hashing. */
#define HASHING(config) \
	JOBS(config), JSON(config), \
		FLAG(config, reading, HASH_FROM_DISK, "from-disk", 0, \
		     "bypass the page cache and read from the disk"), \
		FLAG(config, reading, HASH_NO_CACHE, "nocache", 0, \
		     "do not add file data to the page cache"), \
		PROGRESS(config)
/* Options that locate a manifest's files and authenticate the manifest. */
#define VERIFYING \
	CHDIR_OPTION(verify_config, directory), \
		MAC_OPTION(verify_config, hmac, \
			   "require the manifest to have a valid HMAC for this key")
/* Options that select files during a directory walk. */
#define WALKING \
	FLAG(verify_config, follows_links, 1, "dereference", 'L', \
	     "follow symbolic links in directories"), \
		WALK_LIMITS(verify_config, limits)
#define PART_SIZE(config, text) \
	{ .name = "part-size", \
	  .kind = OPT_SIZE, \
	  .argument = "SIZE", \
	  .min = 1, \
	  .max = INT64_MAX, \
	  .offset = offsetof(struct config, part_size), \
	  .help = (text) }
/* --max-size. usual is a string literal that describes the default. */
#define MAX_SIZE(config, usual) \
	{ .name = "max-size", \
	  .kind = OPT_SIZE, \
	  .argument = "SIZE", \
	  .min = 1, \
	  .max = INT64_MAX, \
	  .offset = offsetof(struct config, size_max), \
	  .help = "maximum size of a download (default: " usual ")" }

#endif
