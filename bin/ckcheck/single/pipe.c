/*
 * Implements `ckcheck pipe`. Spools standard input to an unnamed temporary file, and copies it to
 * standard output only if it matches the expected digest. The next program in the pipeline
 * therefore never sees a partial or altered download.
 */
#include "bin/ckcheck/single/pipe.h"

#include <errno.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "codec/manifest/manifest.h"
#include "os/fd.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/verify_count.h"
#include "bin/ckcheck/recovery/identity.h"
#include "bin/ckcheck/scan/download_setup.h"
#include "bin/ckcheck/single/expected.h"
#include "bin/ckcheck/single/manifest_lookup.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10
};

static const char buffer_failure_text[] = "cannot buffer the input in TMPDIR (default: /tmp)";

/* Look up the digests of the file `name` in config->manifest, as manifest_lookup_run does. */
static enum exit_code find_digest(const struct pipe_config *config, const char *label,
				  const char *name, struct expected_digests *out)
{
	struct download_tls tls = { .credentials = NULL };
	const struct manifest_lookup lookup = { .manifest = config->manifest,
						.label = label,
						.name = name,
						.hmac = config->hmac,
						.tls = &tls,
						.alg = config->alg };
	enum exit_code code = download_setup(&tls, config->tls, config->manifest);

	if (code == EXIT_YES)
		code = manifest_lookup_run(&lookup, out);
	download_tls_release(&tls);
	return code;
}

struct pipe_input {
	const struct expected_digests *expected;
	uint64_t part_size;
	uint32_t matched; /* mask of the algorithms that have matched */
	struct progress progress;
	char piece[PIECE_BYTES];
};

/* Check that the algorithms are available, before any input is consumed. */
static int probe_algorithms(const struct expected_digests *e, struct err *err)
{
	uint32_t algs = 0;

	for (size_t i = 0; i < e->count; i++)
		algs |= e->lines[i].algs | e->lines[i].algs_fallback;
	return hash_probe(algs, err);
}

/* Compare the temporary file with one entry. Set err for a status other than yes or no. */
static enum exit_code verify_line(struct pipe_input *input, const struct manifest_entry *line,
				  int file, struct err *err)
{
	struct hash_job job = { .path = (char[]){ "" }, .source = HASH_OPEN, .fd = file };

	verify_expect(&job, line, input->part_size);
	/* Guess other algorithms only for a plain digest: not a multipart or integrity one. */
	if (line->part_count == 0 && line->encoding != MANIFEST_INTEGRITY)
		job.algs_guess = input->expected->algs_guess;
	hash_one(&job, NULL);
	if (job.verdict == HASH_UNKNOWN) { /* the digest cannot be computed */
		*err = job.err;
		return EXIT_UNAVAILABLE;
	}
	if (job.verdict != HASH_DONE) {
		(void)err_wrap(err, err_copy(err, -EIO, &job.err),
			       "cannot read the buffered input");
		return EXIT_IO;
	}
	/* Record which algorithm has matched; DIGEST_COUNT means none. */
	if (hash_match(&job) != DIGEST_COUNT)
		input->matched |= 1u << hash_match(&job);
	return hash_match_name(&job) != NULL ? EXIT_YES : EXIT_NO;
}

/*
 * Compare the temporary file with the expected digests. All must match, unless they are
 * alternatives (is_choice). Set err for a status other than yes or no.
 */
static enum exit_code verify_input(struct pipe_input *input, int file, struct err *err)
{
	enum exit_code code = EXIT_YES;

	for (size_t i = 0; i < input->expected->count; i++) {
		const enum exit_code line_code =
			verify_line(input, &input->expected->lines[i], file, err);

		if (line_code == EXIT_YES && input->expected->is_choice)
			return EXIT_YES;
		code = exit_worse(code, line_code);
	}
	if (code != EXIT_NO || input->expected->unsupported == NULL)
		return code;
	/* The mismatch proves nothing, because the digest may be of an unsupported algorithm. */
	(void)err_set(err, -ENOTSUP,
		      "cannot verify the input: the manifest's name indicates %s, which is not "
		      "supported",
		      input->expected->unsupported);
	return EXIT_UNAVAILABLE;
}

