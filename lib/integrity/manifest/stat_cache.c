/*
 * The cache file is tab-separated text, with three kinds of line:
 *
 *	algorithm NAME
 *	counts TOUCHED REPLACED		(only in a checkpoint)
 *	LINE_HASH SIZE MTIME_NS CTIME_NS INODE
 */
#include "integrity/manifest/stat_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/num.h"
#include "codec/digest/digest.h"
#include "codec/hash/xxh.h"
#include "codec/line.h"
#include "os/clock.h"
#include "os/fd.h"

#include "base/banned.h"

#define COUNTS_HEAD "counts\t"

enum {
	LIMIT_STAMP_BYTES = 256, /* maximum length of a line */
	NUMBERS = 5,
	BATCH = 256
};

/* Flag in ctime_ns; never set in a real ctime. */
static const uint64_t failed_bit = (uint64_t)1 << 63;
static const uint64_t ns = 1000000000;
static const uint64_t coarsest_ns = 2000000000; /* the coarsest timestamp resolution (FAT) */

struct stamp stamp_of(const struct stat *st)
{
	return (struct stamp){
		.size = (uint64_t)st->st_size,
		.mtime_ns = (uint64_t)st->st_mtim.tv_sec * ns + (uint64_t)st->st_mtim.tv_nsec,
		.ctime_ns = (uint64_t)st->st_ctim.tv_sec * ns + (uint64_t)st->st_ctim.tv_nsec,
		.inode = st->st_ino,
	};
}

bool stamp_is_none(const struct stamp *s)
{
	return s->inode == 0 && s->ctime_ns == 0;
}

bool stamp_equal(const struct stamp *a, const struct stamp *b)
{
	return a->size == b->size && a->mtime_ns == b->mtime_ns && a->ctime_ns == b->ctime_ns &&
	       a->inode == b->inode;
}

struct stamp stamp_to_record(const struct stamp *before)
{
	struct stamp s = *before;

	if ((s.mtime_ns + coarsest_ns) / 1000000 > clock_wall_ms())
		s.ctime_ns = 0;
	return s;
}

struct stamp stamp_of_failed(const struct stamp *now, const struct stamp *then, struct span digest)
{
	struct stamp s = *now;

	s.ctime_ns = failed_bit | xxh3(digest, 0);
	if ((int64_t)then->mtime_ns > (int64_t)now->mtime_ns)
		s.mtime_ns = then->mtime_ns;
	return s;
}

bool stamp_has_failed(const struct stamp *s)
{
	return (s->ctime_ns & failed_bit) != 0;
}

bool stamp_has_failed_with(const struct stamp *s, struct span digest)
{
	return s->ctime_ns == (failed_bit | xxh3(digest, 0));
}

/* Return whether a file system or an archiver may have rounded `exact_ns` to `coarse_ns`. */
static bool is_rounded(uint64_t coarse_ns, uint64_t exact_ns)
{
	/* NTFS and SMB, utimes(2), Java and cloud storage, exFAT. */
	static const int64_t steps_ns[] = { 100, 1000, 1000000, 10000000 };
	uint64_t distance_ns = (int64_t)coarse_ns > (int64_t)exact_ns ? coarse_ns - exact_ns
								      : exact_ns - coarse_ns;

	for (size_t i = 0; i < sizeof(steps_ns) / sizeof(steps_ns[0]); i++)
		if ((int64_t)coarse_ns % steps_ns[i] == 0 && distance_ns < (uint64_t)steps_ns[i])
			return true;
	/* tar keeps whole seconds. zip and FAT keep even ones, possibly in local time. */
	return (int64_t)coarse_ns % (int64_t)ns == 0 && distance_ns < coarsest_ns;
}

enum stamp_age stamp_age(const struct stamp *now, const struct stamp *then)
{
	uint64_t now_ns = now->mtime_ns, then_ns = then->mtime_ns;

	/* A write in the same clock tick as the manifest's may have come after it. */
	if (stamp_is_none(then) && now_ns == then_ns && now->ctime_ns == now_ns)
		return STAMP_NEWER;
	if (now_ns == then_ns || is_rounded(now_ns, then_ns) || is_rounded(then_ns, now_ns))
		return STAMP_SAME;
	/* An mtime can be set to the future, but a ctime cannot. */
	if (stamp_is_none(then) && (int64_t)now->ctime_ns < (int64_t)then_ns)
		return STAMP_OLDER;
	/* A recorded mtime in the future must not make a real write, at the ctime, look older. */
	if ((int64_t)then_ns > (int64_t)now->ctime_ns && now->ctime_ns - now_ns < coarsest_ns)
		return STAMP_NEWER;
	return (int64_t)now_ns > (int64_t)then_ns ? STAMP_NEWER : STAMP_OLDER;
}

enum change_kind change_classify(const struct stamp *now, const struct stamp *then)
{
	enum stamp_age age = stamp_age(now, then);

