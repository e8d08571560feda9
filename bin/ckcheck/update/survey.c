/*
 * Finds the files that `ckcheck update` must read, by comparing the size, timestamps and inode of
 * each file in the manifest with the values in the state file.
 *
 * A file whose values are unchanged has not been written, and is skipped. It is read anyway if it
 * failed an earlier verification, or if an earlier run could not record which files failed.
 *
 * When nothing has changed, the stat calls are most of an update's work. They are therefore divided
 * among threads in batches. Consecutive files of one directory are looked up relative to a
 * descriptor of that directory, so that the kernel need not resolve the whole path each time.
 */
#include "bin/ckcheck/update/survey.h"

#include <sys/stat.h>

#include "base/num.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/lines/line_birth.h"

#include "base/banned.h"

enum {
	BATCH_LINES = 4096
};

struct batch {
	size_t begin, end; /* indexes of lines */
	uint64_t bytes; /* total size of the files to read */
	uint64_t files, absent;
	bool has_new_birth;
	bool has_refused_link; /* a file is missing because a link is not followed */
	struct subtree_cursor cursor;
};

struct survey {
	struct update *update;
	uint64_t files, absent;
	bool has_refused_link;
};

/* Return whether a file whose current stamp is `now` need not be read. */
static bool may_skip(const struct update *u, const struct manifest_edit_line *l,
		     const struct stamp *now)
{
	if (l->condition != CONDITION_GOOD || l->stamp.has_failed || !stamp_equal(now, &l->stamp))
		return false;
	if (l->source != SOURCE_RECORDED)
		return false; /* another program has written its line, or has removed it */
	if (now->inode != l->stamp.inode || l->stamp.has_former_inode)
		return false; /* the file that it has replaced may have another name now */
	if ((u->lines.history.stops & STOP_UNRECORDED) != 0)
		return false; /* an earlier run could not record which files failed */
	/* A file that --accept names is always read. */
	return u->named.count == 0 || !update_is_named(u, l->name);
}

static bool is_refused_link(int error)
{
	return error == SUBTREE_UNTRUSTED_LINK || error == SUBTREE_LINK;
}

/*
 * Examine a listed file, and set its line to LINE_KEPT, LINE_PENDING (the file must be read) or
 * LINE_MISSING. Add the file to the counts of the batch.
 */
static void examine(const struct update *u, struct batch *b, struct manifest_edit_line *l)
{
	struct subtree_file file;
	int r = subtree_cursor_examine(&b->cursor, l->name, &file);

	b->files++;
	if (r == 0) {
		struct stamp now = stamp_of(&file.st);
		/* A new birth time means that this is not the file that was verified. */
		bool has_new_birth = line_birth_observe(l, &file);

		l->state = !has_new_birth && may_skip(u, l, &now) ? LINE_KEPT : LINE_PENDING;
		b->bytes += l->state == LINE_PENDING ? (uint64_t)file.st.st_size : 0;
		b->has_new_birth |= has_new_birth;
	} else if (subtree_is_missing(b->cursor.tree, r)) {
		l->state = LINE_MISSING;
		/* A file of another type shows that the disk is mounted, so it is not absent. */
		b->absent += r != SUBTREE_NOT_REGULAR ? 1 : 0;
		b->has_refused_link |= is_refused_link(r);
	} else {
		l->state = LINE_PENDING; /* the read will report the error */
	}
}

static void examine_batch(void *context, void *job, unsigned thread)
{
	const struct survey *s = context;
	struct batch b = *(struct batch *)job; /* jobs of other threads share its cache line */

	(void)thread;
	subtree_cursor_init(&b.cursor, &s->update->lines.tree);
	for (size_t i = b.begin; i < b.end; i++)
		if (s->update->lines.items[i].name != NULL && !s->update->lines.items[i].is_symlink)
			examine(s->update, &b, &s->update->lines.items[i]);
	subtree_cursor_release(&b.cursor);
	*(struct batch *)job = b;
}

static void collect_batch(void *context, void *job)
{
	struct survey *s = context;
	struct update *u = s->update;
	const struct batch *b = job;

	s->files += b->files;
	s->absent += b->absent;
	u->bytes += b->bytes;
	u->lines.is_cache_changed |= b->has_new_birth;
	s->has_refused_link |= b->has_refused_link;
}

