/*
 * A large file, read in parts by several threads. Each thread reads the next part, computes of it
 * what does not depend on the others, and adds it to the digests when its turn comes. So reading
 * never waits for hashing, two digests are computed at the same time, and a CRC or BLAKE3 has all
 * processors.
 */
#ifndef INTEGRITY_SCAN_HASH_PARTS_H
#define INTEGRITY_SCAN_HASH_PARTS_H

#include <stdatomic.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "integrity/scan/hash_source.h"

enum {
	HASH_PARTS_BYTES_MIN = 8 * DIGEST_PART_BYTES /* smaller files are not worth a thread */
};

struct hash_parts {
	int fd;
	uint64_t size; /* of the file */
	uint32_t algs; /* bits (1 << id) */
	struct digest *const *digests; /* by id */
	struct checksum_run *checksum; /* NULL: there is none */
	enum hash_cache_mode reading;
	char *block; /* DIGEST_PART_BYTES, for this thread */
	const char *path; /* for progress */
	struct progress *progress; /* or NULL */
	atomic_int *idle; /* threads that may be started besides */
};

/* 0 when all was added, 1 where the file ended early, or a negative errno. */
int hash_parts_run(const struct hash_parts *parts) __attribute__((warn_unused_result));

#endif
