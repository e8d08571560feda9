/*
 * Implements `ckcheck check`, which verifies the files that manifests, PAR2 sets and parity sets
 * list.
 *
 * Manifests are passed to bin/ckcheck/check/verify.c, which prints its own results. For PAR2
 * sets and parity sets, this file prints the result for each file and the advice on how to repair
 * it.
 */
#include "bin/ckcheck/verbs/check.h"

#include <stddef.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "net/http/download.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/check/discover.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/par2/blocks.h"
#include "bin/ckcheck/par2/volumes.h"
#include "bin/ckcheck/raid/raid_set.h"
#include "bin/ckcheck/scan/failure_sample.h"
#include "bin/ckcheck/set/set_kind.h"
#include "bin/ckcheck/single/check_one.h"
#include "bin/ckcheck/single/expected.h"
#include "bin/ckcheck/verbs/common_options.h"
#include "bin/ckcheck/verbs/inputs.h"

#include "base/banned.h"

struct check_config {
	struct verify_config verify;
	const char *expected; /* the digest of the only operand, or NULL */
	const char *manifest; /* lists the operands, or NULL */
};

static_assert(offsetof(struct check_config, verify) == 0, "shared options use its offsets");

static const char *verdict_of(enum file_state state)
{
	switch (state) {
	case FILE_INTACT:
		return "OK";
	case FILE_DAMAGED:
		return "FAILED";
	case FILE_MISSING:
		return "MISSING";
	case FILE_READ_ERROR:
	case FILE_UNREADABLE:
		return "UNREADABLE";
	}
	return "UNREADABLE";
}

/* Write the verdict for a file of a set, add it to `bad` unless it is OK, and return its status. */
static enum exit_code report_file(const struct verify_config *config, struct out *out,
				  enum file_state state, const char *path,
				  struct failure_sample *bad)
{
	coverage_add_verdict(config->coverage, path, state == FILE_INTACT);
	verify_write_result(config, out, verdict_of(state), path, NULL, NULL);
	if (state == FILE_INTACT)
		return EXIT_YES;
	failure_sample_add(bad, path);
	return state >= FILE_READ_ERROR ? EXIT_IO : EXIT_NO;
}

/* The files of a set are not read by a hash pool, which would evict them itself. */
static void evict_if_requested(const struct verify_config *config, const struct subtree *tree,
			       const char *path)
{
	const int fd =
		config->reading == HASH_EVICT_FIRST ? subtree_open_regular(tree, path, NULL) : -1;

	if (fd >= 0)
		hash_source_evict(fd);
	fd_release(fd);
}

static const char *files_are(size_t count)
{
	return count == 1 ? "file is" : "files are";
}

/* Log whether the recovery blocks suffice to repair the set. */
static void log_repair_advice(const struct blocks *blocks, const char *path,
			      const struct failure_sample *bad)
{
	const struct volumes *volumes = blocks->volumes;
	const size_t available = volumes->recovery_count, bad_files = (size_t)bad->count;

	if (bad_files == 0 && available == 0)
		volumes_log_no_recovery(path);
	if (bad_files == 0)
		return;
	if (blocks->lost <= available) /* each recovery block can replace one lost block */
		log_error_hint(LOG_TEXT("%s: %zu of %zu %s not OK (%zu block%s lost, %zu "
					"recovery block%s)%s",
					path, bad_files, volumes->set->file_count,
					files_are(volumes->set->file_count), blocks->lost,
					num_plural(blocks->lost), available, num_plural(available),
					failure_sample_text(bad)),
			       "run 'ckcheck repair' to restore them");
	else
		log_error("%s: %zu of %zu %s not OK (%zu block%s lost, only %zu recovery "
			  "block%s, %zu too few for a repair)%s",
			  path, bad_files, volumes->set->file_count,
			  files_are(volumes->set->file_count), blocks->lost,
			  num_plural(blocks->lost), available, num_plural(available),
			  blocks->lost - available, failure_sample_text(bad));
}

/*
 * Verify the files of a PAR2 set, write a verdict for each, and log whether they can be repaired.
 */
static enum exit_code check_par2_set(const struct verify_config *config, const char *path,
				     const struct subtree *tree, struct progress *progress,
				     struct out *out)
{
	const struct volumes_config opening = { .tree = tree,
						.volume_tree = tree,
						.directory = config->directory,
						.progress = progress };
	struct volumes volumes;
	struct blocks blocks;
	struct failure_sample bad = { .count = 0 };
	size_t newer_count = 0; /* differing files that are newer than the set */
	enum exit_code code = volumes_open(&volumes, path, &opening);