	if (age == STAMP_NEWER)
		return CHANGE_EDIT;
	/* A failed stamp describes the file that failed, and not the one that was verified. */
	if (age == STAMP_OLDER || stamp_is_none(then) || stamp_has_failed(then))
		return CHANGE_DOUBTFUL;
	if (now->mtime_ns == then->mtime_ns && now->ctime_ns == then->ctime_ns &&
	    now->inode == then->inode)
		return CHANGE_CORRUPTION;
	return now->size <= then->size ? CHANGE_LIKELY_CORRUPTION : CHANGE_DOUBTFUL;
}

static void add_line(struct stat_cache *s, struct span line)
{
	uint64_t numbers[NUMBERS];
	struct span part;
	unsigned count = 0;
	bool is_counts = span_starts(line, SPAN_LITERAL(COUNTS_HEAD));

	if (span_starts(line, SPAN_LITERAL(STAT_CACHE_HEAD))) {
		for (unsigned id = 0; id < DIGEST_COUNT; id++)
			if (span_equal(span_from(line, 10), span_str(digest_names[id])))
				s->algs |= (uint32_t)1 << id;
		return;
	}
	if (is_counts)
		line = span_from(line, sizeof(COUNTS_HEAD) - 1);
	while (count < NUMBERS && span_cut(&line, '\t', &part) &&
	       num_parse(part, 0, UINT64_MAX, &numbers[count]) == 0)
		count++;
	if (is_counts && count == 2)
		s->counts = (struct stamp_counts){ .touched = numbers[0], .replaced = numbers[1] };
	if (is_counts || count < NUMBERS)
		return;
	s->items = mem_room(s->items, s->count, &s->cap, sizeof(s->items[0]));
	s->items[s->count++] = (struct stat_cache_item){
		.line = numbers[0],
		.stamp = { .size = numbers[1],
			   .mtime_ns = numbers[2],
			   .ctime_ns = numbers[3],
			   .inode = numbers[4] },
	};
}

static int compare_lines(const void *a, const void *b)
{
	uint64_t x = ((const struct stat_cache_item *)a)->line,
		 y = ((const struct stat_cache_item *)b)->line;

	return x < y ? -1 : x > y;
}

int stat_cache_read(struct stat_cache *s, const char *path)
{
	struct span lines[BATCH];
	struct line reader;
	int fd = fd_open(path, O_RDONLY, 0);
	int64_t n = fd < 0 ? fd : 1;

	*s = (struct stat_cache){ .count = 0 };
	line_open(&reader, '\n', LIMIT_STAMP_BYTES);
	while (n > 0) {
		size_t size, count;
		char *buffer = line_room(&reader, &size);

		n = buffer == NULL ? 0 : fd_read(fd, buffer, size);
		line_fed(&reader, n > 0 ? (size_t)n : 0);
		while ((count = line_batch(&reader, lines, BATCH)) > 0)
			for (size_t i = 0; i < count; i++)
				add_line(s, lines[i]);
	}
	line_release(&reader);
	(void)fd_close(fd); /* read-only descriptor */
	if (s->count > 0)
		qsort(s->items, s->count, sizeof(s->items[0]), compare_lines);
	return n == -ENOENT || n == -ENOTDIR ? 0 : (int)n;
}

void stat_cache_release(struct stat_cache *s)
{
	mem_free(s->items);
	*s = (struct stat_cache){ .count = 0 };
}

struct stamp stat_cache_find(const struct stat_cache *s, struct span line)
{
	struct stat_cache_item wanted = { .line = xxh3(line, 0) };
	const struct stat_cache_item *item = NULL;

	if (s->count > 0)
		item = bsearch(&wanted, s->items, s->count, sizeof(s->items[0]), compare_lines);
	return item == NULL ? wanted.stamp : item->stamp;
}

void stat_cache_write_algs(struct out *out, uint32_t algs)
{
	if (algs == 0)
		out_add(out, SPAN_LITERAL(STAT_CACHE_HEAD "\n"));
	for (unsigned id = 0; id < DIGEST_COUNT; id++)
		if ((algs >> id & 1) != 0) {
			out_add(out, SPAN_LITERAL(STAT_CACHE_HEAD));
			out_add(out, span_str(digest_names[id]));
			out_char(out, '\n');
		}
}

static void write_numbers(struct out *out, const uint64_t *numbers, unsigned count)
{
	char digits[NUM_TEXT_BYTES];

	for (unsigned i = 0; i < count; i++) {
		/* cppcheck-suppress uninitvar */
		out_add(out, span_of(digits, num_put(numbers[i], digits)));
		out_char(out, i + 1 == count ? '\n' : '\t');
	}
}

void stat_cache_write_counts(struct out *out, const struct stamp_counts *counts)
{
	const uint64_t numbers[] = { counts->touched, counts->replaced };

	if (counts->touched == 0)
		return;
	out_add(out, SPAN_LITERAL(COUNTS_HEAD));
	write_numbers(out, numbers, 2);
}

void stat_cache_write(struct out *out, struct span line, const struct stamp *stamp)
{
	const uint64_t numbers[NUMBERS] = { xxh3(line, 0), stamp->size, stamp->mtime_ns,
					    stamp->ctime_ns, stamp->inode };

	write_numbers(out, numbers, NUMBERS);
}
