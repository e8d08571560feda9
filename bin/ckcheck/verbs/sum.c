/*
 * Defines the options of `ckcheck sum`, which writes a checksum manifest.
 *
 * The work is in bin/ckcheck/sum/sum.c.
 */
#include "bin/ckcheck/verbs/sum.h"

#include "net/http/download.h"
#include "os/required_library.h"
#include "bin/ckcheck/scan/algorithms.h"
#include "bin/ckcheck/sum/sum.h"
#include "bin/ckcheck/verbs/common_options.h"
#include "bin/ckcheck/verbs/inputs.h"

#include "base/banned.h"

static const char *validate_algorithm(const char *text)
{
	struct algorithms ignored;
	const char *why = NULL;

	return algorithms_parse(span_str(text), &ignored, &why) ? NULL : why;
}

static enum exit_code sum_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct sum_config *c = config;

	if ((operands.count > 0 || !c->is_recursive) && !inputs_check(operands, c->hmac))
		return EXIT_USAGE;
	if (c->output != nullptr)
		required_library_load_all(); /* before the temporary file is created */
	return sum_write_manifest(config, operands, out);
}

static struct sum_config sum_config = { .size_max = LIMIT_DOWNLOAD_BYTES };

static const struct opt sum_options[] = {
	OPT_TEXT("algorithm", 'a', sum_config, algorithm, "ALG,...",
		 "sha256 (default), sha512, sha384, sha224, sha3-256 (or -224, -384, -512), sha1, "
		 "md5, blake2b, blake3, crc32, crc32c, crc64nvme, xxh3, xxh32, xxh64, xxh128, or "
		 "crc:NAME and other checksums (see the manual)",
		 .choices = digest_names, .validate = validate_algorithm),
	OPT_FLAG("recursive", 'r', sum_config, is_recursive,
		 "include the regular files in directories, recursively"),
	OPT_FLAG("dereference", 'L', sum_config, follows_links,
		 "with -r, follow symbolic links instead of recording them"),
	WALK_LIMITS(sum_config, limits),
	OPT_CHOICE("format", 0, sum_config, format, "FORMAT", sum_formats,
		   "manifest format: gnu (default), tag, openssl, reversed, sfv, bagit, "
		   "hashdeep, cksum or integrity",
		   .conflicts = "json"),
	OPT_FLAG_VALUE("tag", 0, sum_config, format, SUM_FORMAT_TAG,
		       "write BSD lines: SHA256 (NAME) = HEX", .conflicts = "json"),
	OPT_FLAG("base64", 0, sum_config, is_base64, "write checksums in base64, as S3 shows them"),
	PART_SIZE(sum_config, "write the S3 ETags or checksums of an upload in parts of this size"),
	ZERO(sum_config, "end each record with NUL and do not escape names"),
	OUTPUT(sum_config, "write the manifest to FILE, replacing it atomically"),
	CHDIR_OPTION(sum_config, directory),
	MAC_OPTION(sum_config, hmac, "with -o, authenticate the manifest by appending an HMAC"),
	MAX_SIZE(sum_config, "1T"),
	HASHING(sum_config),
	TLS_OPTIONS(sum_config, tls),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Input", .first = "algorithm" },
	{ .title = "Checksums", .first = "format" },
	{ .title = "Reading and reporting", .first = "max-size" },
	{ .title = NULL },
};

const struct opt_verb sum_verb = {
	.name = "sum",
	.summary = "Print the checksums of files in sha256sum format.",
	.operands = "[FILE...]",
	.hint = OPT_HINT_FILE,
	.operands_max = SIZE_MAX,
	.options = sum_options,
	.groups = option_groups,
	.config = &sum_config,
	.run = sum_run,
	.example = "ckcheck sum -r -o SUMS photos\n",
};
