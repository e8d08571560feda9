/*
 * Counts and prints the verdict, such as OK or FAILED, for each file that a verifier has read.
 */
#include "bin/ckcheck/check/verifier.h"

#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "cli/row.h"
#include "os/log.h"
#include "bin/ckcheck/scan/coverage.h"

#include "base/banned.h"

static void open_row(struct row *row, const struct verify_config *config, struct out *out,
		     const char *verdict, const char *path)
{
	if (config->is_json)
		row_open(row, out, ROW_JSON);
	else
		row_open(row, out, config->is_zero ? ROW_ZERO : ROW_TSV);
	row_text(row, "verdict", span_str(verdict));
	row_text(row, "path", span_str(path));
}

void verify_write_row(const struct verify_config *config, struct out *out, const char *verdict,
		      const char *path, const char *from)
{
	struct row row;

	if (config->is_status)
		return;
	open_row(&row, config, out, verdict, path);
	if (from != NULL)
		row_text(&row, "from", span_str(from));
	row_close(&row);
}

void verify_write_result(const struct verify_config *config, struct out *out, const char *verdict,
			 const char *path, const char *alg, const char *error)
{
	struct row row;

	if (config->is_status || (config->is_quiet && strcmp(verdict, "OK") == 0))
		return;
	open_row(&row, config, out, verdict, path);
	if (config->is_json && alg != NULL)
		row_text(&row, "alg", span_str(alg));
	if (config->is_json && error != NULL)
		row_text(&row, "error", span_str(error));
	row_close(&row);
}

/* Return a listed path as seen from the user's directory. It is valid until the next call. */
static const char *shown_path(struct verifier *v, const char *path)
{
	if (v->prefix == NULL || path[0] == '/')
		return path;
	buf_reset(&v->shown);
	buf_addf(&v->shown, "%s/%s", v->prefix, path_strip_dot(path).data);
	return buf_error(&v->shown) < 0 ? path : v->shown.data;
}

/* Count a missing file. If its name is a URL, remember the directory for a hint about --base. */
static void note_missing(struct verifier *v, const char *path)
{
	bool is_first_url = !verifier_is_audit(v) && v->site == NULL && download_is_url(path);
	char *directory = is_first_url ? path_dir(path) : NULL;

	v->tally.missing++;
	if (directory != NULL && download_is_url(directory))
		v->site = mem_copy(directory, strlen(directory));
	mem_free(directory);
}

/* Write a file's verdict. `alg` is the name of the algorithm that matched, or NULL. */
static void write_verdict(struct verifier *v, const char *verdict, const struct hash_job *job,
			  const char *alg)
{
	char *url = job->source == HASH_FETCHED ? entry_name_redacted(job->path) : NULL;

	verify_write_result(v->config, v->out, verdict,
			    url != NULL ? url : shown_path(v, job->path), alg,
			    job->verdict == HASH_DONE ? NULL : job->err.text);
	mem_free(url);
}

/* Count a file that is not OK, and return its verdict. */
static const char *count_problem(struct verifier *v, enum verify_edits_verdict verdict)
{
	if (verdict == VERIFY_EDITED)
		v->tally.edited++;
	else
		v->tally.mismatched++;
	return verdict == VERIFY_EDITED ? "EDITED" : "FAILED";
}

/* Count a file that differs, and return its verdict. NULL leaves it to verifier_on_deferred. */
static const char *judge_mismatch(struct verifier *v, const struct verify_job *job)
{
	const enum verify_edits_verdict verdict =
		verify_edits_judge(&v->edits, &job->hash, job->algs);

	if (verdict == VERIFY_LATER)
		return NULL;
	/* Count the lines whose algorithm may have been misidentified, for the final hints. */
	if (verdict == VERIFY_FAILED) {
		v->tally.md5 += job->algs == 1u << DIGEST_MD5 && job->hash.part_count == 0;
		v->tally.untagged += (job->hash.algs_guess & DIGEST_SHA3_ALGS) != 0;
	}
	return count_problem(v, verdict);
}

void verifier_on_deferred(void *context, const char *listed, enum verify_edits_verdict verdict,
			  const char *alg)
{
	struct verifier *v = context;
	const char *path = shown_path(v, listed);

	coverage_add_verdict(v->config->coverage, listed, verdict == VERIFY_OK);
	if (verdict == VERIFY_OK) {
		v->tally.good++;
		verify_write_result(v->config, v->out, "OK", path, alg, NULL);
		return;
	}
	verify_write_row(v->config, v->out, count_problem(v, verdict), path, NULL);
	failure_sample_add(&v->tally.bad, path);
}

/* Return whether a line that was read as cksum has a 16-bit sum and a size in 512-byte blocks. */
static bool is_sysv_sum(const struct verify_job *verify_job)
{
	const struct hash_job *job = &verify_job->hash;

	return verify_job->is_untagged && verify_job->algs == 0 && job->expected[0] == 0 &&
	       job->expected[1] == 0 && job->expected_size == (job->size + 511) / 512;
}

/*
 * Count a mismatch and return its verdict. That is UNKNOWN if the line or the manifest's name
 * indicates an unsupported algorithm. Otherwise it is FAILED, or NULL if the verdict must wait
 * because the file may have been edited.
 */
