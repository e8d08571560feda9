/*
 * Verifies an archive's PAR2 recovery sets during `ckcheck scrub`, and rewrites the damaged sets.
 *
 * A scrub with a budget reads only some of the files, and verifies only some of the sets. The state
 * file does not record when each set was verified. Instead, a set is verified whenever the scrub
 * reads one designated file of that set. Successive scrubs cycle through all files, and thus
 * through all sets, and the work per run is proportional to the budget.
 *
 * A file whose ctime keeps changing, as from a nightly `chmod -R`, is verified by update, and may
 * never be read by a scrub. If the designated file's ctime is later than the set, the set is
 * therefore also verified at random, at the rate at which the scrubs cycle through the bytes.
 *
 * As long as the state file records that some sets are damaged, every run verifies all sets, so
 * that it reports the damaged ones again.
 */
#include "bin/ckcheck/scrub/set_check.h"

#include <fcntl.h>
#include <unistd.h>

#include "base/mem.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "os/random.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/par2/packets.h"
#include "bin/ckcheck/recovery/recovery_record.h"
#include "bin/ckcheck/recovery/recovery_renew.h"
#include "bin/ckcheck/scan/subtree.h"
#include "bin/ckcheck/scrub/reading.h"

#include "base/banned.h"

enum {
	FALLBACK_REDUNDANCY = 5 /* percent, if no set is left to show what was requested */
};

/* Return the total size of the files that this run has read, counting each inode once. */
static uint64_t count_bytes_read(const struct scrub *s)
{
	uint64_t bytes = 0;

	for (size_t i = 0; i < s->queue_count; i++)
		if (s->files[s->queue[i]].is_submitted)
			bytes += s->files[s->queue[i]].size;
	return bytes;
}

/*
 * Return whether this run must verify the set. Its designated file is the intact member with the
 * oldest ctime, which is the least likely to be verified by update instead.
 */
static bool is_due(const struct scrub *s, const struct recovery_set *set, uint64_t bytes_read)
{
	const struct scrub_file *designated = NULL;
	uint64_t draw;
	struct stat st;

	for (size_t m = 0; m < set->member_count; m++) {
		const struct manifest_edit_line *line =
			recovery_line_of(&s->recovery, &set->members[m]);

		if (line != NULL && line->condition == CONDITION_GOOD &&
		    (designated == NULL || s->files[line->first].ctime_s < designated->ctime_s))
			designated = &s->files[line->first];
	}
	if (designated == NULL)
		return true; /* no member is intact */
	if (designated->is_submitted)
		return true; /* this run has read that file */
	if (subtree_stat(&subtree_own, set->path, &st) == 0 && designated->ctime_s <= st.st_mtime)
		return false; /* a later scrub will reach that file */
	/*
	 * The ctime of that file is later than the set, so a scrub may never read it. Verify the
	 * set at random, with the share of all bytes that this run has read as the probability.
	 */
	random_fill(&draw, sizeof(draw));
	return draw % (s->bytes + 1) < bytes_read;
}

static int count_packet(void *context, uint64_t offset, const struct par2_header *header)
{
	uint64_t *recovery_blocks = context;

	(void)offset;
	*recovery_blocks += header->type == PAR2_RECOVERY;
	return 0;
}

/* Return whether the file consists of intact packets, and add its recovery blocks to the count. */
static bool is_intact(const char *path, struct progress *progress, uint64_t *recovery_blocks)
{
	struct stat st;
	struct packet_reader reader = { .fd = subtree_open_regular(&subtree_own, path, &st),
					.path = path,
					.progress = progress,
					.fn = count_packet,
					.context = recovery_blocks };
	bool is_read = reader.fd >= 0;

	if (is_read) {
		reader.size = (uint64_t)st.st_size;
		progress_expect(progress, reader.size);
		/* Drop it from the page cache, which would hide corruption on the disk. */
		(void)posix_fadvise(reader.fd, 0, 0, POSIX_FADV_DONTNEED);
		is_read = packets_read(&reader) == 0;
	}
	fd_release(reader.fd);
	return is_read && reader.size > 0 && reader.intact_bytes == reader.size;
}

void set_check_verify(struct scrub *s)
{
	struct progress *progress = hash_pool_progress(s->pool);
	/* Check all sets if there is no budget, or if some are known to be damaged. */
	const bool checks_all = s->unit == UNIT_NONE || s->lines.history.damaged_sets > 0;
	const uint64_t bytes_read = count_bytes_read(s);

	for (size_t i = 0; i < s->recovery.set_count; i++) {
		struct recovery_set *set = &s->recovery.sets[i];
		uint64_t recovery_blocks = 0;

		if (set->is_damaged)
			continue; /* that is known already */
		if (!checks_all && !is_due(s, set, bytes_read))
			continue;
		/* A set needs an intact index file and volume, and enough recovery blocks. */
		set->is_damaged = set->volume_path == NULL ||
				  !is_intact(set->path, progress, &recovery_blocks) ||
				  !is_intact(set->volume_path, progress, &recovery_blocks) ||
				  recovery_blocks < set->recovery_wanted;
	}
}