	if (code != EXIT_YES)
		return code;
	volumes_match_names(&volumes);
	for (size_t f = 0; f < volumes.set->file_count; f++) {
		char *file = path_join(span_str(volumes.directory),
				       span_str(volumes.set->files[f].name));

		evict_if_requested(config, tree, file);
		mem_free(file);
	}
	blocks_find(&blocks, &volumes, NULL, (struct opt_operands){ .count = 0 }, config->jobs);
	for (size_t f = 0; f < volumes.set->file_count; f++) {
		code = exit_worse(
			code, report_file(config, out, blocks.states[f], blocks.sources[f], &bad));
		newer_count += blocks_file_is_newer(&blocks, f);
	}
	(void)out_flush(out); /* print rows before the summary; errors are reported at exit */
	if (volumes.recovery_count == 0) /* a set without recovery blocks protects nothing */
		code = exit_worse(code, EXIT_NO);
	if (!config->is_status) {
		log_repair_advice(&blocks, path, &bad);
		repair_log_newer(path, newer_count);
	}
	blocks_release(&blocks);
	volumes_release(&volumes);
	return code;
}

/*
 * Verify the files of a parity set, write a verdict for each, and log whether they can be repaired.
 */
static enum exit_code check_raid_set(const struct verify_config *config, const char *path,
				     const struct subtree *tree, struct progress *progress,
				     struct out *out)
{
	struct raid_set raid;
	enum exit_code code = raid_set_open(&raid, tree, path, progress);
	struct failure_sample bad = { .count = 0 };
	size_t lost_blocks = 0, newer_count = 0;

	/*
	 * Find the directory of the set's files: guess it with -r, and otherwise take it from -C or
	 * the set's path. Then check the files.
	 */
	if (code == EXIT_YES && config->is_recursive)
		raid_set_locate(&raid, path);
	else if (code == EXIT_YES)
		code = raid_set_place(&raid, path, config->directory);
	for (size_t f = 0; code == EXIT_YES && f < raid.count; f++)
		evict_if_requested(config, tree, raid.set->files[f].name);
	if (code == EXIT_YES)
		code = raid_set_check(&raid, tree, config->jobs);
	if (code != EXIT_YES) {
		raid_set_release(&raid);
		return code;
	}
	for (size_t f = 0; f < raid.count; f++) {
		code = exit_worse(code, report_file(config, out, raid.all[f].state,
						    raid.set->files[f].name, &bad));
		newer_count += raid_set_file_is_newer(&raid, f);
	}
	/* The last file is a parity file, which spans all block positions. */
	for (size_t b = 0; b < raid.set->files[raid.count - 1].block_count; b++)
		lost_blocks += raid_set_is_block_lost(&raid, b);
	(void)out_flush(out); /* print rows before the summary; errors are reported at exit */
	/* If the parity files disagree, raid_set_report_mismatch logs that instead of advice. */
	if (bad.count > 0 && !config->is_status && !raid_set_report_mismatch(&raid, path)) {
		if (lost_blocks == 0)
			log_error_hint(LOG_TEXT("%s: %zu of %zu %s not OK%s", path,
						(size_t)bad.count, raid.count,
						files_are(raid.count), failure_sample_text(&bad)),
				       "run 'ckcheck repair' to restore them");
		else
			log_error("%s: %zu of %zu %s not OK; %zu block%s damaged in more than %zu "
				  "of them and cannot be restored%s",
				  path, (size_t)bad.count, raid.count, files_are(raid.count),
				  lost_blocks, lost_blocks == 1 ? " is" : "s are",
				  raid.set->parity_count, failure_sample_text(&bad));
	}
	if (!config->is_status)
		repair_log_newer(path, newer_count);
	raid_set_release(&raid);
	return code;
}

static enum exit_code check_set(const struct verify_config *config, const char *path,
				const struct subtree *tree, struct progress *progress,
				struct out *out)
{
	if (set_kind_of(tree, path) == SET_PARITY)
		return check_raid_set(config, path, tree, progress, out);
	return check_par2_set(config, path, tree, progress, out);
}

