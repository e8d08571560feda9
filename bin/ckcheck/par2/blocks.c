/*
 * Verifies the files of a PAR2 set, and locates each data block (slice) that is still intact.
 *
 * Every slice is first checked at its original position, in parallel, which is usually enough. A
 * slower search at arbitrary offsets then looks for the slices that failed this check. It skips the
 * parts of files in which a slice has already been found.
 *
 * b->sources lists the files in which slices may be found: first the files of the set, in their
 * order, and then any others. b->lost counts the slices that have not been found.
 */
#include "bin/ckcheck/par2/blocks.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/mem.h"
#include "base/path.h"
#include "collections/map.h"
#include "os/fs/directory.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/par2/block_scan.h"

#include "base/banned.h"

enum {
	WINDOW = 64,
	LINE_BYTES = 64
};

/* State for checking the slices at their original positions. */
struct read_context {
	struct blocks *blocks;
	char *buffers[LIMIT_JOBS]; /* one per thread */
};

struct batch_job {
	struct slice_batch batch;
	size_t files[SLICES_BATCH]; /* the index of each slice's file */
	struct par2_slice results[SLICES_BATCH];
	int errors[SLICES_BATCH];
};

/* Retry the slices one at a time, so that a bad sector costs one slice and not the whole batch. */
static void hash_alone(struct batch_job *job, char *buffer)
{
	struct slice_batch one = job->batch;

	one.count = 1;
	for (size_t i = 0; i < job->batch.count; i++) {
		one.places[0] = job->batch.places[i];
		job->errors[i] = slice_batch_hash(&one, &job->results[i], buffer);
	}
}

/* Hash a batch of slices on a worker thread, and store each read error in the job. */
static void hash_batch(void *context, void *arg, unsigned thread)
{
	struct read_context *reading = context;
	struct batch_job *job = arg;

	if (reading->buffers[thread] == NULL)
		reading->buffers[thread] = mem_alloc_aligned(LINE_BYTES, SLICES_BUFFER_BYTES);
	memset(job->errors, 0, sizeof(job->errors));
	if (slice_batch_hash(&job->batch, job->results, reading->buffers[thread]) < 0)
		hash_alone(job, reading->buffers[thread]);
}

static void note_error(struct blocks *b, size_t file, int error)
{
	enum file_state state = error == -EIO ? FILE_READ_ERROR : FILE_UNREADABLE;

	if (b->states[file] == state)
		return;
	b->states[file] = state;
	subtree_log_error(b->sources[file], error);
}

/*
 * Compare the MD5s of a hashed batch of slices with the set. Record each slice that matches as
 * located at its original position, and update the file's state for the others.
 */
static void compare_batch(void *context, void *arg)
{
	struct blocks *b = ((struct read_context *)context)->blocks;
	const struct batch_job *job = arg;

	for (size_t i = 0; i < job->batch.count; i++) {
		const size_t f = job->files[i];
		const struct par2_file *file = &b->volumes->set->files[f];
		const uint64_t offset = job->batch.places[i].offset;
		const size_t number = offset / job->batch.slice_size;

		if (job->errors[i] < 0) {
			note_error(b, f, job->errors[i]);
			continue;
		}
		if (memcmp(&job->results[i].md5, &file->slices[number].md5, sizeof(struct md5)) !=
		    0) {
			if (b->states[f] == FILE_INTACT)
				b->states[f] = FILE_DAMAGED;
			continue;
		}
		b->locations[file->slice_first + number] = (struct block_location){
			.is_known = true, .source = (uint32_t)f, .offset = offset
		};
	}
}

/* Set a file's initial state from stat(2), and log why if it cannot be read. */
static void inspect_file(struct blocks *b, size_t file)
{
	struct stat st = { .st_nlink = 0 };
	int r = subtree_stat_regular(b->volumes->tree, b->sources[file], &st);

	b->states[file] = FILE_UNREADABLE;
	if (subtree_is_missing(b->volumes->tree, r)) {
		b->states[file] = FILE_MISSING;
	} else if (r < 0) {
		subtree_log_error(b->sources[file], r);
	} else {
		b->states[file] = (uint64_t)st.st_size == b->volumes->set->files[file].size
					  ? FILE_INTACT
					  : FILE_DAMAGED;
	}
	memcpy(&b->stats[file], &st, sizeof(st));
}

/* Hand the slices that `next` has collected to the pool, and leave it empty. */
static void submit_batch(struct thread_pool *pool, struct batch_job *next)
{
	if (next->batch.count == 0)
		return;
	memcpy(thread_pool_job(pool), next, sizeof(*next));
	thread_pool_submit(pool);
	next->batch.count = 0;
}

