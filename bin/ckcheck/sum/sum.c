/*
 * Hashes the operands of `ckcheck sum`, and writes their manifest.
 *
 * With --output, the manifest file is replaced atomically at the end, unless an operand was
 * invalid or the new manifest would hide damage (sum_guard.h). A file that cannot be read is left
 * out of the manifest and reported as an error now, because a later check could not tell that the
 * manifest is incomplete. The manifest of an archive is then not replaced.
 */
#include "bin/ckcheck/sum/sum.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "codec/digest/multipart.h"
#include "codec/manifest/manifest.h"
#include "net/http/download.h"
#include "os/fs/file.h"
#include "os/log.h"
#include "bin/ckcheck/manifest/entry_name.h"
#include "bin/ckcheck/manifest/mac.h"
#include "bin/ckcheck/scan/algorithms.h"
#include "bin/ckcheck/scan/chdir.h"
#include "bin/ckcheck/scan/download_setup.h"
#include "bin/ckcheck/scan/hash_pool.h"
#include "bin/ckcheck/scan/sidecars.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/sum/sum_guard.h"
#include "bin/ckcheck/sum/sum_state.h"

#include "base/banned.h"

const char *const sum_formats[] = { "gnu",   "tag",      "openssl", "reversed",  "sfv",
				    "bagit", "hashdeep", "cksum",   "integrity", NULL };

/* In struct format: the format supports every algorithm. */
#define ANY_ALGS UINT32_MAX

/* The style and supported algorithms of each format, in the order of sum_formats. */
static const struct format {
	enum manifest_style style;
	const char *usual; /* default algorithm */
	uint32_t algs; /* bit set of supported digests; 0: only the default */
} formats[] = {
	{ MANIFEST_UNTAGGED, "sha256", ANY_ALGS },
	{ MANIFEST_TAGGED, "sha256", ANY_ALGS },
	{ MANIFEST_OPENSSL, "sha256", ANY_ALGS },
	{ MANIFEST_REVERSED, "sha256", ANY_ALGS },
	{ MANIFEST_NAME_FIRST, "crc32", 1u << DIGEST_CRC32 },
	{ MANIFEST_BAGIT, "sha512",
	  1u << DIGEST_SHA512 | 1u << DIGEST_SHA256 | 1u << DIGEST_SHA1 | 1u << DIGEST_MD5 },
	{ MANIFEST_HASHDEEP, "sha256", 1u << DIGEST_SHA256 | 1u << DIGEST_SHA1 | 1u << DIGEST_MD5 },
	{ MANIFEST_CKSUM, "cksum", 0 },
	{ MANIFEST_UNTAGGED, "sha512", MANIFEST_INTEGRITY_ALGS },
};

struct sum {
	const struct sum_config *config;
	enum manifest_style style;
	struct algorithms algorithms;
	struct hash_pool *hash_pool;
	struct download_tls tls;
	struct out *out;
	/* The output file, which is skipped with a warning. Walks skip its sidecars silently. */
	struct sidecars outputs;
	struct sidecars key_file; /* of --hmac; also skipped with a warning */
	struct sum_guard *guard; /* NULL unless the output replaces the manifest of an archive */
	struct walk_config walk;
	struct buf symlinks; /* their lines, which follow those of the files as with update */
	uint64_t summed, failures;
	bool has_bad_operand;
	struct buf key; /* HMAC key; empty without --hmac */
	enum exit_code code;
};

/* With --part-size, follow S3, which shows ETags in hexadecimal and other checksums in base64. */
static enum manifest_encoding encoding_of(const struct sum_config *c, enum digest_id id)
{
	if (c->format == SUM_FORMAT_INTEGRITY)
		return MANIFEST_INTEGRITY;
	return c->is_base64 || (c->part_size > 0 && id != DIGEST_MD5) ? MANIFEST_BASE64
								      : MANIFEST_HEX;
}

