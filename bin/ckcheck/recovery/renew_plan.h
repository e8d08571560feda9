/*
 * Plans how to bring an archive's PAR2 recovery sets up to date: decides which existing sets are
 * kept, and which groups of files get new sets.
 */
#ifndef CKCHECK_RECOVERY_RENEW_PLAN_H
#define CKCHECK_RECOVERY_RENEW_PLAN_H

#include <stddef.h>
#include <stdint.h>

#include "bin/ckcheck/recovery/recovery.h"

struct renew_group {
	size_t first, count; /* a range of renew_plan.lines */
	uint32_t redundancy; /* in percent */
};

struct renew_plan {
	bool *is_kept; /* per set */
	/* Per leader (recovery.h): its file is in a kept set whose members are all intact. */
	bool *is_covered;
	uint32_t *lines; /* indexes of the lines to encode, by group and then by name */
	size_t line_count;
	struct renew_group *groups;
	size_t group_count;
	uint64_t bytes; /* total size of the files to encode */
	size_t line_cap, group_cap; /* private */
};

/* Make a plan. `redundancy` is as in struct recovery_renew_options. */
void renew_plan_make(struct renew_plan *plan, const struct recovery *r, uint32_t redundancy);
void renew_plan_release(struct renew_plan *plan);

#endif
