/*
 * What is in any way odd is left to the reader of large files, which tells why it fails.
 */
#include "hash_small.h"

#include <sys/stat.h>

#include "base/assert.h"
#include "base/fd.h"
#include "base/mem.h"
#include "hash_source.h"

#include "base/banned.h"

enum {
	ALIGNMENT = 4096,
	LINE_BYTES = 64
};

static bool is_small(const struct stat *st)
{
	return S_ISREG(st->st_mode) && st->st_size > 0 && st->st_size <= SMALL_FILE_BYTES;
}

/* Whether the file was there, whole, and the same before and after. */
static bool read_whole(int fd, char *to, struct span *text)
{
	struct stat before, after;
	size_t size;

	if (fstat(fd, &before) < 0 || !is_small(&before))
		return false;
	size = (size_t)before.st_size;
	*text = span_of(to, size);
	return fd_read_full(fd, to, size) == (int64_t)size && fstat(fd, &after) == 0 &&
	       !hash_source_has_changed(&before, &after, size);
}

/* Close to each other, so that the cache has room for all of them. */
static char *behind(struct span text)
{
	return (char *)(uintptr_t)text.data + (text.len + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
}

bool small_files_add(struct small_files *s, struct hash_job *job)
{
	struct stat st;
	bool is_read;
	char *to;
	int fd;

	assert(s->count < SMALL_FILES_MAX);
	/* Opening something else than a file may wait for somebody: what is here comes first. */
	if (hash_source_is_stdin(job) || job->source == HASH_FETCHED ||
	    (job->source != HASH_WALKED && (stat(job->path, &st) < 0 || !is_small(&st))))
		return false;
	fd = hash_source_open(job);
	if (fd < 0)
		return false;
	if (s->room == NULL)
		s->room = mem_alloc_aligned(ALIGNMENT, SMALL_FILES_MAX * SMALL_FILE_BYTES);
	to = s->count == 0 ? s->room : behind(s->texts[s->count - 1]);
	is_read = read_whole(fd, to, &s->texts[s->count]);
	hash_source_close(fd);
	if (!is_read)
		return false;
	job->size = s->texts[s->count].len;
	s->jobs[s->count++] = job;
	return true;
}

void small_files_release(struct small_files *s)
{
	mem_free(s->room);
}
