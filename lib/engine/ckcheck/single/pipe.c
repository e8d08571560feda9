/*
 * Implements `ckcheck pipe`. Spools standard input to an unnamed temporary file, and copies it to
 * standard output only if it matches the expected digest. The next program in the pipeline
 * therefore never sees a partial or altered download.
 */
#include "engine/ckcheck/single/pipe.h"

#include <errno.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/path.h"
#include "cli/progress.h"
#include "codec/manifest/manifest.h"
#include "engine/ckcheck/manifest/entry_name.h"
#include "engine/ckcheck/manifest/mac.h"
#include "engine/ckcheck/manifest/manifest_file.h"
#include "engine/ckcheck/manifest/verify.h"
#include "engine/ckcheck/manifest/verify_count.h"
#include "engine/ckcheck/recovery/identity.h"
#include "engine/ckcheck/scan/download_setup.h"
#include "engine/ckcheck/scan/unicode_names.h"
#include "engine/ckcheck/single/expected.h"
#include "os/fd.h"
#include "os/file.h"
#include "os/log.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10
};

static const char buffer_failure_text[] = "cannot buffer the input in TMPDIR (default: /tmp)";

/* --- The expected digests. */

/* How well a manifest name matches the name to look up, from worst to best. */
enum name_match {
	MATCH_NONE,
	MATCH_EQUIVALENT_END, /* "equivalent" names differ in Unicode normalization */
	MATCH_END,
	MATCH_EQUIVALENT,
	MATCH_EXACT
};

struct manifest_search {
	const char *manifest; /* its name in messages */
	struct manifest_reader reader;
	struct buf names;
	struct span name; /* the name to look up */
	struct expected_digests *out;
	struct buf decoded; /* scratch space for a decoded BagIt name */
	bool is_bagit;
	struct buf found; /* manifest name of the entries in `out`; empty if none yet */
	enum name_match match; /* of `found` */
	bool is_ambiguous; /* another manifest name matches equally well */
	struct buf normal_name, normal_entry; /* scratch space for match_name */
	bool has_mac;
	struct err unsupported; /* why an entry of `found` was skipped; empty if none was */
	bool has_cryptographic_hash; /* among the entries in `out` */
};

/* Return whether `name` ends with a slash and `end`. */
static bool ends_with_name(struct span name, struct span end)
{
	return name.len > end.len && span_ends(name, end) &&
	       name.data[name.len - end.len - 1] == '/';
}

/*
 * Return how well a name in the manifest matches the name to look up. It may be equal, or end with
 * that name after a slash, either exactly or after Unicode normalization.
 */
static enum name_match match_name(struct manifest_search *s, struct span name)
{
	bool is_end = ends_with_name(name, s->name);
	struct span wanted, normal;

	if (span_equal(name, s->name))
		return MATCH_EXACT;
	wanted = unicode_names_normalize(s->name, &s->normal_name);
	/* If the wanted name is ASCII, avoid normalizing, which needs a library. */
	normal = unicode_names_is_ascii(wanted) ? name
						: unicode_names_normalize(name, &s->normal_entry);
	if (span_equal(normal, wanted))
		return MATCH_EQUIVALENT;
	if (is_end)
		return MATCH_END;
	return ends_with_name(normal, wanted) ? MATCH_EQUIVALENT_END : MATCH_NONE;
}

/*
 * Add a manifest entry to search->out if its name matches the name to look up, and no earlier name
 * has matched better. "x.tar" also matches "dist/x.tar". `unsupported` is NULL, or explains that
 * the entry's algorithm is unknown; such an entry competes for the name, but is not added.
 */
static void compare_name(struct manifest_search *search, const struct manifest_entry *entry,
			 const char *unsupported)
{
	struct span name = entry_name_strip_dot(
		search->is_bagit ? entry_name_decode_bagit(entry->name, &search->decoded)
				 : entry->name);
	enum name_match match;

	/* An entry named "-" stands for the file after which the manifest is named. */
	if (!span_equal(name, search->name))
		name = entry_name_resolve_stdin(name, search->manifest);
	match = match_name(search, name);
	if (match == MATCH_NONE || match < search->match)
		return; /* no match, or a worse one than the best so far */
	if (!span_equal(name, buf_span(&search->found))) {
		/* This is another name than before. Its entries replace those collected so far. */
		search->is_ambiguous = match == search->match; /* two names match equally well */
		search->match = match;
		search->out->count = 0;
		search->unsupported.text[0] = '\0';
		search->has_cryptographic_hash = false;
		buf_reset(&search->found);
		buf_add(&search->found, name); /* cannot overflow: the name came from a record */
	}
	if (unsupported != NULL) {
		(void)err_set(&search->unsupported, -ENOTSUP, "%s", unsupported);
		return;
	}
	search->has_cryptographic_hash |= identity_algs_are_cryptographic(entry->algs);
	/* Count the entry even if it does not fit, so that the caller can report that. */
	if (search->out->count++ < EXPECTED_MAX)
		search->out->lines[search->out->count - 1] = *entry;
}

