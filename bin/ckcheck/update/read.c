/*
 * Walks the directories of an update, and hashes the modified and new files.
 *
 * Results arrive in submission order on the calling thread, so the output is deterministic.
 *
 * A file's "stamp" is its size, timestamps and inode. Its "marks" record whether its mtime is
 * newer, with the same or with other contents. Many newer but intact files are evidence that the
 * tree was copied, in which case a newer mtime does not prove an edit (archive/change.h).
 *
 * The "guard" (guard.h) counts the changes, and at the end refuses them if they look like an
 * accident. A "checkpoint" saves the manifest before that.
 */
#include "bin/ckcheck/update/read.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/num.h"
#include "base/path.h"
#include "os/clock.h"
#include "os/log.h"
#include "bin/ckcheck/check/verify.h"
#include "bin/ckcheck/lines/line_verdict.h"
#include "bin/ckcheck/repair/restore.h"
#include "bin/ckcheck/scan/walk.h"
#include "bin/ckcheck/state/racy.h"
#include "bin/ckcheck/update/convert.h"
#include "bin/ckcheck/update/guard.h"
#include "bin/ckcheck/update/postpone.h"
#include "bin/ckcheck/update/record.h"
#include "bin/ckcheck/update/report.h"
#include "bin/ckcheck/update/symlinks.h"
#include "bin/ckcheck/update/unreached.h"

#include "base/banned.h"

enum {
	SAVE_EVERY_MS = 60000
};

/* Return whether the file was written or replaced after its stamp was taken. */
static bool was_written(const struct update_job *job)
{
	struct stamp now;
	struct stat st;

	/* The stamp and the owner must be of one file, even if a user keeps swapping names. */
	if (job->hash.inode != job->stamp.inode)
		return true;
	if (subtree_stat_regular(job->hash.tree, job->hash.path, &st) < 0)
		return false;
	now = stamp_of(&st);
	return now.mtime_ns != job->stamp.mtime_ns || now.inode != job->stamp.inode;
}

/*
 * Report a file that changed during the update as UNSTABLE. With -q, say nothing if the file is
 * being written, has not failed, and has not been postponed for too long (postpone.h).
 */
static void on_unstable(struct update *u, const struct update_job *job)
{
	struct manifest_edit_line *line = job->line == NO_LINE ? NULL : &u->lines.items[job->line];

	if (was_written(job) && postpone_file(u, job->hash.path) && u->config->check.is_quiet &&
	    (line == NULL || !line_verdict_is_failure(line->condition)))
		return;
	log_error("%s: changed while it was being read", job->hash.path);
	postpone_report(u, job->hash.path);
	if (line != NULL)
		update_note(u, line, NOTE_UNRECORDED);
	else
		u->unrecorded.has_unknown = true; /* it could be any missing file, after a move */
}

static struct difference describe(const struct update_job *job, uint32_t algs,
				  uint8_t buffer[static DIFFERENCE_DIGESTS_BYTES])
{
	struct difference d = difference_of_job(&job->hash, job->line, &job->stamp, algs, buffer);

	d.device = job->device;
	d.is_racy = job->is_racy;
	return d;
}

/* Queue a listed file that does not match its line `l`, to be judged later. */
static void on_difference(struct update *u, struct manifest_edit_line *l,
			  const struct update_job *job)
{
	uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
	struct difference d;

	if (manifest_edit_is_ambiguous(&u->lines, l) && !u->is_second_round) {
		l->state = LINE_PENDING; /* read it again when other files show the algorithm */
		u->is_undecided = true;
		return;
	}
	/*
	 * The file was written after its stamp was taken. That edit would look like corruption,
	 * because the stamp does not show it.
	 */
	if (stamp_age(&job->stamp, &l->stamp) != STAMP_NEWER && was_written(job)) {
		on_unstable(u, job);
		guard_add_unverified(u, l);
		record_unread(u, job);
		return;
	}
	d = describe(job, manifest_edit_algs_read(&u->lines, l, &job->hash), buffer);
	l->marks &= MARKS_OF_CHAIN;
	l->marks |= copy_evidence_marks(&job->stamp, &l->stamp, /* is_changed */ true,
					u->judgement.core.wall_ms);
	record_difference(u, &d);
}