/* Warn, and return true, if a file counts as missing only because a link is not followed. */
static bool warn_of_link(const struct update *u, const char *name)
{
	struct stat st;
	struct err err;
	int r = subtree_stat_regular(&u->lines.tree, name, &st);

	if (!is_refused_link(r))
		return false;
	(void)subtree_explain(&err, r);
	if (r == SUBTREE_LINK)
		(void)err_hint(&err, r, "name the link as a DIRECTORY, or use -L");
	log_warning_cause(&err, "%s counts as missing", name);
	return true;
}

/* Warn of the first file that counts as missing only because a link is not followed. */
static void warn_of_first_link(const struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++)
		if (u->lines.items[i].state == LINE_MISSING &&
		    warn_of_link(u, u->lines.items[i].name))
			return;
}

/* Return the end of a hint, which says how to remove the entries of links from the manifest. */
static const char *describe_removal(const struct manifest_edit *manifest)
{
	/* An edit by hand would invalidate the HMAC. */
	if (manifest->has_mac)
		return "; to remove their entries instead, first run 'ckcheck check', and only if "
		       "no other file is damaged or missing, run update once with --force "
		       "--delete, which records any number of edits and deletions";
	return ", or delete the lines of these names from the manifest";
}

bool survey_choose_links(struct update *u)
{
	const bool follows = u->config->check.follows_links != 0;
	const bool has_stopped_following = !follows && u->lines.history.follows_links != 0;
	struct subtree_cursor cursor;
	struct failure_sample unusable = { 0 };

	u->lines.history.follows_links = follows;
	subtree_cursor_init(&cursor, &u->lines.tree);
	/*
	 * Unless --force is given, collect the listed names that this run could not read as files.
	 */
	for (size_t i = 0; i < u->lines.count && !u->config->is_forced; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];
		struct stat st;
		int r;

		/*
		 * If an earlier run has read the file, it is no problem, unless -L has been dropped
		 * since.
		 */
		if (!has_stopped_following && (l->verified_s != 0 || !stamp_is_none(&l->stamp)))
			continue;
		if (l->name == NULL || l->is_symlink || l->first != i)
			continue; /* not the first line of a regular file */
		r = subtree_cursor_stat_regular(&cursor, l->name, &st);
		/*
		 * A name is unusable if it is another user's link, or is neither a regular file nor
		 * a directory, as with a link that is not followed.
		 */
		if (r == SUBTREE_UNTRUSTED_LINK ||
		    (r == SUBTREE_NOT_REGULAR && !S_ISDIR(st.st_mode)))
			failure_sample_add(&unusable, l->name);
	}
	if (unusable.count > 0)
		log_error_hint(LOG_TEXT("cannot update %s: it lists %llu symbolic link%s or "
					"special file%s%s",
					u->lines.name, (unsigned long long)unusable.count,
					num_plural(unusable.count), num_plural(unusable.count),
					failure_sample_text(&unusable)),
			       "%s%s",
			       follows ? "if you trust their targets, take over other users' "
					 "links with 'chown -h'"
				       : "follow your own and root's links with -L",
			       describe_removal(&u->lines));
	subtree_cursor_release(&cursor);
	return unusable.count == 0;
}

void survey_listed_files(struct update *u)
{
	size_t count = u->lines.count;
	struct survey s = { .update = u };
	unsigned threads = count <= BATCH_LINES ? 1 : thread_pool_threads(u->config->check.jobs);
	const struct thread_pool_config config = { .threads = threads,
						   .window = (size_t)4 * threads,
						   .job_size = sizeof(struct batch),
						   .work = examine_batch,
						   .done = collect_batch,
						   .context = &s };
	struct thread_pool *pool = thread_pool_open(&config);

	for (size_t i = 0; i < count; i += BATCH_LINES) {
		struct batch *b = thread_pool_job(pool);

		*b = (struct batch){ .begin = i,
				     .end = count - i < BATCH_LINES ? count : i + BATCH_LINES };
		thread_pool_submit(pool);
	}
	thread_pool_drain(pool);
	thread_pool_free(pool);
	if (s.has_refused_link)
		warn_of_first_link(u);
	/* If every listed file is absent, the disk may not be mounted. */
	u->is_lost = s.files > 0 && s.absent == s.files;
}