static bool on_record(void *context, struct span record, uint64_t number)
{
	struct manifest_search *s = context;
	struct manifest_entry entry;
	const char *why;

	(void)number; /* malformed lines are ignored */
	s->has_mac |= span_starts(record, SPAN_LITERAL(MAC_LINE));
	if (manifest_read(&s->reader, record, &s->names, &entry, &why) == MANIFEST_ENTRY)
		compare_name(s, &entry, NULL);
	else if (entry.is_unsupported)
		compare_name(s, &entry, why);
	return true;
}

/* Authenticate the manifest if there is a key, and scan all of it. Log any error. */
static enum exit_code search_manifest(struct manifest_search *s, const struct pipe_config *c)
{
	const struct manifest_file_handler reading = { .record = on_record,
						       .context = s,
						       .is_zero = &s->reader.is_zero,
						       .joins_lines = true,
						       .refuses_signed = true };
	struct buf key = BUF_INIT(LIMIT_KEY_FILE_BYTES);
	enum exit_code code = mac_read_key(c->hmac, &key);
	struct download_tls tls = { .credentials = NULL };
	struct err err;
	int fd, r;

	if (code == EXIT_YES)
		code = download_setup(&tls, c->tls, c->manifest);
	if (code == EXIT_YES) {
		fd = manifest_file_open(&subtree_anywhere, c->manifest, buf_span(&key), &tls, &err);
		r = fd;
		if (fd >= 0) {
			r = manifest_file_read(fd, &reading, &err);
			manifest_file_close(fd);
		}
		if (r < 0) {
			log_error_cause(&err, "%s", s->manifest);
			/* -EKEYREJECTED means that the manifest does not match its HMAC. */
			code = r == -EKEYREJECTED ? EXIT_NO : exit_from_errno(r);
		}
	}
	download_tls_release(&tls);
	buf_release(&key);
	return code;
}

/*
 * Look up the digests of the file `name` in config->manifest, and store them in *out. Fail if the
 * name matches no file or several. Errors are logged. `label` is the manifest's name for messages,
 * and must outlive *out.
 */
static enum exit_code find_digest(const struct pipe_config *config, const char *label,
				  const char *name, struct expected_digests *out)
{
	const struct verify_config options = { .alg = config->alg };
	struct manifest_search search = { .reader = verify_manifest_reader(&options, label),
					  .manifest = label,
					  .names = BUF_INIT(LIMIT_RECORD_BYTES),
					  .found = BUF_INIT(LIMIT_RECORD_BYTES),
					  .decoded = BUF_INIT(LIMIT_RECORD_BYTES),
					  .normal_name = BUF_INIT(LIMIT_RECORD_BYTES),
					  .normal_entry = BUF_INIT(LIMIT_RECORD_BYTES),
					  .is_bagit = entry_name_is_bagit_manifest(label),
					  .name = path_strip_dot(name),
					  .out = out };
	enum exit_code code = search_manifest(&search, config);
	bool is_found = search.found.size > 0;

	buf_release(&search.names);
	buf_release(&search.found);
	buf_release(&search.decoded);
	buf_release(&search.normal_name);
	buf_release(&search.normal_entry);
	if (code != EXIT_YES)
		return code;
	if (search.has_mac && config->hmac == NULL)
		mac_log_unchecked(label);
	if (!is_found) {
		log_error("%s: no entry for %s", label, name);
		return EXIT_NO_INPUT;
	}
	if (search.is_ambiguous) {
		log_error_hint(LOG_TEXT("%s: more than one file is named %s", label, name),
			       "include the directory in the name");
		return EXIT_USAGE;
	}
	/* Only a cryptographic hash can stand in for an entry with an unsupported algorithm. */
	if (search.unsupported.text[0] != '\0' && !search.has_cryptographic_hash) {
		log_error_cause(&search.unsupported, "cannot verify %s", name);
		return EXIT_UNAVAILABLE;
	}
	/*
	 * Without -a (config->alg < 0), the algorithm must be inferred. algs_hint has those that
	 * the manifest's file name suggests, as SHA256SUMS does. If the file's only entry fits none
	 * of them, also try the rarer algorithms of its digest size.
	 */
	if (config->alg < 0 && out->count == 1 &&
	    (out->lines[0].algs & search.reader.algs_hint) == 0)
		out->algs_guess =
			manifest_guess_algs(out->lines[0].style, out->lines[0].digest_size);
	out->manifest = label;
	out->algs_named = config->alg < 0 ? search.reader.algs_hint : 0;
	/* The file name may also indicate an unsupported algorithm, which explains a mismatch. */
	if (config->alg < 0 && manifest_is_untagged(out->lines))
		out->unsupported =
			manifest_unsupported(span_str(path_name(label)), out->lines[0].digest_size);
	if (out->count <= EXPECTED_MAX)
		return EXIT_YES;
	log_error("%s: more than %d entries for %s", label, EXPECTED_MAX, name);
	return EXIT_MALFORMED;
}

/* --- The actual input. */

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