/* Repair the members that the renewal finds corrupt. */
static void on_damage(void *context, struct recovery *r, struct manifest_edit_line *const *lines,
		      size_t count)
{
	struct scrub *s = context;
	const struct recovery_repair_options options = { .others = s->others,
							 .other_count = s->other_count,
							 .jobs = s->config->check.jobs };
	struct repair_target *targets = mem_zalloc(count, sizeof(*targets));

	for (size_t i = 0; i < count; i++)
		targets[i].line = lines[i];
	recovery_repair(r, targets, count, &options);
	reading_note_outcomes(s, targets, count);
	mem_free(targets);
}

/*
 * Return whether files have lost their protection with a set whose members are no longer known.
 * index.tsv alone does not prove that, because a renewal that was killed leaves it outdated.
 */
static bool has_lost_sets(const struct recovery *r, bool is_any_absent)
{
	struct recovery_summary summary;
	bool has_unknown = is_any_absent;

	for (size_t i = 0; i < r->set_count; i++)
		has_unknown |= r->sets[i].member_count == 0;
	if (!has_unknown)
		return false;
	recovery_summarize(r, &summary);
	return summary.unprotected_files > 0;
}

/*
 * Rewrite the damaged sets. If is_lost says that whole sets are gone, also write new sets for all
 * unprotected files. Return true if the renewal has finished, even if it found damaged files.
 */
static bool rewrite_sets(struct scrub *s, bool is_lost)
{
	struct recovery_renew_options options = {
		.jobs = s->config->check.jobs,
		.progress = (enum progress_mode)s->config->check.progress,
		.on_damage = on_damage,
		.context = s,
	};
	struct recovery_renew_result result;
	enum exit_code code;

	if (!s->recovery.exists) {
		/* Only the manifest's owner creates it, because update must write to it. */
		if (s->lines.before.st_uid != geteuid())
			return false;
		if (subtree_make_directory(&subtree_own, s->recovery.directory, 0700) < 0)
			return false;
	}
	/*
	 * A redundancy of 0 rewrites only the damaged sets. For new sets, use the percentage of the
	 * last update if it is valid, or else that of a remaining set, or else a default.
	 */
	if (is_lost && s->lines.history.redundancy <= 100)
		options.redundancy = (uint32_t)s->lines.history.redundancy;
	for (size_t i = 0; i < s->recovery.set_count && is_lost && options.redundancy == 0; i++)
		options.redundancy = s->recovery.sets[i].redundancy;
	if (is_lost && options.redundancy == 0)
		options.redundancy = FALLBACK_REDUNDANCY;
	code = recovery_renew(&s->recovery, &options, &result);
	/* A directory that has just been created also needs the backup of manifest and state. */
	if (code == EXIT_YES && !s->recovery.exists && !s->has_save_failed)
		code = manifest_edit_save_backup(&s->lines);
	s->code = exit_worse(s->code, code);
	return code == EXIT_YES || code == EXIT_NO;
}

static void report_set(struct scrub *s, const char *path, bool is_repaired)
{
	struct archive_history *history = &s->lines.history;

	verify_write_row(&s->config->check, s->out, is_repaired ? "REPAIRED" : "FAILED", path,
			 NULL);
	history->damaged_sets += !is_repaired;
	history->repaired_sets += is_repaired;
	if (!is_repaired)
		return;
	history->repaired_s = clock_wall_ms() / 1000;
	change_log_add(s->log, "REPAIRED", path, NULL);
}

void set_check_resolve(struct scrub *s)
{
	const struct recovery *r = &s->recovery;
	const size_t count = r->set_count;
	/* Whole sets are absent if index.tsv or the state lists more than exist. */
	const bool is_any_absent = r->absent_count > 0 ||
				   recovery_record_shows_loss(r, s->lines.history.is_renewing != 0);
	/* True if files have lost their protection with a set that is absent or unreadable. */
	const bool is_lost = has_lost_sets(r, is_any_absent);
	bool has_damage = is_lost, is_rewritten;
	uint64_t damaged;

	for (size_t i = 0; i < count; i++)
		has_damage |= r->sets[i].is_damaged;
	/* With --repair, write new sets. This sets is_removed in the sets that they replace. */
	is_rewritten = has_damage && s->config->is_repairing && rewrite_sets(s, is_lost);
	/* Count the damaged sets anew below, unless the directory could not be read (NULL). */
	if (r->directory != NULL)
		s->lines.history.damaged_sets = 0;
	recovery_record_store(r, is_rewritten); /* a summary of the sets, for the state */
	if (!has_damage)
		return;
	/*
	 * report_set prints REPAIRED if its last argument is true. Otherwise it prints FAILED, and
	 * increments history.damaged_sets.
	 */
	for (size_t i = 0; i < count; i++)
		if (r->sets[i].is_damaged)
			report_set(s, r->sets[i].path, r->sets[i].is_removed);
	/* Absent sets are reported together, under the name of the directory. */
	if (is_lost && is_any_absent)
		report_set(s, r->directory, is_rewritten);
	damaged = s->lines.history.damaged_sets;
	if (damaged == 0)
		return;
	manifest_edit_report(&s->lines);
	log_error_hint(
		LOG_TEXT("%s: %llu damaged or missing recovery %s", s->lines.name,
			 (unsigned long long)damaged, damaged == 1 ? "set" : "sets"),
		"%s",
		s->config->is_repairing
			? "deal with any FAILED files, and then run the usual update command, "
			  "with --protect"
			: "run the scrub again with --repair");
	s->code = exit_worse(s->code, EXIT_NO);
}
