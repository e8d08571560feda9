/*
 * Defines the keys of a [probe] section.
 *
 * Values are validated by probe_spec, whose messages never quote a secret.
 */
#include "engine/hbmon/probe/probe_settings.h"

#include "base/banned.h"

static const struct probe_settings defaults = PROBE_SETTINGS_DEFAULTS;

/* clang-format off */
static const struct opt options[] = {
	{ .name = "target", PROBE_BIND(OPT_TEXT, target), .argument = "TARGET",
	  .conflicts = "target-file", .help = "the URL or command to check" },
	{ .name = "target-file", PROBE_BIND(OPT_TEXT, target_file), .argument = "FILE",
	  .hint = OPT_HINT_FILE, .conflicts = "target",
	  .help = "read a secret target from FILE" },
	PROBE_OPTIONS,
	SUBJECT_LABEL_OPTIONS,
	SUBJECT_DEPENDS_ON_OPTION,
	{ .name = NULL },
};
/* clang-format on */

const struct config_section_type probe_section = { .name = "probe",
						   .options = options,
						   .defaults = &defaults,
						   .size = sizeof(defaults),
						   .secrets = "target proxy header body" };
