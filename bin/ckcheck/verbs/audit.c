/*
 * Defines the options of `ckcheck audit`, which verifies a manifest and reports new and moved
 * files.
 *
 * The work is in bin/ckcheck/compare/audit.c.
 */
#include "bin/ckcheck/verbs/audit.h"

#include "bin/ckcheck/compare/audit.h"
#include "bin/ckcheck/verbs/common_options.h"

#include "base/banned.h"

static enum exit_code audit_run(const void *config, struct opt_operands operands, struct out *out)
{
	return audit_tree(config, operands, out);
}

/* An audit is the first step in replacing an HMAC key, so it accepts one that is too long. */
static struct verify_config audit_config = { .alg = -1,
					     .reading = HASH_EVICT_FIRST,
					     .accepts_long_key = true };

static const struct opt audit_options[] = {
	WALKING,
	QUIET(verify_config),
	STATUS(verify_config),
	ZERO(verify_config, "end each record with NUL and do not escape names"),
	VERIFYING,
	HASHING(verify_config),
	TLS_OPTIONS(verify_config, tls),
	{ .name = NULL },
};

static const struct opt_group option_groups[] = {
	{ .title = "Input", .first = "dereference" },
	{ .title = "Output", .first = "quiet" },
	{ .title = "Manifest", .first = "directory" },
	{ .title = "Reading and reporting", .first = "jobs" },
	{ .title = NULL },
};

const struct opt_verb audit_verb = {
	.name = "audit",
	.summary = "Verify a manifest, and report new and moved files too.",
	.page = "ckcheck-maintain",
	.operands = "MANIFEST [DIRECTORY...]",
	.hint = OPT_HINT_FILE,
	.operands_min = 1,
	.operands_max = SIZE_MAX,
	.options = audit_options,
	.groups = option_groups,
	.config = &audit_config,
	.run = audit_run,
	.example = "ckcheck audit archive.sums photos\n",
};