/* Queue the slices of a file. Small files share a batch, because MD5 is slow for one slice. */
static void queue_file(const struct blocks *b, size_t f, struct thread_pool *pool,
		       struct batch_job *next)
{
	const struct par2_file *file = &b->volumes->set->files[f];
	const bool shares_batch = file->size <= SLICES_STRIP_BYTES;
	struct slice_batch *batch = &next->batch;

	if (!shares_batch)
		submit_batch(pool, next);
	for (size_t i = 0; i < file->slice_count; i++) {
		next->files[batch->count] = f;
		batch->places[batch->count++] =
			(struct slice_place){ .path = b->sources[f],
					      .offset = i * batch->slice_size,
					      .file_size = file->size };
		if (batch->count == SLICES_BATCH)
			submit_batch(pool, next);
	}
	if (!shares_batch)
		submit_batch(pool, next);
}

/* Set the state of each file, and check its slices at their original positions, in parallel. */
static void read_files(struct blocks *b, uint64_t jobs)
{
	struct read_context reading = { .blocks = b };
	const struct par2_set *set = b->volumes->set;
	struct thread_pool_config config = { .threads = thread_pool_threads(jobs),
					     .window = WINDOW,
					     .job_size = sizeof(struct batch_job),
					     .work = hash_batch,
					     .done = compare_batch,
					     .context = &reading };
	struct thread_pool *pool = thread_pool_open(&config);
	struct batch_job next = { .batch = { .tree = b->volumes->tree,
					     .progress = b->volumes->progress,
					     .slice_size = set->slice_size } };

	for (size_t f = 0; f < set->file_count; f++) {
		inspect_file(b, f);
		if (b->states[f] != FILE_INTACT && b->states[f] != FILE_DAMAGED)
			continue; /* it is missing or unreadable */
		progress_expect(b->volumes->progress, set->files[f].size);
		queue_file(b, f, pool, &next);
	}
	submit_batch(pool, &next);
	thread_pool_drain(pool);
	thread_pool_free(pool);
	for (size_t i = 0; i < LIMIT_JOBS; i++)
		mem_free(reading.buffers[i]);
}

/* The context of record_location: the source being searched. */
struct scan_context {
	struct blocks *blocks;
	uint32_t source;
};

static void record_location(void *context, size_t number, uint64_t offset)
{
	struct scan_context *scan = context;

	scan->blocks->locations[number] = (struct block_location){ .is_known = true,
								   .source = scan->source,
								   .offset = offset };
	scan->blocks->lost--;
}

/*
 * Search one of b->sources for the slices that are still lost. In a file of the set, search only
 * the gaps between the slices that are intact at their original positions.
 */
static int search_source(struct blocks *b, struct block_scan *scan, size_t source)
{
	const struct par2_set *set = b->volumes->set;
	struct scan_context context = { .blocks = b, .source = (uint32_t)source };
	const char *path = b->sources[source];
	uint64_t gap_start = 0, size;
	struct stat st;
	int r = 0;

	if (subtree_stat_regular(b->volumes->tree, path, &st) < 0)
		return 0; /* a source that cannot be examined supplies nothing */
	size = (uint64_t)st.st_size;
	if (source < set->file_count) { /* the set's own files come first */
		const struct par2_file *file = &set->files[source];

		for (size_t i = 0; i < file->slice_count && r == 0; i++) {
			const struct block_location *location =
				&b->locations[file->slice_first + i];
			uint64_t start = i * set->slice_size;
			bool is_in_place = location->is_known && location->source == source &&
					   location->offset == start;

			if (!is_in_place)
				continue;
			/* Search the gap before this slice, up to the end of the file. */
			if (gap_start < start)
				r = block_scan_file(scan, path, gap_start,
						    start < size ? start : size, record_location,
						    &context);
			gap_start = start + set->slice_size;
		}
	}
	/* Search the rest, which for a file outside the set is the whole file. */
	return r < 0 ? r : block_scan_file(scan, path, gap_start, size, record_location, &context);
}

static void add_source(struct blocks *b, const char *path)
{
	b->sources = mem_resize(b->sources, b->source_count + 1, sizeof(*b->sources));
	b->sources[b->source_count++] = mem_copy(path, strlen(path));
}

/* State for finding the siblings: the files that have the directory and size of a missing file. */
struct sibling_search {
	struct map members; /* paths of the set's own files, which are sources already */
	struct map directories; /* those that lack a file */
	struct map sizes; /* the size_key of each missing file */
};

/* Return a map key for a directory and a file size. The caller frees it. */
static char *size_key(const char *directory, uint64_t size)
{
	char digits[sizeof("18446744073709551615")];

	(void)snprintf(digits, sizeof(digits), "%" PRIu64, size);
	return path_join(span_str(directory), span_str(digits));
}

