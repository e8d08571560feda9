/*
 * The options of all verbs as tables, and what they are stored in.
 */
#include "options.h"

#include <stddef.h>

#include "cli/progress.h"
#include "codec/digest/digest.h"
#include "integrity/manifest/mac.h"
#include "integrity/scan/chdir.h"
#include "integrity/scan/sidecars.h"
#include "net/http/download.h"
#include "os/thread_pool.h"

#include "base/banned.h"

struct sum_config sum_config = { .size_max = LIMIT_DOWNLOAD_BYTES };
struct check_config check_config = { .alg = -1, .size_max = LIMIT_DOWNLOAD_BYTES };
struct check_config audit_config = { .alg = -1 };
struct update_config update_config = { .check.alg = -1 };
struct scrub_config scrub_config = { .check.alg = -1 };
struct pipe_config pipe_config = { .alg = -1 };
struct protect_config protect_config = { .redundancy = 5 };
struct repair_config repair_config;
struct list_config list_config;
struct test_config test_config;
struct parity_config parity_config;

/* Macros, because C has no other way to make a row of a table from the name of a struct. */
#define FLAG(config, member, number, long_name, short_name, text) \
	{ \
		.name = (long_name), .letter = (short_name), .kind = OPT_FLAG, .value = (number), \
		.offset = offsetof(struct config, member), .help = (text) \
	}
/* The digest of a file, by one algorithm. */
#define DIGEST(config, text) \
	{ \
		.name = "algorithm", .letter = 'a', .kind = OPT_CHOICE, .argument = "ALG", \
		.choices = digest_names, .offset = offsetof(struct config, alg), .help = (text) \
	}
#define OUTPUT(config, text) \
	{ \
		.name = "output", .letter = 'o', .kind = OPT_TEXT, .argument = "FILE", \
		.hint = OPT_HINT_FILE, .offset = offsetof(struct config, output), .help = (text) \
	}
#define QUIET(config) FLAG(config, is_quiet, 1, "quiet", 'q', "print no line for a file that is OK")
#define STATUS(config) \
	FLAG(config, is_status, 1, "status", 's', "print no verdicts; the exit code tells")
/* -0 is what other tools call -z. */
#define ZERO(config, text) \
	FLAG(config, is_zero, 1, "zero", 'z', text), \
	{ \
		.name = "null", .letter = '0', .kind = OPT_FLAG, .value = 1, .is_hidden = true, \
		.offset = offsetof(struct config, is_zero), .help = "as --zero" \
	}
#define JOBS(config) \
	{ \
		.name = "jobs", .letter = 'j', .kind = OPT_NUMBER, .argument = "N", .min = 1, \
		.max = LIMIT_JOBS, .offset = offsetof(struct config, jobs), \
		.help = "hash this many files at once (default: one for each processor)" \
	}
#define JSON(config) FLAG(config, is_json, 1, "json", 0, "write one JSON object a line")
#define WRITTEN(config) \
	FLAG(config, is_json, 1, "json", 0, "print a JSON object for each file that was written")
#define STATE(config, end) \
	{ \
		.name = "state", .kind = OPT_TEXT, .argument = "FILE", .hint = OPT_HINT_FILE, \
		.offset = offsetof(struct config, state), \
		.help = "remember in FILE what was read (default: MANIFEST" end ")" \
	}
#define PROGRESS(config) \
	FLAG(config, progress, PROGRESS_ON, "progress", 0, "show progress on standard error"), \
		FLAG(config, progress, PROGRESS_OFF, "no-progress", 0, "show no progress")
/* How files are read and hashed. */
#define HASHING(config) \
	JOBS(config), JSON(config), \
		FLAG(config, reading, HASH_FROM_DISK, "from-disk", 0, \
		     "read from the disk, not from the page cache"), \
		FLAG(config, reading, HASH_NO_CACHE, "nocache", 0, \
		     "leave nothing in the page cache that was not there"), \
		PROGRESS(config)
/* Where the files of a manifest are, and who may have written it. */
#define VERIFYING \
	FOLDER_OPTION(check_config, directory), \
		MAC_OPTION(check_config, hmac, \
			   "use no manifest but those with an HMAC by this key")
/* Which files a manifest is compared with. */
#define WALKING \
	FLAG(check_config, follows_links, 1, "dereference", 'L', \
	     "follow symbolic links in folders"), \
		WALK_LIMITS(check_config, limits)
