/*
 * Repairs the damaged and missing files of one RAID parity set, for `ckcheck repair`.
 */
#ifndef CKCHECK_RAID_RAID_REPAIR_H
#define CKCHECK_RAID_RAID_REPAIR_H

#include "bin/ckcheck/raid/raid_set.h"
#include "bin/ckcheck/repair/aliases.h"
#include "bin/ckcheck/repair/repair_rules.h"

/*
 * Repair the set that was opened from `path`, after raid_set_check, and write its verdicts.
 * `is_named` has one element for each file and selects it; NULL selects all files. Errors are
 * logged. Return the worst exit status, including:
 *
 * - EXIT_YES: every selected file is intact or repaired (in a dry run, repairable)
 * - EXIT_NO: a file cannot be recovered, or was kept because it is newer than the set
 * - EXIT_IO: a file cannot be read or replaced
 */
enum exit_code raid_repair(struct raid_set *set, const char *path,
			   const struct repair_config *config, const bool *is_named,
			   const struct aliases *aliases, struct out *out);

#endif
