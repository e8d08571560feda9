/*
 * Opens a RAID parity set, locates its files, and verifies their blocks.
 *
 * An unreadable block is marked bad and verification continues, because disks usually fail a few
 * sectors at a time. A parity file stores the table of the set's files and block checksums twice,
 * at its start and its end, so that damage to one copy does not make the parity useless.
 *
 * In a struct raid_set, set->set is the parsed table, and set->all[f] is the result of verifying
 * file f. The data files come first, and the parity files last.
 */
#include "bin/ckcheck/raid/raid_set.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/mem.h"
#include "base/path.h"
#include "codec/crc/crc.h"
#include "os/fd.h"
#include "os/fs/permissions.h"
#include "os/log.h"
#include "os/thread_pool.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/unicode_names.h"

#include "base/banned.h"

enum {
	PIECE_BYTES = 256 << 10
};

/* --- Tables. */

int raid_set_write_table(int fd, struct span table, uint64_t length)
{
	uint64_t offset = parity_offset(table.len);
	char head[PARITY_HEAD_BYTES];
	int r;

	/* The layout is: header, table, parity (at `offset`), table, header. */
	parity_write_head(table, head);
	r = fd_write_at(fd, span_of(head, sizeof(head)), 0);
	if (r == 0)
		r = fd_write_at(fd, table, sizeof(head));
	if (r == 0)
		r = fd_write_at(fd, table, offset + length);
	if (r == 0)
		r = fd_write_at(fd, span_of(head, sizeof(head)), offset + length + table.len);
	return r;
}

/*
 * Read and verify the table that follows the header at head_at, or precedes it if is_last is set.
 */
static bool read_table(int fd, uint64_t head_at, bool is_last, struct buf *table)
{
	char head[PARITY_HEAD_BYTES], *buffer;
	uint64_t table_at;
	size_t size;

	buf_reset(table);
	if (fd_read_at(fd, head, sizeof(head), head_at) != sizeof(head))
		return false;
	size = parity_read_head(head);
	if (size == 0)
		return false; /* the header is invalid */
	if (is_last && size > head_at)
		return false; /* the table would start before the file does */
	buffer = buf_room(table, size);
	table_at = is_last ? head_at - size : sizeof(head);
	if (buffer == NULL || fd_read_at(fd, buffer, size, table_at) != (int64_t)size)
		return false;
	buf_commit(table, size);
	return parity_fits(head, buf_span(table));
}

static bool read_first_table(int fd, struct buf *table)
{
	return read_table(fd, 0, false, table);
}

static bool read_last_table(int fd, struct buf *table)
{
	struct stat st;

	return fstat(fd, &st) == 0 && st.st_size > PARITY_HEAD_BYTES &&
	       read_table(fd, (uint64_t)st.st_size - PARITY_HEAD_BYTES, true, table);
}

/*
 * Return the highest version in the two headers of a file. If neither is intact, return 0, or the
 * negative errno of a failed lookup or read. `known` is as for raid_set_probe.
 */
static int64_t read_version(const struct subtree *tree, const char *path, const struct stat *known)
{
	char head[PARITY_HEAD_BYTES];
	struct stat st;
	uint32_t version = 0;
	int fd, r = 0;

	if (known != NULL)
		st = *known;
	else
		r = subtree_stat_regular(tree, path, &st);
	if (r < 0)
		return r;
	if (st.st_size <= PARITY_HEAD_BYTES)
		return r; /* r is 0: the file is too short to be a parity file */
	fd = subtree_open_regular(tree, path, NULL);
	if (fd < 0)
		return fd;
	/* One header is at the start of the file, and the other at its end. */
	for (int i = 0; i < 2; i++) {
		uint64_t at = i == 0 ? 0 : (uint64_t)st.st_size - sizeof(head);
		const int64_t n = fd_read_at(fd, head, sizeof(head), at);

		if (n < 0)
			r = (int)n;
		else if (n == sizeof(head) && parity_read_version(head) > version)
			version = parity_read_version(head);
	}
	fd_release(fd);
	return version > 0 ? (int64_t)version : r;
}

int raid_set_probe(const struct subtree *tree, const char *path, const struct stat *known)
{
	const int64_t version = read_version(tree, path, known);

	return version > 0 ? 1 : (int)version;
}

bool is_raid_file(const struct subtree *tree, const char *path)
{
	return read_version(tree, path, NULL) > 0;
}

