/*
 * Detects changes to the contents of the files that a daemon's reloadable options refer to, such as
 * certificates and keys. A reload can then log that an option has changed even though its path is
 * the same.
 */
#ifndef DAEMON_CONFIG_CONTENTS_H
#define DAEMON_CONFIG_CONTENTS_H

#include <stdint.h>

#include "cli/opt.h"

struct config_contents {
	uint64_t hashes[OPT_OPTIONS_MAX]; /* by index in the option table */
};

/*
 * Hash the files that values names, which is the verb's config struct of this size. This includes
 * the TLS files that the environment supplies. Pipes and unreadable files are skipped.
 */
void config_contents_read(struct config_contents *out, const struct opt_verb *verb,
			  const void *values, size_t size);

/* Add the options whose files differ between a and b to changed. */
void config_contents_compare(const struct config_contents *a, const struct config_contents *b,
			     const struct opt_verb *verb, struct opt_set *changed);

#endif