#define MAX_SIZE(config) \
	{ \
		.name = "max-size", .kind = OPT_SIZE, .argument = "SIZE", .min = 1, \
		.max = INT64_MAX, .offset = offsetof(struct config, size_max), \
		.help = "read no larger file from a web server (default: 1T)" \
	}

const struct opt sum_options[] = {
	{ .name = "algorithm",
	  .letter = 'a',
	  .kind = OPT_TEXT,
	  .argument = "ALG,...",
	  .choices = digest_names,
	  .validate = sum_algorithm_fault,
	  .offset = offsetof(struct sum_config, algorithm),
	  .help = "sha256 (default), sha512, sha384, sha224, sha1, md5, blake2b, blake3, crc32, "
		  "crc32c, xxh3, xxh32, xxh64, xxh128, or crc:NAME and other checksums (see the "
		  "manual)" },
	FLAG(sum_config, is_recursive, 1, "recursive", 'r', "sum the regular files in folders too"),
	FLAG(sum_config, follows_links, 1, "dereference", 'L',
	     "with -r: follow symbolic links, which are left out and counted otherwise"),
	WALK_LIMITS(sum_config, limits),
	{ .name = "format",
	  .kind = OPT_CHOICE,
	  .argument = "FORMAT",
	  .choices = sum_formats,
	  .offset = offsetof(struct sum_config, format),
	  .help = "write the lines of gnu (default), tag, openssl, reversed, sfv, bagit, hashdeep "
		  "or cksum" },
	FLAG(sum_config, format, SUM_FORMAT_TAG, "tag", 0, "write BSD lines: SHA256 (NAME) = HEX"),
	ZERO(sum_config, "end records with NUL and escape nothing"),
	OUTPUT(sum_config, "replace FILE by the manifest, in one step at the end"),
	FOLDER_OPTION(sum_config, directory),
	MAC_OPTION(sum_config, hmac,
		   "with -o: put an HMAC behind the manifest, so that nobody can forge it"),
	MAX_SIZE(sum_config),
	HASHING(sum_config),
	{ .name = NULL },
};

const struct opt check_options[] = {
	DIGEST(check_config, "take all lines for this algorithm (default: as they say themselves)"),
	QUIET(check_config),
	STATUS(check_config),
	FLAG(check_config, is_lenient, 0, "strict", 0, "malformed lines are an error (default)"),
	FLAG(check_config, is_lenient, 1, "lenient", 0,
	     "pass over malformed lines, as sha256sum does"),
	FLAG(check_config, ignores_missing, 1, "ignore-missing", 0,
	     "pass over files that do not exist"),
	FLAG(check_config, is_basename, 1, "basename", 0,
	     "look for files by the last part of their names alone"),
	ZERO(check_config, "end verdicts with NUL and escape nothing"),
	VERIFYING,
	{ .name = "base",
	  .kind = OPT_TEXT,
	  .argument = "URL",
	  .offset = offsetof(struct check_config, base),
	  .help = "read the files from a web server, below this address" },
	MAX_SIZE(check_config),
	HASHING(check_config),
	{ .name = NULL },
};

const struct opt audit_options[] = {
	WALKING,
	QUIET(check_config),
	STATUS(check_config),
	ZERO(check_config, "end verdicts with NUL and escape nothing"),
	VERIFYING,
	HASHING(check_config),
	{ .name = NULL },
};

const struct opt update_options[] = {
	DIGEST(check_config,
	       "of a manifest that is new (default: sha256); others say it themselves"),
	WALKING,
	FLAG(update_config, is_deleting, 1, "delete", 0, "remove the lines of files that are gone"),
	{ .name = "accept",
	  .kind = OPT_TEXTS,
	  .argument = "PATH",
	  .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct update_config, accepted),
	  .help = "record the current contents of FAILED files at or below PATH (up to 16 times)" },
	FLAG(check_config, is_quiet, 1, "quiet", 'q', "print only what is wrong"),
	ZERO(check_config, "end records with NUL, in the output and in a new manifest"),
	STATE(update_config, OWN_UPDATE_STATE),
	FOLDER_OPTION(check_config, directory),
	MAC_OPTION(check_config, hmac,
		   "check the HMAC of the manifest by this key, and write a new one"),
	HASHING(check_config),
	{ .name = NULL },
};

