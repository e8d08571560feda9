/*
 * Hashes the files that `ckcheck scrub` has scheduled, and records the results in the archive's
 * state file.
 *
 * The state file is saved periodically, so a scrub that is killed loses little of its progress. The
 * longer a save takes, the longer the interval until the next, because saving the state of a
 * million files takes noticeable time.
 *
 * These terms are used below:
 *
 * - A finding is what this run has found out about a file, such as OK or CORRUPT. A larger value is
 *   worse.
 * - A target is a file that this run will try to repair.
 * - A stamp is a file's size, times and inode.
 * - A file may have several lines in the manifest. Each has the index of the first in `first`, and
 *   that of another in `next`, which is 0 in the last.
 */
#include "bin/ckcheck/scrub/reading.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/mem.h"
#include "base/num.h"
#include "os/clock.h"
#include "os/fd.h"
#include "os/log.h"
#include "bin/ckcheck/lines/line_birth.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/scrub/schedule.h"
#include "bin/ckcheck/scrub/verdicts.h"
#include "bin/ckcheck/state/racy.h"

#include "base/banned.h"

enum {
	SAVE_MIN_MS = 5000,
	SAVE_MAX_MS = 60000,
	SAVE_RATIO = 100, /* of the interval to the time that saving takes */
	WAIT_BYTES = 64 << 20 /* with a time budget, wait for results after this many bytes */
};

struct scrub_job {
	struct hash_job hash;
	struct stamp stamp; /* taken before the file is read */
	size_t line;
};

static_assert(offsetof(struct scrub_job, hash) == 0, "hash_pool requires it");

/* Warn once that the state of a tree that is only scrubbed is about to lose failures. */
static void warn_of_dropped_failures(struct manifest_edit *edit)
{
	const uint64_t count = edit->stray_failures;

	if (edit->history.updated_s != 0 || count == 0)
		return;
	log_warning_hint(
		LOG_TEXT("%s: forgetting %llu failure%s, because the manifest has changed or "
			 "dropped the line%s",
			 edit->name, (unsigned long long)count, num_plural(count),
			 num_plural(count)),
		"a manifest that was made from damaged files hides the damage; to prevent "
		"that, maintain it with 'ckcheck update' in the original tree");
	edit->stray_failures = 0;
}

void reading_save(struct scrub *s)
{
	uint64_t start_ms = clock_now_ms(), interval_ms;
	/*
	 * A state that belongs to another copy of the tree (is_copied_state) has lost its
	 * verifications, and saving it would make that permanent. A run with --only must not do so:
	 * a later scrub with a budget would silently start from the first file again.
	 */
	const bool must_leave_state = s->lines.is_copied_state && s->config->check.only.count > 0;
	enum exit_code code = EXIT_YES;

	if (!s->has_save_failed && !must_leave_state) {
		warn_of_dropped_failures(&s->lines);
		code = manifest_edit_save_state(&s->lines);
	}
	s->has_save_failed |= code != EXIT_YES;
	/* The change log is written only after the state has been saved. */
	s->code = exit_worse(s->code, s->has_save_failed ? code : change_log_save(s->log));
	manifest_edit_report(&s->lines); /* print the rows that were held back */
	manifest_edit_pace_reports(&s->lines, start_ms);
	/* The longer this save took, the later the next one is due. */
	interval_ms = (clock_now_ms() - start_ms) * SAVE_RATIO;
	if (interval_ms < SAVE_MIN_MS)
		interval_ms = SAVE_MIN_MS;
	s->next_save_ms = start_ms + (interval_ms < SAVE_MAX_MS ? interval_ms : SAVE_MAX_MS);
}

static void add_target(struct scrub *s, size_t index)
{
	s->targets = mem_room(s->targets, s->target_count, &s->target_cap, sizeof(*s->targets));
	s->targets[s->target_count++] = (struct repair_target){ .line = &s->lines.items[index] };
}