/* Write a file's line for algorithm number `index`. A URL is written without its password. */
static void write_record(struct sum *s, const struct hash_job *job, unsigned index)
{
	bool is_multipart = job->part_size > 0 && job->size >= job->part_size;
	char *url = job->source == HASH_FETCHED ? entry_name_redacted(job->path) : NULL;
	const struct manifest_line line = {
		.name = span_str(url != NULL ? url : job->path),
		.digest = algorithms_result(&s->algorithms, index, job),
		.tag = algorithms_tag(&s->algorithms, index),
		.encoding = encoding_of(s->config, s->algorithms.ids[index]),
		.part_count = is_multipart ? multipart_count(job->size, job->part_size) : 0,
		.size = job->size,
	};

	if (s->config->is_json)
		manifest_write_json(s->out, algorithms_name(&s->algorithms, index), &line);
	else
		manifest_write_line(s->out, s->style, s->config->is_zero != 0, &line);
	mem_free(url);
}

/* Return whether a file found by a directory walk must be omitted from the manifest. */
static bool is_skipped(struct sum *s, const struct hash_job *job)
{
	struct stat st = { .st_mode = S_IFREG, .st_dev = job->device, .st_ino = job->inode };

	/* The job identifies only a file that was read. Examine any other file now. */
	if (job->verdict != HASH_DONE && subtree_stat(job->tree, job->path, &st) < 0)
		return false;
	if (!S_ISREG(st.st_mode)) { /* for example, a device is mounted over it */
		log_warning("%s: skipped: not a regular file", job->path);
	} else if (sidecars_has(&s->outputs, &st)) {
		log_warning("%s: skipped: it is the output file", job->path);
	} else if (sidecars_has(&s->key_file, &st)) {
		log_warning("%s: skipped: it is the key file", job->path);
	} else {
		return false;
	}
	return true;
}

/*
 * Write the lines of a file that has been hashed, or log why it was not. A missing operand, a
 * denied download or a missing libcurl sets has_bad_operand, which keeps the output file from
 * being replaced. After any other error, only that file is left out.
 */
static void sum_done(void *context, void *arg)
{
	struct sum *s = context;
	const struct hash_job *job = arg;
	const bool is_from_walk = job->source == HASH_CONFINED || job->source == HASH_LISTED;

	if (is_from_walk && is_skipped(s, job))
		return;
	switch (job->verdict) {
	case HASH_DONE:
		if (!s->config->is_json &&
		    !manifest_can_name(s->style, s->config->is_zero != 0, span_str(job->path))) {
			log_error_hint(
				LOG_TEXT("cannot list %s: this format cannot represent the name",
					 job->path),
				"use --format tag");
			s->failures++;
			break;
		}
		s->summed++;
		sum_guard_add_result(s->guard, job);
		for (unsigned i = 0; i < s->algorithms.count; i++)
			write_record(s, job, i);
		break;
	case HASH_UNKNOWN: /* libcurl is missing; digests were probed at startup */
		log_error_cause(&job->err, "%s", job->path);
		s->has_bad_operand = true;
		s->code = exit_worse(s->code, EXIT_UNAVAILABLE);
		break;
	case HASH_MISSING:
	case HASH_UNREADABLE:
	case HASH_UNSTABLE:
		log_error_cause(&job->err, "%s", job->path);
		if (job->verdict == HASH_MISSING &&
		    (job->source == HASH_NAMED || job->source == HASH_FETCHED)) {
			s->has_bad_operand = true;
			s->code = exit_worse(s->code, EXIT_NO_INPUT);
		} else if (job->source == HASH_FETCHED && job->is_denied) {
			s->has_bad_operand = true;
			s->code = exit_worse(s->code, EXIT_DENIED);
		} else {
			s->failures++;
		}
		break;
	}
}

static void submit(struct sum *s, const char *path, enum hash_source source)
{
	struct hash_job *job = hash_pool_job(s->hash_pool, span_str(path));

	job->source = source;
	job->tree = s->walk.tree;
	job->size_max = s->config->size_max;
	job->tls = &s->tls;
	job->algs = s->algorithms.digests;
	job->part_size = s->config->part_size;
	job->checksum = s->algorithms.checksum;
	sum_guard_prepare_job(s->guard, job);
	hash_pool_submit(s->hash_pool);
}

static bool submit_walked(void *context, const char *path, const struct stat *st)
{
	struct sum *s = context;

	(void)st;
	submit(s, path, s->config->follows_links ? HASH_LISTED : HASH_CONFINED);
	return s->out->error == 0;
}

/*
 * Append the line of a symbolic link to s->symlinks, which is written after the lines of the files.
 * Always continue the walk.
 */