/* If an operand is a digest and names no file, log a hint and return true. */
static bool refuse_digest(struct opt_operands operands)
{
	for (size_t i = 0; i < operands.count; i++) {
		if (!expected_is_digest(operands.items[i]) ||
		    subtree_has(&subtree_anywhere, operands.items[i]))
			continue;

		log_error_hint("check takes a manifest, not a digest",
			       "ckcheck check --expect %s %s", HINT_WORD(operands.items[i]),
			       HINT_PATH(operands.count == 2 ? operands.items[1 - i] : "FILE"));
		return true;
	}
	return false;
}

/* If the operands are a manifest and a file to verify, log a hint and return true. */
static bool refuse_data_file(struct opt_operands operands)
{
	const char *file, *manifest;
	bool is_data[2];

	if (operands.count != 2)
		return false;
	for (size_t i = 0; i < 2; i++) {
		if (set_kind_of(&subtree_anywhere, operands.items[i]) != SET_NONE)
			return false; /* a PAR2 or parity set */
		is_data[i] = discover_is_data_file(operands.items[i]);
	}
	if (is_data[0] == is_data[1])
		return false;
	file = HINT_PATH(operands.items[is_data[0] ? 0 : 1]);
	manifest = HINT_PATH(operands.items[is_data[0] ? 1 : 0]);
	log_error_hint(LOG_TEXT("%s is not a manifest", file), "ckcheck check --manifest %s %s",
		       manifest, file);
	return true;
}

/* If no operand can be a manifest, log one error, for the first, and return its status. */
static enum exit_code refuse_without_manifest(const struct verify_config *config,
					      struct opt_operands operands)
{
	const char *first = operands.items[0];
	struct err why;

	if (operands.count == 0 || config->is_recursive)
		return EXIT_YES;
	/* Go backwards, so that `why` ends up describing the first operand. */
	for (size_t i = operands.count; i-- > 0;) {
		const char *path = operands.items[i];

		if (inputs_is_directory(path))
			continue; /* without -r, a directory is of no use */
		if (config->hmac != NULL)
			return EXIT_YES; /* nothing is parsed before it has been authenticated */
		if (config->is_lenient)
			return EXIT_YES; /* malformed lines are allowed */
		if (set_kind_of(&subtree_anywhere, path) != SET_NONE)
			return EXIT_YES; /* a PAR2 or parity set */
		if (!discover_is_unparsable(config, path, &why))
			return EXIT_YES; /* it may be a manifest */
	}
	if (inputs_is_directory(first)) {
		log_error_hint(LOG_TEXT("%s is a directory, not a manifest", first),
			       "to check the manifests in it: ckcheck check -r %s",
			       HINT_PATH(first));
		return EXIT_USAGE;
	}
	err_hint(&why, -EBADMSG, "use --expect DIGEST, or: ckcheck check --manifest MANIFEST %s",
		 HINT_PATH(first));
	log_error_cause(&why, "not a manifest: %s", first);
	return EXIT_MALFORMED;
}

/* Log an error, and return true, if a file to verify is a URL, which may contain credentials. */
static bool refuse_url(struct opt_operands files)
{
	for (size_t i = 0; i < files.count; i++) {
		if (!download_is_url(files.items[i]))
			continue;
		log_error_hint("with --expect or --manifest, FILE must be a local file, not a URL",
			       "to download and verify a file: ckcheck fetch --expect DIGEST URL");
		return true;
	}
	return false;
}

/* Verify only the given files against the manifest of --manifest. */
static enum exit_code check_named_files(const struct check_config *options,
					struct opt_operands files, struct out *out)
{
	char *const paths[] = { (char *)(uintptr_t)options->manifest, NULL }; /* only read */
	const struct opt_operands manifest = { .items = paths, .count = 1 };
	struct verify_config config = options->verify;
	enum exit_code code;

	if (files.count == 0) {
		log_error_hint("--manifest requires a FILE to verify",
			       "to verify all listed files: ckcheck check %s",
			       HINT_PATH(options->manifest));
		return EXIT_USAGE;
	}
	if (!inputs_check(files, options->manifest))
		return EXIT_USAGE;
	config.files = files;
	code = refuse_without_manifest(&config, manifest);
	return code == EXIT_YES ? verify_all(&config, manifest, out, NULL) : code;
}

/*
 * Run `ckcheck check` in one of its modes: one file with --expect, named files with --manifest, the
 * manifests and sets in the operands, or with -r all those that are found below them.
 */
static enum exit_code check_run(const void *arg, struct opt_operands operands, struct out *out)
{
	const struct check_config *options = arg;
	const struct verify_config *config = &options->verify;
	struct verify_config adjusted = *config;
	struct discovered found;
	enum exit_code code;

