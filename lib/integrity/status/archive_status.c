/*
 * Files that scrub has found edited or missing are no problem, because the next update records
 * them. They become one if they use up the redundancy, or if that update does not happen.
 */
#include "integrity/status/archive_status.h"

#include <stdio.h>

#include "base/assert.h"
#include "integrity/manifest/line_verdict.h"

#include "base/banned.h"

enum {
	DAY_S = 24 * 3600,
	CLOCK_SKEW_S = 3600 /* how far in the future a run may be and still count as recent */
};

enum file_condition archive_status_condition(const struct manifest_edit *l, size_t index)
{
	const struct manifest_edit_line *line = &l->items[index];

	if (line->name == NULL || line->first != index)
		return CONDITION_COUNT;
	return (enum file_condition)line_verdict_worst(l, line)->condition;
}

static void count_files(struct archive_status *s, uint64_t now_s)
{
	const struct manifest_edit *l = s->lines;
	uint64_t recent_files = 0, recent_bytes = 0, oldest_s = UINT64_MAX;

	for (size_t i = 0; i < l->count; i++) {
		enum file_condition condition = archive_status_condition(l, i);
		uint64_t verified_s = l->items[i].verified_s, size;

		if (condition == CONDITION_COUNT)
			continue;
		size = recovery_size_of(&l->items[i]);
		s->files++;
		s->bytes += size;
		s->conditions[condition]++;
		s->never_verified_files += verified_s == 0;
		oldest_s = verified_s < oldest_s ? verified_s : oldest_s;
		if (verified_s != 0 && verified_s + (uint64_t)STATUS_RECENT_DAYS * DAY_S >= now_s) {
			recent_files++;
			recent_bytes += size;
		}
	}
	if (s->files == 0)
		return;
	s->oldest_verified_s = oldest_s;
	s->recent_ratio = s->bytes > 0 ? (double)recent_bytes / (double)s->bytes
				       : (double)recent_files / (double)s->files;
}

static struct status_problem *add_problem(struct archive_status *s, enum nagios level,
					  const char *hint)
{
	assert(s->problem_count < STATUS_PROBLEMS_MAX);
	s->level = level > s->level ? level : s->level;
	s->problems[s->problem_count].hint = hint;
	return &s->problems[s->problem_count++];
}

static void check_counts(struct archive_status *s)
{
	const uint64_t missing = s->conditions[CONDITION_MISSING];
	const struct {
		uint64_t count;
		enum nagios level;
		const char *noun, *hint;
	} checks[] = {
		{ s->conditions[CONDITION_CORRUPT], NAGIOS_CRITICAL, "corrupt file",
		  "run 'ckcheck scrub --repair', and restore what it cannot repair from a backup" },
		{ s->conditions[CONDITION_DOUBTFUL], NAGIOS_CRITICAL, "doubtful file",
		  "keep a file with 'ckcheck update --accept PATH', or restore it with 'ckcheck "
		  "scrub --restore PATH'" },
		{ s->conditions[CONDITION_UNREADABLE], NAGIOS_CRITICAL, "unreadable file",
		  "run 'ckcheck scrub --repair' to see the errors, and check the disk" },
		{ s->lines->history.missing_files > 0 ? missing : 0, NAGIOS_WARNING, "missing file",
		  "restore the files, or remove their entries with 'ckcheck update --delete'" },
		{ s->recovery.damaged_sets, NAGIOS_WARNING, "damaged recovery set",
		  "run 'ckcheck scrub --repair'" },
		{ s->recovery.unprotected_files, NAGIOS_WARNING, "unprotected file",
		  "run 'ckcheck update --protect PERCENT'; if it uses --recovery-dir, give that "
		  "option to status too" },
	};

	for (size_t i = 0; i < sizeof(checks) / sizeof(checks[0]); i++)
		if (checks[i].count > 0)
			(void)snprintf(add_problem(s, checks[i].level, checks[i].hint)->text,
				       STATUS_PROBLEM_BYTES, "%llu %s%s",
				       (unsigned long long)checks[i].count, checks[i].noun,
				       checks[i].count == 1 ? "" : "s");
}

static void add_fixed_problem(struct archive_status *s, enum nagios level, const char *text,
			      const char *hint)
{
	(void)snprintf(add_problem(s, level, hint)->text, STATUS_PROBLEM_BYTES, "%s", text);
}

/* A job that has never run is overdue only once the archive is older than max_age_s. */
static bool is_overdue(const struct archive_history *h, uint64_t finished_s, uint64_t now_s,
		       uint64_t max_age_s)
{
	uint64_t since_s = finished_s != 0 ? finished_s : h->created_s;

	return since_s > now_s ? since_s - now_s > CLOCK_SKEW_S : now_s - since_s > max_age_s;
}

static void check_jobs(struct archive_status *s, uint64_t now_s, uint64_t max_age_s)
{
	static const char hint[] = "check that its job runs and succeeds; if it runs less often, "
				   "set --max-age";
	const struct archive_history *h = &s->lines->history;

	if (!s->lines->has_state) {
		add_fixed_problem(s, NAGIOS_WARNING, "no state file",
				  "run 'ckcheck update'; if it uses --state, give that option to "
				  "status too");
		return;
	}
	if (is_overdue(h, h->updated_s, now_s, max_age_s))
		add_fixed_problem(s, NAGIOS_WARNING, "update is overdue", hint);
	if (is_overdue(h, h->scrubbed_s, now_s, max_age_s))
		add_fixed_problem(s, NAGIOS_WARNING, "scrub is overdue", hint);
}

void archive_status_collect(struct archive_status *s, const struct recovery *r, uint64_t now_s,
			    uint64_t max_age_s)
{
	*s = (struct archive_status){ .lines = r->lines };
	count_files(s, now_s);
	recovery_summarize(r, &s->recovery);
	if (s->lines->history.damaged_sets > s->recovery.damaged_sets)
		s->recovery.damaged_sets = s->lines->history.damaged_sets;
	if (s->lines->read_code != EXIT_YES)
		add_fixed_problem(s, NAGIOS_CRITICAL, "malformed lines in the manifest",
				  "correct or remove these lines");
	check_counts(s);
	if (s->recovery.protected_files > 0 && s->recovery.redundancy_left <= 0)
		add_fixed_problem(s, NAGIOS_WARNING, "no redundancy left in a recovery set",
				  "run 'ckcheck update --protect PERCENT'; 'ckcheck status --sets' "
				  "shows the set");
	check_jobs(s, now_s, max_age_s);
}