/* Return whether the file was read. If not, report it and log the reason. */
static bool check_read(struct update *u, const struct update_job *job)
{
	if (job->hash.verdict == HASH_DONE)
		return true;
	if (job->hash.verdict == HASH_UNSTABLE) {
		on_unstable(u, job);
		return false;
	}
	log_error_cause(&job->hash.err, "%s", job->hash.path);
	update_report_unreadable(u, job->hash.path);
	u->unrecorded.has_unknown |= job->line == NO_LINE;
	return false;
}

static void on_match(struct update *u, struct manifest_edit_line *l, const struct update_job *job)
{
	const bool is_doubted = judgement_doubts_line(&u->lines, l);

	if (is_doubted || convert_is_wanted(&u->lines, l)) {
		uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
		struct difference d =
			describe(job, manifest_edit_algs_read(&u->lines, l, &job->hash), buffer);

		if (convert_is_wanted(&u->lines, l))
			record_conversion(u, &d);
		if (is_doubted) {
			d.matches_line = true;
			record_unlisted(u, &d);
			return;
		}
	}
	/* An intact copy has taken the name, but the former file may have another name now. */
	if (!stamp_is_none(&l->stamp) &&
	    (job->stamp.inode != l->stamp.inode || l->stamp.has_failed))
		(void)judgement_add_record(&u->judgement, job->line);
	judgement_note_match(&u->judgement, job->line);
	/*
	 * A newer mtime with the same contents (MARK_TOUCHED) is evidence of a copy. Keep that mark
	 * if the file is read again after a checkpoint has recorded its new mtime.
	 */
	if ((l->marks & MARK_TOUCHED) == 0)
		l->marks = copy_evidence_marks(&job->stamp, &l->stamp, /* is_changed */ false,
					       u->judgement.core.wall_ms);
	manifest_edit_set_verified(&u->lines, l, racy_stamp(&job->stamp, job->is_racy));
}

/* Record the result of reading a listed file: it is missing, unreadable, different or intact. */
static void on_listed_file(struct update *u, const struct update_job *job)
{
	struct manifest_edit_line *l = &u->lines.items[job->line];
	enum digest_id alg;

	l->state = job->hash.verdict == HASH_MISSING ? LINE_MISSING : LINE_KEPT;
	if (job->hash.verdict == HASH_UNREADABLE)
		line_verdict_set_unreadable(&u->lines, l, &job->hash);
	if (l->state == LINE_MISSING)
		return;
	if (!check_read(u, job)) {
		guard_add_unverified(u, l);
		record_unread(u, job);
		return;
	}
	alg = hash_match(&job->hash);
	if (alg == DIGEST_COUNT) { /* no digest matches */
		on_difference(u, l, job);
		return;
	}
	u->lines.verified_algs |= (uint32_t)1 << alg;
	on_match(u, l, job);
}

/* Handle an unlisted file, which is either new or a listed file that has moved. */
static void on_new_file(struct update *u, const struct update_job *job)
{
	uint8_t buffer[DIFFERENCE_DIGESTS_BYTES];
	struct difference d;

	if (job->hash.verdict == HASH_UNREADABLE)
		record_unreadable(u, job);
	if (job->hash.verdict == HASH_MISSING && !job->hash.is_denied)
		return; /* it has vanished since the walk */
	if (!check_read(u, job))
		return;
	if (!manifest_can_name(u->lines.style, u->lines.is_zero, span_str(job->hash.path))) {
		log_error_hint(
			LOG_TEXT("cannot list %s: the manifest's format cannot represent the name",
				 job->hash.path),
			VERIFY_RECREATE_HINT);
		u->unrecorded.has_unknown = true;
		u->code = exit_worse(u->code, EXIT_IO);
		return;
	}
	d = describe(job, u->algs_new | u->lines.extra_algs, buffer);
	record_unlisted(u, &d);
}

