/*
 * Logs the summary and the hints for a manifest that has been verified, and chooses its exit
 * status.
 */
#include "bin/ckcheck/check/verifier.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "base/shell_quote.h"
#include "cli/standard_input.h"
#include "os/log.h"

#include "base/banned.h"

void verify_log_no_files(const char *manifest, const char *verb)
{
	log_error_hint(
		LOG_TEXT("cannot %s %s: all listed files are missing", verb, manifest),
		"check that the disk is mounted, or set the base directory with -C DIR; if the "
		"files were moved, run update with their new DIRECTORY; if they were deleted or "
		"encrypted, restore them from a backup, but not the manifest or its state");
}

/* Suggest why the files were not found: their names may be relative to another location. */
static void hint_at_directory(const struct verifier *v)
{
	char *directory = path_dir(v->reader.name);

	if (v->config->base != NULL || v->config->is_status || v->lookup != NULL) {
		mem_free(directory);
		return; /* the user has said where the files are, or wants no output */
	}
	if (v->site != NULL) /* the directory of a missing file whose name is a URL */
		log_error_hint(LOG_TEXT("%s: the names are URLs", v->reader.name),
			       "use --base %s/ to download the files", HINT_WORD(v->site));
	else if (download_is_url(v->reader.name)) /* the manifest was downloaded */
		log_error_hint(
			LOG_TEXT("%s: the files were not found on this host", v->reader.name),
			"use --base %s/ to download them", HINT_WORD(directory));
	else if (v->config->only.count > 0 && v->config->directory == NULL)
		log_error_hint(
			LOG_TEXT("%s: names are relative to the current directory", v->reader.name),
			"use -C DIR, or: ckcheck check --manifest %s FILE",
			HINT_WORD(v->reader.name));
	else if (v->config->is_recursive)
		log_error_hint(
			LOG_TEXT("%s: with -r, names are relative to the manifest's directory",
				 v->reader.name),
			"check it separately with -C DIR, or skip it with --exclude");
	else if (v->config->directory == NULL && !v->reader.parser.is_release) /* a plain check */
		log_error_hint(
			LOG_TEXT("%s: names are relative to the current directory", v->reader.name),
			"use -C %s to change that, or --basename to ignore their directories",
			strchr(v->reader.name, '/') == NULL ? "DIR" : HINT_PATH(directory));
	mem_free(directory);
}

/*
 * Suggest -a xxh128 if all files have failed as MD5. An untagged 32-digit checksum is usually MD5,
 * but xxhsum writes XXH128 in the same form. XXH128 is deliberately not tried automatically: an
 * attacker can craft a file with any XXH128 value, and that file would then pass an MD5 line.
 */
static void hint_at_xxhsum(const struct verifier *v, uint64_t files)
{
	if (v->tally.md5 == files && v->config->alg < 0 && v->reader.parser.has_standard)
		log_error_hint(LOG_TEXT("%s: checksums were assumed to be MD5", v->reader.name),
			       "if xxhsum wrote them, use -a xxh128");
}

void verifier_warn_of_absent_files(const struct verifier *v)
{
	if (v->tally.absent == 0 || v->lookup != NULL)
		return;
	if (v->config->is_status || v->config->is_quiet || v->config->ignores_missing)
		return;
	log_warning("%s: entries skipped because their files do not exist: %llu (mirrors do not "
		    "carry every listed file)",
		    v->reader.name, (unsigned long long)v->tally.absent);
}

/*
 * Return whether the manifest is only the line MANIFEST_EMPTY_SHARE, and may pass with no entries.
 * That is limited to a plain check of standard input, because a stored manifest that was replaced
 * by this line must not pass for a verified one.
 */
static bool accepts_empty_share(const struct verifier *v)
{
	if (!v->reader.parser.is_empty_share || !standard_input_is_consumed_by(v->reader.name))
		return false;
	return !verifier_is_audit(v) && v->config->only.count == 0 && v->lookup == NULL &&
	       v->config->hmac == NULL;
}

/* Explain why files were refused: they lie outside the permitted tree, or are not regular. */
static void hint_at_refusal(const struct verifier *v)
{
	if (v->config->directory != NULL)
		log_error_hint(LOG_TEXT("%s: only regular files below %s are read", v->reader.name,
					v->config->directory),
			       "if you trust the manifest and the links, use -L, which reads "
			       "files wherever the links lead");
	else
		log_error_hint(
			LOG_TEXT("%s: only regular files below the searched directories are read",
				 v->reader.name),
			"if you trust this manifest, check it by name");
}

enum exit_code verifier_summarize(const struct verifier *v)
{
	const struct verify_tally *tally = &v->tally;
	uint64_t files = tally_file_count(tally); /* those that have a verdict */
	enum exit_code code = EXIT_YES;

	if (accepts_empty_share(v))
		return EXIT_YES; /* the manifest declares that it lists no files on purpose */
	if (files + tally->ignored == 0) /* the manifest has no entries */
		return entry_reader_refuse_empty(&v->reader);
	if (tally->malformed > 0 && !v->config->is_lenient)
		code = EXIT_MALFORMED;
	/* The downloads that were denied are also among the unreadable files. */
	if (v->denied > 0)
		code = exit_worse(code, EXIT_DENIED);
	if (tally->unreadable + tally->unstable > v->denied)
		code = exit_worse(code, EXIT_IO);
	if (tally->mismatched + tally->edited + tally->missing > 0)
		code = exit_worse(code, EXIT_NO);
	if (tally->unknown > 0)
		code = exit_worse(code, EXIT_UNAVAILABLE);
	if (code != EXIT_YES)
		/* Print rows before the summary; errors are reported at exit. */
		(void)out_flush(v->out);
	if (v->has_refused) /* a file was outside the permitted directory, or not regular */
		hint_at_refusal(v);
	/* --only or --manifest has selected none of the entries. */
	if ((v->config->only.count > 0 || v->lookup != NULL) && !v->has_selected)
		return code; /* the selected paths may be in another manifest */
	/*
	 * If every file is missing, or a missing one has a URL as its name (v->site), the files are
	 * probably elsewhere. Give no hint in an audit whose listener has taken all verdicts.
	 */
	if ((tally->missing == files || v->site != NULL) && (!verifier_is_audit(v) || files > 0))
		hint_at_directory(v);
	if (files == 0 && !verifier_is_audit(v)) {
		log_error("%s: no file was verified", v->reader.name);
		return exit_worse(code, EXIT_NO);
	}
	if (code != EXIT_YES && !v->config->is_status)
		tally_log(tally, v->reader.name, !v->config->is_quiet);
	if (files > 0 && !v->config->is_status) {
		hint_at_xxhsum(v, files);
		tally_hint_at_algorithm(tally, v->reader.name);
	}
	return code;
}
