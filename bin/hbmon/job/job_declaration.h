/*
 * Reads the [job] sections of hbmon.conf into a list of periodic jobs, each with its name, its
 * schedule and the rule that decides when it has failed.
 */
#ifndef HBMON_JOB_JOB_DECLARATION_H
#define HBMON_JOB_JOB_DECLARATION_H

#include "core/detect/job.h"
#include "bin/hbmon/job/job_section.h"

struct job_declaration {
	char *name;
	struct job_rule rule; /* without since_ms */
	char *text; /* the schedule, for display */
	uint64_t id; /* a nonzero hash of the schedule, which is the same on all monitors */
	struct schedule *schedule; /* private: owns rule.schedule */
};

/* A zeroed struct is an empty list. */
struct job_declarations {
	struct job_declaration *all;
	size_t count, cap;
};

/*
 * Append the declared jobs to list, which the caller always releases. Return 0, or -EINVAL with the
 * file and line in err.
 */
[[nodiscard]] int job_declarations_read(struct job_declarations *list,
					const struct config_sections *sections, struct err *err);

/* Free the declarations, and leave the list empty. */
void job_declarations_release(struct job_declarations *list);

#endif
