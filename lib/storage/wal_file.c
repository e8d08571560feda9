/*
 * Names, creates and deletes the segments (files) of the write-ahead log.
 *
 * A segment is filled with zeros in advance, so that fdatasync has to write only data blocks and no
 * metadata. A new segment has a temporary name until its first sync, which makes the segment's own
 * header (its head) durable together with its first records.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/knob.h"
#include "base/mem.h"
#include "base/path.h"
#include "os/fd.h"
#include "storage/wal.h"
#include "storage/wal_state.h"

#include "base/banned.h"

enum {
	NAME_DIGITS = 16,
	ZEROS_BYTES = 1 << 18,
	/* The head and its copy, one record header and its copy, and the mark. */
	SEGMENT_OVERHEAD_BYTES = 5 * WAL_HEADER_BYTES,
};

char *wal_segment_path(const struct wal *w, uint64_t number)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "%016llx.wal", (unsigned long long)number);
	return path_join(span_str(w->dir), span_str(name));
}

struct wal_segment *wal_segment_add(struct wal *w, const struct wal_segment *segment)
{
	w->segments =
		mem_room(w->segments, w->segment_count, &w->segment_cap, sizeof(*w->segments));
	w->segments[w->segment_count] = *segment;
	return &w->segments[w->segment_count++];
}

int wal_segment_remove(const struct wal *w, uint64_t number)
{
	char *path = wal_segment_path(w, number);
	int r = unlink(path) < 0 ? -errno : 0;

	mem_free(path);
	return r;
}

uint64_t wal_segments_remove(const struct wal *w, uint64_t from, uint64_t to)
{
	while (from < to) {
		int r = wal_segment_remove(w, from);

		/* Stop at a failure, because a gap would make the log look damaged. */
		if (r < 0 && r != -ENOENT)
			break;
		from++;
	}
	return from;
}

