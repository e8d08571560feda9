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
	  OPT_BIND(OPT_FLAG, struct config, member), \
	  .value = (number), \
	  .help = (text) }
/* --algorithm, for verbs that take a single algorithm. */
#define DIGEST(config, text) \
	{ .name = "algorithm", \
	  .letter = 'a', \
	  OPT_BIND(OPT_CHOICE, struct config, alg), \
	  .argument = "ALG", \
	  .choices = digest_names, \
	  .help = (text) }
#define OUTPUT(config, text) \
	{ .name = "output", \
	  .letter = 'o', \
	  OPT_BIND(OPT_TEXT, struct config, output), \
	  .argument = "FILE", \
	  .hint = OPT_HINT_FILE, \
	  .help = (text) }
/* --only. others is a string literal: the options that it excludes. */
#define ONLY(others) \
	{ .name = "only", \
	  OPT_BIND(OPT_TEXTS, struct verify_config, only), \
	  .argument = "PATH", \
	  .hint = OPT_HINT_FILE, \
	  .conflicts = (others), \
	  .help = "verify only the listed files at or below PATH" }
#define QUIET(config) FLAG(config, is_quiet, 1, "quiet", 'q', "do not list files that are OK")
#define STATUS(config) \
	{ .name = "status", \
	  .letter = 's', \
	  OPT_BIND(OPT_FLAG, struct config, is_status), \
	  .value = 1, \
	  .conflicts = "json", \
	  .help = "print no verdicts; only set the exit status" }
/* --zero, with the hidden alias -0 that other tools use. */
#define ZERO(config, text) \
	FLAG(config, is_zero, 1, "zero", 'z', text), { .name = "null", \
						       .letter = '0', \
						       OPT_BIND(OPT_FLAG, struct config, is_zero), \
						       .value = 1, \
						       .is_hidden = true, \
						       .help = "as --zero" }
#define JOBS(config) \
	{ .name = "jobs", \
	  .letter = 'j', \
	  OPT_BIND(OPT_NUMBER, struct config, jobs), \
	  .argument = "N", \
	  .min = 1, \
	  .max = LIMIT_JOBS, \
	  .help = "number of threads (default: one per processor)" }
#define JSON(config) FLAG(config, is_json, 1, "json", 0, "print one JSON object per line")
/* --json, for verbs that write files. */
#define WRITTEN(config) \
	FLAG(config, is_json, 1, "json", 0, "print a JSON object for each file written")
/* --state. end is a string literal: the suffix of the default state file's name. */
#define STATE(config, end) \
	{ .name = "state", \
	  OPT_BIND(OPT_TEXT, struct config, state), \
	  .argument = "FILE", \
	  .hint = OPT_HINT_FILE, \
	  .help = "keep the state in FILE (default: MANIFEST" end ")" }
#define RECOVERY_DIR(config) \
	{ .name = "recovery-dir", \
	  OPT_BIND(OPT_TEXT, struct config, recovery), \
	  .argument = "DIR", \
	  .hint = OPT_HINT_DIR, \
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
	  OPT_BIND(OPT_SIZE, struct config, part_size), \
	  .argument = "SIZE", \
	  .min = 1, \
	  .max = INT64_MAX, \
	  .help = (text) }
/* --max-size. usual is a string literal that describes the default. */
#define MAX_SIZE(config, usual) \
	{ .name = "max-size", \
	  OPT_BIND(OPT_SIZE, struct config, size_max), \
	  .argument = "SIZE", \
	  .min = 1, \
	  .max = INT64_MAX, \
	  .help = "maximum size of a download (default: " usual ")" }

#endif