/* Warn if no entry has matched by the algorithm that the manifest's name indicates. */
static void warn_if_misnamed(const struct pipe_input *input)
{
	const struct expected_digests *e = input->expected;
	int id = input->matched == 0 ? DIGEST_COUNT : __builtin_ctz(input->matched);

	if ((input->matched & e->algs_named) == 0 && manifest_is_untagged(e->lines))
		(void)entry_name_warn_misnamed(e->manifest, e->algs_named, (enum digest_id)id);
}

/* Copy all of standard input into the temporary file. Return 0 or a negative errno. */
static int spool_input(struct pipe_input *input, int file, struct err *err)
{
	int64_t n = 0;
	int write_error = 0;

	while (write_error == 0 && (n = fd_read(STDIN_FILENO, input->piece, PIECE_BYTES)) > 0) {
		struct span piece = span_of(input->piece, (size_t)n);

		write_error = fd_write(file, piece);
		progress_add(&input->progress, "standard input", piece.len);
	}
	if (n < 0)
		return err_wrap(err, err_set_errno(err, (int)n), "standard input");
	return write_error < 0 ? err_wrap(err, err_set_errno(err, write_error), buffer_failure_text)
			       : 0;
}

static int copy_to_output(struct pipe_input *input, int file, struct out *out, struct err *err)
{
	uint64_t at = 0;
	int64_t n;

	while ((n = fd_read_at(file, input->piece, PIECE_BYTES, at)) > 0) {
		out_add(out, span_of(input->piece, (size_t)n));
		at += (uint64_t)n;
	}
	return n < 0 ? err_wrap(err, err_set_errno(err, (int)n),
				"cannot read the buffered input, so the output is incomplete")
		     : 0;
}

/*
 * Buffer standard input in a temporary file, verify it, and copy it to out only if it matches.
 * Errors are logged.
 */
static enum exit_code copy_if_verified(const struct pipe_config *c,
				       const struct expected_digests *expected, struct out *out)
{
	struct pipe_input *input = mem_zalloc(1, sizeof(*input));
	enum exit_code code = EXIT_IO;
	struct err err;
	int temporary_fd = file_open_temporary();

	input->expected = expected;
	input->part_size = c->part_size;
	progress_start(&input->progress, (enum progress_mode)c->progress);
	if (temporary_fd < 0)
		(void)err_wrap(&err, err_set_errno(&err, temporary_fd), buffer_failure_text);
	else if (probe_algorithms(expected, &err) < 0)
		code = EXIT_UNAVAILABLE;
	else if (spool_input(input, temporary_fd, &err) == 0)
		code = verify_input(input, temporary_fd, &err);
	progress_end(&input->progress);
	if (code == EXIT_YES)
		warn_if_misnamed(input);
	if (code == EXIT_YES && copy_to_output(input, temporary_fd, out, &err) < 0)
		code = EXIT_IO;
	if (code == EXIT_NO)
		log_error("checksum mismatch: the input was discarded");
	else if (code != EXIT_YES)
		log_failure(&err);
	fd_release(temporary_fd); /* the temporary file is discarded */
	mem_free(input);
	return code;
}

enum exit_code pipe_verify(const struct pipe_config *c, const char *operand, struct out *out)
{
	struct expected_digests expected = { .count = 1 };
	char *label = c->manifest == NULL ? NULL : download_label(c->manifest);
	enum exit_code code;

	code = c->manifest == NULL ? expected_parse(operand, c->alg, &expected)
				   : find_digest(c, label, operand, &expected);
	if (code == EXIT_YES) {
		log_if_stdin_is_terminal();
		code = copy_if_verified(c, &expected, out);
	}
	mem_free(label);
	return code;
}
