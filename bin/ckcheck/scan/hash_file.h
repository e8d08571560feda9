/*
 * Reads and hashes files, and detects files that change while they are being read. A hasher is not
 * thread-safe, so each thread uses its own.
 */
#ifndef CKCHECK_SCAN_HASH_FILE_H
#define CKCHECK_SCAN_HASH_FILE_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/err.h"
#include "cli/progress.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "bin/ckcheck/scan/disks.h"
#include "bin/ckcheck/scan/file_access.h"
#include "bin/ckcheck/scan/hash_source.h"
#include "bin/ckcheck/scan/subtree.h"

struct download_tls;
struct hash_shared;

enum {
	HASH_SHORT_PATH_BYTES = 144,
	HASH_MANY_MAX = 16, /* maximum number of jobs queued in a hasher */
	SMALL_FILE_BYTES = 64 << 10 /* files up to this size are read in one piece */
};

enum hash_source {
	HASH_NAMED, /* an operand: any file type, including pipes and devices */
	HASH_CONFINED, /* a regular file of job->tree */
	/*
	 * Listed in a manifest, or reached through a link: must be a regular file or block device.
	 */
	HASH_LISTED,
	HASH_FETCHED, /* the path is a URL */
	HASH_OPEN /* the regular file job->fd, whose position changes; the path is only a label */
};

enum hash_verdict {
	HASH_DONE,
	HASH_MISSING, /* no such file */
	HASH_UNREADABLE, /* exists, but cannot be read */
	HASH_UNSTABLE, /* changed during every attempt to read it */
	HASH_UNKNOWN /* a required library is not installed, or the part size was not found */
};

/* The request and result for one file. Hot fields come first, where the pool prefetches them. */
struct hash_job {
	char *path; /* "-" is standard input */
	enum hash_source source;
	const struct subtree *tree; /* borrowed; required for HASH_CONFINED */
	uint32_t algs; /* bits (1 << id); all are computed in one pass */
	uint32_t algs_fallback; /* replaces algs if none of those matches `expected` */
	uint32_t algs_guess; /* tried last, if they are available and the file can be read again */
	enum hash_verdict verdict; /* result */
	/*
	 * If either is set, the digests are multipart digests (codec/digest/multipart). With only
	 * part_size, they are computed; a file smaller than one part gets ordinary digests. With
	 * part_count, `expected` is verified, and a part_size of 0 is searched for.
	 */
	uint64_t part_size, part_count;
	uint64_t size; /* result: bytes read */
	dev_t device; /* result, with inode: identifies the file that was read */
	ino_t inode;
	struct file_access access; /* result: of the file that was read */
	struct hash_shared *shared; /* private: the result for all names of a hard-linked file */
	bool chooses_digest; /* set algs to the fastest 256-bit hash for the file's size */
	bool detects_writer; /* set has_writer */
	bool has_writer; /* result: a process had the file open for writing before the read */
	atomic_bool is_evicted; /* private: see hash_source_evict_once */
	bool is_repeat; /* private: an earlier job reads the file and fills in `shared` */
	char short_path[HASH_SHORT_PATH_BYTES]; /* private: inline storage for a short path */
	uint8_t digests[DIGEST_COUNT][LIMIT_DIGEST_BYTES]; /* results, like the next two fields */
	uint8_t checksum_value[CHECKSUM_BYTES];
	struct err err; /* the reason for any verdict but HASH_DONE */
	struct checksum checksum; /* also computed, unless its kind is CHECKSUM_NONE */
	int fd; /* borrowed; required for HASH_OPEN */
	uint64_t size_max; /* download limit in bytes, for HASH_FETCHED */
	const struct download_tls *tls; /* borrowed; required for HASH_FETCHED */
	bool is_symlink; /* the verifier reports a symbolic link; such a job is never hashed */
	bool is_refused; /* result: the file is outside its tree, or not regular */
	bool is_denied; /* result: access, a certificate or an untrusted link was refused */
	uint8_t expected[LIMIT_DIGEST_BYTES]; /* the digest or checksum to verify */
	bool expects_size; /* hash_match_name also compares size with expected_size */
	uint64_t expected_size;
};

/* Settings that all hashers of a pool share. */
struct hasher_config {
	enum hash_cache_mode reading;
	struct progress *progress; /* or NULL */
	atomic_int *idle; /* number of idle processors, which can help with large files */
	struct disks *disks; /* NULL: do not serialize reads from rotational disks */
	bool keeps_open; /* each hasher may hold HASH_MANY_MAX + 1 files open */
};

struct hasher;

/* Create a hasher. `config` must outlive it. */
struct hasher *hasher_new(const struct hasher_config *config);
void hasher_free(struct hasher *h); /* accepts NULL; the queue must be empty */

/*
 * Hash one file and fill in the job's results. A file whose size, mtime or ctime changes during the
 * read is read once more, unless it is standard input or a download. A write can still go
 * unnoticed, because kernel timestamps advance in ticks of a few milliseconds.
 */
void hasher_run(struct hasher *h, struct hash_job *job);

/*
 * Return whether `bytes` have the digest and the size that the job expects. This saves reading a
 * file whose contents are in memory. False proves no mismatch, because only hasher_run tries simple
 * checksums, multipart digests and guessed algorithms. Do not use the job again.
 */
bool hasher_confirms(struct hasher *h, struct hash_job *job, struct span bytes);

/* Like hasher_run, for a single job on the calling thread. `progress` may be NULL. */
void hash_one(struct hash_job *job, struct progress *progress);

enum hash_admission {
	HASH_QUEUED,
	HASH_FINISHED, /* the file is missing, and the job has that verdict */
	HASH_UNSUITABLE /* or an error; the caller finishes the queue and calls hasher_run */
};

/*
 * Queue a job to be hashed together with others, which is faster. The queue must hold fewer than
 * HASH_MANY_MAX jobs before the call. The job must stay valid until hasher_run_queued delivers it.
 */
enum hash_admission hasher_enqueue(struct hasher *h, struct hash_job *job);

/* Return the number of queued jobs. */
unsigned hasher_count_queued(const struct hasher *h);

/* Called for a finished job, which the hasher does not use again. It must not queue jobs. */
typedef void hasher_done_fn(void *context, struct hash_job *job);

/*
 * Hash one more piece of every queued file, and pass each finished job to fn. Jobs may finish in
 * any order. To finish the queue, repeat until hasher_count_queued returns 0.
 */
void hasher_run_queued(struct hasher *h, hasher_done_fn *fn, void *context);

/*
 * Return the algorithm whose digest equals job->expected, or DIGEST_COUNT if none does. Here and in
 * hash_match_name, the job's verdict must be HASH_DONE.
 */
enum digest_id hash_match(const struct hash_job *job);

/*
 * Return the name of the digest or checksum that matched, or NULL if none did or the size is wrong.
 */
const char *hash_match_name(const struct hash_job *job);

/*
 * Check that every algorithm in `algs` is available, so that a missing library is reported once, at
 * startup. Return 0 or a negative errno.
 */
[[nodiscard]] int hash_probe(uint32_t algs, struct err *err);

#endif