static bool add_symlink(void *context, const char *path, const struct stat *st)
{
	struct sum *s = context;
	struct subtree_symlink found;
	struct out line;
	const int r = subtree_read_symlink(s->walk.tree, path, &found);

	(void)st;
	if (r < 0) {
		subtree_log_error(path, r);
		s->failures++;
		return true;
	}
	out_open(&line, -1); /* in memory only */
	manifest_write_symlink(&line, s->config->is_zero != 0, span_str(path),
			       span_str(found.target));
	buf_add(&s->symlinks, out_drain(&line));
	out_release(&line);
	s->summed++;
	return true;
}

/* Hash one operand: a URL, a file or standard input, or with -r the files of a directory. */
static void sum_operand(struct sum *s, const char *path)
{
	struct stat st;
	bool exists = strcmp(path, "-") != 0 && subtree_stat(&subtree_anywhere, path, &st) == 0;

	if (!exists && download_is_url(path)) {
		submit(s, path, HASH_FETCHED);
	} else if (exists && sidecars_has(&s->outputs, &st)) {
		log_warning("%s: skipped: it is the output file", path);
	} else if (exists && sidecars_has(&s->key_file, &st)) {
		log_warning("%s: skipped: it is the key file", path);
	} else if (!exists || !S_ISDIR(st.st_mode)) {
		submit(s, path, HASH_NAMED); /* the job reports a missing file */
	} else if (s->config->is_recursive) {
		walk(path, &s->walk);
	} else {
		log_error_hint(LOG_TEXT("%s: is a directory", path), "use -r to include its files");
		s->has_bad_operand = true;
		s->code = exit_worse(s->code, EXIT_IO);
	}
}

static void write_hashdeep_header(struct sum *s)
{
	char end = s->config->is_zero ? '\0' : '\n';

	out_add(s->out, SPAN_LITERAL("%%%% HASHDEEP-1.0"));
	out_char(s->out, end);
	out_add(s->out, SPAN_LITERAL("%%%% size,"));
	out_add(s->out, span_str(algorithms_name(&s->algorithms, 0)));
	out_add(s->out, SPAN_LITERAL(",filename"));
	out_char(s->out, end);
}

/* Hash all operands, write their lines to s->out, and return the exit status. */
static enum exit_code sum_operands(struct sum *s, struct opt_operands operands)
{
	char *const defaults[] = { (char[]){ "-" }, (char[]){ "." } };
	struct walk_sizes sizes = { .limits = &s->config->limits,
				    .follows_links = s->config->follows_links != 0 };
	struct hash_pool_config config = {
		.jobs = s->config->jobs,
		.has_one_file = operands.count <= 1 && !s->config->is_recursive,
		.job_size = sizeof(struct hash_job),
		.done = sum_done,
		.out = s->out,
		.context = s,
		.progress = (enum progress_mode)s->config->progress,
		.count = walk_count,
		.count_context = &sizes,
		.reading = (enum hash_cache_mode)s->config->reading,
	};
	struct chdir_scope visit;
	struct subtree tree;

	/* The default operand is standard input, or with -r the current directory. */
	if (operands.count == 0)
		operands = (struct opt_operands){
			.items = &defaults[s->config->is_recursive ? 1 : 0],
			.count = 1,
		};
	s->walk = (struct walk_config){
		.fn = submit_walked,
		.link_fn = manifest_allows_symlinks(s->style) && !s->config->is_json ? add_symlink
										     : NULL,
		.needs_names_only = true,
		.sidecars = &s->outputs,
		.context = s,
		.limits = &s->config->limits,
		.follows_links = s->config->follows_links != 0,
	};
	if (!chdir_enter(&visit, s->config->directory, &subtree_anywhere)) {
		s->has_bad_operand = true;
		return EXIT_NO_INPUT;
	}
	if (s->style == MANIFEST_HASHDEEP && !s->config->is_json)
		write_hashdeep_header(s);
	sum_guard_begin(s->guard);
	buf_init(&s->symlinks, SIZE_MAX);
	/* Without -L, the walks are confined to the operands and follow no links. */
	subtree_init(&tree, SUBTREE_NO_LINKS);
	if (s->config->is_recursive)
		walk_add_operands(&tree, operands);
	sizes.tree = s->walk.tree = s->config->follows_links ? &subtree_anywhere : &tree;
	sizes.paths = operands;
	s->hash_pool = hash_pool_open(&config);
	for (size_t i = 0; i < operands.count && s->out->error == 0; i++)
		sum_operand(s, operands.items[i]);
	hash_pool_close(s->hash_pool);
	sum_guard_end(s->guard, &s->config->limits);
	out_add(s->out, buf_span(&s->symlinks));
	buf_release(&s->symlinks);
	subtree_release(&tree);
	chdir_leave(&visit);
	walk_log_links(&s->walk);
	s->failures += s->walk.failures;
	return s->failures > 0 ? exit_worse(s->code, EXIT_IO) : s->code;
}