enum exit_code raid_file_check_version(const struct subtree *tree, const char *path)
{
	if (read_version(tree, path, NULL) <= PARITY_VERSION)
		return EXIT_YES;
	log_error("cannot use %s: written by a newer version of ckcheck", path);
	return EXIT_MALFORMED;
}

/* Return the name of a parity file whose intact table differs from set->table, or NULL. */
static const char *find_other_table(const struct raid_set *set)
{
	struct buf table = BUF_INIT(LIMIT_PARITY_TABLE_BYTES);
	const char *found = NULL;

	for (size_t f = set->set->data_count; f < set->count && found == NULL; f++) {
		int fd = subtree_open_regular(set->tree, set->set->files[f].name, NULL);
		bool has_table =
			fd >= 0 && (read_first_table(fd, &table) || read_last_table(fd, &table));

		if (has_table && !span_equal(buf_span(&table), buf_span(&set->table)))
			found = set->set->files[f].name;
		fd_release(fd);
	}
	buf_release(&table);
	return found;
}

bool raid_set_file_is_newer(const struct raid_set *set, size_t file)
{
	const struct raid_file *member = &set->all[file];

	if (member->state != FILE_DAMAGED && member->state != FILE_READ_ERROR)
		return false;
	/*
	 * The second parity file is always a little newer than the first. A parity file therefore
	 * does not count as edited if it still has a valid header or an intact block.
	 */
	if (file >= set->set->data_count &&
	    (is_raid_file(set->tree, set->set->files[file].name) ||
	     memchr(member->is_bad, 0, set->set->files[file].block_count) != NULL))
		return false;
	return repair_is_newer(&member->seen, set->oldest.st_mtim);
}

/* --- Blocks. */

uint64_t raid_set_offset(const struct raid_set *set, size_t file)
{
	return file < set->set->data_count ? 0 : parity_offset(set->table.size);
}

bool raid_set_is_block_lost(const struct raid_set *set, size_t block)
{
	size_t bad = 0;

	for (size_t f = 0; f < set->count; f++)
		bad += block < set->set->files[f].block_count && set->all[f].is_bad[block] != 0;
	return bad > set->set->parity_count;
}

/* Return 1 if the block is intact, 0 if it is corrupt or truncated, or a negative errno. */
static int check_block(const struct raid_set *set, size_t f, size_t block, int fd, char *piece)
{
	const struct parity_file *file = &set->set->files[f];
	uint64_t at = block * set->set->block_size, left = file->size - at;
	uint32_t crc = 0;

	left = left < set->set->block_size ? left : set->set->block_size;
	while (left > 0) {
		size_t size = left < PIECE_BYTES ? (size_t)left : PIECE_BYTES;
		int64_t n = fd_read_at(fd, piece, size, raid_set_offset(set, f) + at);

		if (n < 0)
			return (int)n;
		if (n < (int64_t)size)
			return 0;
		crc = crc32c(crc, span_of(piece, size));
		progress_add(set->progress, file->name, size);
		at += size;
		left -= size;
	}
	return crc == file->crcs[block];
}

/* Return whether the file has the right size and, for a parity file, two correct tables. */
static bool has_intact_size_and_tables(const struct raid_set *set, size_t f, int fd)
{
	struct buf table = BUF_INIT(LIMIT_PARITY_TABLE_BYTES);
	uint64_t size = set->set->files[f].size;
	struct stat st;
	bool are_tables_intact;

	if (fstat(fd, &st) < 0)
		return false;
	if (f < set->set->data_count)
		return (uint64_t)st.st_size == size; /* a data file has no tables */
	are_tables_intact = read_first_table(fd, &table) &&
			    span_equal(buf_span(&table), buf_span(&set->table)) &&
			    read_last_table(fd, &table) &&
			    span_equal(buf_span(&table), buf_span(&set->table));
	buf_release(&table);
	if (!are_tables_intact)
		return false;
	/* The parity is followed by the second table and the second header. */
	return (uint64_t)st.st_size ==
	       raid_set_offset(set, f) + size + set->table.size + PARITY_HEAD_BYTES;
}

struct check_job {
	size_t file;
	int error; /* negative errno of the last failed call, or 0 */
};

/*
 * Verify one file, on a worker thread. Set its state, mark each of its bad blocks, and leave any
 * I/O error in the job for logging.
 */