void read_on_digest(void *context, void *arg)
{
	struct update *u = context;
	struct update_job *job = arg;

	if (job->hash.verdict == HASH_DONE)
		job->stamp.access = job->hash.access;
	job->is_racy |= job->hash.has_writer; /* a write through mmap may change no timestamp */
	/*
	 * Treat a file whose stat call has failed as unreadable. Without its stamp, an edited file
	 * would look emptied, and a renamed one new.
	 */
	if (job->hash.verdict == HASH_DONE && subtree_is_unknown(job->stamp_error))
		line_verdict_fail_job(&job->hash, job->stamp_error);
	if (job->line == NO_LINE)
		on_new_file(u, job);
	else
		on_listed_file(u, job);
	/*
	 * From time to time, save and print the failures found so far. Do not once a file has
	 * become empty (held_back), because only the guard decides whether that is a failure.
	 */
	if (u->edits.held_back == 0 && manifest_edit_is_report_due(&u->lines))
		manifest_edit_report(&u->lines);
	/*
	 * Save a checkpoint, except for a new manifest, which must not appear until it is complete.
	 * It has the new and moved files, but no edit or deletion, as the guard has not seen those.
	 */
	if (u->lines.exists && clock_now_ms() - u->saved_ms >= SAVE_EVERY_MS) {
		(void)update_save(u); /* a failure is in u->code */
		manifest_edit_report(&u->lines);
		u->saved_ms = clock_now_ms();
	}
}

void read_listed_files(struct update *u, bool with_doubted)
{
	const size_t count = u->lines.count;

	for (size_t i = 0; i < count; i++) {
		const char *name = u->lines.items[i].name;
		struct update_job *job;
		struct stat st;
		bool has_status;

		if (u->lines.items[i].state != LINE_PENDING)
			continue;
		if (!with_doubted && judgement_doubts_line(&u->lines, &u->lines.items[i]))
			continue;
		job = hash_pool_job(u->pool, span_str(name)); /* its callbacks may move the lines */
		job->stamp_error = subtree_stat_regular(&u->lines.tree, name, &st);
		has_status = job->stamp_error == 0;
		if (has_status) {
			job->stamp = stamp_of(&st);
			job->device = st.st_dev;
		}
		job->is_racy = !racy_wait(&job->stamp, &u->waited_ms);
		job->line = i;
		manifest_edit_prepare_job(&u->lines, &u->lines.items[i], &job->hash);
		/* Hard links may share one read only if the stamp identifies the contents. */
		hash_pool_submit_file(u->pool, &job->hash,
				      has_status && !job->is_racy ? &st : NULL);
	}
	hash_pool_drain(u->pool);
}

/*
 * Return whether `path` is the NAME.damaged file that a repair has left next to NAME, and so must
 * not be listed. --accept overrides that.
 */
static bool is_damaged_original(const struct update *u, const char *path)
{
	bool is_cut; /* the name before the suffix is so long that it may have been shortened */
	bool is_original;
	/* The length of the repaired file's path within `path`, or 0 if the suffix is missing. */
	size_t size = restore_original_size(path, &is_cut);
	struct stat st;
	char *name;

	if (size == 0 || update_is_accepted(u, path))
		return false;
	name = mem_copy(path, size);
	/* The repaired file must be listed or exist, unless its name may have been shortened. */
	is_original = is_cut || manifest_edit_has_name(&u->lines, path_strip_dot(name)) ||
		      subtree_stat_regular(&u->lines.tree, name, &st) == 0;
	mem_free(name);
	return is_original;
}

/* Like subtree_stat, with one system call for a file in the cursor's directory. */
static int stat_unlisted(struct subtree_cursor *cursor, const char *path, struct stat *st)
{
	const int r = subtree_cursor_lstat(cursor, path, st);

	return r == 0 && S_ISLNK(st->st_mode) ? subtree_stat(cursor->tree, path, st) : r;
}

/*
 * Submit a job that hashes an unlisted file, unless the file is one of ckcheck's own. `st` is its
 * status, or NULL if that is not known yet.
 */