/* Write the manifest to a temporary file, and replace the output file with it on success. */
static enum exit_code sum_into_file(struct sum *s, struct opt_operands operands)
{
	const char *path = s->config->output;
	char *recovery = sidecars_path(path, SIDECAR_RECOVERY);
	struct file_replace file;
	struct out out;
	struct err err;
	enum exit_code code;
	int r;

	sidecars_add(&s->outputs, path);
	sidecars_add(&s->outputs, recovery);
	mem_free(recovery);
	r = file_replace_open(&file, path, &err);
	if (r < 0) {
		log_error_cause(&err, "cannot write %s", path);
		file_replace_release(&file);
		return exit_not_written(r);
	}
	sidecars_add_fd(&s->outputs, file.fd);
	out_open(&out, file.fd);
	s->out = &out;
	s->guard = sum_guard_new(path, s->config->directory);
	code = sum_operands(s, operands);
	r = out_finish(&out);
	if (r < 0)
		(void)err_set_errno(&err, r);
	else if (s->key.size > 0)
		r = mac_append(file.fd, buf_span(&s->key), s->config->is_zero != 0, &err);
	if (r < 0) {
		log_error_cause(&err, "cannot write %s", path);
		code = EXIT_IO;
	} else if (s->has_bad_operand) {
		log_error("cannot write %s: an operand could not be read", path);
	} else if (s->summed == 0) {
		log_error("cannot write %s: no files to list", path);
		code = code == EXIT_YES ? EXIT_NO_INPUT : code;
	} else if (!sum_guard_allows(s->guard)) {
		code = EXIT_NO;
	} else if (s->guard != NULL && s->failures > 0) {
		log_error_hint(LOG_TEXT("cannot write %s: it may have the only good checksum of a "
					"file that could not be listed",
					path),
			       "correct the errors above, or skip those files with --exclude");
	} else if (file_replace_commit(&file, &err) < 0) {
		log_error_cause(&err, "cannot write %s", path);
		code = EXIT_IO;
	} else {
		code = exit_worse(code,
				  sum_state_reset(s->config, operands, sum_guard_lines(s->guard)));
		if (s->failures > 0)
			log_error("%s is incomplete: files omitted because of the errors "
				  "above: %llu",
				  path, (unsigned long long)s->failures);
	}
	sum_guard_free(s->guard);
	file_replace_release(&file);
	return code;
}

/* Return whether untagged lines would not identify the algorithms. */
static bool needs_tags(const struct sum_config *c, const struct algorithms *a)
{
	return a->count > 1 || a->checksum.kind != CHECKSUM_NONE ||
	       manifest_needs_tag(a->ids[0], encoding_of(c, a->ids[0]));
}

/* Return whether every algorithm has an S3 multipart form. */
static bool are_all_multipart(const struct algorithms *a)
{
	return a->checksum.kind == CHECKSUM_NONE && (a->digests & ~(uint32_t)MULTIPART_ALGS) == 0;
}

/* Return whether --base64 and --part-size suit the format and the algorithms. Log any error. */
static bool check_encoding(const struct sum *s)
{
	const struct sum_config *c = s->config;
	const struct algorithms *a = &s->algorithms;
	const bool has_part_size = c->part_size > 0;

	/* A format that is limited to certain algorithms also has a fixed encoding. */
	if ((c->is_base64 || has_part_size) && formats[c->format].algs != ANY_ALGS)
		log_error("--format %s cannot be combined with %s", sum_formats[c->format],
			  c->is_base64 ? "--base64" : "--part-size");
	else if (has_part_size && (a->digests >> DIGEST_CRC64NVME & 1) != 0)
		log_error_hint("--part-size does not apply to crc64nvme, which S3 computes over "
			       "the whole object",
			       "use -a crc64nvme --base64");
	else if (has_part_size && !are_all_multipart(a))
		log_error("--part-size requires md5, sha1, sha256, sha512, crc32 or crc32c");
	else
		return true;
	return false;
}

