/*
 * Defines the settings of a [probe] section of hbmon.conf, which declares a periodic health check.
 *
 * The values may contain secrets, so they are validated not here but in probe_spec.c, whose error
 * messages never quote a secret.
 */
#include "bin/hbmon/probe/probe_settings.h"

#include "base/banned.h"

static const struct probe_settings defaults = { PROBE_SETTINGS_DEFAULTS };

static const struct opt options[] = {
	OPT_TEXT("target", 0, probe_settings, target, "TARGET", "the URL or command to check",
		 .conflicts = "target-file"),
	OPT_TEXT("target-file", 0, probe_settings, target_file, "FILE",
		 "read a secret target from FILE", .hint = OPT_HINT_FILE, .conflicts = "target"),
	PROBE_OPTIONS,
	SUBJECT_LABEL_OPTIONS,
	SUBJECT_DEPENDS_ON_OPTION,
	{ .name = NULL },
};

const struct config_section_type probe_section = { .name = "probe",
						   .options = options,
						   .defaults = &defaults,
						   .size = sizeof(defaults),
						   .secrets = "target proxy header body" };
