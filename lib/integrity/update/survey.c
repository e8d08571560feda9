/*
 * A file whose stamp (size, timestamps and inode) is unchanged has not been written.
 *
 * When nothing has changed, the stat calls are most of an update's work. So threads share them in
 * batches of lines, and consecutive files of one directory are looked up relative to a descriptor,
 * which spares the kernel the rest of the path.
 */
#include "integrity/update/survey.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "integrity/update/report.h"
#include "os/fd.h"
#include "os/thread_pool.h"

#include "base/banned.h"

enum {
	BATCH_LINES = 4096
};

struct batch {
	size_t begin, end; /* indexes of lines */
	uint64_t bytes; /* total size of the files to read */
	uint64_t files, absent, changed; /* changed: not LINE_KEPT */
	struct span directory; /* of the previous file, with the final slash */
	int fd; /* of `directory`, or negative if it is not open */
};

struct survey {
	struct update *update;
	uint64_t files, absent, changed; /* changed: not LINE_KEPT */
};

/* Like stat(2). A directory is opened only for its second file in a row. */
static int stat_in_batch(struct batch *b, const char *path, struct stat *st)
{
	const char *slash = strrchr(path, '/');
	struct span directory = span_of(path, slash == NULL ? 0 : (size_t)(slash + 1 - path));

	if (!span_equal(directory, b->directory)) {
		(void)fd_close(b->fd); /* only used for lookups */
		b->fd = -1;
		b->directory = directory;
	} else if (b->fd < 0 && directory.len > 0) {
		char *name = mem_copy(directory.data, directory.len);

		b->fd = fd_open(name, O_PATH | O_DIRECTORY, 0);
		mem_free(name);
	}
	return b->fd < 0 ? stat(path, st) : fstatat(b->fd, path + directory.len, st, 0);
}

static void examine(struct batch *b, struct manifest_edit_line *l)
{
	struct stat st;
	bool exists = stat_in_batch(b, l->name, &st) == 0;

	b->files++;
	if (exists && !S_ISDIR(st.st_mode)) {
		struct stamp now = stamp_of(&st);
		bool is_known = l->condition == CONDITION_GOOD && stamp_equal(&now, &l->stamp);

		l->state = is_known ? LINE_KEPT : LINE_PENDING;
		b->bytes += l->state == LINE_PENDING ? (uint64_t)st.st_size : 0;
	} else if (exists || errno == ENOENT || errno == ENOTDIR) {
		l->state = LINE_MISSING;
		b->absent += !exists; /* a directory in its place shows that the disk is mounted */
	} else {
		l->state = LINE_PENDING; /* the read will report the error */
	}
	b->changed += l->state != LINE_KEPT;
}

static void examine_batch(void *context, void *job, unsigned thread)
{
	const struct survey *s = context;
	struct batch b = *(struct batch *)job; /* jobs of other threads share its cache line */

	(void)thread;
	for (size_t i = b.begin; i < b.end; i++)
		if (s->update->lines.items[i].name != NULL)
			examine(&b, &s->update->lines.items[i]);
	(void)fd_close(b.fd); /* only used for lookups */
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
	s->changed += b->changed;
}

/* Examine a file again, now that its name has the normalization form that is on disk. */
static void on_rename(void *context, struct manifest_edit_line *l, const char *from)
{
	struct survey *s = context;
	struct batch b = { .directory = SPAN_LITERAL(""), .fd = -1 };

	s->files--;
	s->absent -= l->state == LINE_MISSING;
	examine(&b, l);
	collect_batch(s, &b);
	if (l->state != LINE_MISSING && &s->update->lines.items[l->first] == l)
		update_report_change(s->update, "MOVED", l->name, from);
}

static void collect_missing(struct update *u)
{
	for (size_t i = 0; i < u->lines.count; i++) {
		const struct manifest_edit_line *l = &u->lines.items[i];

		if (l->state != LINE_MISSING)
			continue;
		move_detect_add(&u->moves, l->digest, l->first);
		if (l->first == i)
			origins_add(&u->origins, i);
	}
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
				     .end = count - i < BATCH_LINES ? count : i + BATCH_LINES,
				     .directory = SPAN_LITERAL(""),
				     .fd = -1 };
		thread_pool_submit(pool);
	}
	thread_pool_drain(pool);
	thread_pool_free(pool);
	if (s.changed > 0) {
		manifest_edit_match_names(&u->lines, on_rename, &s);
		collect_missing(u);
	}
	u->is_lost = s.files > 0 && s.absent == s.files;
}
