/*
 * Defines the options of `ckcheck pipe`, which passes on only verified input.
 *
 * The work is in bin/ckcheck/single/pipe.c.
 */
#include "bin/ckcheck/verbs/pipe.h"

#include "os/log.h"
#include "bin/ckcheck/single/pipe.h"
#include "bin/ckcheck/verbs/common_options.h"
#include "bin/ckcheck/verbs/inputs.h"

#include "base/banned.h"

static enum exit_code pipe_run(const void *config, struct opt_operands operands, struct out *out)
{
	const struct pipe_config *c = config;
	const struct opt_operands none = { .count = 0 };

	if (c->hmac != NULL && c->manifest == NULL) {
		log_error("--hmac requires --manifest FILE");
		return EXIT_USAGE;
	}
	if (!inputs_check(none, c->manifest) || !inputs_check(none, c->hmac))
		return EXIT_USAGE;
	return pipe_verify(c, operands.items[0], out);
}

static struct pipe_config pipe_config = { .alg = -1 };

static const struct opt pipe_options[] = {
	DIGEST(pipe_config, "algorithm of DIGEST (default: detect it from the length)"),
	OPT_TEXT("manifest", 0, pipe_config, manifest, "FILE",
		 "treat the operand as a file name, and look up its digest in FILE",
		 .hint = OPT_HINT_FILE),
	MAC_OPTION(pipe_config, hmac, "require the manifest to have a valid HMAC for this key"),
	PART_SIZE(pipe_config, "part size of S3 multipart checksums (default: try common sizes)"),
	PROGRESS(pipe_config),
	TLS_OPTIONS(pipe_config, tls),
	{ .name = NULL },
};

const struct opt_verb pipe_verb = {
	.name = "pipe",
	.summary = "Copy standard input to standard output only if its checksum matches.",
	.operands = "DIGEST",
	.operands_min = 1,
	.operands_max = 1,
	.options = pipe_options,
	.config = &pipe_config,
	.run = pipe_run,
	.example = "ckcheck pipe \"$SHA256\" <logs.tar.gz | tar -tz\n",
};
