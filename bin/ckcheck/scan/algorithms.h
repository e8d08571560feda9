/*
 * Parses the list of algorithms in `ckcheck sum -a LIST`. The list may name any number of digests,
 * such as SHA-256, and at most one simple checksum, such as a CRC (codec/crc/checksum).
 */
#ifndef CKCHECK_SCAN_ALGORITHMS_H
#define CKCHECK_SCAN_ALGORITHMS_H

#include <stdint.h>

#include "base/span.h"
#include "codec/crc/checksum.h"
#include "codec/digest/digest.h"
#include "bin/ckcheck/scan/hash_file.h"

struct algorithms {
	enum digest_id ids[DIGEST_COUNT + 1]; /* in list order; DIGEST_COUNT means the checksum */
	unsigned count;
	uint32_t digests; /* bits (1 << id) of the digests */
	struct checksum checksum;
};

/* Parse a list such as "sha256,md5". On failure, return false and set *why to a short reason. */
bool algorithms_parse(struct span text, struct algorithms *out, const char **why);

/* Return the name, the manifest tag, or the job's result for the algorithm at `index`. */
const char *algorithms_name(const struct algorithms *a, unsigned index);
const char *algorithms_tag(const struct algorithms *a, unsigned index);
struct span algorithms_result(const struct algorithms *a, unsigned index,
			      const struct hash_job *job);

#endif