enum finding reading_finding_of(enum file_condition condition)
{
	static const enum finding findings[CONDITION_COUNT] = {
		[CONDITION_GOOD] = FINDING_OK,
		[CONDITION_EDITED] = FINDING_EDITED,
		[CONDITION_MISSING] = FINDING_MISSING,
		[CONDITION_CORRUPT] = FINDING_CORRUPT,
		[CONDITION_DOUBTFUL] = FINDING_DOUBTFUL,
		[CONDITION_UNREADABLE] = FINDING_UNREADABLE,
	};

	return findings[condition];
}

/*
 * Return whether the algorithm of a line is not available, and log the reason the first time. That
 * is also assumed for a mismatch if the name of the manifest indicates an unsupported algorithm,
 * and no file has matched by a supported one.
 */
static bool is_unknown(struct scrub *s, const struct hash_job *job)
{
	bool is_unsupported = job->verdict == HASH_DONE && s->unsupported != NULL &&
			      s->lines.verified_algs == 0 && hash_match_name(job) == NULL;

	if (job->verdict != HASH_UNKNOWN && !is_unsupported)
		return false;
	if (!s->has_logged_unknown && is_unsupported)
		log_error("%s: its name indicates %s, which is not supported", s->lines.name,
			  s->unsupported);
	else if (!s->has_logged_unknown)
		log_error_cause(&job->err, "%s", s->lines.name);
	s->has_logged_unknown = true;
	return true;
}

/* Record the result of hashing one line in the state, log any error, and return the finding. */
static enum finding record_job(struct scrub *s, struct scrub_job *job)
{
	struct manifest_edit_line *line = &s->lines.items[job->line];
	enum finding finding;

	if (is_unknown(s, &job->hash))
		return FINDING_UNKNOWN; /* its algorithm is not available */
	/* A restore replaces whatever differs, so it needs no verdict that depends on others. */
	finding = reading_finding_of(
		line_verdict_record(&s->lines, line, &job->hash, &job->stamp,
				    s->config->restored.count > 0 ? nullptr : &s->judgement));
	if (finding != FINDING_UNREADABLE)
		return finding;
	/*
	 * A file that changed during the read is also recorded as unreadable. For this run, tell it
	 * apart from a read error, and call it unstable.
	 */
	if (job->hash.verdict == HASH_DONE)
		log_error("%s: changed while it was read", line->name);
	else
		log_error_cause(&job->hash.err, "%s", line->name);
	return job->hash.verdict == HASH_UNREADABLE ? FINDING_UNREADABLE : FINDING_UNSTABLE;
}

/* Return whether this run will try to repair a file with this finding. */
static bool is_target(const struct scrub *s, enum finding finding)
{
	if (s->config->restored.count > 0)
		return finding >= FINDING_EDITED;
	return s->config->is_repairing &&
	       (finding == FINDING_CORRUPT || finding == FINDING_UNREADABLE);
}

/*
 * Process the hash of one manifest line: merge its finding into that of the file, list the file for
 * repair if necessary, print its verdict if that is final, and save the state when that is due.
 */
static void on_result(void *context, void *arg)
{
	struct scrub *s = context;
	struct scrub_job *job = arg;
	const struct manifest_edit_line *line = &s->lines.items[job->line];
	struct scrub_file *file = &s->files[line->first];
	enum finding finding = record_job(s, job);

	/* A file may have several lines, but becomes a target only once. */
	if (is_target(s, finding) && !is_target(s, file->finding))
		add_target(s, line->first);
	if (finding > file->finding)
		file->finding = (uint8_t)finding;
	/*
	 * Print the verdict after the file's last line. That of an edited or missing file depends
	 * on the rest of the archive, and that of a target on the repair, so those come later.
	 */
	if (line->next == 0 && file->finding != FINDING_EDITED &&
	    file->finding != FINDING_MISSING && !is_target(s, file->finding))
		verdicts_write(s, line->first, &job->hash);
	/*
	 * Save at intervals, and also early after new damage, whose verdict is printed only once it
	 * is saved. A run with --restore (config->restored is not empty) need not save early,
	 * because it prints its bad verdicts only after the repair.
	 */
	if (clock_now_ms() >= s->next_save_ms ||
	    (s->config->restored.count == 0 && manifest_edit_is_report_due(&s->lines)))
		reading_save(s);
}