static void check_file(void *context, void *arg, unsigned thread)
{
	struct raid_set *set = context;
	struct check_job *job = arg;
	size_t f = job->file;
	const struct parity_file *file = &set->set->files[f];
	int fd = subtree_open_regular(set->tree, file->name, NULL);
	char *piece;

	(void)thread;
	set->all[f].state = FILE_INTACT;
	if (fd < 0) {
		memset(set->all[f].is_bad, 1, file->block_count);
		set->all[f].state =
			subtree_is_missing(set->tree, fd) ? FILE_MISSING : FILE_UNREADABLE;
		job->error = set->all[f].state == FILE_MISSING ? 0 : fd;
		return;
	}
	job->error = fd_stat(fd, &set->all[f].seen);
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL); /* advisory */
	piece = mem_alloc(PIECE_BYTES);
	for (size_t block = 0; block < file->block_count; block++) {
		int r = check_block(set, f, block, fd, piece);

		if (r == 1)
			continue; /* the block is intact */
		set->all[f].is_bad[block] = 1;
		job->error = r < 0 ? r : job->error; /* 0 means corrupt, which is not logged */
		/* A read error takes precedence over corruption in later blocks. */
		if (set->all[f].state != FILE_READ_ERROR)
			set->all[f].state = r < 0 ? FILE_READ_ERROR : FILE_DAMAGED;
	}
	if (set->all[f].state == FILE_INTACT && !has_intact_size_and_tables(set, f, fd))
		set->all[f].state = FILE_DAMAGED;
	mem_free(piece);
	fd_release(fd);
}

static void log_reason(void *context, void *arg)
{
	const struct raid_set *set = context;
	const struct check_job *job = arg;

	if (job->error != 0)
		subtree_log_error(set->set->files[job->file].name, job->error);
}

int raid_set_load(struct raid_set *set, const struct subtree *tree, const char *path,
		  struct progress *progress, struct err *err)
{
	struct stat st;
	int fd = subtree_open_regular(tree, path, &st), r;

	*set = (struct raid_set){ .set = parity_new(),
				  .table = BUF_INIT(LIMIT_PARITY_TABLE_BYTES),
				  .tree = tree,
				  .progress = progress };
	if (fd < 0)
		return subtree_explain(err, fd);
	/* This is the oldest parity file until the others have been checked. */
	set->oldest = st;
	set->oldest.st_mode = permissions_plain_mode(fd, st.st_mode);
	if (read_first_table(fd, &set->table) || read_last_table(fd, &set->table))
		r = parity_read(set->set, buf_span(&set->table), err);
	else
		r = err_set_hinted(err, -EBADMSG, "both copies of the checksum table are corrupt",
				   "use the other parity file, if the set has one");
	fd_release(fd);
	set->count = r < 0 ? 0 : set->set->data_count + set->set->parity_count;
	return r;
}

/* Rename the files to the Unicode normalization form that they have on disk. */
static void match_names(struct raid_set *set)
{
	struct unicode_names names;

	unicode_names_init(&names, set->tree, NULL);
	for (size_t f = 0; f < set->count; f++)
		unicode_names_add(&names, span_str(set->set->files[f].name));
	for (size_t f = 0; f < set->count; f++)
		unicode_names_replace(&names, &set->set->files[f].name);
	unicode_names_release(&names);
}

/*
 * Verify all files in parallel, and then store the status of the oldest parity file in set->oldest.
 */
static void check_files(struct raid_set *set, uint64_t jobs)
{
	const struct thread_pool_config config = { .threads = thread_pool_threads(jobs),
						   .window = PARITY_DATA_MAX,
						   .job_size = sizeof(struct check_job),
						   .work = check_file,
						   .done = log_reason,
						   .context = set };
	struct thread_pool *pool = thread_pool_open(&config);

	for (size_t f = 0; f < set->count; f++) {
		struct check_job *job = thread_pool_job(pool);

		set->all[f].is_bad = mem_zalloc(set->set->files[f].block_count, 1);
		*job = (struct check_job){ .file = f };
		progress_expect(set->progress, set->set->files[f].size);
		thread_pool_submit(pool);
	}
	thread_pool_drain(pool);
	thread_pool_free(pool);
	/* The parity files follow the data files. Only an intact one can replace set->oldest. */
	for (size_t f = set->set->data_count; f < set->count; f++)
		if (set->all[f].state == FILE_INTACT &&
		    repair_is_later(set->oldest.st_mtim, set->all[f].seen.st_mtim)) {
			set->oldest = set->all[f].seen;
			file_access_make_plain(set->tree, set->set->files[f].name, &set->oldest);
		}
}

void raid_set_release(struct raid_set *set)
{
	for (size_t f = 0; f < set->count; f++)
		mem_free(set->all[f].is_bad);
	buf_release(&set->table);
	parity_free(set->set);
	*set = (struct raid_set){ .count = 0 };
}