const struct opt scrub_options[] = {
	{ .name = "budget",
	  .letter = 'b',
	  .kind = OPT_TEXT,
	  .argument = "BUDGET",
	  .validate = scrub_budget_fault,
	  .offset = offsetof(struct scrub_config, budget),
	  .help = "read so much this time: 5%, 20G or 2h (default: all files)" },
	QUIET(check_config),
	ZERO(check_config, "end verdicts with NUL and escape nothing"),
	STATE(scrub_config, OWN_SCRUB_STATE),
	VERIFYING,
	HASHING(check_config),
	{ .name = NULL },
};

const struct opt pipe_options[] = {
	DIGEST(pipe_config, "what the digest is (default: what has its length)"),
	{ .name = "manifest",
	  .kind = OPT_TEXT,
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct pipe_config, manifest),
	  .help = "the operand is a name, whose digest stands in this manifest" },
	MAC_OPTION(pipe_config, hmac, "use no manifest but one with an HMAC by this key"),
	PROGRESS(pipe_config),
	{ .name = NULL },
};

const struct opt protect_options[] = {
	OUTPUT(protect_config,
	       "write FILE and its volumes (default: the operand with .par2 behind it)"),
	{ .name = "redundancy",
	  .kind = OPT_NUMBER,
	  .argument = "PERCENT",
	  .min = 1,
	  .max = 100,
	  .offset = offsetof(struct protect_config, redundancy),
	  .help = "of all blocks, how many may be lost and restored (default: 5)" },
	{ .name = "block-size",
	  .kind = OPT_SIZE,
	  .argument = "SIZE",
	  .min = 4,
	  .max = LIMIT_PAR2_SLICE_BYTES,
	  .offset = offsetof(struct protect_config, block_size),
	  .help = "a multiple of 4 (default: what gives about 2000 blocks)" },
	FLAG(protect_config, is_recursive, 1, "recursive", 'r',
	     "protect the regular files in folders too"),
	WALK_LIMITS(protect_config, limits),
	FOLDER_OPTION(protect_config, directory),
	JOBS(protect_config),
	WRITTEN(protect_config),
	PROGRESS(protect_config),
	{ .name = NULL },
};

const struct opt repair_options[] = {
	FLAG(repair_config, is_purging, 1, "purge", 0,
	     "keep no damaged files once all are repaired"),
	FLAG(repair_config, is_dry_run, 1, "dry-run", 0,
	     "show what would be repaired, and change nothing"),
	FLAG(repair_config, overwrites_newer, 1, "overwrite-newer", 0,
	     "also restore files that are newer than the set, undoing their edits"),
	QUIET(repair_config),
	FOLDER_OPTION(repair_config, directory),
	JOBS(repair_config),
	JSON(repair_config),
	PROGRESS(repair_config),
	{ .name = NULL },
};

const struct opt list_options[] = {
	ZERO(list_config, "end records with NUL and escape nothing"),
	JSON(list_config),
	{ .name = NULL },
};

const struct opt test_options[] = {
	FLAG(test_config, is_recursive, 1, "recursive", 'r',
	     "test the files in folders too that can be tested"),
	WALK_LIMITS(test_config, limits),
	QUIET(test_config),
	STATUS(test_config),
	ZERO(test_config, "end records with NUL and escape nothing"),
	JOBS(test_config),
	JSON(test_config),
	PROGRESS(test_config),
	{ .name = NULL },
};

const struct opt parity_options[] = {
	{ .name = "output",
	  .letter = 'o',
	  .kind = OPT_TEXTS,
	  .argument = "FILE",
	  .hint = OPT_HINT_FILE,
	  .offset = offsetof(struct parity_config, outputs),
	  .help = "write the parity to FILE; a second -o lets two lost files be restored" },
	FLAG(parity_config, is_replacing, 1, "replace", 0,
	     "replace parity files that are there already"),
	{ .name = "directory",
	  .letter = 'C',
	  .kind = OPT_TEXT,
	  .argument = "DIR",
	  .hint = OPT_HINT_DIR,
	  .offset = offsetof(struct parity_config, directory),
	  .help = "all names start at DIR, those of the output too" },
	JOBS(parity_config),
	WRITTEN(parity_config),
	PROGRESS(parity_config),
	{ .name = NULL },
};