void reading_open(struct scrub *s, uint64_t bytes)
{
	const struct verify_config *c = &s->config->check;
	const struct hash_pool_config config = { .jobs = c->jobs,
						 .job_size = sizeof(struct scrub_job),
						 .done = on_result,
						 .out = s->out,
						 .context = s,
						 .progress = (enum progress_mode)c->progress,
						 .reading = (enum hash_cache_mode)c->reading,
						 .bytes_total = bytes };

	s->pool = hash_pool_open(&config);
}

/*
 * Submit a hash job for each manifest line of one file name, unless this run has done so already.
 * is_link says that the previous name was a hard link to the same file, whose result the pool
 * reuses.
 */
static void submit_name(struct scrub *s, size_t index, bool is_link)
{
	const char *name = s->lines.items[index].name;
	struct stamp stamp = { .size = 0 };
	struct stat st;
	bool has_status, is_racy;
	int fd;

	if (s->files[index].is_submitted)
		return;
	s->files[index].is_submitted = true;
	s->files[index].finding = FINDING_NONE;
	/* Drop the file from the page cache, which would hide corruption on the disk. */
	fd = is_link ? -1 : subtree_open_regular(&s->lines.tree, name, &st);
	if (fd >= 0)
		hash_source_evict(fd);
	/* If the file was not opened but may exist, get its status by name. */
	has_status =
		fd >= 0 || (fd != -ENOENT && subtree_stat_regular(&s->lines.tree, name, &st) == 0);
	if (has_status)
		stamp = stamp_of(&st);
	/*
	 * The progress total counts each inode only once. Add this link's size, because the pool
	 * subtracts the size of every job that it does not read.
	 */
	if (is_link)
		progress_expect(hash_pool_progress(s->pool), stamp.size);
	fd_release(fd);
	/*
	 * A stamp is "racy" while it is so recent that another write could leave it unchanged. Wait
	 * for that to end. If it does not, racy_stamp sets the ctime to 0.
	 */
	is_racy = !racy_wait(&stamp, &s->waited_ms);
	stamp = racy_stamp(&stamp, is_racy);
	do {
		struct scrub_job *job = hash_pool_job(s->pool, span_str(name));

		job->line = index;
		job->stamp = stamp;
		manifest_edit_prepare_job(&s->lines, &s->lines.items[index], &job->hash);
		/*
		 * With the status, the pool shares one result among hard links. Pass it only if it
		 * is known and not racy.
		 */
		hash_pool_submit_file(s->pool, &job->hash, stamp.ctime_ns != 0 ? &st : NULL);
		index = s->lines.items[index].next;
	} while (index != 0);
}

void reading_submit(struct scrub *s, size_t index)
{
	submit_name(s, index, false);
	for (size_t n = s->files[index].next_name; n != 0; n = s->files[n - 1].next_name)
		submit_name(s, n - 1, true);
}