enum exit_code raid_set_open(struct raid_set *set, const struct subtree *tree, const char *path,
			     struct progress *progress)
{
	struct err err;
	int r = raid_set_load(set, tree, path, progress, &err);

	if (raid_file_check_version(tree, path) != EXIT_YES)
		return EXIT_MALFORMED;
	if (r == 0)
		return EXIT_YES;
	log_error_cause(&err, "%s", path);
	return exit_from_errno(r);
}

static void prefix_names(struct raid_set *set, const char *base)
{
	for (size_t f = 0; f < set->count; f++) {
		char *name = set->set->files[f].name;

		set->set->files[f].name = path_join(span_str(base), span_str(name));
		mem_free(name);
	}
}

enum exit_code raid_set_place(struct raid_set *set, const char *path, const char *directory)
{
	char *base;

	/*
	 * Without `directory`, the base is taken to be the parity file's own directory. That is
	 * safe only if no parity file's name has a directory part.
	 */
	for (size_t f = set->set->data_count; f < set->count && directory == NULL; f++) {
		if (strchr(set->set->files[f].name, '/') == NULL)
			continue;
		log_error_hint(
			LOG_TEXT(
				"cannot use %s: its parity files are not all in its base directory",
				path),
			"name the directory in which the set was created with -C DIR");
		return EXIT_USAGE;
	}
	base = repair_base_directory(directory, path);
	prefix_names(set, strcmp(base, ".") == 0 ? "" : base);
	mem_free(base);
	return EXIT_YES;
}

/*
 * Return the directory from which `name` leads to the file at `path`, or NULL. The current
 * directory is "". The caller frees the result with mem_free.
 */
static char *find_base(const struct subtree *tree, const char *path, const char *name)
{
	struct span path_span = span_str(path), name_span = span_str(name);
	struct buf base = BUF_INIT(LIMIT_RECORD_BYTES);
	struct stat path_st, candidate_st;
	char *found, *candidate;
	bool is_same_file;

	/* If `path` ends with all components of `name`, the base is what precedes them. */
	if (span_ends(path_span, name_span) &&
	    (path_span.len == name_span.len || path[path_span.len - name_span.len - 1] == '/'))
		return mem_copy(path, path_span.len - name_span.len);
	/* Otherwise go up from the file's directory, once for each directory in `name`. */
	buf_add(&base, path_prefix(path));
	for (const char *slash = strchr(name, '/'); slash != NULL; slash = strchr(slash + 1, '/'))
		buf_add_str(&base, "../");
	candidate = path_join(buf_span(&base), name_span);
	is_same_file = subtree_stat(tree, path, &path_st) == 0 &&
		       subtree_stat(tree, candidate, &candidate_st) == 0 &&
		       candidate_st.st_dev == path_st.st_dev &&
		       candidate_st.st_ino == path_st.st_ino;
	found = is_same_file ? mem_copy(buf_span(&base).data, base.size) : NULL;
	mem_free(candidate);
	buf_release(&base);
	return found;
}

void raid_set_locate(struct raid_set *set, const char *path)
{
	char *base = NULL;

	/* Try the recorded name of each parity file, since `path` may be any of them. */
	for (size_t f = set->set->data_count; f < set->count; f++) {
		char *found = find_base(set->tree, path, set->set->files[f].name);

		/*
		 * Prefer the shortest base. Both the names "p" and "disk/p" fit the path "disk/p",
		 * but the longer name is the right one.
		 */
		if (found != NULL && (base == NULL || strlen(found) < strlen(base))) {
			mem_free(base);
			base = found;
		} else {
			mem_free(found);
		}
	}
	if (base == NULL)
		base = mem_copy(path, path_prefix(path).len);
	prefix_names(set, base);
	mem_free(base);
	match_names(set);
}

enum exit_code raid_set_check(struct raid_set *set, const struct subtree *tree, uint64_t jobs)
{
	set->tree = tree;
	match_names(set);
	for (size_t f = set->set->data_count; f < set->count; f++)
		if (raid_file_check_version(tree, set->set->files[f].name) != EXIT_YES)
			return EXIT_MALFORMED;
	check_files(set, jobs);
	return EXIT_YES;
}

bool raid_set_report_mismatch(const struct raid_set *set, const char *path)
{
	const char *other = find_other_table(set);

	if (other != NULL)
		log_error_hint(LOG_TEXT("%s and %s were written by different runs", path, other),
			       "run 'ckcheck check' on each, remove the one that reports more "
			       "FAILED files, and repair from the other");
	return other != NULL;
}
