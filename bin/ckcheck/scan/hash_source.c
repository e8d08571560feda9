/*
 * Opens a file that is to be hashed, and reads it with or without the page cache.
 *
 * A file that the user names as an operand is read whatever its type, even a pipe. A file that
 * comes from a directory walk or a manifest must be of a type that has an end, such as a regular
 * file, so that reading it cannot go on forever.
 */
#include "bin/ckcheck/scan/hash_source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "codec/hash/lanes_kernel.h"
#include "os/compat/magic.h"
#include "os/fd.h"
#include "os/fs/mount_point.h"
#include "os/log.h"
#include "bin/ckcheck/scan/hash_file.h"
#include "bin/ckcheck/scan/writers.h"

#include "base/banned.h"

enum {
	ADVISE_BYTES = 1 << 20,
	EXPECT_BYTES = 256 << 10, /* amount to prefetch; kernel readahead covers the rest */
	DIRECT_BYTES = 4096 /* O_DIRECT alignment that suits all common disks */
};

bool hash_source_is_stdin(const struct hash_job *job)
{
	return job->source != HASH_CONFINED && strcmp(job->path, "-") == 0;
}

int hash_source_check(struct hash_job *job, const struct stat *st)
{
	bool is_finite = S_ISREG(st->st_mode) || S_ISBLK(st->st_mode) || S_ISDIR(st->st_mode);

	if (job->source == HASH_NAMED || job->source == HASH_FETCHED || hash_source_is_stdin(job) ||
	    is_finite)
		return 0;
	return err_set(&job->err, -EINVAL, "not a regular file");
}

int hash_source_open(struct hash_job *job)
{
	const int flags = O_RDONLY | O_NOCTTY | (job->source == HASH_LISTED ? O_NONBLOCK : 0);
	struct stat st;
	int fd;

	if (hash_source_is_stdin(job))
		return STDIN_FILENO;
	/* A confined file must be a regular file inside the job's tree. */
	if (job->source == HASH_CONFINED) {
		fd = subtree_open_regular(job->tree, job->path, NULL);
		job->is_refused = fd == SUBTREE_OUTSIDE || fd == SUBTREE_NOT_REGULAR;
		job->is_denied = fd == SUBTREE_UNTRUSTED_LINK || fd == -EACCES || fd == -EPERM;
		return fd < 0 ? subtree_explain(&job->err, fd) : fd;
	}
	if (job->source == HASH_LISTED) {
		int r = subtree_stat(&subtree_anywhere, job->path, &st);

		r = r < 0 ? err_set_errno(&job->err, r) : hash_source_check(job, &st);
		if (r < 0)
			return r;
	}
	fd = subtree_open(&subtree_anywhere, job->path, flags);
	return fd < 0 ? err_set_errno(&job->err, fd) : fd;
}

/* Outside a tree, the type is checked first, because opening a device can have side effects. */
int hash_source_open_regular(const struct hash_job *job, struct stat *st)
{
	int r;

	if (job->source == HASH_CONFINED)
		return subtree_open_regular(job->tree, job->path, st);
	if (hash_source_is_stdin(job) || job->source == HASH_FETCHED)
		return SUBTREE_NOT_REGULAR;
	r = subtree_stat(&subtree_anywhere, job->path, st);
	if (r < 0 || !S_ISREG(st->st_mode))
		return r < 0 ? r : SUBTREE_NOT_REGULAR;
	return subtree_open(&subtree_anywhere, job->path, O_RDONLY | O_NOCTTY | O_NONBLOCK);
}

/* BLAKE3 is faster only with wide vectors, and only SHA-256 can hash small files together. */
void hash_source_choose_digest(struct hash_job *job, const struct stat *st)
{
	const bool is_large = st->st_size > SMALL_FILE_BYTES;

	if (job->chooses_digest)
		job->algs = 1u << (is_large && lanes_kernel(0) != &lanes_generic ? DIGEST_BLAKE3
										 : DIGEST_SHA256);
}

void hash_source_set_identity(struct hash_job *job, int fd, const struct stat *st)
{
	job->device = st->st_dev;
	job->inode = st->st_ino;
	job->access = file_access_read(fd, st);
	job->has_writer = job->detects_writer && writers_has_any(fd);
}