static void submit_unlisted(struct update *u, const char *path, const struct stat *st)
{
	struct span name = path_strip_dot(path);
	struct update_job *job;
	struct stat fetched;
	int stat_error = 0;

	if (st == NULL) {
		stat_error = stat_unlisted(&u->cursor, path, &fetched);
		if (stat_error == -ENOENT)
			return; /* it has vanished since the walk */
		if (stat_error < 0)
			fetched = (struct stat){ .st_size = 0 }; /* the job will report the error */
		st = &fetched;
	}
	if (sidecars_has(&u->sidecars, st))
		return;
	if (is_damaged_original(u, path)) {
		failure_sample_add(&u->originals_skipped, path);
		return;
	}
	if (u->lines.exists) /* otherwise walk_count has counted the file */
		progress_expect(hash_pool_progress(u->pool), (uint64_t)st->st_size);
	/* Keep the "./" of a file named "-", which would otherwise mean standard input. */
	job = hash_pool_job(u->pool, u->lines.has_dot_prefix || span_equal(name, SPAN_LITERAL("-"))
					     ? span_str(path)
					     : name);
	job->stamp = stamp_of(st);
	job->device = st->st_dev;
	job->stamp.access = file_access_of(st); /* in case the file cannot be read */
	job->stamp_error = stat_error;
	job->is_racy = !racy_wait(&job->stamp, &u->waited_ms);
	job->line = NO_LINE;
	job->hash.source = HASH_CONFINED;
	job->hash.tree = &u->lines.tree;
	job->hash.algs = u->algs_new | u->lines.extra_algs;
	job->hash.detects_writer = true;
	/* Hard links may share one read only if the stamp identifies the contents. */
	hash_pool_submit_file(u->pool, &job->hash, job->is_racy ? NULL : st);
}

/*
 * Handle a file that the walk has found: mark it as reached if it is listed, and otherwise queue
 * it, or hash it at once for a new manifest. `st` may be NULL. Always continue the walk.
 */
static bool on_file(void *context, const char *path, const struct stat *st)
{
	struct update *u = context;

	/* The manifest may list the file under any spelling of the directory. */
	for (size_t i = 0; i < u->directory.count; i++) {
		const struct span name = path_aliases_name(&u->directory, i, path);
		struct manifest_edit_line *l = manifest_edit_find(&u->lines, name);

		if (l != NULL) {
			update_note(u, l, NOTE_REACHED);
			return true;
		}
	}
	if (map_find(&u->new_files, path_strip_dot(path)) != NULL)
		return true; /* the walk of an earlier directory has found it */
	if (!u->is_last_directory) /* a later directory may overlap this one */
		(void)map_add(&u->new_files, path_strip_dot(path), 0);
	if (u->lines.exists)
		buf_add(&u->unlisted, span_of(path, strlen(path) + 1));
	else
		submit_unlisted(u, path, st);
	return true;
}

void read_directories(struct update *u, struct opt_operands directories)
{
	struct walk_config config = { .tree = &u->lines.tree,
				      .fn = on_file,
				      .context = u,
				      .needs_names_only = true,
				      .ignores_vanished = true,
				      .is_quiet = u->config->check.is_quiet != 0,
				      .limits = &u->config->check.limits,
				      .sidecars = &u->sidecars,
				      .follows_links = u->config->check.follows_links != 0 };

	if (manifest_allows_symlinks(u->lines.style))
		config.link_fn = symlinks_on_found;
	for (size_t i = 0; i < directories.count; i++) {
		u->is_last_directory = i + 1 == directories.count;
		path_aliases_find(&u->directory, directories.items[i]);
		walk(directories.items[i], &config);
	}
	if (!u->config->check.is_quiet)
		walk_log_links(&config);
	if (config.failures > 0) {
		u->unrecorded.has_unknown = true;
		u->code = exit_worse(u->code, EXIT_IO);
	}
	unreached_resolve(u, directories);
}

void read_new_files(struct update *u)
{
	/* New files get every algorithm that the manifest already uses. */
	u->algs_new |= convert_manifest_algs(&u->lines);
	if (u->algs_new == 0) /* the manifest lists only symbolic links */
		u->algs_new = update_default_alg(u);
	/* u->unlisted holds the paths back to back, each terminated by NUL. */
	for (size_t at = 0; at < u->unlisted.size; at += strlen(u->unlisted.data + at) + 1)
		submit_unlisted(u, u->unlisted.data + at, NULL);
	hash_pool_drain(u->pool);
	if (!u->config->check.is_quiet && u->originals_skipped.count > 0)
		log_warning_hint(LOG_TEXT("%llu damaged original%s of a repair skipped%s",
					  (unsigned long long)u->originals_skipped.count,
					  num_plural(u->originals_skipped.count),
					  failure_sample_text(&u->originals_skipped)),
				 "to list such a file anyway, use --accept PATH");
}