/* Return whether a format can hold the algorithms. is_cksum says that they are just POSIX cksum. */
static bool supports(const struct format *format, const struct algorithms *a, bool is_cksum)
{
	if (format->algs == ANY_ALGS)
		return true;
	if (a->count != 1)
		return false;
	return (format->algs & a->digests) != 0 || (format->algs == 0 && is_cksum);
}

/*
 * Choose the algorithms and line style. Log an error if the format does not support the algorithm.
 */
static enum exit_code choose_format(struct sum *s)
{
	const struct format *format = &formats[s->config->format];
	const char *default_alg = s->config->part_size > 0 ? "md5" : format->usual;
	const char *text = s->config->algorithm == NULL ? default_alg : s->config->algorithm, *why;
	const struct algorithms *a = &s->algorithms;
	bool is_cksum;

	/* The option parser has already validated the text. */
	(void)algorithms_parse(span_str(text), &s->algorithms, &why);
	if (!check_encoding(s))
		return EXIT_USAGE;
	is_cksum = a->count == 1 && a->checksum.kind == CHECKSUM_CKSUM && !s->config->is_base64;
	s->style = format->style;
	/*
	 * If untagged lines would not identify the algorithms, switch to the format of cksum for
	 * its own checksum, and otherwise to tagged lines. A format for only certain algorithms
	 * never switches, and OpenSSL's lines already have a tag.
	 */
	if (format->algs == ANY_ALGS && format->style != MANIFEST_OPENSSL &&
	    needs_tags(s->config, a))
		s->style = is_cksum && format->style == MANIFEST_UNTAGGED ? MANIFEST_CKSUM
									  : MANIFEST_TAGGED;
	if (s->style == MANIFEST_UNTAGGED && s->config->output != NULL &&
	    entry_name_is_bagit_manifest(s->config->output))
		s->style = MANIFEST_BAGIT; /* readers will treat it as a BagIt manifest */
	if (supports(format, a, is_cksum))
		return EXIT_YES;
	log_error_hint(
		LOG_TEXT("--format %s does not support %s", sum_formats[s->config->format], text),
		"use -a %s", format->usual);
	return EXIT_USAGE;
}

/* Check that --hmac is compatible with the other options, and read the key. Log any error. */
static enum exit_code read_key(struct sum *s)
{
	if (s->config->output == NULL || s->config->is_json) {
		log_error("--hmac requires -o FILE and cannot be combined with --json");
		return EXIT_USAGE;
	}
	if (sidecars_are_same(s->config->output, s->config->hmac)) {
		log_error("cannot write %s: it is the key file", s->config->output);
		return EXIT_USAGE;
	}
	if (!mac_accepts(s->algorithms.digests))
		return EXIT_USAGE;
	sidecars_add_key(&s->key_file, s->config->hmac);
	return mac_read_key(s->config->hmac, &s->key);
}

enum exit_code sum_write_manifest(const struct sum_config *c, struct opt_operands operands,
				  struct out *out)
{
	struct sum s = {
		.config = c, .out = out, .key = BUF_INIT(LIMIT_KEY_FILE_BYTES), .code = EXIT_YES
	};
	enum exit_code code;
	struct err err;

	code = choose_format(&s);
	if (code != EXIT_YES)
		return code;
	if (hash_probe(s.algorithms.digests, &err) < 0) {
		log_failure(&err);
		return EXIT_UNAVAILABLE;
	}
	for (size_t i = 0; i < operands.count && code == EXIT_YES; i++)
		code = download_setup(&s.tls, c->tls, operands.items[i]);
	if (code == EXIT_YES && (c->output != NULL || c->hmac != NULL)) {
		/* read_key refuses --hmac without an output file. */
		code = c->hmac == NULL ? EXIT_YES : read_key(&s);
		if (code == EXIT_YES)
			code = sum_into_file(&s, operands);
	} else if (code == EXIT_YES) {
		sidecars_add_fd(&s.outputs, STDOUT_FILENO); /* it may be a file in the tree */
		code = sum_operands(&s, operands);
	}
	download_tls_release(&s.tls);
	buf_release(&s.key);
	return code;
}