static int compare_numbers(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

/* Return the segment number in a file name, or 0 for other names. */
static uint64_t name_number(const char *name)
{
	uint64_t number = 0;

	if (strlen(name) != NAME_DIGITS + 4 || strcmp(name + NAME_DIGITS, ".wal") != 0)
		return 0;
	for (int i = 0; i < NAME_DIGITS; i++) {
		const char *digits = "0123456789abcdef", *at = strchr(digits, name[i]);

		if (at == NULL || number >> 60 != 0)
			return 0;
		number = number << 4 | (uint64_t)(at - digits);
	}
	return number;
}

int wal_list(const struct wal *w, uint64_t **out, size_t *count_out)
{
	DIR *stream = opendir(w->dir);
	uint64_t *numbers = NULL;
	const struct dirent *entry;
	size_t count = 0, cap = 0;
	int r;

	if (stream == NULL)
		return -errno;
	/* readdir reports an error only through errno, so clear it before each call. */
	for (errno = 0; (entry = readdir(stream)) != NULL; errno = 0) {
		uint64_t number = name_number(entry->d_name);

		if (number == 0)
			continue;
		numbers = mem_room(numbers, count, &cap, sizeof(*numbers));
		numbers[count++] = number;
	}
	r = -errno;
	(void)closedir(stream);
	if (r < 0) {
		/* A partial list would look like a log that has lost segments. */
		mem_free(numbers);
		return r;
	}
	if (count > 0)
		qsort(numbers, count, sizeof(*numbers), compare_numbers);
	*out = numbers;
	*count_out = count;
	return 0;
}

/* Fill a range of the file with zeros, and write each step out to the disk before the next. */
static int write_zeros(int fd, uint32_t from, uint32_t to)
{
	const uint32_t step = KNOB(ZEROS_BYTES);
	char *zeros = mem_zalloc(step, 1);
	int r = 0;

	for (uint32_t at = from; at < to && r == 0; at += step) {
		uint32_t left = to - at;

		r = fd_write_at(fd, span_of(zeros, left < step ? left : step), at);
		if (r == 0)
			r = fd_write_out(fd, at, step);
	}
	mem_free(zeros);
	return r;
}

static int open_new(const char *path)
{
	(void)unlink(path); /* a crash may have left one */
	return fd_open(path, O_RDWR | O_CREAT | O_EXCL, 0600);
}

/* Return fd if r is 0. Otherwise delete the new file, and return the error. */
static int keep_new(const char *path, int fd, int r)
{
	if (r == 0 || fd < 0)
		return fd;
	fd_release(fd);
	(void)unlink(path); /* frees the space if possible */
	return r;
}

/*
 * Create a segment file: filled with zeros and synced if is_zeroed, and otherwise sparse. Return
 * its descriptor or a negative errno.
 */
static int make_file(const char *path, uint32_t size, bool is_zeroed)
{
	int fd = open_new(path), r = fd;

	if (fd >= 0 && is_zeroed)
		r = write_zeros(fd, 0, size);
	else if (fd >= 0)
		r = ftruncate(fd, size) < 0 ? -errno : 0;
	if (r == 0 && is_zeroed)
		r = fd_sync(fd);
	return keep_new(path, fd, r);
}

static uint32_t next_size(const struct wal *w, uint64_t wanted)
{
	uint64_t size = KNOB(WAL_SEGMENT_FIRST_BYTES);

	if (w->segment_count > 0)
		size = (uint64_t)w->segments[w->segment_count - 1].size * 2;
	if (size > w->segment_bytes)
		size = w->segment_bytes;
	if (size < wanted + SEGMENT_OVERHEAD_BYTES)
		size = wanted + SEGMENT_OVERHEAD_BYTES;
	return (uint32_t)size;
}

static char *new_path(struct wal *w)
{
	char name[32];

	(void)snprintf(name, sizeof(name), "new.%llu", (unsigned long long)++w->new_files);
	return path_join(span_str(w->dir), span_str(name));
}

void wal_sweep(const struct wal *w)
{
	DIR *stream = opendir(w->dir);
	const struct dirent *entry;

	if (stream == NULL)
		return; /* the files only waste space */
	while ((entry = readdir(stream)) != NULL)
		if (strncmp(entry->d_name, "new.", 4) == 0)
			(void)unlinkat(w->dir_fd, entry->d_name, 0);
	(void)closedir(stream);
}

/*
 * Return how much of the next segment should be zeroed by now. Zeroing keeps pace with the writes
 * to the current segment. All members fill a segment at the same moment, so zeroing in one burst
 * would stall the whole cluster.
 */
static uint32_t zeros_due(const struct wal *w)
{
	const struct wal_segment *last = &w->segments[w->segment_count - 1];
	uint64_t used = w->end_offset + (uint64_t)w->copy_count * WAL_HEADER_BYTES, due;

	if (w->spare == SPARE_READY || w->spare == SPARE_FAILED || used < last->size / 8)
		return 0;
	/* Start when the segment is 1/8 full, and finish at 5/8. Round up to a whole step. */
	due = w->spare_size * (used - last->size / 8) / (last->size / 2);
	due += KNOB(ZEROS_BYTES) - due % KNOB(ZEROS_BYTES);
	return due < w->spare_size ? (uint32_t)due : w->spare_size;
}

/*
 * Describe in *m the next piece of background work, and return false if there is none. That work is
 * to delete trimmed segments, and to zero the spare file, which will become the next segment, step
 * by step.
 */
bool wal_maintenance_start(struct wal *w, struct wal_maintenance *m)
{
	uint32_t zeroed_target;

	if (w->is_maintenance_running)
		return false;
	/* If there is no spare file yet, choose its size. */
	if (w->spare == SPARE_NONE) {
		w->spare_size = next_size(w, 0);
		w->spare_zeroed_bytes = 0;
	}
	zeroed_target = zeros_due(w); /* how much of it should be zeroed by now */
	if (zeroed_target <= w->spare_zeroed_bytes && !w->has_trimmed)
		return false; /* nothing to zero, and nothing to delete */
	*m = (struct wal_maintenance){ .wal = w,
				       .trimmed_from = w->trimmed_from,
				       .trimmed_to = w->trimmed_to };
	if (zeroed_target > w->spare_zeroed_bytes) {
		/* Zero the next part of the spare file, which gets a name on the first occasion. */
		if (w->spare == SPARE_NONE)
			w->spare_path = new_path(w);
		w->spare = SPARE_MAKING;
		m->path = w->spare_path;
		m->fd = w->spare_fd;
		m->from = w->spare_zeroed_bytes;
		m->to = zeroed_target;
		m->size = w->spare_size;
	}
	w->is_maintenance_running = true;
	w->has_trimmed = false;
	return true;
}

void wal_maintenance_run(struct wal_maintenance *m)
{
	int r;

	/* Delete first, because the next segment may need the space. */
	m->trimmed_from = wal_segments_remove(m->wal, m->trimmed_from, m->trimmed_to);
	if (m->path == NULL)
		return; /* there is nothing to zero */
	/* Zero one part of the spare file. The first part creates it, and the last one syncs it. */
	if (m->from == 0)
		m->fd = open_new(m->path);
	r = m->fd < 0 ? m->fd : write_zeros(m->fd, m->from, m->to);
	if (r == 0 && m->to == m->size)
		r = fd_sync(m->fd);
	m->fd = keep_new(m->path, m->fd, r);
}

void wal_maintenance_end(struct wal *w, const struct wal_maintenance *m)
{
	assert(w->is_maintenance_running);
	w->is_maintenance_running = false;
	if (m->trimmed_to != 0)
		w->trimmed_from = m->trimmed_from; /* the first segment that was not deleted */
	if (m->path == NULL)
		return; /* this run has not worked on the spare file */
	w->spare_fd = m->fd;
	w->spare_zeroed_bytes = m->to;
	if (m->fd < 0)
		w->spare = SPARE_FAILED;
	else if (m->to == m->size)
		w->spare = SPARE_READY;
}

/* Write the head of a new segment at the start of its file, and a copy at the end. */
static int write_heads(const struct wal *w, const struct wal_segment *s)
{
	struct wal_head head = { .segment = s->number,
				 .first = s->first,
				 .chain = w->chain,
				 .durable = w->durable,
				 .size = s->size,
				 .before = w->last_index,
				 .has_state = w->state_segment != 0 };
	uint8_t bytes[WAL_HEADER_BYTES];
	int r;

	wal_head_encode(&head, w->seed, bytes);
	r = fd_write_at(s->fd, span_of(bytes, sizeof(bytes)), 0);
	if (r < 0)
		return r;
	return fd_write_at(s->fd, span_of(bytes, sizeof(bytes)), s->size - WAL_HEADER_BYTES);
}

/*
 * Give the new segment s a file with room for a body of `wanted` bytes. Use the spare file, which
 * was zeroed in advance, if it is ready and large enough. Otherwise create a sparse file, which
 * makes later syncs slower but avoids a delay now. Only the log's first segment is zeroed here.
 */
static int assign_file(struct wal *w, uint64_t wanted, struct wal_segment *s)
{
	if (w->spare == SPARE_READY && w->spare_size >= wanted + SEGMENT_OVERHEAD_BYTES) {
		s->fd = w->spare_fd;
		s->size = w->spare_size;
		s->temporary_path = w->spare_path;
		w->spare = SPARE_NONE;
		w->spare_path = NULL;
		return 0;
	}
	if (w->spare == SPARE_FAILED) {
		w->spare = SPARE_NONE; /* try again for the following segment */
		mem_free(w->spare_path);
		w->spare_path = NULL;
	}
	s->size = next_size(w, wanted);
	s->temporary_path = new_path(w);
	s->fd = make_file(s->temporary_path, s->size, w->segment_count == 0);
	if (s->fd >= 0)
		return 0;
	mem_free(s->temporary_path);
	return s->fd;
}

int wal_roll(struct wal *w, uint64_t wanted)
{
	struct wal_segment s = { .first = w->next_number, .needs_sync = true };
	int r;

	s.number = w->segment_count == 0 ? 1 : wal_segment_last(w)->number + 1;
	r = assign_file(w, wanted, &s);
	if (r < 0)
		return r;
	r = write_heads(w, &s);
	(void)wal_segment_add(w, &s);
	/*
	 * The previous segment's mark, which says how far the log is durable, does not yet show
	 * that this segment exists.
	 */
	w->is_previous_mark_updated = false;
	w->end_offset = WAL_HEADER_BYTES; /* the records start after the head */
	w->copy_count = 0;
	return r;
}
