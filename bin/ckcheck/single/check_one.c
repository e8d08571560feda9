/*
 * Verifies one file against the digest that is given to `ckcheck check --expect`, and reports the
 * result.
 *
 * The path is used exactly as typed. For a name in a manifest, ckcheck also tries other spellings,
 * but here the verified file must be the very file that the user's next command opens.
 */
#include "bin/ckcheck/single/check_one.h"

#include <string.h>

#include "cli/standard_input.h"
#include "codec/manifest/manifest_digest.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/single/expected.h"

#include "base/banned.h"

struct check_one {
	const struct verify_config *config;
	const char *digest, *path;
	struct expected_digests expected;
	struct out *out;
	enum exit_code code;
};

static const struct {
	const char *verdict;
	enum exit_code code;
} failures[] = {
	[HASH_DONE] = { "FAILED", EXIT_NO },
	[HASH_MISSING] = { "MISSING", EXIT_NO },
	[HASH_UNREADABLE] = { "UNREADABLE", EXIT_IO },
	[HASH_UNSTABLE] = { "UNSTABLE", EXIT_IO },
	[HASH_UNKNOWN] = { "UNKNOWN", EXIT_UNAVAILABLE },
};

/* Log both digests. The actual one has the most likely algorithm, and the user's encoding. */
static void log_mismatch(const struct check_one *c, const struct hash_job *job)
{
	const struct manifest_entry *e = c->expected.lines; /* alternatives of one algorithm */
	const enum digest_id id = (enum digest_id)__builtin_ctz(e->algs);
	struct manifest_line line = { .tag = digest_alg(id)->tag, .encoding = e->encoding };
	char buffer[MANIFEST_DIGEST_TEXT_BYTES];

	if (e->part_count > 0) { /* no digest exists if the number of parts differs */
		log_error_hint(LOG_TEXT("%s: expected %s", c->path, c->digest),
			       "'ckcheck sum --part-size SIZE' prints the actual checksum");
		return;
	}
	/* Print each expected digest and then, in one more round, the actual one. */
	for (size_t i = 0; i <= c->expected.count; i++) {
		const bool is_actual = i == c->expected.count;
		struct span text;

		line.digest = span_of(is_actual ? job->digests[id] : e[i].digest, e->digest_size);
		text = manifest_digest_format(&line, buffer);
		log_error("%s: %-8s %.*s", c->path, is_actual ? "actual" : "expected",
			  (int)text.len, text.data);
	}
}

/*
 * Compare the hashed file with the expected digests, of which one must match. Write the verdict,
 * set c->code, and explain a failure.
 */
static void report(void *context, void *arg)
{
	struct check_one *c = context;
	struct hash_job *job = arg;
	const bool is_read = job->verdict == HASH_DONE;
	const char *matched_alg = NULL;

	for (size_t i = 0; is_read && matched_alg == NULL && i < c->expected.count; i++) {
		memcpy(job->expected, c->expected.lines[i].digest, sizeof(job->expected));
		matched_alg = hash_match_name(job);
	}
	c->code = matched_alg != NULL ? EXIT_YES : failures[job->verdict].code;
	verify_write_result(c->config, c->out,
			    matched_alg != NULL ? "OK" : failures[job->verdict].verdict, c->path,
			    matched_alg, is_read ? NULL : job->err.text);
	if (matched_alg != NULL)
		return;
	if (c->code == EXIT_NO && c->config->is_status)
		return; /* --status hides a mismatch or a missing file, but not an error */
	(void)out_flush(c->out); /* print the row first; errors are reported at exit */
	if (is_read)
		log_mismatch(c, job);
	else
		log_error_cause(&job->err, "%s", c->path);
}

enum exit_code check_one_file(const struct verify_config *config, const char *digest,
			      const char *path, struct out *out)
{
	struct check_one c = {
		.config = config, .digest = digest, .path = path, .out = out, .code = EXIT_INTERNAL
	};
	const struct hash_pool_config hashing = {
		.jobs = config->jobs,
		.has_one_file = true,
		.job_size = sizeof(struct hash_job),
		.done = report,
		.out = out,
		.context = &c,
		.progress = (enum progress_mode)config->progress,
		.reading = (enum hash_cache_mode)config->reading,
	};
	const enum exit_code code = expected_parse(digest, config->alg, &c.expected);
	const bool is_stdin = standard_input_is_consumed_by(path);
	struct hash_pool *pool;
	struct hash_job *job;

	if (code != EXIT_YES)
		return code;
	pool = hash_pool_open(&hashing);
	job = hash_pool_job(pool, span_str(is_stdin ? "-" : path));
	job->source = HASH_LISTED;
	verify_expect(job, c.expected.lines, config->part_size);
	/*
	 * Other algorithms with this digest size are tried in a second pass, except for a multipart
	 * digest. Standard input can be read only once, so it gets them all at once.
	 */
	job->algs_guess = job->part_count == 0 ? c.expected.algs_guess : 0;
	if (is_stdin && hash_probe(job->algs_guess, NULL) == 0)
		job->algs |= job->algs_guess;
	hash_pool_submit(pool);
	hash_pool_close(pool);
	return c.code;
}