void hash_source_evict(int fd)
{
	const unsigned write_and_wait =
		SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
	struct statfs fs;

	/*
	 * Dirty pages, as in a fresh copy, cannot be evicted. Unlike a sync, sync_file_range does
	 * not flush the disk's own cache for each file, but overlayfs ignores it.
	 */
	if (fstatfs(fd, &fs) < 0 || fs.f_type != OVERLAYFS_SUPER_MAGIC || fd_sync(fd) < 0)
		(void)sync_file_range(fd, 0, 0, write_and_wait); /* the read shows any damage */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* advisory */
}

void hash_source_evict_once(struct hash_job *job, int fd, enum hash_cache_mode reading)
{
	if (reading != HASH_EVICT_FIRST || job->is_evicted)
		return;
	hash_source_evict(fd);
	job->is_evicted = true;
}

void hash_source_prefetch(struct hash_job *job, enum hash_cache_mode reading)
{
	struct stat st;
	int fd = hash_source_open_regular(job, &st);

	if (fd < 0)
		return;
	hash_source_evict_once(job, fd, reading);
	(void)posix_fadvise(fd, 0, EXPECT_BYTES, POSIX_FADV_WILLNEED); /* advisory */
	hash_source_close(fd);
}

void hash_source_close(int fd)
{
	if (fd != STDIN_FILENO)
		fd_release(fd);
}

bool hash_source_has_changed(const struct stat *a, const struct stat *b, uint64_t size)
{
	if (!S_ISREG(a->st_mode))
		return false;
	if (a->st_ino != b->st_ino || a->st_size != b->st_size ||
	    a->st_mtim.tv_sec != b->st_mtim.tv_sec || a->st_mtim.tv_nsec != b->st_mtim.tv_nsec ||
	    a->st_ctim.tv_sec != b->st_ctim.tv_sec || a->st_ctim.tv_nsec != b->st_ctim.tv_nsec)
		return true;
	/* Files in /proc and /sys have no blocks, and their sizes are meaningless. */
	return a->st_blocks != 0 && size != (uint64_t)a->st_size;
}

/* Return whether the file is on a file system without a backing disk. */
static bool is_in_memory(int fd)
{
	struct statfs fs;

	return fstatfs(fd, &fs) == 0 && (fs.f_type == TMPFS_MAGIC || fs.f_type == RAMFS_MAGIC ||
					 fs.f_type == PROC_SUPER_MAGIC || fs.f_type == SYSFS_MAGIC);
}

/* A FUSE daemon, such as ntfs-3g, reads through a cache that O_DIRECT does not reach. */
static void warn_of_fuse(int fd)
{
	static atomic_flag has_warned = ATOMIC_FLAG_INIT;
	struct statfs fs;

	if (fstatfs(fd, &fs) == 0 && fs.f_type == FUSE_SUPER_MAGIC &&
	    !atomic_flag_test_and_set(&has_warned))
		log_warning_hint(
			LOG_TEXT("--from-disk cannot bypass the cache behind a FUSE mount"),
			"for a cloud drive such as rclone, verify through a second mount without "
			"a cache; for a local disk, first empty the host's whole cache, which "
			"slows other programs for a while, by running as root: sync; echo 1 "
			">/proc/sys/vm/drop_caches");
}

static bool is_on_disk(int fd, const struct stat *st)
{
	return (S_ISREG(st->st_mode) || S_ISBLK(st->st_mode)) && !is_in_memory(fd);
}

/* Return whether the file system promises that O_DIRECT bypasses the cache for this file. */
static bool has_direct_io(int fd)
{
	struct statx stx;

	return statx(fd, "", AT_EMPTY_PATH, STATX_DIOALIGN, &stx) == 0 &&
	       (stx.stx_mask & STATX_DIOALIGN) != 0 && stx.stx_dio_offset_align != 0;
}

int hash_source_begin(int fd, enum hash_cache_mode reading, const struct stat *st, struct err *err)
{
	int flags;

	if (hash_cache_mode_is_buffered(reading) && st->st_size > ADVISE_BYTES)
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL); /* advisory */
	if (reading == HASH_NO_CACHE) /* disable readahead, which would fill the cache */
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	if (reading != HASH_FROM_DISK)
		return 0;
	flags = fcntl(fd, F_GETFL);
	if (!is_on_disk(fd, st))
		return err_set(err, -EOPNOTSUPP,
			       "cannot read from disk: the file is not stored on one");
	if (fd == STDIN_FILENO || flags < 0 || fcntl(fd, F_SETFL, flags | O_DIRECT) < 0)
		return err_set(err, -EOPNOTSUPP,
			       "cannot read from disk: direct I/O is not available for this "
			       "file");
	/* Btrfs, and ext4 with data=journal, accept O_DIRECT, but may still read the cache. */
	if (!has_direct_io(fd))
		hash_source_evict(fd);
	warn_of_fuse(fd);
	return 0;
}