void reading_run_queue(struct scrub *s)
{
	const uint64_t threads = thread_pool_threads(s->config->check.jobs);
	const uint64_t rate = s->config->rate_max;
	const uint64_t wait_bytes = rate > 0 && rate < WAIT_BYTES ? rate : WAIT_BYTES;
	uint64_t submitted_bytes = 0, drained_bytes = 0, files_since_drain = 0;
	struct schedule_cursor cursor = { 0 };
	size_t index;

	while (s->out->error == 0 && schedule_pick(s, &cursor, &index)) {
		submitted_bytes += s->files[index].size;
		reading_submit(s, index);
		if (s->unit != UNIT_MS)
			continue;
		/*
		 * With a time budget, do not queue work far ahead. Wait for the results whenever
		 * each thread has had a file, and at least wait_bytes are queued.
		 */
		files_since_drain++;
		if (files_since_drain >= threads && submitted_bytes - drained_bytes >= wait_bytes) {
			hash_pool_drain(s->pool);
			drained_bytes = submitted_bytes;
			files_since_drain = 0;
		}
	}
	hash_pool_drain(s->pool);
	/* An output error is reported at exit, but the history must show the failure too. */
	if (s->out->error != 0)
		s->code = exit_worse(s->code, EXIT_IO);
}

static void add_missing_target(struct scrub *s, size_t index)
{
	s->files[index].finding = FINDING_MISSING;
	add_target(s, index);
	do {
		line_verdict_set_missing(&s->lines, &s->lines.items[index]);
		index = s->lines.items[index].next;
	} while (index != 0);
}

static int compare_targets(const void *a, const void *b)
{
	const struct repair_target *x = a, *y = b;

	return (x->line > y->line) - (x->line < y->line);
}

void reading_run_selected(struct scrub *s)
{
	struct subtree_cursor cursor;

	subtree_cursor_init(&cursor, &s->lines.tree);
	for (size_t i = 0; i < s->lines.count; i++) {
		struct subtree_file file;

		if (!s->files[i].is_selected || s->lines.items[i].is_symlink)
			continue;
		if (line_birth_examine(&s->lines, &cursor, i, &file) == -ENOENT)
			add_missing_target(s, i);
		else
			reading_submit(s, i);
	}
	subtree_cursor_release(&cursor);
	hash_pool_drain(s->pool);
	if (s->target_count > 0)
		qsort(s->targets, s->target_count, sizeof(*s->targets), compare_targets);
}

void reading_settle_edits(struct scrub *s)
{
	s->has_renamed_file = line_verdict_settle(&s->judgement, s->is_partial);
	for (size_t i = 0; i < s->lines.count; i++)
		if (s->files[i].finding == FINDING_EDITED)
			s->files[i].finding = (uint8_t)reading_finding_of(
				line_verdict_worst(&s->lines, &s->lines.items[i])->condition);
}

void reading_note_outcomes(struct scrub *s, const struct repair_target *targets, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		const struct manifest_edit_line *line = targets[i].line;
		struct scrub_file *file = &s->files[line->first];

		if (targets[i].outcome == OUTCOME_REPAIRED) {
			file->finding = FINDING_REPAIRED;
			change_log_add(s->log, "REPAIRED", line->name, NULL);
			if (targets[i].is_new_copy && s->config->check.is_quiet)
				file->is_reported = true; /* -q omits files that are new here */
			else
				verdicts_write(s, line->first, NULL);
			continue;
		}
		/* The file was not repaired. UNPROTECTED means that no source holds it. */
		if (targets[i].outcome == OUTCOME_UNPROTECTED && s->recovery.directory == NULL)
			log_error("cannot repair %s: the recovery directory cannot be read",
				  line->name);
		else if (targets[i].outcome == OUTCOME_UNPROTECTED)
			log_error_hint(
				LOG_TEXT("cannot repair %s: no recovery set holds it", line->name),
				"name another copy with --from DIR");
		if (targets[i].outcome == OUTCOME_INTACT)
			log_warning("%s: OK when read again; the disk or the memory may be failing",
				    line->name);
		/* A file that was printed as OK, but failed later in this run, needs a new row. */
		if (file->finding == FINDING_OK)
			file->is_reported = false;
		/* The attempt may have read the file again, so take its current condition. */
		file->finding =
			(uint8_t)reading_finding_of(line_verdict_worst(&s->lines, line)->condition);
	}
	manifest_edit_report(&s->lines);
}
