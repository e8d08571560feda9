/*
 * Macros for the option table rows that several verbs of ckcheck share.
 *
 * In each macro, `config` is the tag of the verb's configuration struct, which must have the
 * members that the macro uses. `text` is the option's help text.
 */
#ifndef CKCHECK_VERBS_COMMON_OPTIONS_H
#define CKCHECK_VERBS_COMMON_OPTIONS_H

#include <stddef.h>
#include <stdint.h>

#include "cli/opt.h"
#include "cli/progress.h"
#include "codec/digest/digest.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/scan/chdir.h"

/* --algorithm, for verbs that take a single algorithm. */
#define DIGEST(config, text) OPT_CHOICE("algorithm", 'a', config, alg, "ALG", digest_names, text)
#define OUTPUT(config, text) \
	OPT_TEXT("output", 'o', config, output, "FILE", text, .hint = OPT_HINT_FILE)
/* --only. others is a string literal: the options that it excludes. */
#define ONLY(others) \
	OPT_TEXTS("only", 0, verify_config, only, "PATH", \
		  "verify only the listed files at or below PATH", .hint = OPT_HINT_FILE, \
		  .max = ENTRY_SELECTION_PATHS_MAX, .conflicts = others)
#define QUIET(config) OPT_FLAG("quiet", 'q', config, is_quiet, "do not list files that are OK")
#define STATUS(config) \
	OPT_FLAG("status", 's', config, is_status, "print no verdicts; only set the exit status", \
		 .conflicts = "json")
/* --zero, with the hidden alias -0 that other tools use. */
#define ZERO(config, text) \
	OPT_FLAG("zero", 'z', config, is_zero, text), \
		OPT_FLAG("null", '0', config, is_zero, "as --zero", .is_hidden = true)
#define JOBS(config) \
	OPT_NUMBER("jobs", 'j', config, jobs, "N", 1, LIMIT_JOBS, \
		   "number of threads (default: one per processor)")
#define JSON(config) OPT_FLAG("json", 0, config, is_json, "print one JSON object per line")
/* --json, for verbs that write files. */
#define WRITTEN(config) \
	OPT_FLAG("json", 0, config, is_json, "print a JSON object for each file written")
/* --state. end is a string literal: the suffix of the default state file's name. */
#define STATE(config, end) \
	OPT_TEXT("state", 0, config, state, "FILE", \
		 "keep the state in FILE (default: MANIFEST" end ")", .hint = OPT_HINT_FILE)
#define RECOVERY_DIR(config) \
	OPT_TEXT("recovery-dir", 0, config, recovery, "DIR", \
		 "directory of the recovery data (default: MANIFEST.recovery)", \
		 .hint = OPT_HINT_DIR)
#define PROGRESS(config) \
	OPT_FLAG_VALUE("progress", 0, config, progress, PROGRESS_ON, \
		       "show progress on standard error"), \
		OPT_FLAG_VALUE("no-progress", 0, config, progress, PROGRESS_OFF, \
			       "do not show progress")
/* Options that control reading and hashing. */
#define HASHING(config) \
	JOBS(config), JSON(config), \
		OPT_FLAG_VALUE("from-disk", 0, config, reading, HASH_FROM_DISK, \
			       "bypass the page cache and read from the disk"), \
		OPT_FLAG_VALUE("nocache", 0, config, reading, HASH_NO_CACHE, \
			       "do not add file data to the page cache"), \
		PROGRESS(config)
/* Options that locate a manifest's files and authenticate the manifest. */
#define VERIFYING \
	CHDIR_OPTION(verify_config, directory), \
		MAC_OPTION(verify_config, hmac, \
			   "require the manifest to have a valid HMAC for this key")
/* Options that select files during a directory walk. */
#define WALKING \
	OPT_FLAG("dereference", 'L', verify_config, follows_links, \
		 "follow symbolic links in directories"), \
		WALK_LIMITS(verify_config, limits)
#define PART_SIZE(config, text) \
	OPT_SIZE("part-size", 0, config, part_size, "SIZE", 1, INT64_MAX, text)
/* --max-size. usual is a string literal that describes the default. */
#define MAX_SIZE(config, usual) \
	OPT_SIZE("max-size", 0, config, size_max, "SIZE", 1, INT64_MAX, \
		 "maximum size of a download (default: " usual ")")

#endif