	if (options->expected != NULL && expected_refuse_url(options->expected))
		return EXIT_USAGE;
	if (options->expected != NULL && operands.count != 1) {
		log_error("--expect requires a DIGEST and one FILE, or - for standard input");
		return EXIT_USAGE;
	}
	if ((options->expected != NULL || options->manifest != NULL) && refuse_url(operands))
		return EXIT_USAGE;
	if (options->expected != NULL)
		return check_one_file(config, options->expected, operands.items[0], out);
	if (options->manifest != NULL)
		return check_named_files(options, operands, out);
	/* Catch a digest or a data file that was given in place of a manifest. */
	if (refuse_digest(operands))
		return EXIT_USAGE;
	/* With a key, nothing is parsed before it has been authenticated. */
	if (!config->is_recursive && config->hmac == NULL && refuse_data_file(operands))
		return EXIT_USAGE;
	if (!inputs_check(operands, NULL))
		return EXIT_USAGE;
	code = refuse_without_manifest(config, operands);
	if (code != EXIT_YES)
		return code;
	/* -C usually names a copy, whose cached pages would hide what has reached the disk. */
	if (config->directory != NULL && config->reading == HASH_CACHED)
		adjusted.reading = HASH_EVICT_FIRST;
	if (!config->is_recursive)
		return verify_all(&adjusted, operands, out, check_set);
	/* With -r, search the operands, check what was found, and report what that covers. */
	code = discover(&found, config, operands);
	operands.items = found.paths;
	operands.count = found.count;
	adjusted.roots = found.roots; /* each may list only files below its root */
	adjusted.coverage = &found.coverage;
	if (found.count > 0)
		code = exit_worse(code, verify_all(&adjusted, operands, out, check_set));
	(void)out_flush(out); /* print rows before the summary; errors are reported at exit */
	if (found.count > 0 && !config->is_status && out->error == 0)
		coverage_log(&found.coverage, found.count, config->is_quiet != 0);
	discover_release(&found);
	return code;
}

static struct check_config check_config = {
	.verify = { .alg = -1 },
};

static const struct opt check_options[] = {
	OPT_TEXT("expect", 0, check_config, expected, "DIGEST",
		 "verify the operand itself against this checksum",
		 .conflicts = "recursive only ignore-missing basename directory hmac base"),
	OPT_TEXT("manifest", 0, check_config, manifest, "FILE",
		 "verify the operands themselves against this manifest", .hint = OPT_HINT_FILE,
		 .conflicts = "expect recursive only ignore-missing basename directory base"),
	DIGEST(verify_config, "require this algorithm on every line (default: detect it)"),
	OPT_FLAG("recursive", 'r', verify_config, is_recursive,
		 "check all manifests and sets below the given directories",
		 .conflicts = "directory base"),
	WALKING,
	ONLY("recursive"),
	QUIET(verify_config),
	STATUS(verify_config),
	OPT_FLAG_VALUE("strict", 0, verify_config, is_lenient, 0,
		       "treat malformed lines as an error (default)"),
	OPT_FLAG("lenient", 0, verify_config, is_lenient,
		 "ignore malformed lines, as sha256sum does"),
	OPT_FLAG("ignore-missing", 0, verify_config, ignores_missing,
		 "ignore files that do not exist"),
	OPT_FLAG("basename", 0, verify_config, is_basename,
		 "ignore the directory part of each name"),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	VERIFYING,
	OPT_TEXT("base", 0, verify_config, base, "URL", "download the files from this base URL"),
	MAX_SIZE(verify_config, "1T, or 1G if its length is unknown"),
	PART_SIZE(verify_config, "part size of S3 multipart checksums (default: try common sizes)"),
	HASHING(verify_config),
	TLS_OPTIONS(verify_config, tls),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Input", .first = "expect" },
	{ .title = "Results", .first = "quiet" },
	{ .title = "Manifest", .first = "basename" },
	{ .title = "Reading and reporting", .first = "max-size" },
	{ .title = NULL },
};

const struct opt_verb check_verb = {
	.name = "check",
	.summary = "Verify files against a checksum, a manifest or a recovery set.",
	.operands = "[MANIFEST...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = check_options,
	.groups = option_groups,
	.config = &check_config,
	.run = check_run,
	.example = "ckcheck check -q SUMS\n",
};