static const char *report_mismatch(struct verifier *v, const struct verify_job *job)
{
	const char *unsupported = NULL;

	if (is_sysv_sum(job)) {
		if (v->tally.unknown++ == 0)
			log_error("%s: System V checksums are not supported", v->reader.name);
		return "UNKNOWN";
	}
	/*
	 * If the line has a digest but names no algorithm, the manifest's file name may name one
	 * that is not supported, as SM3SUMS does.
	 */
	if (job->is_untagged && job->algs != 0)
		unsupported = manifest_unsupported(
			span_str(path_name(v->reader.name)),
			digest_alg((enum digest_id)__builtin_ctz(job->algs))->size);
	if (unsupported == NULL)
		return judge_mismatch(v, job);
	if ((job->algs & v->tally.algs) != 0) /* other files have matched by a supported one */
		return judge_mismatch(v, job);
	if (v->tally.unknown++ == 0)
		log_error("%s: its name indicates %s, which is not supported", v->reader.name,
			  unsupported);
	return "UNKNOWN";
}

/*
 * Count a file that matches its line, remember its algorithm, and return "OK", or NULL to leave it
 * to verifier_on_deferred. Warn once if the name of the manifest indicates another algorithm.
 */
static const char *note_match(struct verifier *v, const struct verify_job *job)
{
	enum digest_id id = hash_match(&job->hash);

	if (job->is_untagged && !v->is_misnamed)
		v->is_misnamed =
			entry_name_warn_misnamed(v->reader.name, v->reader.parser.algs_hint, id);
	if (id != DIGEST_COUNT)
		v->tally.algs |= (uint32_t)1 << id;
	if (verify_edits_judge(&v->edits, &job->hash, job->algs) == VERIFY_LATER)
		return NULL;
	v->tally.good++;
	return "OK";
}

/* Write the verdict for a symbolic link that exists. */
static void judge_symlink(struct verifier *v, const struct verify_job *job)
{
	coverage_add_verdict(v->config->coverage, "", job->has_target); /* it covers no file */
	write_verdict(v, job->has_target ? "OK" : "FAILED", &job->hash, NULL);
	if (!job->has_target)
		failure_sample_add(&v->tally.bad, shown_path(v, job->hash.path));
	if (job->has_target)
		v->tally.good++;
	else
		v->tally.mismatched++;
}

/* Return whether a missing file gets no verdict, as with --ignore-missing or in a Release file. */
static bool ignores_missing_file(const struct verifier *v, const struct hash_job *job)
{
	if (!v->config->ignores_missing && !v->reader.parser.is_release)
		return false;
	if (v->lookup != NULL)
		return false; /* the user has named this file */
	/*
	 * Corruption that puts NULs into a manifest merges its lines into one name. Do not ignore
	 * such a name, or many files would go unchecked.
	 */
	return v->config->is_zero || !v->reader.parser.is_zero || strchr(job->path, '\n') == NULL;
}

void verifier_on_result(void *context, void *verify_job)
{
	struct verifier *v = context;
	struct hash_job *job = verify_job;
	const char *verdict = NULL, *matched_alg = NULL;

	if (job->verdict == HASH_MISSING) /* only the algorithms of its line describe it */
		job->algs &= ~v->edits.extra_algs | ((struct verify_job *)verify_job)->algs;
	if (job->verdict == HASH_MISSING && verifier_defer_missing(v, verify_job))
		return;
	if (verifier_is_audit(v) && v->listener->entry(v->listener->context, job)) {
		v->tally.ignored++;
		return;
	}
	switch (job->verdict) {
	case HASH_DONE:
		if (job->is_symlink) {
			judge_symlink(v, verify_job);
			return;
		}
		matched_alg = hash_match_name(job);
		verdict = matched_alg != NULL ? note_match(v, verify_job)
					      : report_mismatch(v, verify_job);
		if (verdict == NULL)
			return; /* verifier_on_deferred prints it later */
		break;
	case HASH_MISSING:
		/* A Debian Release file may list files that a mirror lacks. Count them. */
		v->tally.absent += v->reader.parser.is_release;
		if (ignores_missing_file(v, job)) {
			v->tally.ignored++;
			return;
		}
		verdict = "MISSING";
		note_missing(v, job->path);
		break;
	case HASH_UNREADABLE:
		verdict = "UNREADABLE";
		v->tally.unreadable++;
		v->denied += job->source == HASH_FETCHED && job->is_denied;
		v->has_refused |= job->is_refused;
		break;
	case HASH_UNSTABLE:
		verdict = "UNSTABLE";
		v->tally.unstable++;
		break;
	case HASH_UNKNOWN:
		verdict = "UNKNOWN";
		if (v->tally.unknown++ == 0) /* log only the first reason */
			log_error_cause(&job->err, "%s", v->reader.name);
		break;
	}
	coverage_add_verdict(v->config->coverage, job->path, matched_alg != NULL);
	if (job->verdict == HASH_UNREADABLE || job->verdict == HASH_UNSTABLE)
		log_error_cause(&job->err, "%s", shown_path(v, job->path));
	write_verdict(v, verdict, job, matched_alg);
	if (matched_alg == NULL)
		failure_sample_add(&v->tally.bad, shown_path(v, job->path));
}