/*
 * Add to b->sources each file in `directory` that has the size of a missing file, and so may be
 * that file under a new name. If it is known to be unchanged, add it to `deferred` instead.
 */
static void list_siblings(struct blocks *b, const struct sibling_search *search,
			  const char *directory, struct map *deferred)
{
	const struct known_files *known = &b->volumes->known;
	struct directory dir = subtree_list(b->volumes->tree, directory);
	struct stat st;

	while (directory_next(&dir)) {
		char *path = path_join(span_str(directory), span_str(dir.name));
		char *key = NULL;

		/* Only a regular file that is not in the set gets a key. */
		if (map_find(&search->members, span_str(path)) == NULL &&
		    subtree_lstat(b->volumes->tree, path, &st) == 0 && S_ISREG(st.st_mode))
			key = size_key(directory, (uint64_t)st.st_size);
		if (key != NULL && map_find(&search->sizes, span_str(key)) != NULL) {
			if (known->is_unchanged != NULL &&
			    known->is_unchanged(known->context, path, &st))
				(void)map_add(deferred, span_str(path), 0);
			else
				add_source(b, path);
		}
		mem_free(key);
		mem_free(path);
	}
	(void)directory_close(&dir); /* unlisted files are not searched */
}

/*
 * Add the files that may be a missing file under a new name to b->sources or `deferred`. Each
 * directory is listed once, however many files it lacks.
 */
static void add_siblings(struct blocks *b, struct map *deferred)
{
	const struct par2_set *set = b->volumes->set;
	struct sibling_search search;

	map_init(&search.members, 0);
	map_init(&search.directories, 0);
	map_init(&search.sizes, 0);
	for (size_t f = 0; f < set->file_count; f++) {
		char *directory = path_dir(b->sources[f]);
		/* Spell the path as list_siblings does. */
		char *path = path_join(span_str(directory), span_str(path_name(b->sources[f])));

		(void)map_add(&search.members, span_str(path), 0);
		if (b->states[f] == FILE_MISSING) {
			char *key = size_key(directory, set->files[f].size);

			(void)map_add(&search.directories, span_str(directory), 0);
			(void)map_add(&search.sizes, span_str(key), 0);
			mem_free(key);
		}
		mem_free(path);
		mem_free(directory);
	}
	for (size_t i = 0; i < search.directories.count; i++)
		list_siblings(b, &search, search.directories.entries[i].key.data, deferred);
	map_release(&search.members);
	map_release(&search.directories);
	map_release(&search.sizes);
}

/*
 * Search b->sources, starting at index `first`, for the slices that are still lost. A source that
 * cannot be read causes only a warning.
 */
static void search_sources(struct blocks *b, size_t first)
{
	const struct par2_set *set = b->volumes->set;
	struct block_scan *search =
		block_scan_new(set->slice_size, b->volumes->tree, b->volumes->progress);

	for (size_t f = 0; f < set->file_count; f++)
		for (size_t i = 0; i < set->files[f].slice_count; i++)
			if (!b->locations[set->files[f].slice_first + i].is_known)
				block_scan_add(search, &set->files[f].slices[i],
					       set->files[f].slice_first + i);
	for (size_t s = first; s < b->source_count && b->lost > 0; s++) {
		/* The set's own files come first. Of those, only damaged ones are searched. */
		bool is_skipped = s < set->file_count && b->states[s] != FILE_DAMAGED;

		if (!is_skipped && search_source(b, search, s) < 0)
			log_warning("%s: the search for blocks stopped at a read error",
				    b->sources[s]);
	}
	block_scan_free(search);
}

/* Return the number of bytes of a file's slice, without the padding. */
static uint64_t slice_length(const struct par2_set *set, const struct par2_file *file,
			     size_t number)
{
	uint64_t left = file->size - number * set->slice_size;

	return left < set->slice_size ? left : set->slice_size;
}

/* Locate the lost slices of a file that are at their original positions with one wrong byte. */
static void correct_file(struct blocks *b, size_t f)
{
	const struct par2_set *set = b->volumes->set;
	const struct par2_file *file = &set->files[f];

	for (size_t i = 0; i < file->slice_count; i++) {
		struct block_location *location = &b->locations[file->slice_first + i];
		const struct damaged_slice slice = { .path = b->sources[f],
						     .tree = b->volumes->tree,
						     .offset = i * set->slice_size,
						     .length = slice_length(set, file, i),
						     .slice_size = set->slice_size,
						     .expected = &file->slices[i] };

		if (location->is_known)
			continue;
		if (slice.offset >= (uint64_t)b->stats[f].st_size)
			continue; /* the file was truncated before this slice */
		if (!byte_correct_find(&slice, &location->correction))
			continue;
		location->is_known = location->is_corrected = true;
		location->source = (uint32_t)f;
		location->offset = slice.offset;
		b->lost--;
	}
}