/*
 * The SMB client of Linux 6.1 accepts O_DIRECT from fcntl(2), but then rejects every read. Evict
 * the file from the cache instead, so that this read and the following ones reach the server.
 */
static int64_t read_evicted(int fd, char *to, size_t size, uint64_t offset)
{
	const int flags = fcntl(fd, F_GETFL);
	int r = flags < 0 ? -errno : fd_sync(fd); /* dirty pages cannot be evicted */

	if (r == 0)
		r = -posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	if (r == 0 && fcntl(fd, F_SETFL, flags & ~O_DIRECT) < 0)
		r = -errno;
	return r < 0 ? r : fd_read_at(fd, to, size, offset);
}

/*
 * Read `size` bytes from a file that has O_DIRECT set. Each request must be a multiple of
 * DIRECT_BYTES, so more than `size` may be read. Return the count, at most `size`, or a negative
 * errno.
 */
static int64_t read_direct(int fd, char *to, size_t size, uint64_t offset)
{
	size_t aligned_size = (size + DIRECT_BYTES - 1) / DIRECT_BYTES * DIRECT_BYTES, done = 0;

	/* A count that is not aligned means the end of the file. */
	while (done < size && done % DIRECT_BYTES == 0) {
		int64_t n = fd_read_some_at(fd, to + done, aligned_size - done, offset + done);

		/* SMB may reject direct reads. Bypass the cache by evicting the file instead. */
		if (n == -EINVAL && mount_point_is_smb(fd))
			return read_evicted(fd, to, size, offset);
		if (n <= 0)
			return n < 0 ? n : (int64_t)done;
		done += (size_t)n;
	}
	return (int64_t)(done < size ? done : size);
}

struct hash_usage hash_source_usage(void)
{
	struct rusage usage;

	if (getrusage(RUSAGE_THREAD, &usage) < 0)
		return (struct hash_usage){ .waits = 0 };
	return (struct hash_usage){ .disk_bytes = (uint64_t)usage.ru_inblock * 512,
				    .waits = (uint64_t)usage.ru_nvcsw };
}

/*
 * Read a range, and leave the page cache as it was:
 *
 * 1. Probe: read only what is in the cache.
 * 2. Read the rest normally.
 * 3. Evict all but the leading cached_size bytes, which were cached before.
 *
 * The probe also starts I/O for missing pages, which may complete before it returns. The bytes that
 * came from the disk during the probe (fetched_size) therefore do not count as cached.
 */
static int64_t read_uncached(int fd, char *to, size_t size, uint64_t offset)
{
	uint64_t before = hash_source_usage().disk_bytes;
	int64_t probe_result = fd_read_cached_at(fd, to, size, offset), n = 0;
	uint64_t fetched_size = hash_source_usage().disk_bytes - before;
	size_t probed_size = probe_result < 0 ? 0 : (size_t)probe_result;
	size_t cached_size = fetched_size > size ? 0 : size - (size_t)fetched_size;

	if (probed_size < size)
		n = fd_read_at(fd, to + probed_size, size - probed_size, offset + probed_size);
	if (cached_size > probed_size)
		cached_size = probed_size;
	/* Evict only if the probe has worked, and some data has come from the disk. */
	if (probe_result >= 0 && (n > 0 || fetched_size > 0))
		(void)posix_fadvise(fd, (off_t)(offset + cached_size), (off_t)(size - cached_size),
				    POSIX_FADV_DONTNEED); /* advisory */
	return n < 0 ? n : n + (int64_t)probed_size;
}

int64_t hash_source_read(int fd, enum hash_cache_mode reading, char *to, size_t size,
			 uint64_t offset)
{
	switch (reading) {
	case HASH_CACHED:
	case HASH_EVICT_FIRST:
		break;
	case HASH_FROM_DISK:
		return read_direct(fd, to, size, offset);
	case HASH_NO_CACHE:
		return read_uncached(fd, to, size, offset);
	}
	return fd_read_at(fd, to, size, offset);
}
