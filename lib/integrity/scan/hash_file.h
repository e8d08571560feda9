/*
 * One file read and hashed, and whether it changed meanwhile. Each thread has a hasher of its own.
 */
#ifndef INTEGRITY_SCAN_HASH_FILE_H
#define INTEGRITY_SCAN_HASH_FILE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "cli/progress.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "integrity/scan/disks.h"
#include "integrity/scan/hash_source.h"

enum {
	HASH_SHORT_PATH_BYTES = 144,
	HASH_MANY_MAX = 16, /* that a hasher keeps */
	SMALL_FILE_BYTES = 64 << 10 /* at most: it is read in one piece */
};

enum hash_source {
	HASH_NAMED, /* the user named it: pipes and devices are read as they come */
	HASH_WALKED, /* found in a folder: only a regular file, no symbolic link */
	/* Named by a manifest, or behind a link: what ends, a regular file or a block device. */
	HASH_LISTED,
	HASH_FETCHED /* on a web server: the path is its address */
};

enum hash_verdict {
	HASH_DONE,
	HASH_MISSING, /* no such file */
	HASH_UNREADABLE, /* there, but cannot be read */
	HASH_UNSTABLE, /* changed while it was read, twice */
	HASH_UNKNOWN /* a library that this needs is not installed */
};

/* What every file needs comes first, where the pool has it in the cache in time. */
struct hash_job {
	char *path; /* "-" is standard input */
	enum hash_source source;
	uint32_t algs; /* bits (1 << id); all are computed in one read */
	uint32_t algs_fallback; /* computed instead where none of algs gives what is expected */
	enum hash_verdict verdict; /* a result */
	uint64_t size; /* a result: bytes read */
	dev_t device; /* results, with inode: the file that was read */
	ino_t inode;
	char short_path[HASH_SHORT_PATH_BYTES]; /* private: where the path is, if it fits */
	uint8_t digests[DIGEST_COUNT][LIMIT_DIGEST_BYTES]; /* results, as the next two */
	uint8_t checksum_value[CHECKSUM_BYTES];
	struct err err; /* why not HASH_DONE */
	struct checksum checksum; /* computed too, where it is one */
	uint64_t size_max; /* of HASH_FETCHED */
	uint8_t expected[LIMIT_DIGEST_BYTES]; /* for a check */
	bool expects_size;
	uint64_t expected_size;
};

/* What all hashers have in common. */
struct hasher_config {
	enum hash_cache_mode reading;
	struct progress *progress; /* or NULL */
	atomic_int *idle; /* threads that have nothing to do: large files may have them */
	struct disks *disks; /* NULL: spinning disks are read as all others */
	bool keeps_open; /* each may have HASH_MANY_MAX files open, and one more */
};

struct hasher;

/* config is not copied. */
struct hasher *hasher_new(const struct hasher_config *config);
void hasher_free(struct hasher *h); /* NULL is fine */

/*
 * Fills the result of job. Files are compared with themselves before and after (size, mtime,
 * ctime); one that changed is read once more. Equal times do not prove that nothing was written:
 * kernels stamp in ticks of a few milliseconds.
 */
void hasher_run(struct hasher *h, struct hash_job *job);

/*
 * Several files together, which is faster. Begins with this one and keeps the job; false where it
 * must run by itself, after those that are kept. Only while fewer than HASH_MANY_MAX are kept.
 */
bool hasher_enqueue(struct hasher *h, struct hash_job *job);
unsigned hasher_count_queued(const struct hasher *h);

/*
 * Goes on with all that are kept, for a piece of each. Gives those that have their results then to
 * fn: the hasher has forgotten them.
 */
typedef void hasher_done_fn(void *context, struct hash_job *job);
void hasher_run_queued(struct hasher *h, hasher_done_fn *fn, void *context);

/* The algorithm whose digest is the expected one; DIGEST_COUNT where none is. */
enum digest_id hash_match(const struct hash_job *job);

/* The name of what gives the expected digest or checksum; NULL: nothing, or the size is wrong. */
const char *hash_match_name(const struct hash_job *job);

/* Opens one digest of each kind in algs, so that a missing library is told once, at the start. */
int hash_probe(uint32_t algs, struct err *err) __attribute__((warn_unused_result));

#endif
