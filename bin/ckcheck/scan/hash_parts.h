/*
 * Hashes one large file with several threads. Each thread reads the next part, does the work that
 * is independent of other parts, and then adds the part to each digest in file order.
 *
 * Reading therefore overlaps with hashing, different digests run concurrently, and parallelizable
 * algorithms such as CRCs and BLAKE3 can use all processors.
 */
#ifndef CKCHECK_SCAN_HASH_PARTS_H
#define CKCHECK_SCAN_HASH_PARTS_H

#include <stdatomic.h>
#include <stdint.h>

#include "cli/progress.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "bin/ckcheck/scan/hash_source.h"

enum {
	HASH_PARTS_BYTES_MIN = 8 * DIGEST_PART_BYTES /* smaller files get no helper threads */
};

struct hash_parts {
	int fd;
	uint64_t size; /* file size in bytes */
	uint32_t algs; /* digests to compute: bit (1 << id) for each enum digest_id */
	struct digest *const *digests; /* indexed by enum digest_id */
	struct checksum_run *checksum; /* or NULL */
	enum hash_cache_mode reading;
	char *block; /* the calling thread's buffer: DIGEST_PART_BYTES, aligned to 4096 bytes */
	const char *path; /* shown in the progress meter */
	struct progress *progress; /* or NULL */
	atomic_int *idle; /* shared count of helper threads that may be started */
};

/*
 * Add the first `size` bytes of the file to the digests and the checksum. fd must have been
 * prepared with hash_source_begin. Return 0, 1 if the file is shorter, or a negative errno.
 */
[[nodiscard]] int hash_parts_run(const struct hash_parts *parts);

#endif