/* Search the damaged files, `others`, and possibly renamed files for the slices that are lost. */
static void locate_lost(struct blocks *b, struct opt_operands others)
{
	struct map deferred; /* paths of the candidates that are unchanged since their recording */

	map_init(&deferred, 0);
	for (size_t i = 0; i < others.count; i++)
		add_source(b, others.items[i]);
	add_siblings(b, &deferred);
	search_sources(b, 0);
	/* Slices that are still lost may be in place, with a single wrong byte. */
	for (size_t f = 0; f < b->volumes->set->file_count && b->lost > 0; f++)
		if (b->states[f] == FILE_DAMAGED || b->states[f] == FILE_READ_ERROR)
			correct_file(b, f);
	/*
	 * A deferred file may still be an edited copy of a missing file. Searching all of them can
	 * mean reading the whole archive, so do that only if the repair would otherwise fail.
	 */
	if (b->lost > b->volumes->recovery_count && deferred.count > 0) {
		const size_t first = b->source_count;

		for (size_t i = 0; i < deferred.count; i++)
			add_source(b, deferred.entries[i].key.data);
		search_sources(b, first);
	}
	map_release(&deferred);
}

void blocks_find(struct blocks *b, const struct volumes *volumes, char *const *paths,
		 struct opt_operands others, uint64_t jobs)
{
	const struct par2_set *set = volumes->set;

	*b = (struct blocks){ .volumes = volumes };
	b->states = mem_zalloc(set->file_count, sizeof(*b->states));
	b->stats = mem_zalloc(set->file_count, sizeof(*b->stats));
	b->locations = mem_zalloc(set->slice_count, sizeof(*b->locations));
	for (size_t f = 0; f < set->file_count; f++) {
		char *path = volumes_path(volumes, set->files[f].name);

		add_source(b, paths == NULL ? path : paths[f]);
		mem_free(path);
	}
	read_files(b, jobs);
	for (size_t i = 0; i < set->slice_count; i++)
		b->lost += !b->locations[i].is_known;
	if (b->lost > 0)
		locate_lost(b, others);
}

void blocks_release(struct blocks *b)
{
	for (size_t i = 0; i < b->source_count; i++)
		mem_free(b->sources[i]);
	mem_free(b->sources);
	mem_free(b->states);
	mem_free(b->stats);
	mem_free(b->locations);
	*b = (struct blocks){ .volumes = NULL };
}

const struct par2_file *blocks_file_of(const struct par2_set *set, size_t slice)
{
	size_t low = 0, high = set->file_count;

	while (high - low > 1) {
		size_t middle = low + (high - low) / 2;

		if (set->files[middle].slice_first <= slice)
			low = middle;
		else
			high = middle;
	}
	return &set->files[low];
}

int blocks_read(const struct blocks *b, struct slice_reader *reader, size_t slice, uint64_t at,
		char *to, size_t size)
{
	const struct par2_set *set = b->volumes->set;
	const struct par2_file *file = blocks_file_of(set, slice);
	uint64_t length = slice_length(set, file, slice - file->slice_first);
	const struct block_location *location = &b->locations[slice];
	int r;

	r = slice_read(reader, b->sources[location->source], location->offset + at,
		       location->offset + length, to, size);
	if (r == 0 && location->is_corrected)
		byte_correct_apply(&location->correction, at, to, size);
	return r;
}

bool blocks_are_in_place(const struct blocks *b)
{
	const struct par2_set *set = b->volumes->set;

	for (size_t f = 0; f < set->file_count; f++) {
		const struct block_location *locations = b->locations + set->files[f].slice_first;

		for (size_t i = 0; i < set->files[f].slice_count; i++)
			if (locations[i].is_known && (locations[i].source != f ||
						      locations[i].offset != i * set->slice_size))
				return false;
	}
	return true;
}

bool blocks_file_has_own(const struct blocks *b, size_t file)
{
	const struct par2_file *f = &b->volumes->set->files[file];

	for (size_t i = 0; i < f->slice_count; i++)
		if (b->locations[f->slice_first + i].is_known &&
		    !b->locations[f->slice_first + i].is_corrected &&
		    b->locations[f->slice_first + i].source == file)
			return true;
	return false;
}

size_t blocks_count_lost(const struct blocks *b, const struct par2_file *file)
{
	size_t lost = 0;

	for (size_t i = 0; i < file->slice_count; i++)
		lost += !b->locations[file->slice_first + i].is_known;
	return lost;
}

bool blocks_file_is_newer(const struct blocks *b, size_t file)
{
	return (b->states[file] == FILE_DAMAGED || b->states[file] == FILE_READ_ERROR) &&
	       repair_is_newer(&b->stats[file], b->volumes->oldest.st_mtim);
}
